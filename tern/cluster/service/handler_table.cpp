#include "tern/cluster/service/handler_table.hpp"

#include <fmt/format.h>

#include <utility>

namespace tern::cluster {
namespace {

/// A message may quote a part of what a caller has sent.
std::string lenient_json(const nlohmann::json& value) {
    return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

void check_problem_kind(int http_status, std::string_view code) {
    if (http_status < 400 || http_status >= 500 || !is_handler_name(code)) {
        throw ConfigurationError(
            "a refusal needs an HTTP status from 400 to 499, and a code of 1 to 64 letters, digits "
            "and underscores");
    }
}

std::string problem_reply(int http_status, std::string_view code, std::string_view message,
                          std::string_view detail) {
    check_problem_kind(http_status, code);
    std::string text(message.empty() ? code : message);
    if (message.empty()) std::ranges::replace(text, '_', ' ');
    return fmt::format(R"({}{},"error":"{}","status":"not_applied","message":{},"detail":{}}})",
                       kProblemStart, http_status, code, lenient_json(text),
                       detail.empty() ? "{}" : detail);
}

[[noreturn]] void refuse_arguments(std::string_view field, std::string_view rule,
                                   int http_status = 400) {
    if (field.starts_with('.')) field.remove_prefix(1);
    throw Problem(http_status, "invalid_arguments",
                  fmt::format("{} {}", field.empty() ? "the arguments" : field, rule),
                  lenient_json({{"field", field}}));
}

/// The parser would build a tree of any depth, and takes a zero byte for the end.
void check_arguments_text(std::string_view text) {
    if (text.size() > kMaxArgumentsLength) refuse_arguments({}, "must have at most 1 MiB", 413);
    if (text.contains('\0')) refuse_arguments({}, "must be JSON in UTF-8, but have a zero byte");
    if (std::ranges::count_if(text, [](char c) { return c == '[' || c == '{'; }) <=
        kMaxArgumentsDepth)
        return;
    int depth = 0;
    bool is_quoted = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text[i] == '"') is_quoted = !is_quoted;
        if (text[i] == '\\') {
            ++i;
        } else if (!is_quoted && (text[i] == ']' || text[i] == '}')) {
            --depth;
        } else if (!is_quoted && (text[i] == '[' || text[i] == '{')) {
            if (++depth > kMaxArgumentsDepth)
                refuse_arguments({}, "must be nested at most 32 levels deep");
        }
    }
}

/// Members compare their refusals, so these must not quote the library's changing texts.
nlohmann::json parse_arguments(std::string_view text) try {
    check_arguments_text(text);
    if (text.find_first_not_of(" \t\r\n") == std::string_view::npos)
        return nlohmann::json::object();
    return nlohmann::json::parse(text);
} catch (const nlohmann::json::parse_error& error) {
    refuse_arguments({}, fmt::format("must be JSON in UTF-8, but are not at byte {}", error.byte));
} catch (const nlohmann::json::out_of_range&) {
    refuse_arguments({}, "have a number that is too large");
}

}  // namespace

Problem::Problem(int http_status, std::string_view code, std::string_view message,
                 std::string_view detail)
    : Refusal(problem_reply(http_status, code, message, detail)) {}

nlohmann::json HandlerTable::Entry::read_arguments(std::string_view text) const {
    nlohmann::json arguments = parse_arguments(text);
    if (const auto mismatch = schema.check(arguments))
        refuse_arguments(mismatch->field, mismatch->rule);
    return arguments;
}

void HandlerTable::add(Handler handler) {
    std::string name;
    try {
        nlohmann::json& description = handler.description;
        name = description.at("name").get<std::string>();
        const auto kind = description.at("kind").get<std::string>();
        const std::int32_t since = description.value("since", 0);
        const bool is_internal = description.value("internal", false);
        if (!is_handler_name(name)) throw ConfigurationError(std::string(kHandlerNameRule));
        if (kind != "command" && kind != "query")
            throw ConfigurationError("its kind must be command or query");
        if (entries_.size() >= kMaxHandlers && !entries_.contains(name))
            throw ConfigurationError("a service can have at most 256 handlers");
        for (const auto& refusal : description.value("refusals", nlohmann::json::array())) {
            check_problem_kind(refusal.at("http_status").get<int>(),
                               refusal.at("error").get<std::string>());
        }
        JsonSchema schema(description.at("arguments"));
        Entry entry{std::move(handler), std::move(schema), kind == "query", is_internal};
        if (!entries_[name].emplace(since, std::move(entry)).second)
            throw ConfigurationError("another one has this name in the same service version");
    } catch (const std::bad_alloc&) {
        throw;
    } catch (const std::exception& error) {
        throw ConfigurationError(
            fmt::format("cannot add the handler '{}': {}", name, error.what()));
    }
}

/// The refusal is the same in a later build that has the handler for a later version.
const HandlerTable::Entry& HandlerTable::find(std::string_view name, Use use,
                                              std::int32_t version) const {
    const bool wants_query = use == Use::query;
    std::string_view advice = "`tern call` and /v1/openapi.json list the handlers";
    if (const auto versions = entries_.find(name); versions != entries_.end()) {
        const auto found = versions->second.lower_bound(std::max(version, 0));
        if (found != versions->second.end() &&
            (!found->second.is_internal || use == Use::own_command)) {
            if (found->second.is_query == wants_query) return found->second;
            advice = wants_query ? "It is a command" : "It is a query";
        }
    }
    throw Problem(
        404, "unknown_handler",
        fmt::format("the service has no {} named '{:.64}'. {}", wants_query ? "query" : "command",
                    is_handler_name(name) ? name : "?", advice));
}

std::string HandlerTable::describe(std::int32_t version) const {
    auto handlers = nlohmann::json::array();
    for (const auto& [name, versions] : entries_) {
        const auto found = versions.lower_bound(std::max(version, 0));
        if (found != versions.end() && !found->second.is_internal)
            handlers.push_back(found->second.handler.description);
    }
    return lenient_json({{"handlers", handlers}});
}

}  // namespace tern::cluster
