#include "tern/platform/posix/log_output.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <climits>
#include <condition_variable>
#include <csignal>
#include <cstdlib>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

namespace tern::platform::posix {
namespace {

/// Once poll() reports room, a pipe takes PIPE_BUF bytes without blocking. An error counts as room.
bool has_room_to_write(int descriptor, int timeout_ms) {
    pollfd wanted{descriptor, POLLOUT, 0};
    return ::poll(&wanted, 1, timeout_ms) > 0;
}

/// Removes what it has written from `text`. Returns false if the descriptor has failed.
bool write_what_fits(int descriptor, std::string_view& text) {
    while (!text.empty() && has_room_to_write(descriptor, 0)) {
        const auto written =
            ::write(descriptor, text.data(), std::min<std::size_t>(text.size(), PIPE_BUF));
        if (written < 0) return errno == EAGAIN || errno == EINTR;
        text.remove_prefix(static_cast<std::size_t>(written));
    }
    return true;
}

class LogBacklogs {
  public:
    /// It is never destroyed, because its threads may outlive main().
    static LogBacklogs& of_process() {
        static auto* const backlogs = new LogBacklogs;
        return *backlogs;
    }

    bool write(std::FILE* stream, std::string_view line) {
        const std::scoped_lock lock(mutex_);
        const int descriptor = ::fileno(stream);
        if (!waiting_.contains(descriptor)) {
            flush_unless_blocked(stream);
            if (!write_what_fits(descriptor, line)) return false;
            if (line.empty()) return true;
            start_writer(descriptor);
        }
        Backlog& backlog = waiting_[descriptor];
        if (backlog.dropped > 0 ||
            (!backlog.text.empty() && backlog.text.size() + line.size() > kMaxWaitingLogBytes)) {
            ++backlog.dropped;
            return false;
        }
        backlog.text += line;
        return true;
    }

  private:
    struct Backlog {
        std::string text;
        std::size_t dropped = 0;
    };

    LogBacklogs() {
        static_cast<void>(std::atexit([] { of_process().await_empty(); }));
    }

    /// The program's own output keeps its place among the lines.
    static void flush_unless_blocked(std::FILE* stream) {
        if (!has_room_to_write(::fileno(stream), 0) || ::ftrylockfile(stream) != 0) return;
        static_cast<void>(std::fflush(stream));
        ::funlockfile(stream);
    }

    void start_writer(int descriptor) {
        std::thread([this, descriptor] {
            sigset_t all;
            ::sigfillset(&all);
            ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
            while (write_backlog(descriptor)) has_room_to_write(descriptor, -1);
        }).detach();
    }

    /// Returns whether more is waiting.
    bool write_backlog(int descriptor) {
        const std::scoped_lock lock(mutex_);
        Backlog& backlog = waiting_[descriptor];
        std::string_view rest = backlog.text;
        const bool is_open = write_what_fits(descriptor, rest);
        backlog.text.erase(0, backlog.text.size() - rest.size());
        if (backlog.text.empty() && backlog.dropped > 0)
            backlog.text = fmt::format(
                "tern: warning: {} lines were dropped, because the reader of this log had "
                "stalled\n",
                std::exchange(backlog.dropped, 0));
        if (is_open && !backlog.text.empty()) return true;
        waiting_.erase(descriptor);
        emptied_.notify_all();
        return false;
    }

    void await_empty() {
        std::unique_lock lock(mutex_);
        emptied_.wait_for(lock, std::chrono::seconds(1), [this] { return waiting_.empty(); });
    }

    std::mutex mutex_;
    std::condition_variable emptied_;
    std::map<int, Backlog> waiting_;  // A thread writes each of these.
};

}  // namespace

bool write_log_line(std::FILE* stream, std::string_view line) noexcept {
    try {
        return LogBacklogs::of_process().write(stream, line);
    } catch (const std::exception&) {  // There is no memory, or no thread.
        return false;
    }
}

}  // namespace tern::platform::posix
