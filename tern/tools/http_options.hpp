// The options for the HTTP API that `tern node` and `tern gateway` share.
#pragma once

#include <optional>
#include <string>

#include "tern/node/runtime/own_gateway.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {

struct HttpOptions {
    std::string address_flag;
    std::optional<std::string> address;
    std::optional<std::string> origins;
    bool is_insecure = false;

    void add_to(Command& command, const std::string& flag, const std::string& help) {
        address_flag = flag;
        command.add_option(flag, address, help).value_name("ADDRESS");
        command
            .add_option("--http-origin", origins,
                        "Origins of the web pages that may use the HTTP API, separated by commas")
            .value_name("LIST");
        command.add_flag("--http-insecure", is_insecure, "Serve HTTP without TLS on any address");
    }

    void apply(Properties& properties) const {
        if (address)
            cluster::set_from_flag(properties, {address_flag, node::kHttpFlag.setting}, *address);
        if (origins) cluster::set_from_flag(properties, node::kHttpOriginFlag, *origins);
        if (is_insecure) cluster::set_from_flag(properties, node::kHttpInsecureFlag, "true");
    }
};

}  // namespace tern::tools
