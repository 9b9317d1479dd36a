#pragma once
// Turns an SQLite file or a dump into a checked file with the layout of a store.

#include <string>

#include "tern/base/function_ref.hpp"
#include "tern/platform/storage.hpp"

namespace tern::tools {

/// `target` is an empty file. `goes_on` is called often, and stops the work by returning false.
/// Throws Error, which names the cause.
void prepare_import(platform::Storage& storage, const std::string& source,
                    const std::string& target, FunctionRef<bool()> goes_on);

}  // namespace tern::tools
