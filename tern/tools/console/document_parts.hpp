#pragma once
// Helpers shared by the console's JSON documents. A value that is not known is shown as null.

#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>

#include "tern/base/error.hpp"
#include "tern/observe/own_counters.hpp"

namespace tern::tools::console {

template <typename Value>
[[nodiscard]] nlohmann::ordered_json or_null(const std::optional<Value>& value) {
    return value ? nlohmann::ordered_json(*value) : nlohmann::ordered_json();
}

[[nodiscard]] inline nlohmann::ordered_json text_or_null(std::string_view text) {
    return text.empty() ? nlohmann::ordered_json() : nlohmann::ordered_json(text);
}

template <typename Id>
[[nodiscard]] nlohmann::ordered_json value_json(const observe::OwnCounters<Id>& counters,
                                                std::int32_t type_id) {
    const CounterSample* const found = counters.find(type_id);
    return found == nullptr ? nlohmann::ordered_json() : nlohmann::ordered_json(found->value);
}

/// If `reading` fails, the document gets an `error` field and keeps the rest.
inline void attempt(nlohmann::ordered_json& document, const std::function<void()>& reading) {
    try {
        reading();
    } catch (const Error& error) {
        document["error"] = error.what();
    }
}

}  // namespace tern::tools::console
