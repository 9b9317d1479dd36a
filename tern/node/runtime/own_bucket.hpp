// The bucket of a member or a backup: its settings, and the thread that uploads (docs/bucket.md).
#pragma once

#include <optional>
#include <string>

#include "tern/cluster/backup/backup_record.hpp"
#include "tern/cluster/service/program_arguments.hpp"

namespace tern::node {

inline constexpr cluster::SettingFlag kBucketFlag{"--bucket", "tern.bucket.url"};
inline constexpr cluster::SettingFlag kBucketKeyFlag{"--bucket-key", "tern.bucket.key.file"};

struct BucketAddress {
    std::string endpoint;  ///< a scheme, a host and perhaps a port
    std::string bucket;
    std::string prefix;  ///< It is empty, or ends with a slash.
    std::string region;

    [[nodiscard]] static bool is_url(std::string_view text);
    /// Reads s3://BUCKET/PREFIX, with AWS's variables for the rest, or https://HOST/BUCKET/PREFIX.
    /// Throws ConfigurationError.
    [[nodiscard]] static BucketAddress parse(std::string_view url, const platform::System& system);
    /// The second of those forms.
    [[nodiscard]] std::string url() const;
};

struct BucketSettings {
    BucketAddress address;
    std::string key_file;
    std::int64_t max_age_ns = 0;

    /// Returns nothing without a URL. Throws ConfigurationError.
    [[nodiscard]] static std::optional<BucketSettings> read(const Properties& properties,
                                                            const platform::Platform& platform);
    /// Makes the URL and the key's path independent of the environment, because a member remembers
    /// them.
    static void resolve(Properties& properties, const platform::Platform& platform);
};

/// The upload runs until the last copy of the result is destroyed. Without settings, that is empty.
[[nodiscard]] cluster::BucketLink start_upload(const std::optional<BucketSettings>& settings,
                                               const std::string& cluster_directory,
                                               const std::string& archive_directory,
                                               const platform::Platform& platform);

namespace bucket {

/// This is the only way into tern/node/bucket, so that tern_demo can be built without that
/// directory.
[[nodiscard]] cluster::BucketLink start_upload_thread(const BucketSettings& settings,
                                                      const std::string& cluster_directory,
                                                      const std::string& archive_directory,
                                                      const platform::Platform& platform);

}  // namespace bucket
}  // namespace tern::node
