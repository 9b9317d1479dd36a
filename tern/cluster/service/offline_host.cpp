#include "tern/cluster/service/offline_host.hpp"

#include <fmt/format.h>

#include <limits>
#include <map>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/service/applier.hpp"
#include "tern/cluster/service/memory_stream.hpp"
#include "tern/cluster/service/query_answer.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/service/service_store.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {

namespace {

/// Nothing else runs while a service idles here, so one that idles this often is stuck.
constexpr int kMaxFruitlessIdles = 1'000'000;
/// The term length that a made-up header assumes, as a shift.
constexpr int kOfflineHeaderShift = 26;

template <typename Message>
Message decode_snapshot_message(ConstBytes bytes) {
    const auto decoded = wire::decode<Message>(bytes);
    if (!decoded) {
        throw Error(fmt::format("the service snapshot has a malformed message: {}",
                                to_string(decoded.error())));
    }
    return *decoded;
}

/// Reads the container's part of a recorded snapshot, up to and including its end marker.
OfflineSnapshot read_container_records(const OfflineHost::MessageSource& next) {
    namespace records = wire::cluster;
    OfflineSnapshot snapshot;
    bool has_begun = false;
    while (const auto bytes = next()) {
        const auto header = wire::MessageHeader::read(*bytes);
        if (!header || header->schema_id != records::kSchema.id) break;
        if (header->template_id == records::ClientSession::kId) {
            const auto session = decode_snapshot_message<records::ClientSession>(*bytes);
            snapshot.sessions.push_back({session.cluster_session_id, session.response_stream_id,
                                         std::string(session.response_channel),
                                         std::string(as_text(session.encoded_principal))});
        } else if (header->template_id == records::SnapshotMarker::kId) {
            const auto marker = decode_snapshot_message<records::SnapshotMarker>(*bytes);
            if (marker.type_id != kServiceSnapshotType) break;
            if (marker.mark == records::SnapshotMark::end && has_begun) return snapshot;
            if (marker.mark != records::SnapshotMark::begin) continue;
            has_begun = true;
            snapshot.point.position = marker.log_position;
            snapshot.time_unit = time_unit_of(marker.time_unit);
            snapshot.service_version = version_major(marker.app_version);
        }
    }
    throw Error("the recording is not a service snapshot, or its list of sessions is incomplete");
}

}  // namespace

class OfflineHost::Impl final : public Applier {
  public:
    Impl(std::shared_ptr<ClusteredService> service, OfflineHostOptions options)
        : Applier(options.service_id, nullptr),
          service_(std::move(service)),
          options_(std::move(options)) {
        log_position_ = 0;
        if (!service_) throw Error("the service is null");
    }

    std::int32_t member_id() const override { return is_started_ ? options_.member_id : -1; }
    Role role() const override { return role_; }
    client::Aeron& aeron() override {
        throw Error("Cluster::aeron() is not available: the service runs without a media driver");
    }
    ClientSession* session(std::int64_t id) override {
        const auto found = sessions_.find(id);
        return found == sessions_.end() ? nullptr : &found->second;
    }
    void for_each_session(const std::function<void(ClientSession&)>& action) override {
        for (auto& [id, open] : sessions_) action(open);
    }
    StorePlace store_place() const override { return options_.store; }
    void hold_effects(HeldEffects* effects) noexcept override { held_effects_ = effects; }
    bool schedule_timer(std::int64_t id, std::int64_t deadline) override {
        if (hold({.kind = HeldEffects::Kind::schedule_timer, .timer = id, .deadline = deadline}))
            return true;
        emit({.kind = ServiceOutput::Kind::schedule_timer, .id = id, .deadline = deadline});
        outcomes_->add_timer(id, deadline);
        return true;
    }
    bool cancel_timer(std::int64_t id) override {
        if (hold({.kind = HeldEffects::Kind::cancel_timer, .timer = id})) return true;
        emit({.kind = ServiceOutput::Kind::cancel_timer, .id = id});
        outcomes_->add_timer(id, std::nullopt);
        return true;
    }
    std::int64_t offer(ConstBytes bytes) override {
        if (hold({HeldEffects::Kind::offer}, {&bytes, 1})) return kMockedOffer;
        emit({.kind = ServiceOutput::Kind::offer, .message = std::string(as_text(bytes))});
        outcomes_->add_detail(OutcomeLedger::Detail::offer, bytes);
        return kMockedOffer;
    }
    void check_may_send() const override {
        if (silent_callback_.empty()) return;
        throw Error(fmt::format("sending messages or scheduling timers is not allowed from {}",
                                silent_callback_));
    }
    void idle(int /*work_count*/) override {
        if (move_snapshot_ && move_snapshot_()) {
            fruitless_idles_ = 0;
        } else if (++fruitless_idles_ >= kMaxFruitlessIdles) {
            throw Error(
                "the service keeps calling Cluster::idle(), but nothing more can arrive: "
                "check that it reads no more from a snapshot than it wrote");
        }
    }

