#include "tern/node/gateway/message.hpp"

#include <fmt/format.h>

#include "tern/node/event_text.hpp"

namespace tern::node::gateway {

Response error_response(int status, std::string_view code, std::string_view message,
                        std::string_view outcome, std::string_view more_fields) {
    return {.status = status,
            .outcome = outcome,
            .body = fmt::format(R"({{"error":"{}","status":"{}","message":{}{}}})", code, outcome,
                                json_string(message), more_fields) +
                    '\n'};
}

Response busy_response(std::string_view outcome) {
    return error_response(503, "unavailable", "the gateway is busy or stopping; try another one",
                          outcome);
}

}  // namespace tern::node::gateway
