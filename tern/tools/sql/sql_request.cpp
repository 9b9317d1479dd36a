#include "tern/tools/sql/sql_request.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>
#include <list>

#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/store/statement_text.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {
namespace {

using cluster::SqlError;

/// Only the deterministic rules have this limit.
constexpr std::size_t kMaxSqlStatements = 1000;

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
cluster::SqlParameter sql_from_json(const nlohmann::json& value, std::list<std::string>& blobs) {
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

/// Appends what to_line() would return. It spares the common values a JSON tree and a serializer.
struct JsonFromSql {
    std::string& json;

    void operator()(std::nullptr_t) const { json += "null"; }
    void operator()(std::int64_t integer) const { json += fmt::format_int(integer).c_str(); }
    void operator()(double real) const {
        json += !std::isinf(real) ? to_line(real) : to_line(real > 0 ? "Inf" : "-Inf");
    }
    void operator()(const std::string& text) const {
        const auto is_plain = [](char each) {
            return each >= ' ' && each <= '~' && each != '"' && each != '\\';
        };
        std::ranges::all_of(text, is_plain) ? json.append(1, '"').append(text).append(1, '"')
                                            : json.append(to_line(text));
    }
    void operator()(const cluster::SqlValue::Blob& blob) const {
        fmt::format_to(std::back_inserter(json), R"({{"hex":"{:02x}"}})", fmt::join(blob, ""));
    }
    void operator()(const cluster::SqlValue& value) const { std::visit(*this, value.value()); }
    template <typename Item>
    void operator()(const std::vector<Item>& items) const {
        json += '[';
        for (const Item& item : items) {
            if (&item != items.data()) json += ',';
            (*this)(item);
        }
        json += ']';
    }
};

void append_sql_result(std::string& json, const cluster::SqlResult& result) {
    JsonFromSql{json += R"({"columns":)"}(*result.columns);
    JsonFromSql{json += R"(,"rows":)"}(result.rows);
    JsonFromSql{json += R"(,"changes":)"}(result.changes);
    json += '}';
}

/// The JSON library would round such an integer to a real number. The JSON must be valid.
void refuse_long_integers(std::string_view json) {
    const char* const end = json.data() + json.size();
    for (const char* next = json.data(); next < end; ++next) {
        if (*next == '"') {
            while (*++next != '"') next += *next == '\\' ? 1 : 0;
            continue;
        }
        if (*next != '-' && (*next < '0' || *next > '9')) continue;
        const std::string_view rest(next, end);
        const std::string_view number = rest.substr(0, rest.find_first_not_of("0123456789+-.eE"));
        std::int64_t ignored = 0;
        if (number.find_first_of(".eE") == std::string_view::npos &&
            std::from_chars(next, end, ignored).ec == std::errc::result_out_of_range)
            throw SqlError("an integer must fit in 64 bits with a sign. Send it as a string");
        next += number.size() - 1;
    }
}

/// One request. Under the deterministic rules, its replies decide what a log means, so they must
/// never change.
class SqlRequest {
  public:
    explicit SqlRequest(cluster::Store& store)
        : store_(store), is_plain_(store.is_replicating_changes()) {}

    [[nodiscard]] std::string run(std::string_view request) {
        try {
            for (const nlohmann::json& element : parse(request)) run_element(element);
            if (is_plain_) {
                index_ -= index_ == 0 ? 0 : 1;  // This counts as a failure of the last statement.
                store_.check_constraints();
            }
            return R"({"results":[)" + results_ + "]}";
        } catch (const SqlError& error) {
            std::string reply = to_line({{"error", error.what()}, {"statement", index_}});
            if (is_plain_) throw cluster::Refusal(reply);
            store_.roll_back();
            return reply;
        }
    }

  private:
    /// Returns an array. No statement begins like JSON.
    [[nodiscard]] nlohmann::json parse(std::string_view request) const {
        const auto first = request.find_first_not_of(" \t\r\n");
        if (first == std::string_view::npos || (request[first] != '{' && request[first] != '['))
            return nlohmann::json::array({request});
        auto parsed = nlohmann::json::parse(request, nullptr, false);
        if (parsed.is_discarded() || request.contains('\0'))
            throw SqlError("the request is not valid JSON");
        if (is_plain_) refuse_long_integers(request);
        if (!is_plain_ && parsed.is_array() && parsed.size() > kMaxSqlStatements)
            throw SqlError(fmt::format("a request may have {} statements", kMaxSqlStatements));
        if (parsed.is_array()) return parsed;
        auto statements = nlohmann::json::array();
        statements.push_back(std::move(parsed));
        return statements;
    }

    void run_element(const nlohmann::json& element) {
        if (element.is_string()) return run_text(element.get_ref<const std::string&>(), {});
        const auto sql = element.find("sql");
        const auto given = element.find("args");
        const bool has_arguments = given != element.end();
        const bool are_named =
            has_arguments && is_plain_ && given->is_object() && !given->contains("");
        if (sql == element.end() || !sql->is_string() ||
            element.size() != (has_arguments ? 2 : 1) ||
            (has_arguments && !are_named && !given->is_array()))
            throw SqlError(R"(a statement must be a string, or {"sql": "...", "args": [...]})");
        std::list<std::string> blobs;
        std::vector<cluster::SqlParameter> arguments;
        if (has_arguments) {
            arguments.reserve(given->size());
            for (auto each = given->begin(); each != given->end(); ++each) {
                const cluster::SqlParameter value = sql_from_json(*each, blobs);
                arguments.push_back(are_named ? cluster::SqlParameter::named(each.key(), value)
                                              : value);
            }
        }
        run_text(sql->get_ref<const std::string&>(), arguments);
    }

    void run_text(std::string_view text, std::span<const cluster::SqlParameter> arguments) {
        cluster::SqlScript script(text);
        // The store refuses several statements with arguments that have no names.
        if (is_plain_ && text.contains(';') && script.next() && script.next() &&
            (arguments.empty() || !arguments.front().name().empty()))
            return run_script(text, arguments);
        add(store_.execute_with(text, arguments));
        ++index_;
    }

    /// Successive statements without columns share one result, so that a dump has a short reply.
    void run_script(std::string_view text, std::span<const cluster::SqlParameter> arguments) {
        std::optional<cluster::SqlResult> shared;
        for (cluster::SqlScript script(text); const auto statement = script.next(); ++index_) {
            cluster::SqlResult result;
            cluster::at_line_of(text, statement->text,
                                [&] { result = store_.execute_with(statement->text, arguments); });
            if (result.columns->empty()) {
                result.changes += shared ? shared->changes : 0;
                shared = std::move(result);
                continue;
            }
            if (shared) add(*std::exchange(shared, std::nullopt));
            add(result);
        }
        if (shared) add(*shared);
    }

    void add(const cluster::SqlResult& result) {
        if (!results_.empty()) results_ += ',';
        append_sql_result(results_, result);
        if (results_.size() > kMaxSqlReplyLength)
            throw SqlError("the reply is longer than 500 KiB. Read it in parts, with LIMIT");
    }

    cluster::Store& store_;
    bool is_plain_;
    std::size_t index_ = 0;
    std::string results_;
};

}  // namespace

std::string run_sql_request(cluster::Store& store, std::string_view request) {
    return SqlRequest(store).run(request);
}

}  // namespace tern::tools
