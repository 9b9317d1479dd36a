#include "tern/driver/security/gcm.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "tern/platform/sim/prng.hpp"

namespace tern::driver::gcm_test {
namespace {

TEST(Gcm, BothLibrariesAgreeAndRefuseAWrongTag) {
    platform::sim::Prng random(1);
    const auto draw = [&](std::size_t length) {
        std::vector<std::byte> bytes(length);
        for (auto& byte : bytes) byte = static_cast<std::byte>(random.next());
        return bytes;
    };
    const auto key = draw(32);
    const std::array ciphers{make_openssl_gcm(octets_of(key.data()), nullptr),
                             make_ipsec_mb_gcm(octets_of(key.data()))};
    if (!ciphers[1]) GTEST_SKIP() << "ipsec-mb is not installed";
    for (std::size_t length = 0; length < 65'536; length += 1 + length / 50) {
        for (const std::size_t sender : {0U, 1U}) {
            const auto nonce = load<Gcm::Nonce>(draw(12).data());
            const auto header = draw(16);
            const auto plain = draw(length);
            std::vector<std::byte> body(length);
            Gcm::Tag tag{};
            ASSERT_TRUE(ciphers[sender]->encrypt(nonce, header, plain, body.data(), tag));
            auto wrong_tag = tag;
            wrong_tag[length % tag.size()] ^= std::byte{1};
            auto copy = body;
            ASSERT_FALSE(ciphers[1 - sender]->decrypt(nonce, header, copy, wrong_tag)) << length;
            ASSERT_TRUE(ciphers[1 - sender]->decrypt(nonce, header, body, tag)) << length;
            ASSERT_EQ(body, plain);
        }
    }
}

}  // namespace
}  // namespace tern::driver::gcm_test
