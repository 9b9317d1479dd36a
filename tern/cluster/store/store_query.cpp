#include "tern/cluster/store/store_query.hpp"

#include <bit>
#include <deque>
#include <vector>

#include "tern/base/overloaded.hpp"
#include "tern/cluster/client/packed.hpp"

namespace tern::cluster {
namespace {

void append_sql_text(std::string& bytes, std::string_view text) {
    append_packed(bytes, static_cast<std::uint32_t>(text.size()));
    bytes += text;
}

std::string_view read_sql_text(PackedReader& reader) {
    return as_text(reader.bytes(reader.value<std::uint32_t>()));
}

/// The index of its type comes first.
void append_sql_value(std::string& bytes, const SqlParameter& value) {
    bytes += static_cast<char>(value.value().index());
    std::visit(
        Overloaded{[](std::nullptr_t) {},
                   [&](std::int64_t integer) { append_packed(bytes, integer); },
                   [&](double real) { append_packed(bytes, std::bit_cast<std::uint64_t>(real)); },
                   [&](std::string_view text) { append_sql_text(bytes, text); },
                   [&](ConstBytes blob) { append_sql_text(bytes, as_text(blob)); }},
        value.value());
}

SqlValue read_sql_value(PackedReader& reader) {
    const auto type = reader.value<std::uint8_t>();
    reader.require(type < std::variant_size_v<SqlValue::Value>, "a type is unknown");
    if (type == 0) return SqlValue(nullptr);
    if (type == 1) return SqlValue(reader.value<std::int64_t>());
    if (type == 2) return SqlValue(reader.value<double>());
    const std::string_view text = read_sql_text(reader);
    if (type == 3) return SqlValue(std::string(text));
    return SqlValue(SqlValue::Blob(as_bytes(text).begin(), as_bytes(text).end()));
}

}  // namespace

std::string encode_store_query(std::string_view sql, std::span<const SqlParameter> parameters) {
    std::string request;
    append_sql_text(request, sql);
    for (const SqlParameter& parameter : parameters) {
        append_sql_text(request, parameter.name());
        append_sql_value(request, parameter);
    }
    return request;
}

void run_store_query(ConstBytes request, SqlExecutor& store, std::string& reply) {
    PackedReader reader(request, "the query");
    const std::string_view sql = read_sql_text(reader);
    std::deque<SqlValue> values;
    std::vector<SqlParameter> parameters;
    while (!reader.rest().empty()) {
        const std::string_view name = read_sql_text(reader);
        parameters.push_back(
            SqlParameter::named(name, values.emplace_back(read_sql_value(reader))));
    }
    const SqlResult result = store.execute_with(sql, parameters);
    append_packed(reply, static_cast<std::uint32_t>(result.columns->size()));
    for (const std::string& column : *result.columns) append_sql_text(reply, column);
    for (const SqlRow& row : result) {
        for (const SqlValue& value : row) append_sql_value(reply, value);
    }
}

SqlResult decode_store_result(ConstBytes reply) {
    PackedReader reader(reply, "the result");
    const auto columns = std::make_shared<std::vector<std::string>>();
    for (auto count = reader.value<std::uint32_t>(); count > 0; --count)
        columns->emplace_back(read_sql_text(reader));
    reader.require(!columns->empty() || reader.rest().empty(), "it has rows without columns");
    SqlResult result{.columns = columns};
    while (!reader.rest().empty()) {
        SqlRow& row = result.rows.emplace_back();
        while (row.size() < columns->size()) row.push_back(read_sql_value(reader));
    }
    return result;
}

}  // namespace tern::cluster
