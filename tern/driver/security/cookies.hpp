#pragma once
// Stateless cookies, which show that an initiator receives at its source address (SEC-3.1).
// Thread safety: none.

#include <openssl/crypto.h>
#include <openssl/rand.h>

#include <array>
#include <cstdint>

#include "tern/driver/security/handshake.hpp"

namespace tern::driver {

class Cookies {
  public:
    /// Functions throw Error if OpenSSL fails.
    explicit Cookies(OSSL_LIB_CTX* library) : library_(library) {
        openssl::reseed(library);
        openssl::check(RAND_priv_bytes_ex(library, secret_.data(), secret_.size(), 0) == 1,
                       "generate a secret");
    }

    [[nodiscard]] Cookie make(const platform::SocketAddress& address, std::uint32_t link_number,
                              std::int64_t now_ns) const {
        const std::array<std::int64_t, 4> input{
            load<std::int64_t>(reinterpret_cast<const std::byte*>(address.bytes().data())),
            load<std::int64_t>(reinterpret_cast<const std::byte*>(address.bytes().data() + 8)),
            std::int64_t{address.port()} << 32 | link_number, now_ns / kPeriodNs};
        std::array<unsigned char, 32> mac{};
        openssl::check(
            EVP_Q_mac(library_, "HMAC", nullptr, "SHA256", nullptr, secret_.data(), secret_.size(),
                      reinterpret_cast<const unsigned char*>(input.data()), sizeof input,
                      mac.data(), mac.size(), nullptr) != nullptr,
            "compute a cookie");
        return load<Cookie>(reinterpret_cast<const std::byte*>(mac.data()));
    }

    [[nodiscard]] bool is_valid(const Cookie& cookie, const platform::SocketAddress& address,
                                std::uint32_t link_number, std::int64_t now_ns) const {
        const auto was_made_at = [&](std::int64_t time_ns) {
            const Cookie expected = make(address, link_number, time_ns);
            return CRYPTO_memcmp(cookie.data(), expected.data(), cookie.size()) == 0;
        };
        return was_made_at(now_ns) || was_made_at(now_ns - kPeriodNs);
    }

  private:
    static constexpr std::int64_t kPeriodNs = 2 * Handshake::kTimeoutNs;

    OSSL_LIB_CTX* library_;
    std::array<unsigned char, 32> secret_{};
};

}  // namespace tern::driver
