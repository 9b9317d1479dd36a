// Converts structs to JSON, from JSON and to a JSON Schema. docs/handlers.md is the guide.
//
//     struct Deposit {
//         std::string account;
//         std::int64_t amount = 0;
//         std::optional<std::string> note;
//         TERN_FIELDS(account, amount, note)
//         static constexpr auto kLimits = R"({"amount": {"minimum": 1}})";  // optional
//     };
//
// A field is a bool, a number, a std::string, a nlohmann::json or another such struct, or a
// std::optional, std::vector or std::map<std::string, T> of those.
#pragma once

#include <algorithm>
#include <concepts>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/cluster/client/call_options.hpp"
#include "tern/cluster/client/named_request.hpp"

#define TERN_VISIT_FIELD(field) visit(#field, self.field);
/// Lists the fields of the struct in which it stands.
#define TERN_FIELDS(...)                                                         \
    static void json_fields(auto& self, const auto& visit) {                     \
        NLOHMANN_JSON_EXPAND(NLOHMANN_JSON_PASTE(TERN_VISIT_FIELD, __VA_ARGS__)) \
    }

namespace tern::cluster {

/// The arguments of a handler that has none.
struct NoArguments {
    static void json_fields(auto& /*self*/, const auto& /*visit*/) {}
};

namespace json_detail {

template <typename T>
concept Optional = std::same_as<T, std::optional<typename T::value_type>>;
template <typename T>
concept Vector = std::same_as<T, std::vector<typename T::value_type>>;
template <typename T>
concept Map = std::same_as<T, std::map<std::string, typename T::mapped_type>>;
template <typename T>
concept Scalar = std::is_arithmetic_v<T> || std::same_as<T, std::string>;

/// Most texts need no escapes. The library throws for one that is not UTF-8.
inline void append_text(std::string& out, std::string_view text) {
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
    if (std::ranges::all_of(text, is_plain)) {
        out.append(1, '"').append(text).append(1, '"');
    } else {
        out += nlohmann::json(text).dump();
    }
}

/// It builds no tree of values, which would take several times as long.
template <typename T>
void append(std::string& out, const T& value) {
    char separator = Vector<T> ? '[' : '{';
    const auto append_field = [&](std::string_view name, const auto& field) {
        out += std::exchange(separator, ',');
        append_text(out, name);
        out += ':';
        append(out, field);
    };
    if constexpr (std::same_as<T, std::string>) {
        append_text(out, value);
    } else if constexpr (Scalar<T> || std::same_as<T, nlohmann::json>) {
        out += nlohmann::json(value).dump();
    } else if constexpr (Optional<T>) {
        value ? append(out, *value) : static_cast<void>(out += "null");
    } else if constexpr (Vector<T>) {
        for (const typename T::value_type& item : value)
            append(out += std::exchange(separator, ','), item);
        out += separator == ',' ? "]" : "[]";
    } else {
        if constexpr (Map<T>) {
            for (const auto& [name, item] : value) append_field(name, item);
        } else {
            T::json_fields(value, append_field);
        }
        out += separator == ',' ? "}" : "{}";
    }
}

}  // namespace json_detail

template <typename T>
[[nodiscard]] std::string json_text(const T& value) {
    std::string text;
    json_detail::append(text, value);
    return text;
}

/// Moves the texts out of `json`. Throws nlohmann::json::exception if it has another shape.
template <typename T>
[[nodiscard]] T take_json(nlohmann::json& json) {
    T value{};
    if constexpr (std::same_as<T, std::string>) {
        value = std::move(json.get_ref<std::string&>());
    } else if constexpr (std::same_as<T, nlohmann::json>) {
        value = std::move(json);
    } else if constexpr (std::same_as<T, bool>) {
        value = json.is_number() ? json != 0 : json.get<bool>();  // SQL has only numbers.
    } else if constexpr (json_detail::Scalar<T>) {
        json.get_to(value);
    } else if constexpr (json_detail::Optional<T>) {
        if (!json.is_null()) value = take_json<typename T::value_type>(json);
    } else if constexpr (json_detail::Vector<T>) {
        for (auto& item : json.get_ref<nlohmann::json::array_t&>())
            value.push_back(take_json<typename T::value_type>(item));
    } else if constexpr (json_detail::Map<T>) {
        for (auto& [name, item] : json.get_ref<nlohmann::json::object_t&>())
            value.emplace(name, take_json<typename T::mapped_type>(item));
    } else {
        T::json_fields(value, [&]<typename Field>(std::string_view name, Field& field) {
            if (!json_detail::Optional<Field> || json.contains(name))
                field = take_json<Field>(json.at(name));
        });
    }
    return value;
}

template <typename T>
[[nodiscard]] nlohmann::json json_schema_of() {
    nlohmann::json schema = nlohmann::json::object();
    if constexpr (std::is_void_v<T>) {
        schema["type"] = "null";
    } else if constexpr (std::same_as<T, bool>) {
        schema["type"] = "boolean";
    } else if constexpr (std::integral<T>) {
        schema = {{"type", "integer"}, {"format", "int64"}};
        if (sizeof(T) < sizeof(std::int64_t) || std::is_unsigned_v<T>) {
            schema["minimum"] = std::numeric_limits<T>::min();
            schema["maximum"] = std::numeric_limits<T>::max();
        }
    } else if constexpr (json_detail::Scalar<T>) {
        schema["type"] = std::floating_point<T> ? "number" : "string";
        if constexpr (std::same_as<T, float>) {
            schema["minimum"] = std::numeric_limits<T>::lowest();
            schema["maximum"] = std::numeric_limits<T>::max();
        }
    } else if constexpr (json_detail::Optional<T>) {
        schema = json_schema_of<typename T::value_type>();
        if (schema.contains("type") && schema["type"].is_string())
            schema["type"] = nlohmann::json::array({schema["type"], "null"});
    } else if constexpr (json_detail::Vector<T>) {
        schema = {{"type", "array"}, {"items", json_schema_of<typename T::value_type>()}};
    } else if constexpr (json_detail::Map<T>) {
        schema = {{"type", "object"},
                  {"additionalProperties", json_schema_of<typename T::mapped_type>()}};
    } else if constexpr (!std::same_as<T, nlohmann::json>) {
        schema = {{"type", "object"}, {"additionalProperties", false}, {"properties", schema}};
        const T example{};
        T::json_fields(example, [&]<typename Field>(const char* name, const Field& /*field*/) {
            schema["properties"][name] = json_schema_of<Field>();
            if (!json_detail::Optional<Field>) schema["required"].push_back(name);
        });
        if constexpr (requires { T::kLimits; }) {
            const auto limits = nlohmann::json::parse(T::kLimits);
            for (const auto& limit : limits.items()) {
                if (!schema["properties"].contains(limit.key()))
                    throw ConfigurationError("kLimits names the unknown field " + limit.key());
                schema["properties"][limit.key()].update(limit.value());
            }
        }
    }
    return schema;
}

/// The bytes that call a handler, for any function that takes a command or a query.
template <typename Arguments = nlohmann::json>
[[nodiscard]] std::string named_request(std::string_view name,
                                        const Arguments& arguments = nlohmann::json::object()) {
    if (!is_handler_name(name)) throw Error(std::string(kHandlerNameRule));
    std::string request = NamedRequest{name}.encode();
    json_detail::append(request, arguments);
    return request;
}

/// These two work with an ExactlyOnceClient and with a ServiceHarness, and throw what they throw.
template <typename Result = nlohmann::json, typename Arguments = nlohmann::json>
Result call_handler(auto& client, std::string_view name,
                    const Arguments& arguments = nlohmann::json::object(),
                    const CallAttributes& attributes = {}) {
    auto result = nlohmann::json::parse(client.call(named_request(name, arguments), attributes));
    return take_json<Result>(result);
}
template <typename Result = nlohmann::json, typename Arguments = nlohmann::json>
Result query_handler(auto& client, std::string_view name,
                     const Arguments& arguments = nlohmann::json::object(),
                     std::optional<std::string_view> caller = {}) {
    const std::string request = named_request(name, arguments);
    auto result = nlohmann::json::parse(
        client.read({.request = as_bytes(request), .principal = caller}).reply);
    return take_json<Result>(result);
}

}  // namespace tern::cluster