    [[nodiscard]] bool offers_calls() const override { return true; }

    void start(client::Image* snapshot) {
        if (is_started_) throw Error("the service has already been started");
        const ScopedValue<std::string_view> scope(silent_callback_, "on_start");
        service_->on_start(*this, snapshot);
        attach(*service_);
        if (options_.is_new_log && interfaces_.tables != nullptr)
            interfaces_.tables->use_current_rules();
        if (options_.is_new_log && interfaces_.is_state_in_store)
            interfaces_.store->begin_replicating();
        is_started_ = true;
    }

    /// Takes the service's messages from `next`, and everything else from `snapshot`.
    void load(const OfflineSnapshot& snapshot, const MessageSource& next) {
        if (is_started_) throw Error("the service has already been started");
        log_position_ = snapshot.point.position;
        cluster_time_ = snapshot.point.time;
        time_unit_ = snapshot.time_unit;
        if (snapshot.service_version != kNoServiceVersion)
            check_version(snapshot.service_version, "snapshot");
        service_version_ = snapshot.service_version;
        for (const OfflineSession& open : snapshot.sessions) insert_session(OfflineSession(open));
        MemoryStream stream(options_.snapshot_term_length, options_.snapshot_mtu_length);
        std::optional<ConstBytes> pending = next();
        std::int64_t read_position = 0;
        const ScopedValue<std::function<bool()>> scope(move_snapshot_, [&] {
            stream.reclaim();
            while (pending) {
                const std::int64_t result = stream.publication().offer(*pending);
                if (result > 0) pending = next();
                if (result < 0 && result != client::kAdminAction) break;
            }
            if (!pending) stream.end();
            const std::int64_t position = stream.image().position();
            if (position > 0 && stream.image().is_end_of_stream()) stream.image().close();
            return std::exchange(read_position, position) != position;
        });
        move_snapshot_();
        start(&stream.image());
    }

    OfflineSnapshot save() {
        ClusteredService& service = enter();
        OfflineSnapshot snapshot{.point = {log_position_, cluster_time_},
                                 .time_unit = time_unit_,
                                 .service_version = service_version_};
        snapshot.undoes_commands =
            interfaces_.tables != nullptr && interfaces_.tables->undoes_commands();
        for (const auto& [id, open] : sessions_) snapshot.sessions.push_back(open.details());
        // The stream is reused only after a success, and only while the end of its term is far
        // away: a small snapshot never has to retry an offer in a container either.
        std::unique_ptr<MemoryStream> stream = std::move(spare_stream_);
        if (!stream || stream->publication().is_closed() ||
            stream->publication().position() > options_.snapshot_term_length / 4) {
            stream = std::make_unique<MemoryStream>(options_.snapshot_term_length,
                                                    options_.snapshot_mtu_length);
        }
        client::ImageFragmentAssembler<> assembler([&](ConstBytes bytes, const client::Header&) {
            snapshot.messages.emplace_back(as_text(bytes));
        });
        const ScopedValue<std::function<bool()>> scope(move_snapshot_, [&] {
            const std::int64_t before = stream->image().position();
            stream->image().poll(assembler, std::numeric_limits<int>::max());
            stream->reclaim();
            return stream->image().position() != before;
        });
        service.on_take_snapshot(stream->publication());
        while (move_snapshot_()) {
        }
        spare_stream_ = std::move(stream);
        return snapshot;
    }

