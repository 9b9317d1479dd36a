// The OpenAPI description of a service's handlers (HND-5). Pure.
#pragma once

#include <string>
#include <string_view>

namespace tern::node::gateway {

/// `handlers` is the reply of HND-3. With anything else, it describes only Tern's own routes.
[[nodiscard]] std::string openapi_description(std::string_view handlers);

}  // namespace tern::node::gateway
