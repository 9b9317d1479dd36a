#include "tern/cluster/service/json_schema.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "tern/base/error.hpp"

namespace tern::cluster {
namespace {

constexpr auto kJsonTypes = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"number", "a number"},
    {"integer", "an integer"},
    {"boolean", "true or false"},
    {"string", "a string"},
    {"array", "an array"},
    {"object", "an object"},
    {"null", "null"},
});
constexpr unsigned kNumberBit = 1;
constexpr unsigned kIntegerBit = 2;

/// These only describe a value.
constexpr auto kSchemaAnnotations = std::to_array<std::string_view>(
    {"$schema", "default", "deprecated", "description", "examples", "format", "title"});

unsigned json_type_bit(std::string_view name) {
    for (unsigned bit = 1; const auto& type : kJsonTypes) {
        if (type.first == name) return bit;
        bit *= 2;
    }
    throw ConfigurationError(fmt::format("JSON has no type '{}'", name));
}

unsigned json_type_bits(const nlohmann::json& value) {
    return value.is_number_integer() ? kNumberBit | kIntegerBit : json_type_bit(value.type_name());
}

std::string json_type_rule(unsigned types) {
    std::string rule;
    for (const auto& [name, text] : kJsonTypes) {
        if ((types & json_type_bit(name)) != 0)
            rule.append(rule.empty() ? "must be " : " or ").append(text);
    }
    return rule.empty() ? "is not a known field" : rule;
}

}  // namespace

JsonSchema::JsonSchema(const nlohmann::json& schema) {
    if (schema.is_boolean()) {
        types_ = schema.get<bool>() ? types_ : 0;
        return;
    }
    for (const auto& [keyword, value] : schema.get_ref<const nlohmann::json::object_t&>())
        read_keyword(keyword, value);
    if ((types_ & (kNumberBit | kIntegerBit)) != kIntegerBit) return;
    // The store has signed integers of 64 bits, so that is the default.
    const std::string format = schema.value("format", "");
    const int bits = (format.ends_with("int32") ? 31 : 63) + (format.starts_with("uint") ? 1 : 0);
    number_.min = number_.min.value_or(-std::ldexp(1.0L, bits));
    number_.max = number_.max.value_or(std::ldexp(1.0L, bits) - 1);
}

void JsonSchema::read_keyword(const std::string& keyword, const nlohmann::json& value) {
    const std::map<std::string_view, std::optional<long double>*> bounds{
        {"minimum", &number_.min},   {"maximum", &number_.max}, {"minLength", &length_.min},
        {"maxLength", &length_.max}, {"minItems", &count_.min}, {"maxItems", &count_.max}};
    if (const auto bound = bounds.find(keyword); bound != bounds.end()) {
        *bound->second = value.get<long double>();
    } else if (keyword == "type") {
        types_ = 0;
        for (const auto& name : value) types_ |= json_type_bit(name.get<std::string>());
    } else if (keyword == "enum") {
        value.get_to(choices_);
    } else if (keyword == "const") {
        choices_.assign(1, value);
    } else if (keyword == "required") {
        value.get_to(required_);
    } else if (keyword == "properties") {
        for (const auto& [name, field] : value.get_ref<const nlohmann::json::object_t&>()) {
            field_indexes_.emplace(name, fields_.size());
            fields_.emplace_back(field);
        }
    } else if (keyword == "additionalProperties") {
        other_fields_.emplace_back(value);
    } else if (keyword == "items") {
        items_.emplace_back(value);
    } else if (keyword == "anyOf" || keyword == "oneOf") {
        for (const auto& alternative : value) alternatives_.emplace_back(alternative);
    } else if (std::ranges::count(kSchemaAnnotations, keyword) == 0) {
        throw ConfigurationError(fmt::format(
            "Tern does not enforce the schema keyword '{}'. Check that in the handler", keyword));
    }
}

std::optional<JsonSchema::Mismatch> JsonSchema::Range::check(long double number,
                                                             std::string_view verb,
                                                             std::string_view unit) const {
    const bool is_low = min && number < *min;
    if (!is_low && (!max || number <= *max)) return std::nullopt;
    return Mismatch{{},
                    fmt::format("must {} at {} {}{}", verb, is_low ? "least" : "most",
                                fmt::format("{:.20g}", is_low ? *min : *max), unit)};
}

std::optional<JsonSchema::Mismatch> JsonSchema::check(const nlohmann::json& value) const {
    if ((types_ & json_type_bits(value)) == 0) return Mismatch{{}, json_type_rule(types_)};
    if (!choices_.empty() && std::ranges::count(choices_, value) == 0)
        return Mismatch{{}, "must be one of " + nlohmann::json(choices_).dump()};
    if (auto mismatch = check_alternatives(value)) return mismatch;
    if (value.is_object()) return check_object(value);
    if (value.is_array()) return check_array(value);
    if (value.is_number()) return number_.check(value.get<long double>(), "be");
    if (!value.is_string() || (!length_.min && !length_.max)) return std::nullopt;
    const auto begins_character = [](unsigned char byte) { return (byte & 0xC0U) != 0x80U; };
    const auto length =
        std::ranges::count_if(value.get_ref<const std::string&>(), begins_character);
    return length_.check(static_cast<long double>(length), "have", " characters");
}

std::optional<JsonSchema::Mismatch> JsonSchema::check_object(const nlohmann::json& value) const {
    constexpr std::size_t kShownLength = 64;
    for (const auto& [name, field] : value.get_ref<const nlohmann::json::object_t&>()) {
        const auto index = field_indexes_.find(name);
        if (index == field_indexes_.end() && other_fields_.empty()) continue;
        const JsonSchema& schema =
            index != field_indexes_.end() ? fields_[index->second] : other_fields_.front();
        if (auto mismatch = schema.check(field)) {
            mismatch->field.insert(0, "." + name.substr(0, kShownLength));
            return mismatch;
        }
    }
    for (const std::string& name : required_) {
        if (!value.contains(name)) return Mismatch{"." + name, "is missing"};
    }
    return std::nullopt;
}

std::optional<JsonSchema::Mismatch> JsonSchema::check_array(const nlohmann::json& value) const {
    auto mismatch = count_.check(static_cast<long double>(value.size()), "have", " items");
    for (std::size_t i = 0; !mismatch && !items_.empty() && i < value.size(); ++i) {
        mismatch = items_.front().check(value[i]);
        if (mismatch) mismatch->field.insert(0, fmt::format("[{}]", i));
    }
    return mismatch;
}

/// The first alternative of the value's type says best what is wrong.
std::optional<JsonSchema::Mismatch> JsonSchema::check_alternatives(
    const nlohmann::json& value) const {
    std::optional<Mismatch> first;
    unsigned types = 0;
    for (const JsonSchema& alternative : alternatives_) {
        types |= alternative.types_;
        if ((alternative.types_ & json_type_bits(value)) == 0) continue;
        auto mismatch = alternative.check(value);
        if (!mismatch) return std::nullopt;
        if (!first) first = std::move(mismatch);
    }
    if (first || alternatives_.empty()) return first;
    return Mismatch{{}, json_type_rule(types)};
}

}  // namespace tern::cluster
