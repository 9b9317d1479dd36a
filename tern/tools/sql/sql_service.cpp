#include "tern/tools/sql/sql_service.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>
#include <cmath>
#include <deque>

#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/builtin_services.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {
namespace {

using cluster::SqlError;

// These decide what a log means, so they must never change.
constexpr std::size_t kMaxSqlStatements = 1000;
constexpr std::size_t kMaxSqlReplyLength = 500 << 10;

std::string bytes_from_hex(std::string_view hex) {
    std::string bytes(hex.size() / 2, '\0');
    bool is_valid = hex.size() % 2 == 0;
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        unsigned char byte = 0;
        const char* const pair = hex.data() + (2 * i);
        is_valid = is_valid && std::from_chars(pair, pair + 2, byte, 16).ptr == pair + 2;
        bytes[i] = static_cast<char>(byte);
    }
    if (!is_valid) throw SqlError("a blob must have two hexadecimal digits for each byte");
    return bytes;
}

/// The result refers to `value`, or to a new element of `blobs`.
cluster::SqlParameter sql_from_json(const nlohmann::json& value, std::deque<std::string>& blobs) {
    if (value.is_null()) return nullptr;
    if (value.is_boolean()) return value.get<bool>();
    if (value.is_string()) return std::string_view(value.get_ref<const std::string&>());
    if (value.is_number_unsigned() && value.get<std::uint64_t>() > INT64_MAX)
        throw SqlError("an integer must be below 2^63");
    if (value.is_number_integer()) return value.get<std::int64_t>();
    if (value.is_number()) return value.get<double>();
    if (value.size() == 1 && value.contains("hex") && value["hex"].is_string())
        return as_bytes(blobs.emplace_back(bytes_from_hex(value["hex"].get<std::string>())));
    throw SqlError(R"(an argument must be null, a boolean, a number, a string or {"hex": "..."})");
}

struct JsonFromSql {
    nlohmann::ordered_json operator()(const auto& value) const { return value; }
    nlohmann::ordered_json operator()(double real) const {
        if (std::isinf(real)) return real > 0 ? "Inf" : "-Inf";
        return real;
    }
    nlohmann::ordered_json operator()(const cluster::SqlValue::Blob& blob) const {
        return {{"hex", fmt::format("{:02x}", fmt::join(blob, ""))}};
    }
};

std::string describe_sql_result(const cluster::SqlResult& result) {
    auto rows = nlohmann::ordered_json::array();
    for (const cluster::SqlRow& row : result) {
        auto& values = rows.emplace_back(nlohmann::ordered_json::array());
        for (const auto& value : row) values.push_back(std::visit(JsonFromSql{}, value.value()));
    }
    return to_line(
        {{"columns", *result.columns}, {"rows", std::move(rows)}, {"changes", result.changes}});
}

/// Returns an array. No statement begins like JSON.
nlohmann::json parse_sql_request(std::string_view request) {
    const auto first = request.find_first_not_of(" \t\r\n");
    if (first == std::string_view::npos || (request[first] != '{' && request[first] != '['))
        return nlohmann::json::array({request});
    auto parsed = nlohmann::json::parse(request, nullptr, false);
    if (parsed.is_discarded() || request.contains('\0'))
        throw SqlError("the request is not valid JSON");
    if (parsed.is_array() && parsed.size() > kMaxSqlStatements)
        throw SqlError(fmt::format("a request may have {} statements", kMaxSqlStatements));
    if (parsed.is_array()) return parsed;
    auto statements = nlohmann::json::array();
    statements.push_back(std::move(parsed));
    return statements;
}

class SqlService final : public cluster::StoredStateMachine {
  public:
    SqlService()
        : StoredStateMachine({"-- The callers create the tables."}, cluster::SqlLimits::strict) {
        enable_queries();
    }

    void on_message(cluster::ClientSession* sender, ConstBytes request) override {
        answer(sender, run(as_text(request)));
    }
    void on_query(std::string_view /*caller*/, ConstBytes request,
                  std::string& reply) const override {
        reply = run(as_text(request));
    }

  private:
    [[nodiscard]] std::string run(std::string_view request) const {
        std::size_t index = 0;
        try {
            std::string results;
            for (const nlohmann::json& statement : parse_sql_request(request)) {
                results += (index == 0 ? "" : ",") + describe_sql_result(execute(statement));
                if (results.size() > kMaxSqlReplyLength)
                    throw SqlError(
                        "the reply is longer than 500 KiB. Read it in parts, with LIMIT");
                ++index;
            }
            return R"({"results":[)" + results + "]}";
        } catch (const SqlError& error) {
            store().roll_back();
            return to_line({{"error", error.what()}, {"statement", index}});
        }
    }

    [[nodiscard]] cluster::SqlResult execute(const nlohmann::json& statement) const {
        if (statement.is_string()) return store().execute(statement.get_ref<const std::string&>());
        const bool has_arguments = statement.contains("args");
        if (!statement.contains("sql") || !statement["sql"].is_string() ||
            statement.size() != (has_arguments ? 2 : 1) ||
            (has_arguments && !statement["args"].is_array()))
            throw SqlError(R"(a statement must be a string, or {"sql": "...", "args": [...]})");
        std::deque<std::string> blobs;
        std::vector<cluster::SqlParameter> arguments;
        if (has_arguments) {
            for (const auto& value : statement["args"])
                arguments.push_back(sql_from_json(value, blobs));
        }
        return store().execute_with(statement["sql"].get_ref<const std::string&>(), arguments);
    }
};

}  // namespace

std::unique_ptr<cluster::ClusteredService> make_named_service(std::string_view name) {
    if (name == "sql") return std::make_unique<SqlService>();
    return node::make_builtin_service(name);
}

}  // namespace tern::tools
