// Tern's own additions between members: the stamp, a status reply, and tern-state.dat.

#include "tern/archive/checksum.hpp"
#include "tern/cluster/consensus/install/snapshot_sources.hpp"
#include "tern/cluster/consensus/peers/identity_rules.hpp"
#include "tests/fuzz/scratch_file.hpp"

using namespace tern;

namespace {

void read_reply(ConstBytes message) {
    const auto reply = wire::decode<cluster::StatusReply>(message);
    const auto identity = cluster::read_stamp(message).value_or(cluster::ClusterIdentity{});
    const auto status = reply ? cluster::read_status(*reply, identity) : std::nullopt;
    if (!status) return;
    cluster::PeerTable peers({1, 2});
    peers.on_status(1, *status);
    peers.on_status(2, *status);
    const cluster::MemberState state{.standing = cluster::rules::Standing::lost};
    const cluster::OwnView own{
        .member_id = 0, .state = state, .has_data = false, .fresh_since_ns = 0};
    if (const auto enrolment = cluster::enrol_safely(own, peers)) {
        fuzz::require(enrolment->admission.floor >= cluster::kEmptyLog);
    }
    static_cast<void>(cluster::enrol_as_founder(own, peers, cluster::Founders::majority));
    static_cast<void>(cluster::is_before_log_of(*status, cluster::kEmptyLog));
}

/// The checksum is made right, so that the fields behind it are reached.
void read_state(ConstBytes input) {
    constexpr std::size_t kPageLength = 4096;
    static fuzz::ScratchFile file{std::string(cluster::kMemberStateFileName)};
    std::vector<std::byte> bytes(input.begin(), input.end());
    bytes.resize(std::max(bytes.size(), kPageLength));
    store(bytes.data(), archive::compute_checksum(archive::Checksum::crc32c,
                                                  ConstBytes(bytes).subspan(4, kPageLength - 4)));
    file.write(bytes);
    fuzz::allow_errors([&] {
        cluster::MemberStateFile opened(file.platform().storage, file.directory());
        if (!opened.state()) return;
        auto state = *opened.state();
        state.is_sealed = !state.is_sealed;
        opened.save(state);
        fuzz::require(cluster::MemberStateFile(file.platform().storage, file.directory()).state() ==
                      state);
    });
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    read_reply(fuzz::input(data, size));
    read_state(fuzz::input(data, size));
    return 0;
}