    /// Returns the service for a callback.
    ClusteredService& enter() {
        if (!is_started_) throw Error("the service has not been started");
        fruitless_idles_ = 0;
        return *service_;
    }

    /// As in a container, an entry's further callbacks run after an exception, which follows them.
    void deliver(FunctionRef<void()> entry) {
        enter();
        failure_ = nullptr;
        needs_undo_ = was_failure_undone_ = false;
        failed_site_ = {"an entry"};
        entry();
        if (failure_) std::rethrow_exception(failure_);
    }
    [[nodiscard]] const CallbackSite& failed_site() const noexcept { return failed_site_; }

    [[nodiscard]] bool needs_undo() const noexcept { return needs_undo_; }
    [[nodiscard]] bool is_failure_undone() const noexcept { return was_failure_undone_; }

    /// A cluster begins to undo commands with its first call.
    void note_message(ConstBytes message) {
        if (options_.is_new_log && CallEnvelope::read(message)) begin_undoing();
    }
    void begin_undoing() noexcept {
        if (interfaces_.tables != nullptr) interfaces_.tables->begin_undoing();
    }

    /// Runs a callback that is not part of the log, and therefore must not send.
    template <typename Action>
    auto call_silently(std::string_view callback, const Action& action) {
        const ScopedValue scope(silent_callback_, callback);
        return action(enter());
    }

    ScopedValue<std::int64_t> advance_time(std::int64_t time) {
        return {cluster_time_, std::max(cluster_time_, time)};
    }

    void change_role(Role role) {
        if (std::exchange(role_, role) == role) return;
        if (role == Role::leader) {
            for (auto& [id, open] : sessions_) open.clear_closing();
        }
        call_silently("on_role_change", [&](auto& service) { service.on_role_change(role); });
    }

  private:
    class Session final : public ClientSession {
      public:
        Session(Impl& host, OfflineSession details) : host_(host), details_(std::move(details)) {}
        std::int64_t id() const override { return details_.id; }
        std::int32_t response_stream_id() const override { return details_.response_stream_id; }
        std::string_view response_channel() const override { return details_.response_channel; }
        ConstBytes encoded_principal() const override {
            return as_bytes(details_.encoded_principal);
        }
        void swap_principal(std::string& principal) noexcept override {
            details_.encoded_principal.swap(principal);
        }
        bool is_closing() const override {
            return is_closing_ ||
                   (host_.held_effects_ != nullptr && host_.held_effects_->shows_closing(this));
        }
        std::int64_t offer(ConstBytes bytes) override { return offer({&bytes, 1}); }
        std::int64_t offer(std::span<const ConstBytes> parts) override {
            if (host_.hold({HeldEffects::Kind::reply, this}, parts)) return kMockedOffer;
            ServiceOutput reply{.kind = ServiceOutput::Kind::reply, .id = id()};
            for (const ConstBytes part : parts) reply.message += as_text(part);
            host_.emit(reply);
            return kMockedOffer;
        }
        /// Every call is reported, because `is_closing_` does not survive a restart.
        bool close() override {
            if (host_.hold({HeldEffects::Kind::close, this})) return true;
            if (host_.session(id()) != nullptr) {
                host_.emit({.kind = ServiceOutput::Kind::close_session, .id = id()});
            }
            is_closing_ = true;
            return true;
        }
        void clear_closing() { is_closing_ = false; }
        [[nodiscard]] const OfflineSession& details() const { return details_; }

      private:
        Impl& host_;
        OfflineSession details_;
        bool is_closing_ = false;
    };

