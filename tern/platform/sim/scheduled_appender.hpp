#pragma once
// The simulator's DirectAppender. Like the kernel's, it writes whole pages, and so writes the
// earlier bytes of the first page again. A crash can interrupt it at any of them.

#include <cerrno>
#include <exception>
#include <optional>
#include <utility>
#include <vector>

#include "tern/base/math.hpp"
#include "tern/platform/sim/scheduled_worker.hpp"
#include "tern/platform/storage.hpp"

namespace tern::platform::sim {

class ScheduledAppender final : public DirectAppender {
  public:
    ScheduledAppender(Process& process, Scheduler& scheduler, File& file, bool with_metadata)
        : process_(process), scheduler_(scheduler), file_(file), with_metadata_(with_metadata) {}

    bool write(std::int64_t offset, ConstBytes bytes) override try {
        copy_to_pages(offset, bytes);
        write_pages();
        return true;
    } catch (const StorageError& error) {
        if (error.error_number() != ENOSPC) throw;
        return false;
    }
    bool reserve(std::int64_t offset, std::int64_t length) override try {
        file_.allocate(offset + length);
        return true;
    } catch (const StorageError&) {
        return false;
    }
    bool start(std::int64_t offset, ConstBytes bytes) override {
        copy_to_pages(offset, bytes);
        if (!worker_) worker_.emplace(process_, scheduler_, [this] { write_and_sync(); });
        worker_->start();
        return true;
    }
    bool is_busy() noexcept override { return worker_ && worker_->is_busy(); }
    void finish() override {
        if (is_busy()) worker_.reset();
        if (error_) std::rethrow_exception(std::exchange(error_, nullptr));
    }

  private:
    void copy_to_pages(std::int64_t offset, ConstBytes bytes) {
        head_ = offset % kPageLength;
        begin_ = offset - head_;
        pages_.assign(static_cast<std::size_t>(align_up(head_ + std::ssize(bytes), kPageLength)),
                      std::byte{0});
        std::ranges::copy(bytes, pages_.begin() + head_);
    }
    void write_pages() {
        file_.read_at(begin_, Bytes(pages_).first(static_cast<std::size_t>(head_)));
        file_.write_at(begin_, pages_);
    }
    void write_and_sync() noexcept {
        try {
            write_pages();
            file_.sync(with_metadata_);
        } catch (const StorageError&) {
            error_ = std::current_exception();
        }
    }

    Process& process_;
    Scheduler& scheduler_;
    File& file_;
    bool with_metadata_;
    std::int64_t begin_ = 0;
    std::int64_t head_ = 0;
    std::vector<std::byte> pages_;
    std::exception_ptr error_;
    std::optional<ScheduledWorker> worker_;  // This is last, because its job uses the rest.
};

}  // namespace tern::platform::sim
