#pragma once
// The requests and replies of the built-in service `sql`, which docs/sql.md describes.

#include <cstddef>
#include <string>
#include <string_view>

#include "tern/cluster/store/store.hpp"

namespace tern::tools {

/// Under the deterministic rules this decides what a log means, so it must never change.
inline constexpr std::size_t kMaxSqlReplyLength = 500 << 10;

/// Returns the reply. After an error, it throws the reply as a Refusal if the store replicates its
/// changes. Otherwise it rolls the entry back.
[[nodiscard]] std::string run_sql_request(cluster::Store& store, std::string_view request);

}  // namespace tern::tools
