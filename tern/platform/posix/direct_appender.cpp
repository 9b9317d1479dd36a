#include "tern/platform/posix/direct_appender.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/aio_abi.h>
#include <linux/magic.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <system_error>
#include <utility>
#include <vector>

#include "tern/base/assert.hpp"
#include "tern/base/math.hpp"
#include "tern/platform/posix/direct_buffer.hpp"
#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {
namespace {

/// io_destroy(2) may block, so a context is kept for the next file.
class AioContexts {
  public:
    /// It is never destroyed, because other threads may go on while the process exits.
    static AioContexts& of_process() {
        static auto* const contexts = new AioContexts;
        return *contexts;
    }
    /// Returns 0 if the kernel refuses.
    aio_context_t take() {
        const std::scoped_lock lock(mutex_);
        aio_context_t context = 0;
        if (unused_.empty()) return ::syscall(SYS_io_setup, 1, &context) == 0 ? context : 0;
        context = unused_.back();
        unused_.pop_back();
        return context;
    }
    void give_back(aio_context_t context) {
        const std::scoped_lock lock(mutex_);
        unused_.push_back(context);
    }

  private:
    std::mutex mutex_;
    std::vector<aio_context_t> unused_;
};

/// These two file systems keep the page cache coherent with direct writes, which readers need.
bool supports_direct_writes([[maybe_unused]] int fd) {
#ifdef STATX_DIOALIGN
    struct statfs system {};
    struct statx file {};
    const auto is_met = [](std::uint32_t alignment) {
        return alignment > 0 && alignment <= DirectAppender::kPageLength;
    };
    return ::fstatfs(fd, &system) == 0 &&
           (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC) &&
           ::statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &file) == 0 &&
           (file.stx_mask & STATX_DIOALIGN) != 0 && is_met(file.stx_dio_mem_align) &&
           is_met(file.stx_dio_offset_align);
#else
    return false;
#endif
}

class AioAppender final : public DirectAppender {
  public:
    AioAppender(int fd, std::string path, bool with_metadata)
        : buffered_(fd),
          path_(std::move(path)),
          flags_(with_metadata ? RWF_SYNC : RWF_DSYNC),
          direct_(::open(fmt::format("/proc/self/fd/{}", fd).c_str(),
                         O_WRONLY | O_DIRECT | O_CLOEXEC)) {}
    ~AioAppender() override {
        if (length_ > 0) static_cast<void>(await_result());
        if (context_ != 0) AioContexts::of_process().give_back(context_);
        DirectBuffer::give_back(std::move(buffer_));
    }
    AioAppender(const AioAppender&) = delete;
    AioAppender& operator=(const AioAppender&) = delete;

    [[nodiscard]] bool is_usable() const {
        return direct_.valid() && signal_.valid() && context_ != 0 && buffer_ != nullptr;
    }

    bool write(std::int64_t offset, ConstBytes bytes) override {
        while (!bytes.empty()) {
            const ConstBytes piece = bytes.first(std::min(bytes.size(), kMaxPieceLength));
            const std::int64_t length = fill_buffer(offset, piece);
            if (length == 0) return false;
            if (length >= kHugePageWrite) buffer_->make_huge();
            const auto written =
                ::pwrite(direct_.get(), buffer_->data(), static_cast<std::size_t>(length), begin_);
            // The first page may now have lost earlier bytes, which a second attempt would hide.
            if (written < 0 && errno == EIO) fail(EIO);
            if (written != length) return false;
            end_ = offset += std::ssize(piece);
            bytes = bytes.subspan(piece.size());
        }
        return true;
    }

    bool reserve(std::int64_t offset, std::int64_t length) override {
        return ::fallocate(buffered_, FALLOC_FL_KEEP_SIZE, offset, length) == 0;
    }

