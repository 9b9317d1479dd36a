// tern_execute(), which converts between the ABI's SQL values and the store's.

#include "tern/capi/boundary.hpp"
#include "tern/capi/foreign_service.hpp"

namespace tern::capi {
namespace {

cluster::SqlParameter input_sql_value(const tern_sql_value& value) {
    switch (value.type) {
        case TERN_SQL_NULL:
            return nullptr;
        case TERN_SQL_INTEGER:
            return value.integer;
        case TERN_SQL_REAL:
            return value.real;
        case TERN_SQL_TEXT:
            return as_text(input_bytes(value.bytes.data, value.bytes.length, "an argument"));
        case TERN_SQL_BLOB:
            return input_bytes(value.bytes.data, value.bytes.length, "an argument");
        default:
            refuse_argument("an argument", "has a type that is not a tern_sql_type");
    }
}

/// The alternatives of SqlValue::Value are in the order of tern_sql_type.
tern_sql_value output_sql_value(const cluster::SqlValue::Value& value) {
    tern_sql_value output{static_cast<std::int32_t>(value.index()), 0, 0, output_bytes("")};
    if (const auto* integer = std::get_if<std::int64_t>(&value)) output.integer = *integer;
    if (const auto* real = std::get_if<double>(&value)) output.real = *real;
    if (const auto* text = std::get_if<std::string>(&value)) output.bytes = output_bytes(*text);
    if (const auto* blob = std::get_if<cluster::SqlValue::Blob>(&value))
        output.bytes = output_bytes(as_text(*blob));
    return output;
}

tern_sql_result output_sql_result(SqlOutput& output) {
    output.values.clear();
    output.columns.clear();
    output.values.reserve(1);  // The ABI hands out no null pointer.
    output.columns.reserve(1);
    for (const cluster::SqlRow& row : output.result) {
        for (const auto& value : row) output.values.push_back(output_sql_value(value.value()));
    }
    for (const std::string& name : *output.result.columns)
        output.columns.push_back(output_bytes(name));
    return {.values = output.values.data(),
            .row_count = output.result.rows.size(),
            .columns = output.columns.data(),
            .column_count = output.columns.size(),
            .changes = output.result.changes,
            .error_code = 0};
}

}  // namespace
}  // namespace tern::capi

std::int32_t tern_execute(tern_context context, const char* sql, std::size_t length,
                          const tern_sql_value* arguments, std::size_t count,
                          tern_sql_result* result) {
    using namespace tern::capi;
    return guarded([&] {
        ForeignService& service = service_of(context);
        constexpr std::size_t kMaxArguments = 32'766;
        if (count > kMaxArguments) refuse_argument("count", "is above 32,766");
        if (count > 0) required(arguments, "arguments");
        std::vector<tern::cluster::SqlParameter> parameters;
        parameters.reserve(count);
        for (const tern_sql_value& argument : std::span(arguments, count))
            parameters.push_back(input_sql_value(argument));
        SqlOutput& output = service.sql_output();
        try {
            output.result = service.store().execute_with(
                tern::as_text(input_bytes(sql, length, "sql")), parameters);
        } catch (const tern::cluster::SqlError& error) {
            output.result = {.columns = std::make_shared<std::vector<std::string>>()};
            if (result != nullptr) (*result = output_sql_result(output)).error_code = error.code();
            throw StatusError(TERN_ERROR_SQL, error.what());
        }
        if (result != nullptr) *result = output_sql_result(output);
    });
}
