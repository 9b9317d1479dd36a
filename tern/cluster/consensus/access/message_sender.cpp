#include "tern/cluster/consensus/access/message_sender.hpp"

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/access/revocations.hpp"
#include "tern/cluster/consensus/membership/membership_messages.hpp"
#include "tern/cluster/consensus/outcomes/outcome_vote.hpp"
#include "tern/cluster/consensus/peers/peer_messages.hpp"
#include "tern/cluster/consensus/reads/round_messages.hpp"
#include "tern/cluster/consensus/scrub/range_messages.hpp"
#include "tern/cluster/store/checkpoint/page_messages.hpp"

namespace tern::cluster {
namespace {

template <typename... Messages>
bool names_other_sender(ConstBytes bytes, std::uint16_t template_id, std::int32_t member_id) {
    const auto names_other = [&](const auto& message) {
        return message && sender_of(*message, member_id) != member_id;
    };
    return ((template_id == Messages::kId && names_other(wire::decode<Messages>(bytes))) || ...);
}

}  // namespace

bool is_own_message(ConstBytes message, const PeerIdentity& peer) {
    namespace msg = wire::cluster;
    if (!peer.is_checked() || planted(Fault::member_identity_unchecked)) return true;
    const auto header = wire::MessageHeader::read(message);
    return peer.role == PeerRole::member && header &&
           !names_other_sender<msg::AppendPosition, msg::CommitPosition, msg::CanvassPosition,
                               msg::RequestVote, msg::Vote, msg::NewLeadershipTerm,
                               msg::CatchupPosition, msg::TerminationAck, StatusQuery, StatusReply,
                               ConfigurationMessage, ChangeRequest, ReadProbe, ReadConfirmation,
                               OutcomeVote, MemberMarks, LogRangeRequest, LogRangeReply,
                               PageRequest, PageReply, StoreNotice, RevokedNames>(
               message, header->template_id, peer.member_id);
}

}  // namespace tern::cluster
