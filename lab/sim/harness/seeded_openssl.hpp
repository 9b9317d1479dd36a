#pragma once
// An OpenSSL library context whose random numbers come from a seed, so that a sealed run can be
// repeated. Its keys are worthless. Thread safety: none.

#include <cstdint>
#include <vector>

#include "tern/driver/security_options.hpp"

struct ossl_provider_st;

namespace tern::sim {

class SeededOpenssl {
  public:
    explicit SeededOpenssl(std::uint64_t seed);
    ~SeededOpenssl();
    SeededOpenssl(const SeededOpenssl&) = delete;
    SeededOpenssl& operator=(const SeededOpenssl&) = delete;

    [[nodiscard]] ossl_lib_ctx_st* library() const noexcept { return library_; }

  private:
    ossl_lib_ctx_st* library_;
    std::vector<ossl_provider_st*> providers_;
};

}  // namespace tern::sim
