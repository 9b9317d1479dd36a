#pragma once
// An operator's statement for any service's store, and its result (QRY-8). Pure.
//
// Errors: tern::Error for malformed bytes.

#include <span>
#include <string>
#include <string_view>

#include "tern/cluster/store/store.hpp"

namespace tern::cluster {

[[nodiscard]] std::string encode_store_query(std::string_view sql,
                                             std::span<const SqlParameter> parameters);
/// Runs such a request, and appends the result. The statement's SqlError passes.
void run_store_query(ConstBytes request, SqlExecutor& store, std::string& reply);
[[nodiscard]] SqlResult decode_store_result(ConstBytes reply);

}  // namespace tern::cluster
