#include "lab/sim/harness/seeded_openssl.hpp"

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/provider.h>
#include <openssl/rand.h>

#include <array>
#include <span>

#include "tern/driver/security/openssl.hpp"
#include "tern/platform/sim/prng.hpp"

namespace tern::sim {
namespace {

using SeededGenerator = platform::sim::Prng;

/// OpenSSL passes no argument of ours to a new generator.
std::uint64_t next_generator_seed = 0;

void* new_generator(void* /*provider*/, void* /*parent*/, const OSSL_DISPATCH* /*calls*/) {
    return new SeededGenerator(next_generator_seed++);
}
void free_generator(void* generator) { delete static_cast<SeededGenerator*>(generator); }

int instantiate_generator(void* /*generator*/, unsigned /*strength*/, int /*resistance*/,
                          const unsigned char* /*text*/, std::size_t /*length*/,
                          const OSSL_PARAM* /*parameters*/) {
    return 1;
}
int leave_generator_alone(void* /*generator*/) { return 1; }

int generate_seeded(void* generator, unsigned char* out, std::size_t length, unsigned /*strength*/,
                    int /*resistance*/, const unsigned char* /*input*/, std::size_t /*size*/) {
    for (auto& byte : std::span(out, length))
        byte = static_cast<unsigned char>(static_cast<SeededGenerator*>(generator)->next());
    return 1;
}

int describe_generator(void* /*generator*/, OSSL_PARAM* parameters) {
    auto* const limit = OSSL_PARAM_locate(parameters, OSSL_RAND_PARAM_MAX_REQUEST);
    return limit == nullptr ? 1 : OSSL_PARAM_set_size_t(limit, INT32_MAX);
}

OSSL_DISPATCH dispatch_entry(int id, auto* function) {
    return {id, reinterpret_cast<void (*)()>(function)};
}

const OSSL_ALGORITHM* seeded_algorithms(void* /*provider*/, int operation, int* no_cache) {
    static const std::array functions{
        dispatch_entry(OSSL_FUNC_RAND_NEWCTX, new_generator),
        dispatch_entry(OSSL_FUNC_RAND_FREECTX, free_generator),
        dispatch_entry(OSSL_FUNC_RAND_INSTANTIATE, instantiate_generator),
        dispatch_entry(OSSL_FUNC_RAND_UNINSTANTIATE, leave_generator_alone),
        dispatch_entry(OSSL_FUNC_RAND_ENABLE_LOCKING, leave_generator_alone),
        dispatch_entry(OSSL_FUNC_RAND_GENERATE, generate_seeded),
        dispatch_entry(OSSL_FUNC_RAND_GET_CTX_PARAMS, describe_generator),
        OSSL_DISPATCH{}};
    static const std::array algorithms{
        OSSL_ALGORITHM{"SEEDED", "provider=seeded", functions.data(), nullptr}, OSSL_ALGORITHM{}};
    *no_cache = 0;
    return operation == OSSL_OP_RAND ? algorithms.data() : nullptr;
}

int start_seeded_provider(const OSSL_CORE_HANDLE* /*core*/, const OSSL_DISPATCH* /*in*/,
                          const OSSL_DISPATCH** out, void** context) {
    static const std::array functions{
        dispatch_entry(OSSL_FUNC_PROVIDER_QUERY_OPERATION, seeded_algorithms), OSSL_DISPATCH{}};
    *out = functions.data();
    *context = nullptr;
    return 1;
}

}  // namespace

SeededOpenssl::SeededOpenssl(std::uint64_t seed) : library_(OSSL_LIB_CTX_new()) {
    using driver::openssl::check;
    check(library_ != nullptr &&
              OSSL_PROVIDER_add_builtin(library_, "seeded", start_seeded_provider) == 1,
          "add a provider");
    for (const char* name : {"seeded", "default"})
        check(providers_.emplace_back(OSSL_PROVIDER_load(library_, name)) != nullptr,
              "load a provider");
    next_generator_seed = seed << 8;
    check(RAND_set_DRBG_type(library_, "SEEDED", nullptr, nullptr, nullptr) == 1 &&
              RAND_get0_public(library_) != nullptr && RAND_get0_private(library_) != nullptr,
          "use the seeded generator");
}

SeededOpenssl::~SeededOpenssl() {
    for (auto* const provider : providers_) OSSL_PROVIDER_unload(provider);
    OSSL_LIB_CTX_free(library_);
}

}  // namespace tern::sim
