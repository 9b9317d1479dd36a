#pragma once
// AES-256-GCM under one key, from OpenSSL or from Intel's faster ipsec-mb. Thread safety: none.

#include <array>
#include <cstddef>
#include <memory>

#include "tern/base/bytes.hpp"
#include "tern/driver/security_options.hpp"

namespace tern::driver {

class Gcm {
  public:
    using Nonce = std::array<std::byte, 12>;
    using Tag = std::array<std::byte, 16>;

    virtual ~Gcm() = default;
    /// `header` is authenticated, but not encrypted.
    [[nodiscard]] virtual bool encrypt(const Nonce& nonce, ConstBytes header, ConstBytes plain,
                                       std::byte* output, Tag& tag) noexcept = 0;
    /// Works in place. If the tag is wrong, it returns false and leaves garbage.
    [[nodiscard]] virtual bool decrypt(const Nonce& nonce, ConstBytes header, Bytes body,
                                       Tag tag) noexcept = 0;
};

/// `key` has 32 bytes. Throws Error.
[[nodiscard]] std::unique_ptr<Gcm> make_openssl_gcm(const unsigned char* key,
                                                    ossl_lib_ctx_st* library);
/// Returns null unless the release of ipsec-mb that Tern was built with is installed.
[[nodiscard]] std::unique_ptr<Gcm> make_ipsec_mb_gcm(const unsigned char* key);

[[nodiscard]] inline unsigned char* octets_of(std::byte* bytes) noexcept {
    return reinterpret_cast<unsigned char*>(bytes);
}
[[nodiscard]] inline const unsigned char* octets_of(const std::byte* bytes) noexcept {
    return reinterpret_cast<const unsigned char*>(bytes);
}

}  // namespace tern::driver
