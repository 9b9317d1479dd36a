#pragma once
// A snapshot of the consensus module for people, message by message, as upstream's ClusterTool
// prints it (CST-11.4 F), and for machines.
//
// Errors: tern::Error for a message that is malformed. Thread safety: none.

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

#include "tern/base/bytes.hpp"

namespace tern::tools {

struct SnapshotMessageText {
    std::string text;  ///< lines; empty for what upstream does not print
    nlohmann::ordered_json json;
    bool is_end = false;  ///< the END marker
};

/// `offset`: of the message in its term.
[[nodiscard]] SnapshotMessageText describe_snapshot_message(ConstBytes message,
                                                            std::int32_t offset);

/// 16 bytes a line, in hexadecimal and as UTF-8; upstream's PrintBufferUtil.
[[nodiscard]] std::string utf8_dump(ConstBytes bytes);

}  // namespace tern::tools
