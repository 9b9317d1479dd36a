#include "tern/platform/posix/readiness_ring.hpp"

#include <linux/io_uring.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>

#include "tern/base/atomic.hpp"

namespace tern::platform::posix {
namespace {

constexpr unsigned kRequests = 4;    // on their way to the kernel; each is sent at once
constexpr unsigned kEvents = 1'024;  // that were not asked for yet; the kernel keeps more of them
// Headers before Linux 6.1 lack some of these. An older kernel rejects them in open().
constexpr unsigned kSetupTaskRunFlag = 1U << 9;    // IORING_SETUP_TASKRUN_FLAG
constexpr unsigned kSetupSingleIssuer = 1U << 12;  // IORING_SETUP_SINGLE_ISSUER
constexpr unsigned kSetupDeferTaskRun = 1U << 13;  // IORING_SETUP_DEFER_TASKRUN
constexpr unsigned kSqTaskRun = 1U << 2;           // IORING_SQ_TASKRUN
constexpr unsigned kPollAddMulti = 1U << 0;        // IORING_POLL_ADD_MULTI
constexpr unsigned kCqeMore = 1U << 1;             // IORING_CQE_F_MORE
/// Work that waits for this thread, or events that found no room: they come on entering the kernel.
constexpr unsigned kHasMore = kSqTaskRun | IORING_SQ_CQ_OVERFLOW;

/// Not the system's number or an address, which a later thread may get again.
std::uint64_t number_of_this_thread() noexcept {
    static std::atomic<std::uint64_t> last{0};
    thread_local const std::uint64_t number = ++last;
    return number;
}

/// Null when the system refuses.
std::byte* map_of(const FileDescriptor& ring, std::size_t length, off_t part) noexcept {
    void* const mapped = ::mmap(nullptr, length, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE,
                                ring.get(), part);
    return mapped == MAP_FAILED ? nullptr : static_cast<std::byte*>(mapped);
}

/// Returns how many requests the kernel has taken; negative when it refuses.
long enter(const FileDescriptor& ring, std::uint32_t requests, std::uint32_t flags) noexcept {
    return ::syscall(__NR_io_uring_enter, ring.get(), requests, 0, flags, nullptr, 0);
}

}  // namespace

std::unique_ptr<ReadinessRing> ReadinessRing::open() noexcept {
    std::unique_ptr<ReadinessRing> opened(new ReadinessRing);
    io_uring_params parameters{};
    // What the kernel has to do for an event waits until the thread asks for it, when a flag in
    // memory says so. Done at the thread's next chance instead (IORING_SETUP_COOP_TASKRUN), it
    // looks like a signal to the thread's other system calls.
    parameters.flags =
        kSetupSingleIssuer | kSetupDeferTaskRun | kSetupTaskRunFlag | IORING_SETUP_CQSIZE;
    parameters.cq_entries = kEvents;
    const long fd = ::syscall(__NR_io_uring_setup, kRequests, &parameters);
    if (fd < 0) return nullptr;
    opened->ring_ = FileDescriptor(static_cast<int>(fd));
    if (!opened->map(parameters)) return nullptr;
    opened->thread_ = number_of_this_thread();
    return opened;
}

bool ReadinessRing::map(const io_uring_params& parameters) noexcept {
    const io_sqring_offsets& sent = parameters.sq_off;
    const io_cqring_offsets& told = parameters.cq_off;
    queues_length_ = std::max(sent.array + parameters.sq_entries * sizeof(std::uint32_t),
                              told.cqes + parameters.cq_entries * sizeof(io_uring_cqe));
    queues_ = map_of(ring_, queues_length_, IORING_OFF_SQ_RING);
    requests_length_ = parameters.sq_entries * sizeof(io_uring_sqe);
    std::byte* const requests = map_of(ring_, requests_length_, IORING_OFF_SQES);
    requests_.entries = reinterpret_cast<io_uring_sqe*>(requests);
    if (queues_ == nullptr || requests == nullptr) return false;

    requests_.head = queues_ + sent.head;
    requests_.tail = queues_ + sent.tail;
    requests_.mask = load_relaxed<std::uint32_t>(queues_ + sent.ring_mask);
    flags_ = queues_ + sent.flags;
    events_.head = queues_ + told.head;
    events_.tail = queues_ + told.tail;
    events_.mask = load_relaxed<std::uint32_t>(queues_ + told.ring_mask);
    events_.entries = reinterpret_cast<io_uring_cqe*>(queues_ + told.cqes);
    // The kernel takes requests in the order of this table: as they stand.
    for (std::uint32_t i = 0; i < parameters.sq_entries; ++i) {
        store_relaxed(queues_ + sent.array + i * sizeof(i), i);
    }
    return true;
}

ReadinessRing::~ReadinessRing() {
    if (requests_.entries != nullptr) ::munmap(requests_.entries, requests_length_);
    if (queues_ != nullptr) ::munmap(queues_, queues_length_);
}

bool ReadinessRing::is_of_this_thread() const noexcept {
    return thread_ == number_of_this_thread();
}

/// What the kernel watches it keeps open, in a ring for some time after its end, and the port with
/// it. An epoll set does not: it is what is watched, one for each socket, never asked by anybody,
/// and gone with the request.
bool ReadinessRing::watch(int fd, std::uint64_t id) noexcept {
    const FileDescriptor set(::epoll_create1(EPOLL_CLOEXEC));
    epoll_event readable{.events = EPOLLIN, .data = {}};
    if (!set.valid() || ::epoll_ctl(set.get(), EPOLL_CTL_ADD, fd, &readable) != 0) return false;
    io_uring_sqe request{};
    request.opcode = IORING_OP_POLL_ADD;
    request.fd = set.get();
    request.len = kPollAddMulti;  // until it is forgotten
    request.poll32_events = POLLIN;
    request.user_data = id;
    return send(request);
}

void ReadinessRing::forget(std::uint64_t id) noexcept {
    io_uring_sqe request{};
    // IORING_OP_POLL_REMOVE fails with EALREADY while an event is pending, and keeps the watch.
    request.opcode = IORING_OP_ASYNC_CANCEL;
    request.fd = -1;
    request.addr = id;
    static_cast<void>(send(request));  // what the kernel does not take now goes with the next one
}

/// Those that the kernel did not take before go with it. False when it has not taken all.
bool ReadinessRing::send(const io_uring_sqe& request) noexcept {
    const std::uint32_t tail =
        load_relaxed<std::uint32_t>(requests_.tail);  // only this thread moves it
    const std::uint32_t waiting = tail - load_acquire<std::uint32_t>(requests_.head);
    if (waiting > requests_.mask) return false;
    requests_.entries[tail & requests_.mask] = request;
    store_release(requests_.tail, tail + 1);
    return enter(ring_, waiting + 1, 0) == static_cast<long>(waiting) + 1;
}

bool ReadinessRing::has_more() const noexcept {
    return (load_relaxed<std::uint32_t>(flags_) & kHasMore) != 0;
}

/// What the kernel could not do it does next time.
void ReadinessRing::ask() noexcept { enter(ring_, 0, IORING_ENTER_GETEVENTS); }

std::optional<ReadinessRing::Event> ReadinessRing::next() noexcept {
    const std::uint32_t head =
        load_relaxed<std::uint32_t>(events_.head);  // only this thread moves it
    if (head == load_acquire<std::uint32_t>(events_.tail)) return std::nullopt;
    const io_uring_cqe& event = events_.entries[head & events_.mask];
    // Where there is no room for an event the kernel ends the watch; some call that cancelled.
    const Event result{.id = event.user_data,
                       .is_last = (event.flags & kCqeMore) == 0,
                       .is_refusal = event.res < 0 && event.res != -ECANCELED};
    store_release(events_.head, head + 1);
    return result;
}

}  // namespace tern::platform::posix
