// member.conf and the list of --members: what is accepted must survive a round trip, suit clients,
// and give properties that the consensus module accepts.

#include "tern/cluster/client/ingress_members.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/node/member_settings.hpp"
#include "tern/node/source_ports.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

namespace {

void use(const node::MemberRecord& record) {
    fuzz::require(node::parse_member_file(node::format_member_file(record), "copy") == record);
    const auto endpoints =
        cluster::parse_ingress_endpoints(node::format_member_list(record.members));
    fuzz::require(endpoints.size() == record.members.size());
    Properties properties;
    node::derive_endpoints(record, properties);
    cluster::ConsensusModuleContext::from_properties(properties).validate();
    fuzz::require(node::SourcePorts::from_properties(properties).low > record.own().first_port);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text = as_text(fuzz::input(data, size));
    std::optional<node::MemberRecord> record;
    fuzz::allow_errors([&] { record = node::parse_member_file(text, "input"); });
    fuzz::allow_errors([&] {
        const auto members = node::parse_member_list(text);
        record = {.id = members.back().id, .members = members, .service = "kv"};
    });
    if (record) use(*record);
    return 0;
}