    ClientSession& add_session(const wire::cluster::SessionOpenEvent& open) override {
        return insert_session({open.cluster_session_id, open.response_stream_id,
                               std::string(open.response_channel),
                               std::string(as_text(open.encoded_principal))});
    }

    ClientSession& insert_session(OfflineSession&& details) {
        const std::int64_t id = details.id;
        const auto [entry, is_new] = sessions_.try_emplace(id, *this, std::move(details));
        if (!is_new) throw Error(fmt::format("session {} is already open", id));
        return entry->second;
    }

    std::shared_ptr<ClientSession> remove_session(
        const wire::cluster::SessionCloseEvent& close) override {
        const auto closed = std::make_shared<decltype(sessions_)::node_type>(
            sessions_.extract(close.cluster_session_id));
        if (closed->empty())
            throw Error(fmt::format("session {} is not open", close.cluster_session_id));
        return {closed, &closed->mapped()};
    }

    void require_version(std::int32_t app_version) override {
        check_version(version_major(app_version), "log");
    }

    void check_version(std::int32_t version, std::string_view source) const {
        const auto versions = service_->implemented_versions().value_or(ServiceVersions{});
        if (!versions.contains(version))
            throw AgentTermination(versions.describe_refusal(version, source), false);
    }

    void on_failure(const CallbackSite& site, const std::exception& /*error*/) override {
        if (failure_) return;
        failure_ = std::current_exception();
        failed_site_ = site;
        was_failure_undone_ = is_failure_undone_;
    }
    bool begin_command() override { return !options_.undone.contains(log_position_); }
    void undo_command(std::string_view /*cause*/) override { needs_undo_ = true; }
    void on_termination(const CallbackSite& site) noexcept override { failed_site_ = site; }
    void on_error(const std::exception& error) override { on_failure({"an entry"}, error); }

    /// Returns false if the request must be carried out at once.
    bool hold(const HeldEffects::Effect& effect, std::span<const ConstBytes> parts = {}) {
        if (held_effects_ != nullptr) held_effects_->add(effect, parts);
        return held_effects_ != nullptr;
    }

    void emit(const ServiceOutput& output) const {
        check_may_send();
        if (options_.on_output) options_.on_output(output);
    }

    std::shared_ptr<ClusteredService> service_;
    OfflineHostOptions options_;
    HeldEffects* held_effects_ = nullptr;
    std::map<std::int64_t, Session> sessions_;
    std::exception_ptr failure_;  // the first of the current entry
    CallbackSite failed_site_;
    Role role_ = Role::follower;
    bool is_started_ = false;
    bool needs_undo_ = false;
    bool was_failure_undone_ = false;
    std::string_view silent_callback_;
    /// Set while a snapshot is read or written. Returns whether there was progress.
    std::function<bool()> move_snapshot_;
    int fruitless_idles_ = 0;
    std::unique_ptr<MemoryStream> spare_stream_;
};

OfflineHost::OfflineHost(std::shared_ptr<ClusteredService> service, OfflineHostOptions options)
    : impl_(std::make_unique<Impl>(std::move(service), std::move(options))) {}

OfflineHost::~OfflineHost() = default;

void OfflineHost::start() { impl_->start(nullptr); }

void OfflineHost::start(const OfflineSnapshot& snapshot) {
    auto next = snapshot.messages.begin();
    impl_->load(snapshot, [&]() -> std::optional<ConstBytes> {
        if (next == snapshot.messages.end()) return std::nullopt;
        return as_bytes(*next++);
    });
    if (snapshot.undoes_commands) impl_->begin_undoing();
}

void OfflineHost::start_from_recording(const MessageSource& next, std::int64_t time) {
    OfflineSnapshot snapshot = read_container_records(next);
    snapshot.point.time = time;
    impl_->load(snapshot, next);
}

void OfflineHost::open_session(LogPoint point, OfflineSession session) {
    impl_->deliver([&] {
        impl_->on_session_open({.cluster_session_id = session.id,
                                .timestamp = point.time,
                                .response_stream_id = session.response_stream_id,
                                .response_channel = session.response_channel,
                                .encoded_principal = as_bytes(session.encoded_principal)},
                               point.position);
    });
}

