#include "tern/cluster/service/reply_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/call_options.hpp"

namespace tern::cluster {
namespace {

constexpr std::uint32_t kReplyTableVersion = 1;
constexpr std::uint64_t kMaxCallSequence = INT64_MAX;

struct ReplyTableRecord {
    std::uint32_t version;
    std::uint32_t client_count;
};
struct ReplyClientRecord {
    std::uint64_t id;
    std::int64_t active_ns;
    std::uint64_t next_sequence;
    std::uint32_t registration;
    std::uint32_t response_count;
};
static_assert(sizeof(ReplyTableRecord) == 8 && sizeof(ReplyClientRecord) == 32);

void require_of_reply_table(bool condition, std::string_view what) {
    if (!condition)
        throw Error(fmt::format("the snapshot's exactly-once table is damaged: {}", what));
}

}  // namespace

std::array<std::byte, CallEnvelope::kLength + 1> refusal_without_reply(
    const CallEnvelope& refused) noexcept {
    std::array<std::byte, CallEnvelope::kLength + 1> response{};
    refused.write(response);
    response.back() = static_cast<std::byte>(CallRefusal::by_service_reply_lost);
    return response;
}

ReplyTable::ReplyTable(const ExactlyOnceLimits& limits) : limits_(limits) {
    if (limits.client_timeout_ns < kNanosPerSecond || limits.max_clients == 0) {
        throw ConfigurationError(
            "ExactlyOnceLimits: client_timeout_ns must be at least a second, and max_clients at "
            "least 1");
    }
}

void ReplyTable::set_limits(const ExactlyOnceLimits& limits, std::int64_t idle_ns, bool is_shared) {
    limits_ = limits;
    idle_ns_ = idle_ns;
    is_shared_ = is_shared;
}

void ReplyTable::restart_clock() {
    for (Client& client : clients_) client.active_ns = 0;
}

void ReplyTable::evict_idle(std::int64_t now_ns, std::size_t most) {
    for (std::size_t count = 0; has_idle(now_ns) && (count < most || !is_gradual_); ++count)
        erase(clients_.begin());
}

ReplyTable::Decision ReplyTable::decide(const CallEnvelope& request, std::int64_t session_id,
                                        std::int64_t now_ns,
                                        std::optional<std::int64_t> cluster_time_ns) {
    evict_idle(now_ns);
    if (request.version == CallEnvelope::kVersion) {
        switch (request.kind) {
            case Kind::command:
            case Kind::cancel:
            case Kind::extended:
                if (request.unanswered >= request.sequence || request.sequence > kMaxCallSequence)
                    break;
                return admit(request, now_ns);
            case Kind::probe:
                return respond(request.response(Kind::supported));
            case Kind::register_client:
                return register_client(request, session_id, now_ns,
                                       cluster_time_ns.value_or(now_ns));
            case Kind::unregister:
                if (const auto client = find(request); client != clients_.end()) erase(client);
                return {};
            default:
                break;
        }
    }
    return respond(request.response(Kind::unsupported));
}

ReplyTable::Decision ReplyTable::respond(const CallEnvelope& response) {
    response.write(response_);
    return {.response = response_};
}

/// A delayed copy of a registration can arrive after the eviction. Its entry then has another
/// registration number, so the client's commands still find none.
[[gnu::noinline]] ReplyTable::Decision ReplyTable::register_client(const CallEnvelope& request,
                                                                   std::int64_t session_id,
                                                                   std::int64_t now_ns,
                                                                   std::int64_t cluster_time_ns) {
    const auto known = index_.find(request.client);
    has_refused_ =
        known == index_.end() && client_count() >= limits_.max_clients && !has_idle(now_ns);
    if (has_refused_) return respond(request.response(Kind::table_full));
    const auto client =
        known != index_.end()
            ? known->second
            : add(request.client, static_cast<std::uint32_t>(cluster_time_ns / kNanosPerMilli));
    touch(client, now_ns);
    if (known == index_.end()) client->session_id = session_id;
    const bool may_be_other = client->session_id != session_id || client->next_sequence > 1;
    if (may_be_other && !planted(Fault::client_id_shared)) {
        return respond(
            {.sequence = CallEnvelope::kIdInUse, .kind = Kind::table_full, .client = client->id});
    }
    return respond(
        {.sequence = static_cast<std::uint64_t>(limits_.client_timeout_ns / kNanosPerMilli),
         .kind = Kind::registered,
         .client = client->id,
         .registration = client->registration});
}

ReplyTable::Decision ReplyTable::admit(const CallEnvelope& request, std::int64_t now_ns) {
    const auto client = find(request);
    if (client == clients_.end()) return respond(request.response(Kind::unknown_client));
    touch(client, now_ns);

    // The client has finished every call before this one, if only by a timeout.
    const std::uint64_t oldest = request.sequence - request.unanswered;
    while (!client->responses.empty() && client->first_stored() < oldest)
        drop_oldest_response(*client);
    client->next_sequence = std::max(client->next_sequence, oldest);

    if (request.sequence > client->next_sequence)
        return respond(request.response(Kind::out_of_order));
    if (request.sequence < client->first_stored())
        return respond(request.response(Kind::reply_lost));
    if (request.sequence < client->next_sequence) {
        if (planted(Fault::repeated_call_applied)) return {.is_new_command = true};
        return {.response = client->responses[request.sequence - client->first_stored()]};
    }
    if (request.kind != Kind::cancel) return {.is_new_command = true};
    const Decision cancelled = respond(request.response(Kind::cancelled));
    store(cancelled.response);
    return cancelled;
}

void ReplyTable::store(ConstBytes response) {
    Client& client = clients_.back();
    ++client.next_sequence;
    const auto fits = [&] {
        return client.responses.total_length() + response.size() <= limits_.max_bytes_per_client &&
               stored_bytes_ + response.size() <= limits_.max_bytes;
    };
    while (!fits()) {
        // A missing response means "applied", so a refusal can be dropped only with its client.
        const auto dropped =
            CallEnvelope::read(client.responses.empty() ? response : client.responses[0]);
        if (dropped && dropped->kind == Kind::refused) return store_behind_refusal(response);
        if (client.responses.empty()) return;
        drop_oldest_response(client);
    }
    client.responses.push(response);
    stored_bytes_ += response.size();
}

/// Among several services, a client is evicted only when even the envelopes alone exceed its limit,
/// which happens to all of them at the same call.
[[gnu::noinline]] void ReplyTable::store_behind_refusal(ConstBytes response) {
    Client& client = clients_.back();
    if (!is_shared_ ||
        client.responses.size() >= limits_.max_bytes_per_client / CallEnvelope::kLength)
        return erase(std::prev(clients_.end()));
    response = without_reply(response);
    client.responses.push(response);
    stored_bytes_ += response.size();
}

ConstBytes ReplyTable::without_reply(ConstBytes response) {
    const CallEnvelope outcome = CallEnvelope::read(response).value_or(CallEnvelope{});
    if (outcome.kind == Kind::applied && response.size() > CallEnvelope::kLength)
        return respond(outcome.response(Kind::reply_lost)).response;
    if (outcome.kind != Kind::refused || response.size() <= refusal_.size()) return response;
    refusal_ = refusal_without_reply(outcome);
    return refusal_;
}

void ReplyTable::erase_replies(std::int64_t until_ns) {
    for (Client& client : clients_) {
        if (client.active_ns > until_ns) continue;
        const MessageQueue before = std::exchange(client.responses, {});
        for (std::size_t i = 0; i < before.size(); ++i) {
            const bool has_failed =
                CallEnvelope::read(before[i]).value_or(CallEnvelope{}).kind == Kind::failed;
            client.responses.push(has_failed ? before[i].first(CallEnvelope::kLength)
                                             : without_reply(before[i]));
        }
        stored_bytes_ -= before.total_length() - client.responses.total_length();
    }
}

ReplyTable::Clients::iterator ReplyTable::find(const CallEnvelope& request) {
    if (clients_.empty()) return clients_.end();
    auto client = std::prev(clients_.end());
    if (client->id != request.client) {
        const auto found = index_.find(request.client);
        if (found == index_.end()) return clients_.end();
        client = found->second;
    }
    return client->registration == request.registration ? client : clients_.end();
}

ReplyTable::Clients::iterator ReplyTable::add(std::uint64_t id, std::uint32_t registration) {
    const auto client = clients_.insert(clients_.end(), {.id = id, .registration = registration});
    index_.emplace(id, client);
    return client;
}

/// If a new leader's clock is behind, this only delays the eviction of some clients.
void ReplyTable::touch(Clients::iterator client, std::int64_t now_ns) {
    client->active_ns = std::max(client->active_ns, now_ns);
    clients_.splice(clients_.end(), clients_, client);
}

[[gnu::noinline]] void ReplyTable::erase(Clients::iterator client) {
    stored_bytes_ -= client->responses.total_length();
    index_.erase(client->id);
    clients_.erase(client);
}

void ReplyTable::drop_oldest_response(Client& client) {
    stored_bytes_ -= client.responses[0].size();
    client.responses.pop();
}

void ReplyTable::save(const std::function<void(ConstBytes)>& write) const {
    if (clients_.empty()) return;
    std::array<std::byte, kReplyTableMark.size() + sizeof(ReplyTableRecord)> first{};
    std::ranges::copy(as_bytes(kReplyTableMark), first.begin());
    tern::store(first.data() + kReplyTableMark.size(),
                ReplyTableRecord{kReplyTableVersion, static_cast<std::uint32_t>(client_count())});
    write(first);
    for (const Client& client : clients_) {
        const std::size_t count =
            planted(Fault::replies_not_in_snapshot) ? 0 : client.responses.size();
        const ReplyClientRecord record{client.id, client.active_ns, client.next_sequence,
                                       client.registration, static_cast<std::uint32_t>(count)};
        write(std::as_bytes(std::span(&record, 1)));
        for (std::size_t i = 0; i < count; ++i) write(client.responses[i]);
    }
}

bool ReplyTable::is_first_record(ConstBytes record) noexcept {
    return as_text(record).starts_with(kReplyTableMark);
}

bool ReplyTable::load(ConstBytes record) {
    if (responses_to_load_ > 0) {
        require_of_reply_table(CallEnvelope::read(record).has_value(), "a reply has no envelope");
        clients_.back().responses.push(record);
        stored_bytes_ += record.size();
        --responses_to_load_;
    } else if (clients_to_load_ > 0) {
        load_client(record);
        --clients_to_load_;
    } else {
        require_of_reply_table(
            is_first_record(record) &&
                record.size() >= kReplyTableMark.size() + sizeof(ReplyTableRecord),
            "its first record is incomplete");
        const auto table = tern::load<ReplyTableRecord>(record.data() + kReplyTableMark.size());
        if (table.version != kReplyTableVersion) {
            throw Error(fmt::format(
                "the snapshot's exactly-once table has version {}, which this program cannot read: "
                "run the release that wrote the snapshot",
                table.version));
        }
        clients_to_load_ = table.client_count;
    }
    return clients_to_load_ == 0 && responses_to_load_ == 0;
}

void ReplyTable::load_client(ConstBytes record) {
    require_of_reply_table(record.size() == sizeof(ReplyClientRecord),
                           "a client's record has the wrong length");
    const auto saved = tern::load<ReplyClientRecord>(record.data());
    require_of_reply_table(!index_.contains(saved.id), "a client appears twice");
    require_of_reply_table(saved.response_count < saved.next_sequence,
                           "a client has more replies than commands");
    const auto client = add(saved.id, saved.registration);
    client->active_ns = saved.active_ns;
    client->next_sequence = saved.next_sequence;
    responses_to_load_ = saved.response_count;
}

}  // namespace tern::cluster
