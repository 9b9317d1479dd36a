#include "tern/node/runtime/own_bucket.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/backup/bucket_status.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"
#include "tern/observe/text.hpp"

namespace tern::node {
namespace {

constexpr std::size_t kMaxBucketUrlLength = 200;

bool has_only_letters_digits_and(std::string_view text, std::string_view others) {
    return std::ranges::all_of(text, [&](char each) {
        return (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
               (each >= '0' && each <= '9') || others.contains(each);
    });
}

/// Returns the region in a host name such as s3.eu-west-1.amazonaws.com, or nothing.
std::string region_in_endpoint(std::string_view endpoint) {
    constexpr std::string_view kStart = "https://s3.";
    if (!endpoint.starts_with(kStart) || std::ranges::count(endpoint, '.') != 3) return {};
    return std::string(
        endpoint.substr(kStart.size(), endpoint.find('.', kStart.size()) - kStart.size()));
}

}  // namespace

bool BucketAddress::is_url(std::string_view text) {
    return text.starts_with("s3://") || text.starts_with("https://") || text.starts_with("http://");
}

BucketAddress BucketAddress::parse(std::string_view url, const platform::System& system) {
    const auto variable = [&](std::string_view name, std::string_view other) {
        const std::string value = system.environment(name).value_or("");
        return value.empty() ? system.environment(other).value_or("") : value;
    };
    const std::string region = variable("AWS_REGION", "AWS_DEFAULT_REGION");
    std::string whole(url);
    if (url.starts_with("s3://")) {
        std::string endpoint = variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
        if (endpoint.empty() && region.empty()) {
            throw ConfigurationError(
                "a bucket at s3:// needs AWS_REGION, or AWS_ENDPOINT_URL for "
                "another provider. https://HOST/BUCKET/PREFIX needs neither");
        }
        if (endpoint.empty()) endpoint = fmt::format("https://s3.{}.amazonaws.com", region);
        if (endpoint.ends_with('/')) endpoint.pop_back();
        whole = endpoint.append(url.substr(4));
    }
    if (!whole.ends_with('/')) whole += '/';
    const std::size_t host = whole.find("://") + 3;
    const std::size_t path = whole.find('/', host);
    const std::size_t prefix = whole.find('/', path + 1);
    // The URL is not quoted, because somebody may have put a password into it.
    if (!whole.starts_with("http") || !is_url(whole) || path == host ||
        prefix == std::string::npos || whole.size() > kMaxBucketUrlLength ||
        whole.find("//", host) != std::string::npos || whole.contains("/.") ||
        !has_only_letters_digits_and(whole.substr(host, path - host), ".-_:[]") ||
        !has_only_letters_digits_and(whole.substr(path), ".-_/") ||
        !has_only_letters_digits_and(region, "-_")) {
        throw ConfigurationError(
            "a bucket is named as s3://BUCKET/PREFIX or https://HOST/BUCKET/PREFIX, in at most 200 "
            "characters. BUCKET, PREFIX and the region have only letters, digits, '.', '-', '_' "
            "and single slashes");
    }
    BucketAddress address{whole.substr(0, path), whole.substr(path + 1, prefix - path - 1),
                          whole.substr(prefix + 1), region};
    if (const std::string named = region_in_endpoint(address.endpoint);
        !named.empty() && (region.empty() || address.endpoint.ends_with(".amazonaws.com")))
        address.region = named;
    if (address.region.empty()) address.region = "us-east-1";
    return address;
}

std::string BucketAddress::url() const {
    std::string text = fmt::format("{}/{}/{}", endpoint, bucket, prefix);
    text.pop_back();
    return text;
}

std::optional<BucketSettings> BucketSettings::read(const Properties& properties,
                                                   const platform::Platform& platform) {
    BucketSettings settings{
        .address = {},
        .key_file = properties.get(kBucketKeyFlag.setting, ""),
        .max_age_ns = cluster::read_max_age_ns(properties, "tern.bucket.retention.age")};
    if (properties.get(kBucketFlag.setting, "").empty()) return std::nullopt;
    settings.address = BucketAddress::parse(properties.find_word(kBucketFlag.setting).value_or(""),
                                            platform.system);
    if (settings.key_file.empty()) {
        throw ConfigurationError(
            "a bucket needs its key. Pass --bucket-key FILE, or set "
            "TERN_BUCKET_KEY_FILE. `tern bucket key FILE` makes a new one");
    }
    return settings;
}

void BucketSettings::resolve(Properties& properties, const platform::Platform& platform) {
    if (const auto url = properties.find_word(kBucketFlag.setting))
        properties.set(kBucketFlag.setting, BucketAddress::parse(*url, platform.system).url());
    // A link must stay one, because Kubernetes replaces its target.
    if (const auto file = properties.find_word(kBucketKeyFlag.setting);
        file && !file->starts_with('/'))
        properties.set(kBucketKeyFlag.setting,
                       platform::join_path(platform.storage.absolute("."), *file));
}

cluster::BucketLink start_upload(const std::optional<BucketSettings>& settings,
                                 const std::string& cluster_directory,
                                 const std::string& archive_directory,
                                 const platform::Platform& platform) {
    if (!settings) {
        const std::string status =
            platform::join_path(cluster_directory, cluster::BucketStatus::kFileName);
        if (platform.storage.exists(status)) platform.storage.remove(status);
        return {};
    }
    auto link =
        bucket::start_upload_thread(*settings, cluster_directory, archive_directory, platform);
    say("backing up to {}", settings->address.url());
    return link;
}

}  // namespace tern::node
