#include "tern/node/bucket/s3_store.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <mutex>
#include <optional>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/node/bucket/http_transfer.hpp"
#include "tern/node/bucket/s3_credentials.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::node::bucket {
namespace {

/// Removes the next element of this name, and all before it, from `xml`.
std::optional<std::string> take_element(std::string_view& xml, std::string_view name) {
    const std::size_t begin = xml.find(fmt::format("<{}>", name));
    const std::size_t end = xml.find(fmt::format("</{}>", name), begin);
    if (end == std::string_view::npos) return std::nullopt;
    std::string_view rest = xml.substr(0, end).substr(begin + name.size() + 2);
    xml.remove_prefix(end);
    constexpr std::array<std::pair<std::string_view, char>, 5> kEntities{
        {{"&amp;", '&'}, {"&lt;", '<'}, {"&gt;", '>'}, {"&quot;", '"'}, {"&apos;", '\''}}};
    std::string text;
    while (!rest.empty()) {
        const auto* const entity = std::ranges::find_if(
            kEntities, [&](const auto& each) { return rest.starts_with(each.first); });
        text += entity != kEntities.end() ? entity->second : rest.front();
        rest.remove_prefix(entity != kEntities.end() ? entity->first.size() : 1);
    }
    return text;
}

std::string element_of(std::string_view xml, std::string_view name) {
    return take_element(xml, name).value_or("");
}

std::string percent_encoded(std::string_view text) {
    std::string encoded;
    for (const char each : text) {
        const auto byte = static_cast<unsigned char>(each);
        const bool is_plain =
            (byte < 128 && std::isalnum(byte) != 0) || std::string_view("-._~").contains(each);
        encoded += is_plain ? std::string(1, each) : fmt::format("%{:02X}", byte);
    }
    return encoded;
}

std::string_view advice_for(long status, std::string_view code) {
    if (status == 0) return "Check the address and the network";
    if (code == "NoSuchBucket") return "Create the bucket, or correct its name";
    if (code == "RequestTimeTooSkewed") return "Correct this machine's clock";
    if (status / 100 == 3 || code == "AuthorizationHeaderMalformed")
        return "Check the endpoint and AWS_REGION";
    if (status == 501) return "The provider must support conditional writes";
    if (status == 401 || status == 403)
        return "Check the credentials, their right to list, read, write and delete, and the "
               "bucket's quota";
    return "Check the provider's status, and the bucket's quota";
}

class S3Store final : public ObjectStore {
  public:
    S3Store(BucketAddress address, const platform::Platform& platform, int attempts,
            const std::function<bool()>& must_stop)
        : address_(std::move(address)),
          platform_(platform),
          attempts_(attempts),
          must_stop_(must_stop),
          transfers_(platform.system.environment("AWS_CA_BUNDLE").value_or(""), must_stop) {}

    bool create(const std::string& name, std::string_view content) override {
        return send({.method = "PUT",
                     .url = url_of(name),
                     .headers = {"Content-Type: application/octet-stream", "If-None-Match: *"},
                     .body = content})
                   .status != 412;
    }
    std::optional<std::string> read(const std::string& name) override {
        TransferResult result = send({.url = url_of(name)});
        return result.status == 404 ? std::nullopt : std::optional(std::move(result.body));
    }
    void remove(const std::string& name) override {
        send({.method = "DELETE", .url = url_of(name)});
    }
    void list(const std::string& prefix, const std::string& after,
              FunctionRef<bool(const std::string&)> visit) override {
        const std::string query = fmt::format(
            "list-type=2&prefix={}{}", percent_encoded(address_.prefix + prefix),
            after.empty() ? "" : "&start-after=" + percent_encoded(address_.prefix + after));
        for (std::string page;;) {
            const S3Listing listing =
                parse_s3_listing(send({.url = fmt::format("{}/{}?{}{}", address_.endpoint,
                                                          address_.bucket, page, query)})
                                     .body);
            for (const std::string& key : listing.keys) {
                if (key.starts_with(address_.prefix + prefix) &&
                    !visit(key.substr(address_.prefix.size())))
                    return;
            }
            if (listing.next_token.empty()) return;
            const std::string next =
                "continuation-token=" + percent_encoded(listing.next_token) + "&";
            if (std::exchange(page, next) == next)
                throw Error(address_.url() + " repeats a page of its listing");
        }
    }
    [[nodiscard]] bool keeps_versions() const override { return keeps_versions_; }

