#include "tern/node/gateway/description.hpp"

#include <map>
#include <nlohmann/json.hpp>

#include "tern/node/gateway/message.hpp"
#include "tern/node/gateway/openapi.hpp"

namespace tern::node::gateway {
namespace {

using Json = nlohmann::ordered_json;

Json component(const std::string& path) { return {{"$ref", "#/components/" + path}}; }

Json json_content(const Json& schema) { return {{kJsonType, {{"schema", schema}}}}; }

/// Generators name a type after its component, so `open_account` becomes `OpenAccount`.
std::string type_name(std::string_view name) {
    std::string text;
    for (bool is_first = true; const char c : name) {
        if (c != '_') text += is_first ? static_cast<char>(std::toupper(c)) : c;
        is_first = c == '_';
    }
    return text;
}

/// Different schemas that want one name get numbers.
Json add_schema(Json& document, const std::string& wanted, Json schema) {
    if (!schema.is_object() || !schema.contains("properties")) return schema;
    schema.erase("title");
    Json& schemas = document["components"]["schemas"];
    std::string name = wanted;
    for (int number = 2; schemas.contains(name) && schemas[name] != schema; ++number)
        name = wanted + std::to_string(number);
    schemas[name] = std::move(schema);
    return component("schemas/" + name);
}

Json add_refusal(Json& document, const Json& refusal) {
    const Json& code = refusal.at("error");
    const std::string name = type_name(code.get<std::string>());
    const Json detail =
        add_schema(document, name + "Detail", refusal.value("detail", Json{{"type", "object"}}));
    const Json text{{"type", "string"}};
    return add_schema(document, name,
                      {{"type", "object"},
                       {"required", {"http_status", "error", "status", "message", "detail"}},
                       {"properties",
                        {{"http_status", {{"type", "integer"}}},
                         {"error", {{"type", "string"}, {"enum", Json::array({code})}}},
                         {"status", text},
                         {"message", text},
                         {"detail", detail}}}});
}

Json describe_responses(Json& document, const Json& handler, const std::string& type) {
    Json responses;
    responses["200"] = {
        {"description", "The result"},
        {"content", json_content(add_schema(document, type + "Result",
                                            handler.value("result", Json::object())))}};
    std::map<int, Json> refusals;
    for (const Json& refusal : handler.value("refusals", Json::array()))
        refusals[refusal.at("http_status").get<int>()].push_back(add_refusal(document, refusal));
    for (auto& [status, schemas] : refusals) {
        // The gateway's own errors can have the same status.
        schemas.push_back(component("schemas/HandlerError"));
        responses[std::to_string(status)] = {{"description", "The request was not applied"},
                                             {"content", json_content({{"anyOf", schemas}})}};
    }
    responses["default"] = {{"description", "The field status says what became of the request"},
                            {"content", json_content(component("schemas/HandlerError"))}};
    return responses;
}

void add_route(Json& document, const Json& handler) {
    const auto name = handler.at("name").get<std::string>();
    const bool is_query = handler.at("kind") == "query";
    const std::string type = type_name(name);
    Json parameters = Json::array({component("parameters/Caller")});
    if (!is_query) parameters.push_back(component("parameters/Key"));
    // Operation ids must be unique, and Tern's own routes have some common ones.
    const bool is_taken = text::openapi_json.contains(R"("operationId": ")" + name + '"');
    const Json arguments = add_schema(document, type + "Arguments", handler.at("arguments"));
    const Json responses = describe_responses(document, handler, type);
    document["paths"][std::string(is_query ? kQueriesPath : kCommandsPath) + name]["post"] = {
        {"operationId", is_taken ? name + "_handler" : name},
        {"tags", {"service"}},
        {"summary", handler.value("summary", name)},
        {"parameters", parameters},
        {"requestBody", {{"required", true}, {"content", json_content(arguments)}}},
        {"responses", responses}};
}

}  // namespace

std::string openapi_description(std::string_view handlers) try {
    const Json described = Json::parse(handlers);
    Json document = Json::parse(text::openapi_json);
    for (const Json& handler : described.at("handlers")) add_route(document, handler);
    return document.dump(2) + '\n';
} catch (const Json::exception&) {
    return std::string(text::openapi_json);
}

}  // namespace tern::node::gateway
