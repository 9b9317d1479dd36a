// Every message of upstream's five SBE schemas: upstream's own bytes are decoded and compared with
// what upstream says they mean, and encoded again and compared with the bytes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <fstream>
#include <functional>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "tern/test_paths.hpp"
#include "tern/wire/archive_messages.hpp"
#include "tern/wire/cluster_messages.hpp"
#include "tern/wire/hex_test_support.hpp"
#include "tern/wire/mark_messages.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::wire {
namespace {

using Json = nlohmann::ordered_json;
using Buffer = std::vector<std::byte>;
using testing::from_hex;
using testing::to_hex;

constexpr const char* kGoldenFile = TERN_GOLDEN_DIR "/sbe.jsonl";

constexpr std::int64_t null_of(std::int64_t) { return kNullInt64; }
constexpr std::int32_t null_of(std::int32_t) { return kNullInt32; }
constexpr std::uint8_t null_of(std::uint8_t) { return kNullUint8; }
constexpr std::int8_t null_of(std::int8_t) { return kNullInt8; }

/// Golden's bytes are from 1.52.2: no message of it has a field that came later.
constexpr std::uint16_t kNewestGoldenVersion = 16;

/// A message as golden's `fields` writes it. `initial` is the same message without values: an
/// integer that has its initial value and is expected to be null is shown as null, because the
/// initial value is what null reads as.
class ToJson {
  public:
    explicit ToJson(const Json& expected) : expected_(expected) {}

    template <typename Field>
    void operator()(std::string_view name, const Field& value, std::uint16_t since = 0) {
        if (since > kNewestGoldenVersion) return;
        if constexpr (std::is_enum_v<Field>) {
            enumeration(name, value == Field::null, to_string(value),
                        static_cast<std::int32_t>(value));
        } else {
            const bool is_initial = value == 0 || value == static_cast<Field>(-1);
            integer(name, value, value == null_of(value), is_initial, sizeof(Field) == 8);
        }
    }
    void at(std::size_t) {}
    void data(std::string_view name, std::string_view text, std::uint16_t = 0) {
        const std::string key(name);
        const bool null = text.empty() && expected_.contains(key) && expected_[key].is_null();
        json[key] = null ? Json(nullptr) : Json(std::string(text));
    }
    void data(std::string_view name, ConstBytes bytes, std::uint16_t = 0) {
        const std::string key(name);
        const bool null = bytes.empty() && expected_.contains(key) && expected_[key].is_null();
        json[key] = null ? Json(nullptr) : Json{{"hex", to_hex(bytes)}};
    }
    template <typename Entry>
    void group(std::string_view name, const Group<Entry>& entries) {
        const std::string key(name);
        json[key] = Json::array();
        for (const Entry& entry : entries) {
            ToJson visit(expected_[key][json[key].size()]);
            Entry::fields(entry, visit);
            json[key].push_back(visit.json);
        }
    }

    Json json = Json::object();

  private:
    // Not templates: each message has its own copy of those, and Json takes long to compile.
    void enumeration(std::string_view name, bool is_null, std::string_view text,
                     std::int32_t value) {
        json[std::string(name)] =
            is_null ? Json(nullptr) : Json{{"name", std::string(text)}, {"value", value}};
    }
    void integer(std::string_view name, std::int64_t value, bool is_null, bool is_initial,
                 bool is_long) {
        const std::string key(name);
        if (is_null || (is_initial && expected_.contains(key) && expected_[key].is_null())) {
            json[key] = nullptr;
        } else {
            json[key] = is_long ? Json(std::to_string(value)) : Json(value);
        }
    }

