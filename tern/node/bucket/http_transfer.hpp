#pragma once
// Sends signed requests through libcurl, which is loaded at the first use, so that no other program
// depends on it. It follows no redirect and uses no proxy.
//
// Thread safety: any threads.

#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace tern::node::bucket {

struct SignedRequest {
    const char* method = "GET";
    std::string url;  ///< in canonical form, because libcurl 7.88 signs it as it is
    std::vector<std::string> headers{};
    std::string_view body{};
    std::string region{};
    std::string key_id{};
    std::string secret{};
};

struct TransferResult {
    long status = 0;  ///< 0 if no complete response has come, and `body` then says why
    std::string body;
    std::string headers;  ///< in lower case
};

class HttpTransfers {
  public:
    /// A transfer ends within a second once `must_stop` returns true. Throws ConfigurationError if
    /// libcurl is missing.
    HttpTransfers(std::string ca_file, std::function<bool()> must_stop);
    ~HttpTransfers();
    HttpTransfers(const HttpTransfers&) = delete;
    HttpTransfers& operator=(const HttpTransfers&) = delete;

    [[nodiscard]] TransferResult perform(const SignedRequest& request);

  private:
    std::string ca_file_;
    std::function<bool()> must_stop_;
    std::mutex mutex_;
    std::vector<void*> idle_handles_;  // Each keeps its connection open.
};

}  // namespace tern::node::bucket
