#pragma once
// The defaults of the two kinds of member (docs/cluster.md). A native member has a data directory.
// Any other has Aeron's defaults, except that it syncs. Pure.

#include <string>
#include <string_view>

#include "tern/base/properties.hpp"

namespace tern::node {

struct NodeContext;

void set_default(Properties& properties, std::string_view name, const std::string& value);

/// A native member needs the first before its context is read, and the second afterwards.
void derive_safe_defaults(Properties& properties);
void make_native(NodeContext& context);

}  // namespace tern::node
