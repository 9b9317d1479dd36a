#include "tern/tools/settings/setting_list.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "tern/archive/archive_context.hpp"
#include "tern/archive/client/archive_client_context.hpp"
#include "tern/base/duration.hpp"
#include "tern/client/context.hpp"
#include "tern/cluster/backup/backup_context.hpp"
#include "tern/cluster/client/cluster_client_context.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/cluster/service/service_container_context.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/driver/settings.hpp"
#include "tern/node/builtin_services.hpp"
#include "tern/node/clustered_node.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/runtime/driver_network.hpp"
#include "tern/node/runtime/own_bucket.hpp"
#include "tern/node/runtime/own_gateway.hpp"
#include "tern/node/runtime/own_hosts.hpp"
#include "tern/node/runtime/self_restart.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/node/source_ports.hpp"
#include "tern/observe/driver_profile.hpp"
#include "tern/observe/error_lines.hpp"
#include "tern/observe/metrics_service.hpp"
#include "tern/tools/cluster_tool.hpp"

namespace tern::tools {
namespace {

/// Members of whom the backup is one: it looks for its own endpoints then.
constexpr std::string_view kSomeMembers = "0,a:1,a:2,a:3,a:4,a:5";
constexpr int kAnyCpus = 8;

/// The driver's settings as its own table has them.
class DriverSettings final : public driver::SettingVisitor {
  public:
    bool flag(driver::SettingNames names, bool value) override {
        add(names, "true/false", value ? "true" : "false");
        return value;
    }
    std::string text(std::string_view name, const std::string& value) override {
        add({name}, "text", value);
        return value;
    }
    std::optional<std::int64_t> integer(driver::SettingNames names, driver::Unit unit,
                                        driver::SettingRange range,
                                        std::optional<std::int64_t> value) override {
        const bool is_set = value && *value >= range.min;
        const std::int64_t number = is_set ? *value : 0;
        switch (unit) {
            case driver::Unit::bytes:
                add(names, "size", is_set ? format_size(number) : "");
                break;
            case driver::Unit::nanoseconds:
                add(names, "time", is_set ? format_duration_ns(number) : "");
                break;
            case driver::Unit::count:
                add(names, "number", is_set ? std::to_string(number) : "");
                break;
        }
        return value;
    }
    std::string_view word(driver::SettingNames names, std::span<const driver::SettingWord> words,
                          std::string_view value, driver::UnknownWord /*unknown*/) override {
        const auto written = std::ranges::find(words, value, &driver::SettingWord::meaning);
        add(names, "text", std::string(written == words.end() ? value : written->text));
        return value;
    }
    driver::WildcardPortRange port_range(std::string_view name,
                                         driver::WildcardPortRange value) override {
        add({name}, "text", fmt::format("{} {}", value.low, value.high));
        return value;
    }

    [[nodiscard]] std::vector<KnownSetting> take() { return std::move(settings_); }

  private:
    void add(driver::SettingNames names, std::string_view type, std::string fallback) {
        settings_.push_back({.name = std::string(*names.begin()),
                             .other_names = {names.begin() + 1, names.end()},
                             .type = std::string(type),
                             .fallback = std::move(fallback),
                             .parts = {"driver"}});
    }

