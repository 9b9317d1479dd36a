#pragma once
// The built-in service `sql`, which runs its callers' statements on its store.

#include <memory>
#include <string_view>

#include "tern/cluster/service/clustered_service.hpp"

namespace tern::tools {

/// Like node::make_builtin_service(), but it also knows `sql`, which needs the JSON library.
[[nodiscard]] std::unique_ptr<cluster::ClusteredService> make_named_service(std::string_view name);

}  // namespace tern::tools
