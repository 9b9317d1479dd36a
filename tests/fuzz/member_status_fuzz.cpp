// Tern's own additions between members: the stamp, status replies, configurations, requests for a
// membership change, tern-state.dat, tern-history.dat and tern-backup.dat.

#include "tern/archive/checksum.hpp"
#include "tern/cluster/backup/backup_origin.hpp"
#include "tern/cluster/consensus/install/snapshot_sources.hpp"
#include "tern/cluster/consensus/membership/change_plan.hpp"
#include "tern/cluster/consensus/peers/identity_rules.hpp"
#include "tern/cluster/consensus/peers/term_history.hpp"
#include "tern/cluster/tool/status_poll.hpp"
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

void read_membership(ConstBytes message) {
    static_cast<void>(cluster::read_member_status(message));
    if (const auto sent = wire::decode<cluster::ConfigurationMessage>(message)) {
        const cluster::Configuration offered{cluster::read_configuration_id(message),
                                             sent->next_member_id, sent->voter_count,
                                             std::string(sent->member_list)};
        if (offered.problem().empty()) fuzz::require(!offered.members().front().is_learner);
    }
    const auto request = wire::decode<cluster::ChangeRequest>(message);
    if (!request) return;
    const auto members =
        cluster::parse_cluster_members("0,a:1,a:2,a:3,a:4,a:5|1,b:1,b:2,b:3,b:4,b:5");
    cluster::LeaderView view{.leader_id = 0,
                             .configuration = cluster::Configuration{}.next(members)};
    for (const auto& member : members)
        view.members.push_back({member, true, true, true, true, true, true});
    const auto plan = cluster::plan_change(*request, view);
    if (plan.next) fuzz::require(plan.next->problem().empty() && plan.next->voter_count >= 1);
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

/// Both files hold records of 40 bytes. The first checksum is made right here, too.
void read_history_and_origin(ConstBytes input) {
    constexpr std::size_t kRecordLength = 40;
    static fuzz::ScratchFile file{std::string(cluster::kHistoryFileName)};
    auto& storage = file.platform().storage;
    std::vector<std::byte> bytes(input.begin(), input.end());
    bytes.resize(std::max(bytes.size(), kRecordLength));
    store(bytes.data(), archive::compute_checksum(archive::Checksum::crc32c,
                                                  ConstBytes(bytes).subspan(4, kRecordLength - 4)));
    for (const auto name : {cluster::kHistoryFileName, cluster::BackupOriginFile::kName}) {
        cluster::replace_whole_file(storage, file.directory(),
                                    platform::join_path(file.directory(), name), bytes);
    }
    fuzz::allow_errors(
        [&] { static_cast<void>(cluster::BackupOriginFile(storage, file.directory())); });
    cluster::RecordingLog terms(storage, file.directory(),
                                cluster::RecordingLog::Open::create_or_read_write, 0);
    if (terms.entries().empty()) terms.append_term(0, 0, 0, 0);
    const cluster::rules::Position log_end(4096);
    cluster::TermHistory history(storage, file.directory());
    history.load(terms, log_end);
    fuzz::require(history.latest().end <= log_end);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    read_reply(fuzz::input(data, size));
    read_membership(fuzz::input(data, size));
    read_state(fuzz::input(data, size));
    read_history_and_origin(fuzz::input(data, size));
    return 0;
}
