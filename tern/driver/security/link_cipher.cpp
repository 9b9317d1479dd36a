#include "tern/driver/security/link_cipher.hpp"

#include <openssl/core_names.h>
#include <openssl/crypto.h>

#include <algorithm>
#include <array>

#include "tern/base/planted_fault.hpp"

namespace tern::driver {
namespace {

unsigned char* octets_of(std::byte* bytes) { return reinterpret_cast<unsigned char*>(bytes); }
const unsigned char* octets_of(const std::byte* bytes) {
    return reinterpret_cast<const unsigned char*>(bytes);
}

std::array<OSSL_PARAM, 2> gcm_tag_at(std::byte* tag) {
    return {{OSSL_PARAM_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, tag, wire::kEnvelopeTagLength),
             OSSL_PARAM_END}};
}

/// Encrypts or decrypts, as the context was set up. The header gives the nonce, and is
/// authenticated too. Decryption fails unless the tag is `expected_tag`.
bool run_gcm(EVP_CIPHER_CTX* context, const std::byte* header, ConstBytes input, std::byte* output,
             const OSSL_PARAM* expected_tag) {
    std::array<std::byte, 12> nonce{};
    store(nonce.data() + 4, load<wire::Envelope>(header).counter);
    int length = 0;
    return EVP_CipherInit_ex2(context, nullptr, nullptr, octets_of(nonce.data()), -1,
                              expected_tag) == 1 &&
           EVP_CipherUpdate(context, nullptr, &length, octets_of(header), sizeof(wire::Envelope)) ==
               1 &&
           (input.empty() ||
            EVP_CipherUpdate(context, octets_of(output), &length, octets_of(input.data()),
                             static_cast<int>(input.size())) == 1) &&
           EVP_CipherFinal_ex(context, octets_of(output + input.size()), &length) == 1;
}

}  // namespace

LinkCipher::LinkCipher(std::uint32_t link_number, TlsSession::Keys& keys, bool is_initiator,
                       OSSL_LIB_CTX* library)
    : link_number_(link_number) {
    const openssl::Owned<EVP_CIPHER, EVP_CIPHER_free> cipher(
        EVP_CIPHER_fetch(library, "AES-256-GCM", nullptr));
    const auto key_of = [&](bool of_initiator) {
        return &keys[of_initiator ? 0 : keys.size() / 2];
    };
    const bool is_ready = cipher && sealing_ && opening_ &&
                          EVP_EncryptInit_ex2(sealing_.get(), cipher.get(), key_of(is_initiator),
                                              nullptr, nullptr) == 1 &&
                          EVP_DecryptInit_ex2(opening_.get(), cipher.get(), key_of(!is_initiator),
                                              nullptr, nullptr) == 1;
    OPENSSL_cleanse(keys.data(), keys.size());
    openssl::check(is_ready, "set up AES-256-GCM");
}

void LinkCipher::seal(ConstBytes plain, std::byte* sealed) noexcept {
    if (planted(Fault::seal_counter_reset) && next_counter_ == 100) next_counter_ = 0;
    store(sealed, wire::Envelope{.link = link_number_, .counter = next_counter_++});
    sealed_bytes_ += plain.size() + wire::kEnvelopeOverhead;
    std::byte* const body = sealed + sizeof(wire::Envelope);
    auto tag = gcm_tag_at(body + plain.size());
    if (!run_gcm(sealing_.get(), sealed, plain, body, nullptr) ||
        EVP_CIPHER_CTX_get_params(sealing_.get(), tag.data()) != 1) {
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
    const auto tag = gcm_tag_at(body.data() + body.size());
    if (!run_gcm(opening_.get(), sealed.data(), body, body.data(), tag.data())) return std::nullopt;
    window_.accept(counter);
    return body;
}

}  // namespace tern::driver
