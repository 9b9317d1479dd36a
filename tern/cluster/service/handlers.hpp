#pragma once
// Named commands and queries with typed arguments and results. docs/handlers.md is the guide.
//
//     struct Visit {
//         std::string name;
//         TERN_FIELDS(name)
//     };
//     struct Visitors : StateMachine {
//         Visitors() { add_handler(as_command("visit", this, &Visitors::visit)); }
//         std::int64_t visit(const Visit& visit) { return ++count; }
//         ...
//     };

#include <functional>
#include <string>
#include <utility>

#include "tern/cluster/client/typed_json.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::cluster {

/// A struct with TERN_FIELDS is a kind of refusal if it has such a member, as in
/// `static constexpr ProblemKind kProblem{409, "insufficient_funds"};`.
struct ProblemKind {
    int http_status;
    std::string_view code;
};

/// Use it as in `throw problem(InsufficientFunds{balance})`.
template <typename Detail>
[[nodiscard]] Problem problem(const Detail& detail, std::string_view message = {}) {
    return {Detail::kProblem.http_status, Detail::kProblem.code, message, json_text(detail)};
}

struct Handler {
    nlohmann::json description;  ///< as in HND-3
    /// It gets arguments that match their schema, and appends the result as JSON.
    std::function<void(nlohmann::json& arguments, std::string& result)> run;

    /// The handler exists from this service version on, and replaces an older one of its name.
    Handler&& since(std::int32_t version) && { return set("since", version); }
    /// Only the service itself can call it, through schedule_command() or Cluster::offer().
    Handler&& internal() && { return set("internal", true); }
    // These two add to the OpenAPI description.
    Handler&& summary(std::string_view text) && { return set("summary", text); }
    template <typename Detail>
    Handler&& refuses() && {
        description["refusals"].push_back({{"http_status", Detail::kProblem.http_status},
                                           {"error", Detail::kProblem.code},
                                           {"detail", json_schema_of<Detail>()}});
        return std::move(*this);
    }

  private:
    Handler&& set(const char* name, nlohmann::json value) {
        description[name] = std::move(value);
        return std::move(*this);
    }
};

namespace json_detail {

template <typename Result, typename... Parameter>
Handler make_handler(const char* kind, std::string_view name, auto* service, auto method) {
    static_assert(sizeof...(Parameter) <= 1, "a handler takes one struct, or nothing");
    using Arguments =
        std::tuple_element_t<0, std::tuple<std::remove_cvref_t<Parameter>..., NoArguments>>;
    return {
        {{"name", name},
         {"kind", kind},
         {"arguments", json_schema_of<Arguments>()},
         {"result", json_schema_of<std::remove_cvref_t<Result>>()}},
        [service, method]([[maybe_unused]] nlohmann::json& arguments, std::string& result) {
            const auto call = [&]() -> Result {
                return (service->*method)(take_json<std::remove_cvref_t<Parameter>>(arguments)...);
            };
            if constexpr (std::is_void_v<Result>) {
                call();
            } else {
                append(result, call());
            }
        }};
}

}  // namespace json_detail

template <typename Service, typename Result, typename... Parameter>
[[nodiscard]] Handler as_command(std::string_view name, std::type_identity_t<Service>* service,
                                 Result (Service::*method)(Parameter...)) {
    return json_detail::make_handler<Result, Parameter...>("command", name, service, method);
}

/// A query must change nothing, so its method is const.
template <typename Service, typename Result, typename... Parameter>
[[nodiscard]] Handler as_query(std::string_view name, const std::type_identity_t<Service>* service,
                               Result (Service::*method)(Parameter...) const) {
    return json_detail::make_handler<Result, Parameter...>("query", name, service, method);
}

/// Fills a struct from each row, by the names of the columns. Throws Error for a blob.
template <typename Row>
[[nodiscard]] std::vector<Row> rows_as(const SqlResult& result) {
    std::vector<Row> rows;
    for (const SqlRow& values : result) {
        nlohmann::json row;
        for (std::size_t i = 0; i < values.size(); ++i) {
            const std::string& column = result.columns->at(i);
            if (std::holds_alternative<SqlValue::Blob>(values[i].value()))
                throw Error("JSON has no blobs. Select hex(" + column + ") instead");
            std::visit([&](const auto& value) { row[column] = value; }, values[i].value());
        }
        rows.push_back(take_json<Row>(row));
    }
    return rows;
}

}  // namespace tern::cluster
