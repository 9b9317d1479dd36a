#include "tern/driver/security/gcm.hpp"

#if defined(__x86_64__) && __has_include(<intel-ipsec-mb.h>)

#define NO_COMPAT_IMB_API_053  // Its old names are macros such as SHA1, which OpenSSL declares.
#include <cpuid.h>
#include <intel-ipsec-mb.h>
#include <openssl/crypto.h>

#include "tern/platform/posix/shared_library.hpp"

namespace tern::driver {
namespace {

/// Before version 2.0, the library trusts CPUID even if the kernel has not enabled those registers.
bool lists_disabled_instructions() {
    unsigned eax = 0;
    unsigned ebx = 0;
    unsigned ecx = 0;
    unsigned edx = 0;
    if (__get_cpuid(1, &eax, &ebx, &ecx, &edx) != 0 && (ecx & bit_AVX) != 0 &&
        !__builtin_cpu_supports("avx"))
        return true;
    return __get_cpuid_count(7, 0, &eax, &ebx, &ecx, &edx) != 0 && (ebx & bit_AVX512F) != 0 &&
           !__builtin_cpu_supports("avx512f");
}

/// The manager chooses the functions for this CPU. Its layout changes between minor releases.
IMB_MGR* load_ipsec_mb() {
    using platform::posix::find_library_function;
    constexpr const char* kLibrary =
        IMB_VERSION_NUM >> 16 == 1 ? "libIPSec_MB.so.1" : "libIPSec_MB.so.2";
    if (lists_disabled_instructions()) return nullptr;
    auto* const version =
        find_library_function<decltype(imb_get_version)>(kLibrary, "imb_get_version");
    auto* const allocate = find_library_function<decltype(alloc_mb_mgr)>(kLibrary, "alloc_mb_mgr");
    auto* const initialise =
        find_library_function<decltype(init_mb_mgr_auto)>(kLibrary, "init_mb_mgr_auto");
    if (version == nullptr || allocate == nullptr || initialise == nullptr ||
        version() >> 8 != IMB_VERSION_NUM >> 8) {
        return nullptr;
    }
    IMB_MGR* const manager = allocate(0);
    IMB_ARCH architecture = IMB_ARCH_NONE;
    if (manager != nullptr) initialise(manager, &architecture);
    return architecture >= IMB_ARCH_SSE && manager->imb_errno == 0 ? manager : nullptr;
}

class IpsecMbGcm final : public Gcm {
  public:
    IpsecMbGcm(const IMB_MGR& manager, const unsigned char* key)
        : encrypt_(manager.gcm256_enc), decrypt_(manager.gcm256_dec) {
        manager.gcm256_pre(key, &key_);
    }
    ~IpsecMbGcm() override {
        OPENSSL_cleanse(&key_, sizeof key_);
        OPENSSL_cleanse(&state_, sizeof state_);
    }

    bool encrypt(const Nonce& nonce, ConstBytes header, ConstBytes plain, std::byte* output,
                 Tag& tag) noexcept override {
        encrypt_(&key_, &state_, octets_of(output), octets_of(plain.data()), plain.size(),
                 octets_of(nonce.data()), octets_of(header.data()), header.size(),
                 octets_of(tag.data()), tag.size());
        return true;
    }
    bool decrypt(const Nonce& nonce, ConstBytes header, Bytes body, Tag tag) noexcept override {
        // The library reports no failure, so a tag that it has not written must not match.
        Tag computed = tag;
        computed[0] = ~computed[0];
        decrypt_(&key_, &state_, octets_of(body.data()), octets_of(body.data()), body.size(),
                 octets_of(nonce.data()), octets_of(header.data()), header.size(),
                 octets_of(computed.data()), computed.size());
        return CRYPTO_memcmp(computed.data(), tag.data(), tag.size()) == 0;
    }

  private:
    alignas(64) gcm_key_data key_{};
    gcm_context_data state_{};
    aes_gcm_enc_dec_t encrypt_;
    aes_gcm_enc_dec_t decrypt_;
};

}  // namespace

std::unique_ptr<Gcm> make_ipsec_mb_gcm(const unsigned char* key) {
    static const IMB_MGR* const manager = load_ipsec_mb();
    return manager == nullptr ? nullptr : std::make_unique<IpsecMbGcm>(*manager, key);
}

}  // namespace tern::driver

#else

std::unique_ptr<tern::driver::Gcm> tern::driver::make_ipsec_mb_gcm(const unsigned char* /*key*/) {
    return nullptr;
}

#endif
