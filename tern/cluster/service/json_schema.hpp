#pragma once
// The part of JSON Schema that the arguments of handlers use (HND-2). Pure.

#include <cstdint>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

namespace tern::cluster {

class JsonSchema {
  public:
    struct Mismatch {
        std::string field;  ///< such as `.items[2].price`; it is empty for the whole value
        std::string rule;   ///< such as "must be an integer"
    };

    /// Throws ConfigurationError for a keyword that it would not enforce.
    explicit JsonSchema(const nlohmann::json& schema);

    [[nodiscard]] std::optional<Mismatch> check(const nlohmann::json& value) const;

  private:
    struct Range {
        std::optional<long double> min;
        std::optional<long double> max;

        [[nodiscard]] std::optional<Mismatch> check(long double number, std::string_view verb,
                                                    std::string_view unit = {}) const;
    };

    void read_keyword(const std::string& keyword, const nlohmann::json& value);
    [[nodiscard]] std::optional<Mismatch> check_object(const nlohmann::json& value) const;
    [[nodiscard]] std::optional<Mismatch> check_array(const nlohmann::json& value) const;
    [[nodiscard]] std::optional<Mismatch> check_alternatives(const nlohmann::json& value) const;

    unsigned types_ = ~0U;  // a bit for each type that is allowed
    Range number_;
    Range length_;
    Range count_;
    std::vector<nlohmann::json> choices_;
    std::vector<std::string> required_;
    std::map<std::string, std::size_t> field_indexes_;
    std::vector<JsonSchema> fields_;
    std::vector<JsonSchema> other_fields_;  // This and the next have at most one element.
    std::vector<JsonSchema> items_;
    std::vector<JsonSchema> alternatives_;
};

}  // namespace tern::cluster