    bool start(std::int64_t offset, ConstBytes bytes) override {
        TERN_ASSERT(std::ssize(bytes) <= kMaxLength, "a write in the background is short");
        const std::int64_t length = fill_buffer(offset, bytes);
        if (length == 0) return false;

        iocb request{};
        request.aio_lio_opcode = IOCB_CMD_PWRITE;
        request.aio_rw_flags = flags_;
        request.aio_fildes = static_cast<std::uint32_t>(direct_.get());
        request.aio_buf = reinterpret_cast<std::uintptr_t>(buffer_->data());
        request.aio_nbytes = static_cast<std::uint64_t>(length);
        request.aio_offset = begin_;
        request.aio_flags = IOCB_FLAG_RESFD;
        request.aio_resfd = static_cast<std::uint32_t>(signal_.get());
        iocb* requests = &request;
        if (::syscall(SYS_io_submit, context_, 1, &requests) != 1) return false;
        wake_this_thread();
        length_ = length;
        end_ = offset + std::ssize(bytes);
        is_signalled_ = false;
        return true;
    }

    bool is_busy() noexcept override {
        if (length_ == 0 || is_signalled_) return false;
        const WakeSet& set = wake_this_thread();
        if (set.lists_ready() && std::ranges::count(set.ready(), signal_.get()) == 0) return true;
        eventfd_t count = 0;
        is_signalled_ = ::eventfd_read(signal_.get(), &count) == 0;
        return !is_signalled_;
    }

    void finish() override {
        const std::int64_t result = await_result();
        if (eventfd_t count = 0; !is_signalled_) ::eventfd_read(signal_.get(), &count);
        if (result == std::exchange(length_, 0)) return;
        end_ = -1;
        fail(result < 0 ? static_cast<int>(-result) : EIO);
    }

  private:
    static constexpr std::size_t kMaxPieceLength = 1 << 20;
    static_assert(kMaxPieceLength + 2 * kPageLength <= DirectBuffer::kLength);
    /// Shorter writes gain nothing from a huge page, so a slow recording does not take one.
    static constexpr std::int64_t kHugePageWrite = 32 << 10;

    /// Puts the whole pages around the bytes into the buffer. Returns their length, or 0 if the
    /// earlier bytes of the first page cannot be read.
    std::int64_t fill_buffer(std::int64_t offset, ConstBytes bytes) {
        TERN_ASSERT(length_ == 0, "one write at a time");
        auto* const pages = buffer_->data();
        const std::int64_t head = offset % kPageLength;
        if (std::exchange(end_, -1) == offset) {
            std::memmove(pages, pages + (offset - head - begin_), static_cast<std::size_t>(head));
        } else if (::pread(buffered_, pages, static_cast<std::size_t>(head), offset - head) !=
                   head) {
            return 0;
        }
        const std::int64_t length = align_up(head + std::ssize(bytes), kPageLength);
        std::fill(std::ranges::copy(bytes, pages + head).out, pages + length, std::byte{0});
        begin_ = offset - head;
        return length;
    }

    [[noreturn]] void fail(int error) const {
        throw StorageError(
            fmt::format("write {}: {}", path_, std::generic_category().message(error)), error);
    }

    /// An agent can move to another thread, even during a write.
    WakeSet& wake_this_thread() noexcept {
        WakeSet& set = WakeSet::of_this_thread();
        if (std::exchange(woken_, set.number()) != set.number()) set.add(signal_.get());
        return set;
    }

    /// Returns the number of bytes written, or the negated errno.
    [[nodiscard]] std::int64_t await_result() const noexcept {
        io_event event{};
        while (::syscall(SYS_io_getevents, context_, 1, 1, &event, nullptr) != 1) {
            if (errno != EINTR) return -errno;
        }
        return event.res;
    }

    const int buffered_;
    const std::string path_;
    const int flags_;
    FileDescriptor direct_;
    FileDescriptor signal_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    aio_context_t context_ = AioContexts::of_process().take();
    std::unique_ptr<DirectBuffer> buffer_ = DirectBuffer::take();
    // The buffer holds the file's bytes from begin_ to end_, unless that is -1.
    std::int64_t begin_ = 0;
    std::int64_t end_ = -1;
    std::int64_t length_ = 0;  // It is 0 unless a write is in flight.
    std::uint64_t woken_ = 0;
    bool is_signalled_ = false;
};

}  // namespace

std::unique_ptr<DirectAppender> make_direct_appender(int fd, const std::string& path,
                                                     bool with_metadata) {
    if (!supports_direct_writes(fd)) return nullptr;
    auto appender = std::make_unique<AioAppender>(fd, path, with_metadata);
    return appender->is_usable() ? std::move(appender) : nullptr;
}

}  // namespace tern::platform::posix