    const Json& expected_;
};

/// A field that the first version of its message did not have, and where it lies in the block.
struct LaterField {
    std::string name;
    std::size_t begin;
    std::size_t end;
};

class LaterFields {
  public:
    template <typename Field>
    void operator()(std::string_view name, const Field&, std::uint16_t since = 0) {
        if (since > 0) fields.push_back({std::string(name), offset_, offset_ + sizeof(Field)});
        offset_ += sizeof(Field);
    }
    void at(std::size_t next) { offset_ = next; }
    void data(std::string_view, const auto&, std::uint16_t = 0) {}
    void group(std::string_view, const auto&) {}

    std::vector<LaterField> fields;

  private:
    std::size_t offset_ = 0;
};

struct Result {
    Json fields;
    std::string hex;
    std::vector<LaterField> later_fields;
};

void expect_length(std::size_t expected, std::size_t length) { EXPECT_EQ(expected, length); }

template <typename Message>
Result run(const Buffer& bytes, const Json& expected) {
    const auto message = decode<Message>(bytes);
    if (!message) return {Json(std::string(to_string(message.error()))), "", {}};
    ToJson visit(expected);
    Message::fields(*message, visit);
    Buffer again(encoded_length(*message), std::byte{0xEE});
    expect_length(again.size(), encode(again, *message));
    Buffer too_short(again.size() - 1);
    expect_length(0, encode(too_short, *message));
    LaterFields later;
    Message::fields(*message, later);
    return {visit.json, to_hex(again), later.fields};
}

using Id = std::pair<int, int>;
using Runner = Result (*)(const Buffer&, const Json&);

template <typename... Messages>
std::map<Id, Runner> runners_of() {
    return {{Id{Messages::kId.schema.id, Messages::kId.id}, &run<Messages>}...};
}

std::map<Id, Runner> all_runners() {
    using namespace archive;
    auto all = runners_of<
        ControlResponse, ConnectRequest, CloseSessionRequest, StartRecordingRequest,
        StopRecordingRequest, ReplayRequest, StopReplayRequest, ListRecordingsRequest,
        ListRecordingsForUriRequest, ListRecordingRequest, ExtendRecordingRequest,
        RecordingPositionRequest, TruncateRecordingRequest, StopRecordingSubscriptionRequest,
        StopPositionRequest, FindLastMatchingRecordingRequest, ListRecordingSubscriptionsRequest,
        BoundedReplayRequest, StopAllReplaysRequest, CatalogHeader, RecordingDescriptorHeader,
        RecordingDescriptor, RecordingSubscriptionDescriptor, RecordingSignalEvent,
        ReplicateRequest, StopReplicationRequest, StartPositionRequest, DetachSegmentsRequest,
        DeleteDetachedSegmentsRequest, PurgeSegmentsRequest, AttachSegmentsRequest,
        MigrateSegmentsRequest, AuthConnectRequest, Challenge, ChallengeResponse, KeepAliveRequest,
        TaggedReplicateRequest, StartRecordingRequest2, ExtendRecordingRequest2,
        StopRecordingByIdentityRequest, ReplicateRequest2, MaxRecordedPositionRequest,
        ArchiveIdRequest, RecordingStarted, RecordingProgress, RecordingStopped,
        PurgeRecordingRequest, ReplayTokenRequest, Ping, UpdateChannelRequest>();
    all.merge(
        runners_of<cluster::SessionMessageHeader, cluster::SessionEvent,
                   cluster::SessionConnectRequest, cluster::SessionCloseRequest,
                   cluster::SessionKeepAlive, cluster::NewLeaderEvent, cluster::Challenge,
                   cluster::ChallengeResponse, cluster::AdminRequest, cluster::AdminResponse,
                   cluster::TimerEvent, cluster::SessionOpenEvent, cluster::SessionCloseEvent,
                   cluster::ClusterActionRequest, cluster::NewLeadershipTermEvent,
                   cluster::MembershipChangeEvent, cluster::CloseSession, cluster::ScheduleTimer,
                   cluster::CancelTimer, cluster::ServiceAck, cluster::ClusterMembersQuery,
                   cluster::RemoveMember, cluster::JoinLog, cluster::ClusterMembersResponse,
                   cluster::ServiceTerminationPosition, cluster::ClusterMembersExtendedResponse,
                   cluster::RequestServiceAck, cluster::CanvassPosition, cluster::RequestVote,
                   cluster::Vote, cluster::NewLeadershipTerm, cluster::AppendPosition,
                   cluster::CommitPosition, cluster::CatchupPosition, cluster::StopCatchup,
                   cluster::TerminationPosition, cluster::TerminationAck, cluster::BackupQuery,
                   cluster::BackupResponse, cluster::HeartbeatRequest, cluster::HeartbeatResponse,
                   cluster::StandbySnapshot, cluster::AddPassiveMember,
                   cluster::ClusterMembersChange, cluster::SnapshotRecordingQuery,
                   cluster::SnapshotRecordings, cluster::JoinCluster, cluster::SnapshotMarker,
                   cluster::ClientSession, cluster::ClusterSession, cluster::Timer,
                   cluster::ConsensusModule, cluster::ClusterMembers,
                   cluster::PendingMessageTracker>());
    all.merge(
        runners_of<mark::ArchiveMarkHeader, mark::ClusterMarkHeader, node_state::FileHeader,
                   node_state::CandidateTerm, node_state::ClusterMembers, node_state::Footer>());
    return all;
}

void for_each_vector(const std::function<void(const Json&)>& handle) {
    std::ifstream file(kGoldenFile);
    ASSERT_TRUE(file) << kGoldenFile;
    for (std::string line; std::getline(file, line);) handle(Json::parse(line));
}

Id id_of(const Json& vector) {
    return {vector["schema"].get<int>(), vector["template"].get<int>()};
}

/// Messages that have grown since; cluster_versions_test.cpp has their bytes.
bool has_grown(const Json& vector) {
    using namespace cluster;
    const Id id = id_of(vector);
    return id.first == kSchema.id &&
           (id.second == ServiceTerminationPosition::kId ||
            id.second == ClusterActionRequest::kId || id.second == SnapshotMarker::kId);
}

TEST(SbeGolden, DecodesWhatUpstreamEncodedAndEncodesTheSameBytes) {
    const auto runners = all_runners();
    std::set<Id> seen;
    for_each_vector([&](const Json& vector) {
        const auto found = runners.find(id_of(vector));
        ASSERT_NE(runners.end(), found) << vector["message"];
        seen.insert(found->first);
        const Json& expected = vector["fields"];
        const Result result = found->second(from_hex(vector["hex"].get<std::string>()), expected);
        EXPECT_EQ(expected, result.fields) << vector["message"] << " " << vector["case"];
        if (!vector["case"].get<std::string>().starts_with("older") && !has_grown(vector)) {
            EXPECT_EQ(vector["hex"].get<std::string>(), result.hex) << vector["message"];
        }
    });
    EXPECT_EQ(runners.size(), seen.size());
}

// A peer of a newer version: a longer block, more var data behind what we know.
TEST(SbeGolden, SkipsWhatANewerWriterAdded) {
    const auto runners = all_runners();
    for_each_vector([&](const Json& vector) {
        if (vector["schema"] == 112 || has_grown(vector) ||
            vector["case"].get<std::string>().starts_with("older")) {
            return;
        }
        Buffer bytes = from_hex(vector["hex"].get<std::string>());
        const auto header = *MessageHeader::read(bytes);
        auto newer = header;
        newer.version = static_cast<std::uint16_t>(header.version + 1);
        newer.block_length = static_cast<std::uint16_t>(header.block_length + 5);
        store(bytes.data(), newer);
        bytes.insert(bytes.begin() + MessageHeader::kLength + header.block_length, 5,
                     std::byte{0xAB});
        bytes.insert(bytes.end(), 3, std::byte{0xCD});
        const Result result = runners.at(id_of(vector))(bytes, vector["fields"]);
        EXPECT_EQ(vector["fields"], result.fields) << vector["message"];
    });
}

/// The message with a header that promises all fields there will ever be, and a block of `length`.
Buffer with_short_block(Buffer bytes, std::size_t length) {
    auto header = *MessageHeader::read(bytes);
    const auto block = bytes.begin() + MessageHeader::kLength;
    if (length < header.block_length) {
        bytes.erase(block + static_cast<std::ptrdiff_t>(length), block + header.block_length);
        header.block_length = static_cast<std::uint16_t>(length);
    }
    header.version = std::numeric_limits<std::uint16_t>::max();
    store(bytes.data(), header);
    return bytes;
}

// A writer that names a newer version than its block has fields for (VER-3 of chapter 05).
TEST(SbeGolden, FieldsBehindAShortBlockAreNull) {
    const auto runners = all_runners();
    std::size_t cuts = 0;
    for_each_vector([&](const Json& vector) {
        if (vector["case"].get<std::string>().starts_with("older")) return;
        const Buffer bytes = from_hex(vector["hex"].get<std::string>());
        const auto run = runners.at(id_of(vector));
        const auto later = run(bytes, vector["fields"]).later_fields;
        for (std::size_t first = 0; first < later.size(); ++first) {
            Json expected = vector["fields"];
            for (std::size_t i = first; i < later.size(); ++i) {
                if (expected.contains(later[i].name)) expected[later[i].name] = nullptr;
            }
            for (const std::size_t length : {later[first].begin, later[first].end - 1}) {
                const Result result = run(with_short_block(bytes, length), expected);
                EXPECT_EQ(expected, result.fields)
                    << vector["message"] << " with a block of " << length;
                ++cuts;
            }
        }
    });
    EXPECT_GT(cuts, 0U);
}

// No release has written a block without the fields of the message's first version.
TEST(SbeGolden, RefusesBlocksWithoutTheirFirstFields) {
    const auto runners = all_runners();
    for_each_vector([&](const Json& vector) {
        const Buffer bytes = from_hex(vector["hex"].get<std::string>());
        if (vector["schema"] == 112 || MessageHeader::read(bytes)->block_length == 0) return;
        const Result result = runners.at(id_of(vector))(with_short_block(bytes, 3), {});
        EXPECT_EQ(result.fields, "too short") << vector["message"];
    });
}

// A message without its last length word means the same as one in which that length is 0.
TEST(SbeGolden, RefusesEveryTruncationExceptAnOmittedLastLength) {
    const auto runners = all_runners();
    std::set<Id> shortened;
    for_each_vector([&](const Json& vector) {
        const Buffer bytes = from_hex(vector["hex"].get<std::string>());
        if (bytes.size() > 400) return;
        const auto run = runners.at(id_of(vector));
        int accepted = 0;
        for (std::size_t length = 0; length < bytes.size(); ++length) {
            // Exactly so long an allocation, for the address sanitizer.
            const Buffer cut(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(length));
            const Result result = run(cut, vector["fields"]);
            if (result.fields.is_string()) continue;
            ++accepted;
            shortened.insert(id_of(vector));
            Buffer complete = cut;
            complete.resize(length + sbe::kDataLengthField);
            EXPECT_EQ(run(complete, vector["fields"]).hex, result.hex)
                << vector["message"] << " cut to " << length;
        }
        EXPECT_LE(accepted, 1) << vector["message"];
    });
    for (const Template id :
         {cluster::BackupQuery::kId, cluster::AdminRequest::kId, cluster::HeartbeatRequest::kId,
          cluster::SessionConnectRequest::kId, archive::AuthConnectRequest::kId}) {
        EXPECT_TRUE(shortened.contains({id.schema.id, id.id})) << id.id;
    }
    EXPECT_FALSE(shortened.contains({cluster::kSchema.id, cluster::ScheduleTimer::kId.id}));
}

}  // namespace
}  // namespace tern::wire
