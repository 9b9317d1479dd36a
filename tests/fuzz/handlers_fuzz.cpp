// The name of a handler and its arguments. Whatever passes the schema must fit the struct.

#include "tern/cluster/service/handler_table.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;
using namespace tern::cluster;

namespace {

struct Item {
    std::string name;
    std::optional<std::uint8_t> count;
    TERN_FIELDS(name, count)
};
struct Order {
    std::vector<Item> items;
    std::optional<std::map<std::string, double>> prices;
    std::optional<nlohmann::json> extra;
    TERN_FIELDS(items, prices, extra)
};
struct Shop {
    void echo(Order order) { last = std::move(order); }
    Order last;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    Shop shop;
    HandlerTable table;
    table.add(as_command("echo", &shop, &Shop::echo));
    const std::string text =
        std::string(NamedRequest::kMark).append(as_text(fuzz::input(data, size)));
    const NamedRequest request = NamedRequest::read(as_bytes(text)).value_or(NamedRequest{});
    try {
        const auto& entry = table.find(request.name, HandlerTable::Use::command, 0);
        auto arguments = entry.read_arguments(request.arguments);
        std::string result;
        entry.handler.run(arguments, result);
        fuzz::require(nlohmann::json::accept(json_text(shop.last)));
    } catch (const Problem& problem) {
        fuzz::require(problem_status(problem.reply()) && nlohmann::json::accept(problem.reply()));
    }
    return 0;
}
