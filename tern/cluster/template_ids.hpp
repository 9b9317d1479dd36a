#pragma once
// The template ids of all the messages that Tern adds to Aeron's cluster schema. Take a new number
// for a new message, whichever stream carries it.

#include <cstdint>

namespace tern::cluster::template_id {

inline constexpr std::uint16_t kStatusQuery = 30000;
inline constexpr std::uint16_t kStatusReply = 30001;
inline constexpr std::uint16_t kConfigurationMessage = 30002;
inline constexpr std::uint16_t kChangeRequest = 30003;
inline constexpr std::uint16_t kChangeReply = 30004;
inline constexpr std::uint16_t kMemberStatusRequest = 30005;
inline constexpr std::uint16_t kMemberStatusResponse = 30006;
inline constexpr std::uint16_t kOperatorRequest = 30007;
inline constexpr std::uint16_t kCanonicalSnapshotsNotice = 30008;
inline constexpr std::uint16_t kConditionNotice = 30009;
inline constexpr std::uint16_t kReaderConnect = 30010;
inline constexpr std::uint16_t kReadRequest = 30011;
inline constexpr std::uint16_t kReadResponse = 30012;
inline constexpr std::uint16_t kInterfacesNotice = 30013;
inline constexpr std::uint16_t kReadStreamNotice = 30014;
inline constexpr std::uint16_t kReaderOpened = 30015;
inline constexpr std::uint16_t kReadProbe = 30016;
inline constexpr std::uint16_t kReadConfirmation = 30017;
inline constexpr std::uint16_t kOutcomeEntry = 30030;
inline constexpr std::uint16_t kOutcomeReport = 30031;
inline constexpr std::uint16_t kOutcomeVote = 30032;
inline constexpr std::uint16_t kCallBatch = 30033;
inline constexpr std::uint16_t kChangeEntry = 30034;
inline constexpr std::uint16_t kSuspectNotice = 30035;
inline constexpr std::uint16_t kMemberMarks = 30036;
inline constexpr std::uint16_t kMarksNotice = 30037;
inline constexpr std::uint16_t kCallerNotice = 30040;
inline constexpr std::uint16_t kRevokedNames = 30041;
inline constexpr std::uint16_t kRetentionNotice = 30042;
inline constexpr std::uint16_t kBackupReport = 30043;
inline constexpr std::uint16_t kBackupOrders = 30044;
inline constexpr std::uint16_t kLogRangeRequest = 30050;
inline constexpr std::uint16_t kLogRangeReply = 30051;
inline constexpr std::uint16_t kPageRequest = 30060;
inline constexpr std::uint16_t kPageReply = 30061;
inline constexpr std::uint16_t kStoreNotice = 30062;

/// Released programs use this number twice. That is harmless, because this notice travels only from
/// a service to its consensus module, and an OperatorRequest never does.
inline constexpr std::uint16_t kVersionsNotice = kOperatorRequest;

}  // namespace tern::cluster::template_id
