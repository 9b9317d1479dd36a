// The options for a bucket that several commands share.
#pragma once

#include <optional>
#include <string>

#include "tern/node/runtime/own_bucket.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {

struct BucketOptions {
    std::optional<std::string> url;
    std::optional<std::string> key_file;

    void add_key_to(Command& command) {
        command
            .add_option("--bucket-key", key_file,
                        "The file from `tern bucket key`; default: $TERN_BUCKET_KEY_FILE")
            .value_name("FILE");
    }
    void add_to(Command& command) {
        command
            .add_option("--bucket", url,
                        "Back up to s3://BUCKET/PREFIX or https://HOST/BUCKET/PREFIX")
            .value_name("URL");
        add_key_to(command);
    }

    void apply(Properties& properties) const {
        if (url) cluster::set_from_flag(properties, node::kBucketFlag, *url);
        if (key_file) cluster::set_from_flag(properties, node::kBucketKeyFlag, *key_file);
    }
};

}  // namespace tern::tools