void OfflineHost::close_session(LogPoint point, std::int64_t session_id, CloseReason reason) {
    impl_->deliver([&] {
        impl_->on_session_close({.cluster_session_id = session_id,
                                 .timestamp = point.time,
                                 .close_reason = static_cast<wire::cluster::CloseReason>(reason)},
                                point.position);
    });
}

void OfflineHost::swap_principal(std::int64_t session_id, std::string& principal) {
    if (ClientSession* const session = cluster().session(session_id))
        session->swap_principal(principal);
}

void OfflineHost::deliver_message(LogPoint point, std::int64_t session_id, ConstBytes bytes,
                                  const client::Header* header) {
    // An empty frame ends where it begins.
    wire::DataHeader frame{};
    frame.flags = wire::data_flags::kUnfragmented;
    frame.type = wire::kDataFrameType;
    frame.term_id = static_cast<std::int32_t>(point.position >> kOfflineHeaderShift);
    frame.term_offset = logbuffer::term_offset_of(point.position, 1 << kOfflineHeaderShift);
    const client::Header made_up(reinterpret_cast<const std::byte*>(&frame), 0, kOfflineHeaderShift,
                                 nullptr);
    impl_->note_message(bytes);
    impl_->deliver([&] {
        impl_->on_message({.cluster_session_id = session_id, .timestamp = point.time}, bytes,
                          header != nullptr ? *header : made_up, point.position);
    });
}

void OfflineHost::fire_timer(LogPoint point, std::int64_t timer_id) {
    impl_->deliver([&] {
        impl_->on_timer({.correlation_id = timer_id, .timestamp = point.time}, point.position);
    });
}

void OfflineHost::begin_term(LogPoint point, const OfflineTerm& term) {
    impl_->deliver([&] {
        impl_->on_new_term(
            {.leadership_term_id = term.leadership_term_id,
             .log_position = point.position,
             .timestamp = point.time,
             .term_base_log_position = term.term_base_log_position,
             .leader_member_id = term.leader_member_id,
             .log_session_id = term.log_session_id,
             .time_unit = static_cast<wire::cluster::ClusterTimeUnit>(term.time_unit),
             .app_version = term.app_version});
    });
}

void OfflineHost::apply_outcome_entry(std::int64_t position, ConstBytes entry) {
    impl_->deliver([&] { impl_->on_outcome_entry(entry, position); });
}

void OfflineHost::apply_entry(ConstBytes entry, const client::Header& header) {
    impl_->deliver([&] { impl_->read(entry, header); });
}

const CallbackSite& OfflineHost::failed_site() const noexcept { return impl_->failed_site(); }

bool OfflineHost::needs_undo() const noexcept { return impl_->needs_undo(); }

bool OfflineHost::is_failure_undone() const noexcept { return impl_->is_failure_undone(); }

void OfflineHost::change_role(Role role) { impl_->change_role(role); }

int OfflineHost::do_background_work(std::int64_t now_ns) {
    return impl_->call_silently("do_background_work",
                                [&](auto& service) { return service.do_background_work(now_ns); });
}

void OfflineHost::terminate() {
    impl_->call_silently("on_terminate", [&](auto& service) { service.on_terminate(*impl_); });
}

OfflineSnapshot OfflineHost::take_snapshot() { return impl_->save(); }

QueryReply OfflineHost::query(const ServiceQuery& query, std::int64_t time) {
    const auto now = impl_->advance_time(time);
    QueryReply answer;
    const QueryResult result = impl_->call_silently("on_query", [&](auto& service) {
        return answer_query(service.service_interfaces(), query, answer.reply);
    });
    if (result.status != QueryStatus::ok) throw QueryError(result);
    answer.cursor = result.cursor;
    return answer;
}

Cluster& OfflineHost::cluster() noexcept { return *impl_; }

}  // namespace tern::cluster
