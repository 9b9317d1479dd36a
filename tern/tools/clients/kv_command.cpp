// tern kv: reads, changes and watches the map of the built-in service `kv`.

#include <fmt/format.h>

#include <cstdio>

#include "tern/observe/text.hpp"
#include "tern/platform/posix/terminal.hpp"
#include "tern/tools/clients/calling_client.hpp"
#include "tern/tools/clients/kv_text.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/user_data.hpp"

namespace tern::tools {
namespace {

using node::KvOperation;
using node::KvState;
using node::KvStatus;

constexpr int kExitNothingThere = 3;
constexpr std::size_t kPositionLength = sizeof(std::int64_t);

struct KvOptions {
    ServiceOptions service;
    std::string key;
    std::optional<std::string> value;
    std::optional<std::string> watched;
    bool is_prefix = false;
};

/// Throws Error for whatever is neither done nor `not_found`.
KvStatus status_of(ConstBytes answer) {
    const auto status = answer.empty() ? KvStatus::malformed : static_cast<KvStatus>(answer[0]);
    if (status == KvStatus::full) throw Error("refused: the service is full");
    if (status != KvStatus::ok && status != KvStatus::not_found) {
        throw Error("the service rejected the request; check that it is `kv` of this version");
    }
    return status;
}

int complain_of_absence(const KvOptions& options) {
    complain("there is no key {}", data_text(options.key));
    return kExitNothingThere;
}

int get(const KvOptions& options) {
    CallingClient client(options.service);
    const std::string answer =
        client.cluster().query(as_text(node::encode_kv_command(KvOperation::get, options.key)));
    if (status_of(as_bytes(answer)) == KvStatus::not_found) return complain_of_absence(options);
    const std::string_view value = std::string_view(answer).substr(1);
    nlohmann::ordered_json json;
    add_data(json, "key", options.key);
    add_data(json, "value", value);
    write_or_fail(options.service.json
                      ? data_line(json) + "\n"
                      : kv_value_text(value, platform::posix::stdout_is_terminal()));
    return kExitSuccess;
}

int change(const KvOptions& options, KvOperation operation, std::string_view value = {}) {
    CallingClient client(options.service);
    client.require_service("kv", sizeof(KvStatus));
    const auto answer = client.change(node::encode_kv_command(operation, options.key, value));
    if (status_of(as_bytes(answer)) == KvStatus::not_found) return complain_of_absence(options);
    nlohmann::ordered_json json;
    add_data(json, "key", options.key);
    json["done"] = true;
    say("{}", options.service.json ? data_line(json) : "done");
    return kExitSuccess;
}

/// All of the standard input, but not much more than a value may have.
std::string read_value() {
    std::string value(KvState::kMaxValueLength + 1, '\0');
    value.resize(std::fread(value.data(), 1, value.size(), stdin));
    if (std::ferror(stdin) != 0)
        throw Error("cannot read the value from the standard input, so nothing was changed");
    return value;
}

int put(const KvOptions& options) {
    const std::string value = options.value ? *options.value : read_value();
    if (value.size() > KvState::kMaxValueLength) {
        throw ConfigurationError(
            fmt::format("a value has at most {} bytes", KvState::kMaxValueLength));
    }
    return change(options, KvOperation::put, value);
}

std::int64_t position_of(const ServiceClient::Message& message) {
    if (message.size() < 1 + kPositionLength) throw Error("the service sent no log position");
    return load<std::int64_t>(message.data() + 1);
}

/// False when nobody reads it any more.
bool tell_change(const KvOptions& options, const ServiceClient::Message& message) {
    const std::int64_t position = position_of(message);
    const auto change = node::decode_kv_command(ConstBytes(message).subspan(1 + kPositionLength));
    if (!change) throw Error("the service sent a malformed change");
    if (!options.is_prefix && options.watched && change->key != *options.watched) return true;
    return say("{}",
               options.service.json ? kv_change_json(*change, position) : kv_change_text(*change));
}

/// Asks the leader for all changes behind a position, or from now on when that is -1. Returns from
/// where on they come.
std::int64_t begin_watch(const KvOptions& options, ServiceClient& client, std::int64_t position) {
    std::vector<std::byte> request(1 + kPositionLength, static_cast<std::byte>(KvOperation::watch));
    store(request.data() + 1, position);
    const std::string prefix = options.watched.value_or("");
    const ConstBytes key = as_bytes(prefix);
    request.insert(request.end(), key.begin(), key.end());
    const auto answer = client.read(request);
    (void)status_of(answer);
    const std::int64_t from = position_of(answer);
    if (position < 0) {
        write_line(stderr, Level::info, "watching");
    } else if (from > position) {
        warn("changes may be missing here: the new leader has no history from before it started");
    }
    return from;
}

int watch(const KvOptions& options) {
    CallingClient(options.service).require_service("kv", sizeof(KvStatus));
    ServiceClient client(options.service);
    std::int64_t position = -1;
    try {
        for (;;) {
            position = begin_watch(options, client, position);
            while (const auto message = client.next()) {
                if (!tell_change(options, *message)) return kExitSuccess;
                position = position_of(*message);
            }
        }
    } catch (const Error&) {
        if (client.is_interrupted()) return kExitSuccess;
        throw;
    }
}

constexpr std::string_view kKvHelp =
    "For a cluster whose nodes run `tern node --service kv`.\n\n"
    "Examples:\n"
    "  tern kv put colour green\n"
    "  tern kv get colour\n"
    "  tern kv put picture <picture.png          # a value of any bytes, 32 KiB at most\n"
    "  tern kv get picture >copy.png\n"
    "  tern kv put -- flags -O2                  # after --, nothing is an option\n"
    "  tern kv delete colour\n"
    "  tern kv watch                             # all keys, until interrupted\n"
    "  tern kv watch --prefix user/ --json\n\n"
    "`get` adds a line break to a text that does not end with one. On a terminal, and in `watch`,\n"
    "backslashes, control characters and bytes that are not UTF-8 are escaped. With --json, a key\n"
    "or value that is not UTF-8 is null, and key_base64 or value_base64 has its bytes.\n\n";

constexpr std::string_view kKvExitCodes =
    "\n\nExit codes: 0 success, 1 failure, 2 usage error, 3 key not found,\n"
    "4 unconfirmed: the change was sent and may or may not have been applied.";

Command add_kv_command(Command& kv, const std::string& name, const std::string& description,
                       const std::shared_ptr<KvOptions>& options,
                       int (*action)(const KvOptions& options)) {
    Command command = kv.add_command(name, description);
    add_service_options(command, options->service);
    command.footer(fmt::format("{}{}{}", kKvHelp, kServiceClientHelp, kKvExitCodes));
    command.run_for_code(
        [options, action] { return run_confirmed([&] { return action(*options); }); });
    return command;
}

void add_key(Command& command, KvOptions& options) {
    command.add_option("KEY", options.key, "The key; any bytes except NUL")
        .required()
        .may_be_empty()
        .check([](const std::string& key) {
            return key.size() <= KvState::kMaxKeyLength
                       ? std::string()
                       : fmt::format("a key has at most {} bytes", KvState::kMaxKeyLength);
        });
}

}  // namespace

void add_kv_command(Command& tern) {
    Command kv = tern.add_command("kv", "Read, write or watch the built-in `kv` store");
    kv.require_command();
    kv.footer(fmt::format("{}{}{}", kKvHelp, kServiceClientHelp, kKvExitCodes));
    auto options = std::make_shared<KvOptions>();
    const auto add = [&](const std::string& name, const std::string& description, auto action) {
        return add_kv_command(kv, name, description, options, action);
    };
    Command get_command = add("get", "Print the value of a key", get);
    add_key(get_command, *options);
    Command put_command = add("put", "Set the value of a key", put);
    add_key(put_command, *options);
    put_command.add_option("VALUE", options->value, "The value; default: read from standard input");
    Command delete_command = add("delete", "Delete a key", [](const KvOptions& given) {
        return change(given, KvOperation::del);
    });
    add_key(delete_command, *options);
    Command watch_command = add("watch", "Print changes as they happen, one per line", watch);
    watch_command.add_option("KEY", options->watched, "Watch only this key");
    watch_command.add_flag("--prefix", options->is_prefix, "Watch all keys that begin with KEY");
}

}  // namespace tern::tools
