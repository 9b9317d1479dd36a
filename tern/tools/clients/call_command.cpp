// tern call and tern query: run a named handler of the cluster's service.

#include <fmt/format.h>

#include "tern/cluster/client/typed_json.hpp"
#include "tern/node/event_text.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/clients/calling_client.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/user_data.hpp"

namespace tern::tools {
namespace {

struct HandlerOptions {
    ServiceOptions service;
    std::string kind;
    std::optional<std::string> name;
    std::vector<std::string> arguments;
    std::optional<std::string> caller;
    std::string key;
};

nlohmann::json fetch_handlers(cluster::ExactlyOnceClient& client) try {
    const auto reply = nlohmann::json::parse(client.query(cluster::NamedRequest{}.encode()));
    return reply.at("handlers");
} catch (const nlohmann::json::exception&) {
    return nlohmann::json::array();
} catch (const cluster::QueryError& error) {
    if (error.status() != cluster::QueryStatus::unsupported) throw;
    return nlohmann::json::array();
}

void print_handlers(const nlohmann::json& handlers, bool is_json) {
    std::string text = handlers.empty() ? "The service has no named handlers.\n" : "";
    for (const auto& handler : handlers) {
        std::string line =
            fmt::format("tern {} {}", handler.at("kind") == "query" ? "query" : "call",
                        handler.at("name").get<std::string>());
        const auto fields = handler.at("arguments").value("properties", nlohmann::json::object());
        for (const auto& field : fields.items()) line += fmt::format(" {}=...", field.key());
        if (handler.contains("summary")) line += "  # " + handler["summary"].get<std::string>();
        text += printable(line) + '\n';
    }
    if (!write_text(stdout, is_json ? escaped_json(handlers.dump()) + '\n' : text))
        throw Error("the list could not be written");
}

/// The handler's schema says whether a value such as 007 is a text or JSON.
std::string arguments_of_words(const HandlerOptions& options, const nlohmann::json& handlers) {
    auto fields = nlohmann::json::object();
    for (const auto& handler : handlers) {
        if (handler.at("name") == *options.name)
            fields = handler.at("arguments").value("properties", fields);
    }
    auto arguments = nlohmann::json::object();
    for (const std::string& word : options.arguments) {
        const std::size_t end = word.find('=');
        const std::string name = word.substr(0, end);
        if (end == std::string::npos || arguments.contains(name) || !node::is_valid_utf8(word)) {
            throw ConfigurationError(fmt::format(
                "cannot use the argument '{}': give each FIELD=VALUE once, or one JSON object, in "
                "UTF-8",
                printable(word)));
        }
        const std::string value = word.substr(end + 1);
        const auto parsed = nlohmann::json::parse(value, nullptr, /*allow_exceptions=*/false);
        const nlohmann::json schema = fields.value(name, nlohmann::json::object());
        const auto takes_text = [](const nlohmann::json& each) {
            return each.contains("type") && std::ranges::count(each["type"], "string") > 0;
        };
        const bool is_text =
            takes_text(schema) ||
            (schema.contains("anyOf") && std::ranges::any_of(schema["anyOf"], takes_text));
        arguments[name] = is_text || parsed.is_discarded() ? nlohmann::json(value) : parsed;
    }
    return arguments.dump();
}

/// A refusal is a reply too, which `is_refused` marks.
std::string send_named_request(cluster::ExactlyOnceClient& client, const HandlerOptions& options,
                               const std::string& request, bool& is_refused) try {
    if (options.kind == "query")
        return client.read({.request = as_bytes(request), .principal = options.caller}).reply;
    return client.call(request, {.key = options.key, .principal = options.caller});
} catch (const cluster::QueryError& error) {
    is_refused = error.status() == cluster::QueryStatus::refused;
    if (!is_refused) throw;
    return std::string(error.reply());
} catch (const cluster::CallError& error) {
    if (error.status() == cluster::CallStatus::outcome_unknown) throw Unconfirmed(error.what());
    is_refused = error.refusal() == cluster::CallRefusal::by_service;
    if (!is_refused) throw;
    return std::string(error.reply());
} catch (const Error& error) {
    if (options.kind == "query") throw;
    throw Unconfirmed(
        fmt::format("{}; the command may or may not have been applied", error.what()));
}

int run_handler(const HandlerOptions& options) {
    if (options.name && !cluster::is_handler_name(*options.name))
        throw ConfigurationError(std::string(cluster::kHandlerNameRule));
    ServiceOptions service = options.service;
    service.request_length = service.reply_length = 1 << 20;
    CallingClient client(service);
    // A service without handlers might take the request for a message of its own.
    const nlohmann::json handlers = fetch_handlers(client.cluster());
    if (!options.name) {
        print_handlers(handlers, service.json);
        return kExitSuccess;
    }
    if (handlers.empty()) throw Error("the service has no named handlers (docs/handlers.md)");
    const bool is_object = options.arguments.size() == 1 && options.arguments[0].starts_with('{');
    const std::string arguments =
        is_object ? options.arguments[0] : arguments_of_words(options, handlers);
    bool is_refused = false;
    const std::string reply =
        send_named_request(client.cluster(), options,
                           cluster::NamedRequest{*options.name, arguments}.encode(), is_refused);
    if ((!is_refused || service.json) && !write_text(stdout, escaped_json(reply) + '\n'))
        throw Error("the request was answered, but the reply could not be written");
    if (!is_refused) return kExitSuccess;
    const auto problem = nlohmann::json::parse(reply);
    throw Error(printable(fmt::format("refused: {} {}", problem.at("message").get<std::string>(),
                                      problem.at("detail").dump())));
}

void add_handler_command(Command& tern, const std::string& word, const std::string& kind) {
    auto options = std::make_shared<HandlerOptions>();
    options->kind = kind;
    Command command = tern.add_command(word, fmt::format("Run a named {} of the service", kind));
    command.add_option("NAME", options->name, "The handler. Without it, all are listed");
    command.add_option("ARGUMENT", options->arguments, "FIELD=VALUE, or one JSON object");
    command.add_option("--caller", options->caller, "Act for this caller. It needs an operator");
    if (kind == "command")
        command.add_option("--key", options->key, "An idempotency key, which makes a repeat safe");
    add_service_options(command, options->service);
    command.footer(fmt::format(
        "It prints the result as JSON. With --json, it prints a refusal like that too.\n\n"
        "Examples:\n"
        "  tern call\n"
        "  tern call transfer source=ada target=grace amount=30 --key rent-7\n"
        "  tern query balance '{{\"account\": \"ada\"}}'\n\n"
        "{}\n\n"
        "Exit codes: 0 success, 1 failure or refusal, 2 usage error, 4 unconfirmed: the command\n"
        "was sent and may or may not have been applied.",
        kServiceClientHelp));
    command.run_for_code(
        [options] { return run_confirmed([&] { return run_handler(*options); }); });
}

}  // namespace

void add_handler_commands(Command& tern) {
    add_handler_command(tern, "call", "command");
    add_handler_command(tern, "query", "query");
}

}  // namespace tern::tools
