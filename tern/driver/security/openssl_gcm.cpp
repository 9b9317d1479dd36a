#include <openssl/core_names.h>

#include "tern/driver/security/gcm.hpp"
#include "tern/driver/security/openssl.hpp"

namespace tern::driver {
namespace {

class OpensslGcm final : public Gcm {
  public:
    OpensslGcm(const unsigned char* key, OSSL_LIB_CTX* library) {
        const openssl::Owned<EVP_CIPHER, EVP_CIPHER_free> cipher(
            EVP_CIPHER_fetch(library, "AES-256-GCM", nullptr));
        openssl::check(
            cipher && context_ &&
                EVP_EncryptInit_ex2(context_.get(), cipher.get(), key, nullptr, nullptr) == 1,
            "set up AES-256-GCM");
    }

    bool encrypt(const Nonce& nonce, ConstBytes header, ConstBytes plain, std::byte* output,
                 Tag& tag) noexcept override {
        return run(nonce, header, plain, output, nullptr) &&
               EVP_CIPHER_CTX_get_params(context_.get(), parameters_for(tag).data()) == 1;
    }
    bool decrypt(const Nonce& nonce, ConstBytes header, Bytes body, Tag tag) noexcept override {
        return run(nonce, header, body, body.data(), parameters_for(tag).data());
    }

  private:
    static std::array<OSSL_PARAM, 2> parameters_for(Tag& tag) {
        return {{OSSL_PARAM_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, tag.data(), tag.size()),
                 OSSL_PARAM_END}};
    }

    /// Decrypts if there is an expected tag.
    bool run(const Nonce& nonce, ConstBytes header, ConstBytes input, std::byte* output,
             const OSSL_PARAM* expected_tag) {
        EVP_CIPHER_CTX* const context = context_.get();
        int length = 0;
        const auto update = [&](unsigned char* to, ConstBytes from) {
            return from.empty() || EVP_CipherUpdate(context, to, &length, octets_of(from.data()),
                                                    static_cast<int>(from.size())) == 1;
        };
        return EVP_CipherInit_ex2(context, nullptr, nullptr, octets_of(nonce.data()),
                                  expected_tag == nullptr ? 1 : 0, expected_tag) == 1 &&
               update(nullptr, header) && update(octets_of(output), input) &&
               EVP_CipherFinal_ex(context, octets_of(output + input.size()), &length) == 1;
    }

    openssl::Owned<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free> context_{EVP_CIPHER_CTX_new()};
};

}  // namespace

std::unique_ptr<Gcm> make_openssl_gcm(const unsigned char* key, ossl_lib_ctx_st* library) {
    return std::make_unique<OpensslGcm>(key, library);
}

}  // namespace tern::driver
