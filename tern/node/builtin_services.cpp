#include "tern/node/builtin_services.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/client/image.hpp"
#include "tern/cluster/service/call_dispatcher.hpp"
#include "tern/cluster/service/snapshot_records.hpp"
#include "tern/node/kv_history.hpp"
#include "tern/node/kv_state.hpp"
#include "tern/node/session_answers.hpp"

namespace tern::node {
namespace {

using cluster::ClientSession;
using cluster::Cluster;
using cluster::ClusteredService;

/// What the three have in common: answering, and snapshots as a sequence of messages.
class BuiltinService : public ClusteredService {
  public:
    void on_start(Cluster& cluster, client::Image* snapshot) override {
        cluster_ = &cluster;
        calls_.emplace(cluster, cluster::ExactlyOnceLimits{});
        if (snapshot == nullptr) return;
        bool complete = false;
        bool is_first = true;
        bool has_table = false;
        cluster::SnapshotRecords table([&](ConstBytes record) {
            if (!calls_->tables().load(0, record))
                throw Error("the snapshot has an unexpected format");
        });
        client::ImageFragmentAssembler<> assembler([&](ConstBytes message, const client::Header&) {
            if (std::exchange(is_first, false)) has_table = begins_table(message);
            if (has_table && !table.is_complete()) {
                table.take(message);
            } else {
                complete = restore(message);
            }
        });
        while (!complete) {
            const int fragments = snapshot->poll(assembler, 1);
            if (fragments == 0 && snapshot->is_closed()) {
                throw Error("the snapshot ended before the state was complete");
            }
            cluster.idle(fragments);
        }
    }
    void on_session_message(ClientSession* session, std::int64_t, ConstBytes message,
                            const client::Header&) override {
        calls_->dispatch(session, message, [&](ConstBytes command) { apply(session, command); });
    }
    /// Until a call arrives, the snapshot has no table.
    void on_take_snapshot(client::ExclusivePublication& snapshot) final {
        if (calls_->tables().has_callers() || calls_->tables().outcomes().is_on()) {
            cluster::SnapshotWriter writer(*cluster_, snapshot);
            calls_->tables().save(0, [&](ConstBytes record) { writer.write(record); });
            writer.finish();
        }
        save_state(snapshot);
    }
    void on_session_open(ClientSession& session, std::int64_t) override {
        answers_.open(session.id());
    }
    void on_session_close(ClientSession& session, std::int64_t, cluster::CloseReason) override {
        answers_.close(session.id());
    }

    cluster::ServiceInterfaces service_interfaces() final {
        return {.has_calls = true,
                .query = [this](std::string_view /*caller*/, ConstBytes request,
                                std::string& reply) { reply = as_text(query(request)); },
                .tables = calls_ ? &calls_->tables() : nullptr};
    }

  protected:
    virtual void apply(ClientSession* session, ConstBytes message) = 0;
    /// The result is valid until the next call.
    virtual ConstBytes query(ConstBytes request) = 0;
    virtual void save_state(client::ExclusivePublication& snapshot) = 0;
    /// Takes one snapshot message; true when the state is complete.
    virtual bool restore(ConstBytes message) = 0;

    void answer(ClientSession* session, ConstBytes message) {
        if (session != nullptr) calls_->answer(*session, message);
    }
    /// Call it before an answer that depends on what this process has seen since it started.
    void exempt_reply() { calls_->exempt_reply(); }
    /// To what has changed the state.
    void answer_change(ClientSession* session, ConstBytes message) {
        if (session != nullptr) answers_.add(session->id(), message);
        answer(session, message);
    }
    void save(client::ExclusivePublication& snapshot, ConstBytes message) {
        std::int64_t result = 0;
        while (is_retryable(result = snapshot.offer(message))) cluster_->idle();
        if (result < 0) {
            throw Error(fmt::format("snapshot not written: {}", client::offer_result_name(result)));
        }
    }
    void save_number(client::ExclusivePublication& snapshot, std::int64_t number) {
        std::array<std::byte, sizeof(number)> bytes;
        store(bytes.data(), number);
        save(snapshot, bytes);
    }
    static std::int64_t restore_number(ConstBytes message) {
        if (message.size() != sizeof(std::int64_t))
            throw Error("the snapshot has an unexpected format");
        return load<std::int64_t>(message.data());
    }

    [[nodiscard]] Cluster& cluster() noexcept { return *cluster_; }
    [[nodiscard]] const SessionAnswers& answers() const noexcept { return answers_; }

  private:
    static bool is_retryable(std::int64_t result) {
        return result == client::kBackPressured || result == client::kAdminAction;
    }
    /// No state begins like this: a number is shorter, and a key of `kv` cannot be that long.
    static bool begins_table(ConstBytes message) {
        return message.size() > sizeof(std::int64_t) && as_text(message).starts_with("TERNREC");
    }
    Cluster* cluster_ = nullptr;
    std::optional<cluster::CallDispatcher> calls_;
    SessionAnswers answers_;
};

class EchoService final : public BuiltinService {
  public:
    /// Probes count too, because stored snapshots have counted them.
    void on_session_message(ClientSession* session, std::int64_t timestamp, ConstBytes message,
                            const client::Header& header) override {
        ++count_;
        BuiltinService::on_session_message(session, timestamp, message, header);
    }
    void apply(ClientSession* session, ConstBytes message) override { answer(session, message); }
    ConstBytes query(ConstBytes request) override { return request; }
    void save_state(client::ExclusivePublication& snapshot) override {
        save_number(snapshot, count_);
    }

