#include "tern/driver/security/link_cipher.hpp"

#include <openssl/crypto.h>

#include <algorithm>

#include "tern/base/planted_fault.hpp"

namespace tern::driver {
namespace {

std::unique_ptr<Gcm> make_link_gcm(const unsigned char* key, const SecurityOptions& options) {
    const bool may_choose =
        options.may_use_ipsec_mb && EVP_default_properties_is_fips_enabled(options.library) == 0;
    auto gcm = may_choose ? make_ipsec_mb_gcm(key) : nullptr;
    return gcm ? std::move(gcm) : make_openssl_gcm(key, options.library);
}

Gcm::Nonce nonce_of(std::uint64_t counter) {
    Gcm::Nonce nonce{};
    store(nonce.data() + nonce.size() - sizeof counter, counter);
    return nonce;
}

}  // namespace

LinkCipher::LinkCipher(std::uint32_t link_number, LinkKeys& keys, bool is_initiator,
                       const SecurityOptions& options)
    : link_number_(link_number),
      sealing_(make_link_gcm(&keys[is_initiator ? 0 : keys.size() / 2], options)),
      opening_(make_link_gcm(&keys[is_initiator ? keys.size() / 2 : 0], options)) {
    OPENSSL_cleanse(keys.data(), keys.size());
}

void LinkCipher::seal(ConstBytes plain, std::byte* sealed) noexcept {
    if (planted(Fault::seal_counter_reset) && next_counter_ == 100) next_counter_ = 0;
    const wire::Envelope header{.link = link_number_, .counter = next_counter_++};
    store(sealed, header);
    sealed_bytes_ += plain.size() + wire::kEnvelopeOverhead;
    std::byte* const body = sealed + sizeof header;
    Gcm::Tag tag{};
    if (sealing_->encrypt(nonce_of(header.counter), {sealed, body}, plain, body, tag)) {
        store(body + plain.size(), tag);
    } else {
        std::fill_n(sealed, plain.size() + wire::kEnvelopeOverhead, std::byte{});
    }
}

std::optional<Bytes> LinkCipher::open(Bytes sealed) noexcept {
    if (sealed.size() < wire::kEnvelopeOverhead) return std::nullopt;
    const std::uint64_t counter = load<wire::Envelope>(sealed.data()).counter;
    if (!window_.is_new(counter)) return std::nullopt;
    if (planted(Fault::replay_window_moved_early)) window_.accept(counter);
    const Bytes body =
        sealed.subspan(sizeof(wire::Envelope), sealed.size() - wire::kEnvelopeOverhead);
    if (!opening_->decrypt(nonce_of(counter), sealed.first(sizeof(wire::Envelope)), body,
                           load<Gcm::Tag>(body.data() + body.size()))) {
        return std::nullopt;
    }
    window_.accept(counter);
    return body;
}

}  // namespace tern::driver
