#include "tern/client/exclusive_publication.hpp"

#include <utility>

#include "tern/client/client_conductor.hpp"
#include "tern/client/mapped_log.hpp"

namespace tern::client {

ExclusivePublication::ExclusivePublication(Spec spec)
    : PublicationBase(std::move(spec)), appender_(log_) {}

ExclusivePublication::~ExclusivePublication() { close(); }

std::int64_t ExclusivePublication::offer(ConstBytes message) {
    if (is_closed()) return kPublicationClosed;
    return announce(appender_.append(spec_.position_limit.get(), message));
}

std::int64_t ExclusivePublication::offer(ConstBytes message, ReservedValueSupplier reserved_value) {
    if (is_closed()) return kPublicationClosed;
    return announce(appender_.append(spec_.position_limit.get(), message, reserved_value));
}

std::int64_t ExclusivePublication::offer(std::span<const ConstBytes> parts) {
    if (is_closed()) return kPublicationClosed;
    return announce(appender_.append(spec_.position_limit.get(), parts));
}

std::int64_t ExclusivePublication::offer(std::span<const ConstBytes> parts,
                                         ReservedValueSupplier reserved_value) {
    if (is_closed()) return kPublicationClosed;
    return announce(appender_.append(spec_.position_limit.get(), parts, reserved_value));
}

std::int64_t ExclusivePublication::try_claim(std::int32_t length, BufferClaim& claim) {
    if (is_closed()) return kPublicationClosed;
    return announce(appender_.claim(spec_.position_limit.get(), length, claim), claim);
}

std::int64_t ExclusivePublication::append_padding(std::int32_t length) {
    if (is_closed()) return kPublicationClosed;
    return announce(appender_.append_padding(spec_.position_limit.get(), length));
}

std::int64_t ExclusivePublication::offer_block(ConstBytes frames) {
    if (is_closed()) return kPublicationClosed;
    return announce(appender_.append_block(spec_.position_limit.get(), frames));
}

std::int64_t ExclusivePublication::begin_block(Bytes& space) {
    if (is_closed()) return kPublicationClosed;
    return appender_.begin_block(spec_.position_limit.get(), space);
}

std::int64_t ExclusivePublication::commit_block(std::int64_t head, std::int32_t length) {
    return is_closed() ? kPublicationClosed : announce(appender_.commit_block(head, length));
}

void ExclusivePublication::prefault(Bytes part) const noexcept { spec_.log->prefault(part); }

std::int64_t ExclusivePublication::available_window() const noexcept {
    return is_closed() ? kPublicationClosed : spec_.position_limit.get() - appender_.position();
}

void ExclusivePublication::close() noexcept {
    if (spec_.conductor == nullptr) return mark_closed();  // its log is in private memory
    spec_.conductor->close(*this, revoke_on_close_.load(std::memory_order_acquire));
}

}  // namespace tern::client