  private:
    [[nodiscard]] std::string url_of(const std::string& name) const {
        return fmt::format("{}/{}/{}{}", address_.endpoint, address_.bucket, address_.prefix, name);
    }

    /// Temporary credentials expire, so they are looked up again after a while and after a refusal.
    S3Credentials credentials(bool were_refused) {
        const std::lock_guard lock(mutex_);
        const std::int64_t now_ns = platform_.clock.nano_time();
        if (were_refused || now_ns >= next_lookup_ns_) {
            credentials_ = find_credentials(platform_);
            next_lookup_ns_ = now_ns + 300 * kNanosPerSecond;
        }
        return credentials_;
    }

    TransferResult attempt(SignedRequest request, const S3Credentials& credentials) {
        request.region = address_.region;
        request.key_id = credentials.key_id;
        request.secret = credentials.secret;
        if (!credentials.token.empty())
            request.headers.push_back("x-amz-security-token: " + credentials.token);
        TransferResult result = transfers_.perform(request);
        if (result.headers.contains("\nx-amz-delete-marker: true") ||
            (result.headers.contains("\nx-amz-version-id:") &&
             !result.headers.contains("\nx-amz-version-id: null")))
            keeps_versions_ = true;
        return result;
    }

    /// An error's own message is left out, because it can quote the credentials.
    TransferResult send(SignedRequest request) {
        std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
        SHA256(reinterpret_cast<const unsigned char*>(request.body.data()), request.body.size(),
               digest.data());
        request.headers.push_back(
            fmt::format("x-amz-content-sha256: {:02x}", fmt::join(digest, "")));
        bool were_refused = false;
        for (int tried = 1;; ++tried) {
            TransferResult result = attempt(request, credentials(were_refused));
            const long status = result.status;
            if (status / 100 == 2 || (status == 412 && !request.body.empty())) return result;
            const std::string code = element_of(result.body, "Code");
            if (status == 404 && code == "NoSuchKey" && request.body.empty()) return result;
            const bool is_refusal = status == 403 || code.contains("Token");
            const bool is_transient = status == 0 || status == 408 || status == 409 ||
                                      status == 429 || (status >= 500 && status != 501) ||
                                      code == "RequestTimeout";
            const bool may_retry = is_transient || (is_refusal && !were_refused);
            were_refused = is_refusal;
            if (!may_retry || tried >= attempts_ || must_stop_()) {
                throw Error(
                    fmt::format("{} {} has failed: {}. {}", request.method, request.url,
                                status == 0 ? result.body : fmt::format("{} {:.64}", status, code),
                                advice_for(status, code)));
            }
            const std::int64_t limit_ns = (100 * kNanosPerMilli) << std::min(tried - 1, 6);
            platform::posix::park_thread((limit_ns / 2) +
                                         (platform_.clock.nano_time() % (limit_ns / 2)));
        }
    }

    BucketAddress address_;
    platform::Platform platform_;
    int attempts_;
    std::function<bool()> must_stop_;
    HttpTransfers transfers_;
    std::atomic<bool> keeps_versions_ = false;
    std::mutex mutex_;
    S3Credentials credentials_;
    std::int64_t next_lookup_ns_ = INT64_MIN;
};

}  // namespace

S3Listing parse_s3_listing(std::string_view xml) {
    S3Listing listing;
    if (element_of(xml, "IsTruncated") == "true")
        listing.next_token = element_of(xml, "NextContinuationToken");
    if (!xml.contains("</ListBucketResult>") ||
        (listing.next_token.empty() && element_of(xml, "IsTruncated") == "true"))
        throw Error(
            "the bucket has sent a listing that is incomplete. Check that its address is an S3 "
            "endpoint");
    while (auto key = take_element(xml, "Key")) listing.keys.push_back(std::move(*key));
    return listing;
}

std::unique_ptr<ObjectStore> make_s3_store(const BucketAddress& address,
                                           const platform::Platform& platform, int attempts,
                                           const std::function<bool()>& must_stop) {
    return std::make_unique<S3Store>(address, platform, attempts, must_stop);
}

}  // namespace tern::node::bucket