    std::vector<KnownSetting> settings_;
};

/// Adds what was asked for, and the part to the settings that were there already.
void add_part(std::vector<KnownSetting>& settings, std::string_view part,
              const Properties& properties) {
    for (const AskedSetting& asked : properties.asked()) {
        if (asked.type.empty()) continue;  // looked at only; whoever honours it names its type
        const auto known = std::ranges::find_if(settings, [&](const KnownSetting& setting) {
            return Properties::fold(setting.name) == Properties::fold(asked.name);
        });
        if (known != settings.end()) {
            if (known->parts.back() != part) known->parts.push_back(part);
        } else {
            settings.push_back({.name = asked.name,
                                .other_names = {},
                                .type = std::string(asked.type),
                                .fallback = asked.fallback,
                                .parts = {part}});
        }
    }
}

}  // namespace

std::vector<KnownSetting> asked_settings(const platform::Platform& platform) {
    DriverSettings of_driver;
    driver::DriverContext driver;
    visit_settings(driver, of_driver);
    std::vector<KnownSetting> settings = of_driver.take();
    const auto add = [&](std::string_view part, const auto& read) {
        Properties properties;
        read(properties);
        add_part(settings, part, properties);
    };
    add("driver", [&](Properties& p) {
        (void)apply_driver_profile(p, kAnyCpus);
        const observe::OwnMetrics own_metrics(p);
        const node::DriverNetwork network(p);
        const node::OwnHosts hosts(p);
        (void)driver::driver_context_from(p, platform);  // has some that do nothing
    });
    add("archive", [](const Properties& p) {
        (void)archive::ArchiveContext::from_properties(p);
        (void)fallback_logger(p);
        const observe::OwnMetrics own_metrics(p);
    });
    add("module", [](const Properties& p) {
        (void)cluster::ConsensusModuleContext::from_properties(p);
        const node::OwnHosts hosts(p);
    });
    add("service",
        [](const Properties& p) { (void)cluster::ServiceContainerContext::from_properties(p); });
    add("backup", [](Properties& p) {
        p.set("aeron.cluster.members", kSomeMembers);
        (void)cluster::BackupContext::from_properties(p);
        (void)p.get(node::kCredentialsFlag.setting, "");
    });
    for (const std::string_view part : {"node", "backup"})
        add(part, [&](const Properties& p) { (void)node::BucketSettings::read(p, platform); });
    add("client", [](const Properties& p) {
        (void)client::Context::from_properties(p);
        (void)archive::ArchiveClientContext::from_properties(p);
        (void)cluster::ClusterClientContext::from_properties(p);
        (void)p.get(node::kCredentialsFlag.setting, "");
    });
    add("tool", [](const Properties& p) { (void)tool_timeout_ns(p); });
    // What the node itself adds to its parts.
    std::vector<KnownSetting> of_node;
    Properties properties;
    (void)node::GatewaySettings::of_member(
        properties, node::NodeContext::from_properties(properties, platform), platform);
    for (const std::string_view name :
         {node::kDataFlag.setting, node::kIdFlag.setting, node::kMembersFlag.setting,
          node::kTrustedNetworkFlag.setting, node::kSourcePortsSetting}) {
        (void)properties.get(name, "");
    }
    (void)properties.get_bool(node::kRestartExecSetting, true);
    add_part(of_node, "node", properties);
    std::erase_if(of_node, [&](const KnownSetting& each) {
        return std::ranges::find(settings, each.name, &KnownSetting::name) != settings.end();
    });
    std::ranges::move(of_node, std::back_inserter(settings));
    return settings;
}

std::string meaning_of(const MeantSetting& setting) {
    std::string text(setting.meant->meaning);
    if (!setting.asked->other_names.empty()) {
        text += fmt::format(" It can also be set as {}.",
                            fmt::join(setting.asked->other_names, " or "));
    }
    return text;
}

std::vector<MeantSetting> members_of(const SettingGroup& group,
                                     const std::vector<KnownSetting>& asked) {
    std::vector<MeantSetting> members;
    for (const SettingMeaning& meant : group.settings) {
        const auto found = std::ranges::find(asked, meant.name, &KnownSetting::name);
        if (found != asked.end()) members.push_back({&*found, &meant});
    }
    return members;
}

namespace {

/// Calls back for each whose name contains the text. Throws when there is none.
template <typename Handler>
void for_each_named(const platform::Platform& platform, std::string_view part_of_name,
                    const Handler& handler) {
    const auto asked = asked_settings(platform);
    const std::string wanted = Properties::fold(part_of_name);
    bool is_found = false;
    for (const SettingGroup& group : setting_groups()) {
        for (const MeantSetting& setting : members_of(group, asked)) {
            if (!Properties::fold(setting.asked->name).contains(wanted)) continue;
            is_found = true;
            handler(setting);
        }
    }
    if (!is_found) throw Error(fmt::format("no setting has {} in its name", part_of_name));
}

}  // namespace

std::string settings_text(const platform::Platform& platform, std::string_view part_of_name) {
    std::string text;
    for_each_named(platform, part_of_name, [&](const MeantSetting& setting) {
        text += fmt::format("{}={}\n    {} ({}; {})\n", setting.asked->name, setting.fallback(),
                            meaning_of(setting), setting.asked->type,
                            fmt::join(setting.asked->parts, ", "));
    });
    return text;
}

nlohmann::ordered_json settings_json(const platform::Platform& platform,
                                     std::string_view part_of_name) {
    auto all = nlohmann::ordered_json::array();
    for_each_named(platform, part_of_name, [&](const MeantSetting& setting) {
        all.push_back({{"name", setting.asked->name},
                       {"other_names", setting.asked->other_names},
                       {"type", setting.asked->type},
                       {"default", setting.fallback()},
                       {"read_by", setting.asked->parts},
                       {"meaning", setting.meant->meaning}});
    });
    return all;
}

}  // namespace tern::tools
