#include "tern/cluster/store/store.hpp"

#include <fmt/format.h>

namespace tern::cluster {
namespace {

template <typename T>
const T& sql_value_as(const SqlValue::Value& value, std::string_view wanted) {
    if (const T* const found = std::get_if<T>(&value)) return *found;
    constexpr std::array kTypes{"NULL", "an integer", "a real number", "text", "a blob"};
    throw Error(fmt::format("the SQL value is {}, not {}", kTypes.at(value.index()), wanted));
}

const SqlRow& first_sql_row(const SqlResult& result) {
    if (result.empty()) throw Error("the SQL statement has returned no row");
    return result.rows.front();
}

}  // namespace

bool SqlError::is_constraint() const noexcept {
    constexpr int kConstraint = 19;
    return (code() & 0xFF) == kConstraint;
}

std::int64_t SqlValue::integer() const { return sql_value_as<std::int64_t>(value_, "an integer"); }

double SqlValue::real() const {
    if (const auto* const integer = std::get_if<std::int64_t>(&value_))
        return static_cast<double>(*integer);
    return sql_value_as<double>(value_, "a real number");
}

std::string SqlValue::text() const { return sql_value_as<std::string>(value_, "text"); }

SqlValue::Blob SqlValue::blob() const { return sql_value_as<Blob>(value_, "a blob"); }

SqlValue::operator SqlParameter() const {
    return std::visit([](const auto& value) { return SqlParameter(value); }, value_);
}

SqlRow SqlResult::row() const { return first_sql_row(*this); }

SqlValue SqlResult::value() const { return first_sql_row(*this).front(); }

}  // namespace tern::cluster