  private:
    bool restore(ConstBytes message) override {
        count_ = restore_number(message);
        return true;
    }
    std::int64_t count_ = 0;
};

class CounterService final : public BuiltinService {
  public:
    void apply(ClientSession* session, ConstBytes message) override {
        if (message.size() < sizeof(total_)) return;
        const auto number = load<std::uint64_t>(message.data());
        // Modulo 2^64, so that every member agrees on an overflow.
        total_ = static_cast<std::int64_t>(static_cast<std::uint64_t>(total_) + number);
        std::vector<std::byte> total(sizeof(total_));
        store(total.data(), total_);
        if (number != 0) return answer_change(session, total);
        if (session != nullptr && std::ranges::equal(message, kCounterLast)) {
            exempt_reply();
            answers().tell(session->id(), total);
        }
        answer(session, total);
    }
    ConstBytes query(ConstBytes /*request*/) override {
        return std::as_bytes(std::span(&total_, 1));
    }

    void save_state(client::ExclusivePublication& snapshot) override {
        save_number(snapshot, total_);
    }

  private:
    bool restore(ConstBytes message) override {
        total_ = restore_number(message);
        return true;
    }
    std::int64_t total_ = 0;
};

class KvService final : public BuiltinService {
  public:
    explicit KvService(std::shared_ptr<KvState> state) : state_(std::move(state)) {}
    void on_start(Cluster& cluster, client::Image* snapshot) override {
        BuiltinService::on_start(cluster, snapshot);
        history_.begin(cluster.log_position());
    }
    void apply(ClientSession* session, ConstBytes message) override {
        switch (kv_operation(message)) {
            case KvOperation::put:
            case KvOperation::del: {
                const ConstBytes given = state_->apply(message);
                const bool is_done = given.front() == std::byte{};
                answer_change(session, given);
                if (is_done) tell_watchers(history_.add(cluster().log_position(), message));
                break;
            }
            case KvOperation::last:
                if (session != nullptr) tell_last(*session);
                break;
            case KvOperation::watch:
                if (session != nullptr) begin_watch(*session, message.subspan(1));
                break;
            default:
                answer(session, state_->apply(message));
        }
    }
    void on_session_close(ClientSession& session, std::int64_t timestamp,
                          cluster::CloseReason reason) override {
        BuiltinService::on_session_close(session, timestamp, reason);
        watchers_.erase(session.id());
    }
    /// Any other operation than `get` is malformed here.
    ConstBytes query(ConstBytes request) override {
        return state_->apply(kv_operation(request) == KvOperation::get ? request : ConstBytes{});
    }

    /// What was told by the old leader, and what was not, only the watchers know.
    void on_new_leadership_term_event(std::int64_t, std::int64_t, std::int64_t, std::int64_t,
                                      std::int32_t, std::int32_t, cluster::TimeUnit,
                                      std::int32_t) override {
        watchers_.clear();
    }
    void save_state(client::ExclusivePublication& snapshot) override {
        state_->save([&](ConstBytes chunk) { save(snapshot, chunk); });
    }

  private:
    bool restore(ConstBytes message) override { return state_->load(message); }

    void tell_last(ClientSession& session) {
        exempt_reply();
        std::vector<std::byte> last{static_cast<std::byte>(KvStatus::ok)};
        if (!answers().tell(session.id(), last)) {
            last.front() = static_cast<std::byte>(KvStatus::not_found);
        }
        answer(&session, last);
    }
    void begin_watch(ClientSession& session, ConstBytes request) {
        exempt_reply();
        if (request.size() < sizeof(std::int64_t)) {
            return answer(&session, std::array{static_cast<std::byte>(KvStatus::malformed)});
        }
        const auto wanted = load<std::int64_t>(request.data());
        const std::int64_t from =
            wanted < 0 ? cluster().log_position() : std::max(wanted, history_.complete_from());
        const std::string& prefix = watchers_[session.id()] =
            as_text(request.subspan(sizeof(wanted)));
        answer(&session, message_at(KvStatus::ok, from, {}));
        history_.for_each_after(from, [&](const auto& change) { tell(session, prefix, change); });
    }
    void tell_watchers(const KvHistory::Change& change) {
        for (const auto& [session_id, prefix] : watchers_) {
            tell(*cluster().session(session_id), prefix, change);
        }
    }
    void tell(ClientSession& watcher, std::string_view prefix, const KvHistory::Change& change) {
        if (!decode_kv_command(change.command)->key.starts_with(prefix)) return;
        cluster::answer(cluster(), watcher,
                        message_at(KvStatus::change, change.position, change.command));
    }
    static std::vector<std::byte> message_at(KvStatus status, std::int64_t position,
                                             ConstBytes rest) {
        std::vector<std::byte> message(1 + sizeof(position));
        message.front() = static_cast<std::byte>(status);
        store(message.data() + 1, position);
        message.insert(message.end(), rest.begin(), rest.end());
        return message;
    }

    std::shared_ptr<KvState> state_;
    KvHistory history_;
    std::map<std::int64_t, std::string> watchers_;  // by session: the beginning of their keys
};

}  // namespace

std::unique_ptr<ClusteredService> make_kv_service(std::shared_ptr<KvState> state) {
    return std::make_unique<KvService>(std::move(state));
}

std::unique_ptr<ClusteredService> make_builtin_service(std::string_view name) {
    if (name == "none") return nullptr;
    if (name == "echo") return std::make_unique<EchoService>();
    if (name == "counter") return std::make_unique<CounterService>();
    if (name == "kv") return make_kv_service(std::make_shared<KvState>());
    throw ConfigurationError(
        fmt::format("unknown service '{}': expected none, echo, counter or kv", name));
}

}  // namespace tern::node
