#include "tern/node/bucket/http_transfer.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <memory>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/platform/posix/shared_library.hpp"

#if __has_include(<curl/curl.h>)
#include <curl/curl.h>

namespace tern::node::bucket {
namespace {

/// No object of Tern's comes near this.
constexpr std::size_t kMaxResponseLength = 256 << 20;

struct CurlLibrary {
    template <typename Function>
    static Function* find(const char* name) {
        if (auto* const found =
                platform::posix::find_library_function<Function>("libcurl.so.4", name))
            return found;
        throw ConfigurationError("a bucket needs libcurl.so.4. On Debian, install libcurl4");
    }
    CurlLibrary() { find<decltype(curl_global_init)>("curl_global_init")(CURL_GLOBAL_DEFAULT); }

    // NOLINTNEXTLINE(bugprone-macro-parentheses)
#define TERN_CURL(name) decltype(&curl_##name) name = find<decltype(curl_##name)>("curl_" #name)
    TERN_CURL(easy_init);
    TERN_CURL(easy_reset);
    TERN_CURL(easy_cleanup);
    TERN_CURL(easy_setopt);
    TERN_CURL(easy_perform);
    TERN_CURL(easy_getinfo);
    TERN_CURL(easy_strerror);
    TERN_CURL(slist_append);
    TERN_CURL(slist_free_all);
#undef TERN_CURL
};

const CurlLibrary& curl() {
    static const CurlLibrary library;
    return library;
}

std::size_t append_received(char* bytes, std::size_t /*one*/, std::size_t count, void* to) noexcept
    try {
    auto& text = *static_cast<std::string*>(to);
    return text.size() > kMaxResponseLength ? 0 : (text.append(bytes, count), count);
} catch (const std::bad_alloc&) {
    return 0;
}

int is_transfer_stopped(void* must_stop, curl_off_t /*to_get*/, curl_off_t /*got*/,
                        curl_off_t /*to_send*/, curl_off_t /*sent*/) {
    return (*static_cast<std::function<bool()>*>(must_stop))() ? 1 : 0;
}

}  // namespace

HttpTransfers::HttpTransfers(std::string ca_file, std::function<bool()> must_stop)
    : ca_file_(std::move(ca_file)), must_stop_(std::move(must_stop)) {
    static_cast<void>(curl());
}

// NOLINTNEXTLINE(bugprone-exception-escape): The constructor has loaded the library.
HttpTransfers::~HttpTransfers() {
    for (void* const handle : idle_handles_) curl().easy_cleanup(handle);
}

TransferResult HttpTransfers::perform(const SignedRequest& request) {
    std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle(nullptr, curl().easy_cleanup);
    if (const std::lock_guard lock(mutex_); !idle_handles_.empty()) {
        handle.reset(idle_handles_.back());
        idle_handles_.pop_back();
    }
    if (!handle) handle.reset(curl().easy_init());
    std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(nullptr,
                                                                        curl().slist_free_all);
    for (const std::string& header : request.headers)
        headers.reset(curl().slist_append(headers.release(), header.c_str()));
    const auto set = [&](CURLoption option, auto value) {
        if (const CURLcode code = curl().easy_setopt(handle.get(), option, value); code != CURLE_OK)
            throw Error(std::string("libcurl has refused an option: ") +
                        curl().easy_strerror(code));
    };
    TransferResult result;
    std::array<char, CURL_ERROR_SIZE> error{};
    set(CURLOPT_URL, request.url.c_str());
    set(CURLOPT_CUSTOMREQUEST, request.method);
    set(CURLOPT_HTTPHEADER, headers.get());
    set(CURLOPT_AWS_SIGV4, ("aws:amz:" + request.region + ":s3").c_str());
    set(CURLOPT_USERNAME, request.key_id.c_str());
    set(CURLOPT_PASSWORD, request.secret.c_str());
    if (!request.body.empty()) {
        set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
        set(CURLOPT_POSTFIELDS,
            request.body.data());  // NOLINT(bugprone-suspicious-stringview-data-usage)
    }
    if (!ca_file_.empty()) set(CURLOPT_CAINFO, ca_file_.c_str());
    set(CURLOPT_PROXY, "");
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_CONNECTTIMEOUT, 5L);
    set(CURLOPT_LOW_SPEED_LIMIT, 1L);
    set(CURLOPT_LOW_SPEED_TIME, 10L);
    set(CURLOPT_BUFFERSIZE, 512L << 10);
    set(CURLOPT_UPLOAD_BUFFERSIZE, 512L << 10);
    set(CURLOPT_WRITEFUNCTION, append_received);
    set(CURLOPT_WRITEDATA, &result.body);
    set(CURLOPT_HEADERFUNCTION, append_received);
    set(CURLOPT_HEADERDATA, &result.headers);
    set(CURLOPT_NOPROGRESS, 0L);
    set(CURLOPT_XFERINFOFUNCTION, is_transfer_stopped);
    set(CURLOPT_XFERINFODATA, &must_stop_);
    set(CURLOPT_ERRORBUFFER, error.data());
    if (const CURLcode code = curl().easy_perform(handle.get()); code == CURLE_OK) {
        curl().easy_getinfo(handle.get(), CURLINFO_RESPONSE_CODE, &result.status);
    } else {
        result.body = error.front() != 0 ? error.data() : curl().easy_strerror(code);
    }
    std::ranges::transform(result.headers, result.headers.begin(), [](unsigned char each) {
        return static_cast<char>(std::tolower(each));
    });
    curl().easy_reset(handle.get());
    const std::lock_guard lock(mutex_);
    idle_handles_.push_back(handle.release());
    return result;
}

}  // namespace tern::node::bucket

#else

namespace tern::node::bucket {

HttpTransfers::HttpTransfers(std::string /*ca_file*/, std::function<bool()> /*must_stop*/) {
    throw ConfigurationError(
        "this build has no buckets. Install libcurl4-openssl-dev, and build Tern again");
}
HttpTransfers::~HttpTransfers() = default;
TransferResult HttpTransfers::perform(const SignedRequest& /*request*/) { return {}; }

}  // namespace tern::node::bucket

#endif
