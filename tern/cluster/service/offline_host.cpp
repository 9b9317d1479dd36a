#include "tern/cluster/service/offline_host.hpp"

#include <fmt/format.h>

#include <limits>
#include <map>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/service/held_effects.hpp"
#include "tern/cluster/service/memory_stream.hpp"
#include "tern/cluster/service/query_answer.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/service/service_tables.hpp"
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

class OfflineHost::Impl final : public Cluster {
  public:
    Impl(std::shared_ptr<ClusteredService> service, OfflineHostOptions options)
        : service_(std::move(service)), options_(std::move(options)) {
        if (!service_) throw Error("the service is null");
    }

    std::int32_t member_id() const override { return is_started_ ? options_.member_id : -1; }
    Role role() const override { return role_; }
    std::int64_t log_position() const override { return point_.position; }
    std::int64_t time() const override { return point_.time; }
    TimeUnit time_unit() const override { return time_unit_; }
    std::int32_t service_version() const override { return service_version_; }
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
        if (tables_ != nullptr) tables_->outcomes().add_timer(id, deadline);
        return true;
    }
    bool cancel_timer(std::int64_t id) override {
        if (hold({.kind = HeldEffects::Kind::cancel_timer, .timer = id})) return true;
        emit({.kind = ServiceOutput::Kind::cancel_timer, .id = id});
        if (tables_ != nullptr) tables_->outcomes().add_timer(id, std::nullopt);
        return true;
    }
    std::int64_t offer(ConstBytes bytes) override {
        if (hold({HeldEffects::Kind::offer}, {&bytes, 1})) return kMockedOffer;
        emit({.kind = ServiceOutput::Kind::offer, .message = std::string(as_text(bytes))});
        if (tables_ != nullptr) tables_->outcomes().add_detail(OutcomeLedger::Detail::offer, bytes);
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

    void start(client::Image* snapshot) {
        if (is_started_) throw Error("the service has already been started");
        const ScopedValue<std::string_view> scope(silent_callback_, "on_start");
        service_->on_start(*this, snapshot);
        interfaces_ = service_->service_interfaces();
        tables_ = interfaces_.tables;
        if (tables_ != nullptr && options_.is_new_log) tables_->use_current_rules();
        is_started_ = true;
    }

    /// Takes the service's messages from `next`, and everything else from `snapshot`.
    void load(const OfflineSnapshot& snapshot, const MessageSource& next) {
        if (is_started_) throw Error("the service has already been started");
        point_ = snapshot.point;
        time_unit_ = snapshot.time_unit;
        if (snapshot.service_version != kNoServiceVersion)
            set_version(snapshot.service_version, "snapshot");
        for (const OfflineSession& open : snapshot.sessions) add_session(OfflineSession(open));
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
        ClusteredService& service = enter(point_);
        OfflineSnapshot snapshot{
            .point = point_, .time_unit = time_unit_, .service_version = service_version_};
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

    /// Moves to an event's position and time, and returns the service for its callback.
    ClusteredService& enter(LogPoint point) {
        if (!is_started_) throw Error("the service has not been started");
        point_ = point;
        fruitless_idles_ = 0;
        return *service_;
    }

    /// Runs the callback of a log entry, whose exception is one of the entry's outcomes.
    template <typename Action>
    void call_logged(LogPoint point, const Action& action) {
        ClusteredService& service = enter(point);
        try {
            action(service);
        } catch (const std::exception&) {
            if (tables_ != nullptr) tables_->outcomes().add_failure(point.position);
            throw;
        }
    }

    /// The same for an entry other than a message, which the service makes atomic by itself.
    template <typename Action>
    void call_for_entry(LogPoint point, const Action& action) {
        call_logged(point,
                    [&](auto& service) { interfaces_.apply_entry([&] { action(service); }); });
    }

    void apply_outcome_entry(std::int64_t position, ConstBytes entry) {
        enter({position, point_.time});
        try {
            if (tables_ == nullptr) throw Error(std::string(kNeedsCallsText));
            tables_->apply(entry, position, options_.service_id, service_version_);
        } catch (const Error& error) {
            throw AgentTermination(error.what(), false);
        }
    }

    /// Runs a callback that is not part of the log, and therefore must not send.
    template <typename Action>
    auto call_silently(std::string_view callback, const Action& action) {
        const ScopedValue scope(silent_callback_, callback);
        return action(enter(point_));
    }

    ClientSession& add_session(OfflineSession&& details) {
        const std::int64_t id = details.id;
        const auto [entry, is_new] = sessions_.try_emplace(id, *this, std::move(details));
        if (!is_new) throw Error(fmt::format("session {} is already open", id));
        return entry->second;
    }

    void close_session(LogPoint point, std::int64_t id, CloseReason reason) {
        enter(point);
        const auto closed = sessions_.extract(id);
        if (closed.empty()) throw Error(fmt::format("session {} is not open", id));
        call_for_entry(point, [&](auto& service) {
            service.on_session_close(closed.mapped(), point.time, reason);
        });
    }

    void set_time_unit(TimeUnit unit) { time_unit_ = unit; }
    ScopedValue<std::int64_t> advance_time(std::int64_t time) {
        return {point_.time, std::max(point_.time, time)};
    }

    /// Returns the previous version.
    std::int32_t set_version(std::int32_t version, std::string_view source) {
        const auto versions = service_->implemented_versions().value_or(ServiceVersions{});
        if (!versions.contains(version)) {
            throw AgentTermination(versions.describe_refusal(version, source), false);
        }
        return std::exchange(service_version_, version);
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
    ServiceInterfaces interfaces_;
    HeldEffects* held_effects_ = nullptr;
    ServiceTables* tables_ = nullptr;  // the service's, if it has calls
    std::map<std::int64_t, Session> sessions_;
    LogPoint point_;
    TimeUnit time_unit_ = TimeUnit::milliseconds;
    std::int32_t service_version_ = kNoServiceVersion;
    Role role_ = Role::follower;
    bool is_started_ = false;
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
}

void OfflineHost::start_from_recording(const MessageSource& next, std::int64_t time) {
    OfflineSnapshot snapshot = read_container_records(next);
    snapshot.point.time = time;
    impl_->load(snapshot, next);
}

void OfflineHost::open_session(LogPoint point, OfflineSession session) {
    impl_->enter(point);
    ClientSession& opened = impl_->add_session(std::move(session));
    impl_->call_for_entry(point,
                          [&](auto& service) { service.on_session_open(opened, point.time); });
}

void OfflineHost::close_session(LogPoint point, std::int64_t session_id, CloseReason reason) {
    impl_->close_session(point, session_id, reason);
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
    impl_->call_logged(point, [&](auto& service) {
        service.on_session_message(impl_->session(session_id), point.time, bytes,
                                   header != nullptr ? *header : made_up);
    });
}

void OfflineHost::fire_timer(LogPoint point, std::int64_t timer_id) {
    impl_->call_for_entry(point,
                          [&](auto& service) { service.on_timer_event(timer_id, point.time); });
}

void OfflineHost::begin_term(LogPoint point, const OfflineTerm& term) {
    impl_->set_time_unit(term.time_unit);
    impl_->enter(point);
    const std::int32_t version = version_major(term.app_version);
    const std::int32_t previous = impl_->set_version(version, "log");
    // As in a container, the second callback also runs after an exception from the first.
    std::exception_ptr failure;
    try {
        if (previous != kNoServiceVersion && previous != version) {
            impl_->call_for_entry(
                point, [&](auto& service) { service.on_service_version_change(previous); });
        }
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception&) {
        failure = std::current_exception();
    }
    impl_->call_for_entry(point, [&](auto& service) {
        service.on_new_leadership_term_event(term.leadership_term_id, point.position, point.time,
                                             term.term_base_log_position, term.leader_member_id,
                                             term.log_session_id, term.time_unit, term.app_version);
    });
    if (failure) std::rethrow_exception(failure);
}

void OfflineHost::apply_outcome_entry(std::int64_t position, ConstBytes entry) {
    impl_->apply_outcome_entry(position, entry);
}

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
