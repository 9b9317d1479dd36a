#include "tern/capi/foreign_service.hpp"

#include <fmt/format.h>

#include "tern/capi/boundary.hpp"
#include "tern/cluster/service/handlers.hpp"
#include "tern/cluster/service/service_tables.hpp"

namespace tern::capi {
namespace {

constexpr std::size_t kMaxQueuedBytes = std::size_t{1} << 30;
/// A long snapshot idles this often, which keeps the container's connection to its driver alive.
constexpr std::uint64_t kSavedPartsPerIdle = 16;

cluster::ExactlyOnceLimits limits_of(const tern_service& table) {
    cluster::ExactlyOnceLimits limits;
    set_unless_zero(limits.client_timeout_ns, table.client_timeout_ns);
    set_unless_zero(limits.max_clients, table.max_clients);
    set_unless_zero(limits.max_bytes_per_client, table.max_bytes_per_client);
    set_unless_zero(limits.max_bytes, table.max_bytes);
    set_unless_zero(limits.key_timeout_ns, table.key_timeout_ns);
    set_unless_zero(limits.max_key_bytes, table.max_key_bytes);
    return limits;
}

std::vector<cluster::EventOptions> copy_event_options(const tern_event_options* next) {
    std::vector<cluster::EventOptions> all;
    while (next != nullptr) {
        if (std::ssize(all) > cluster::kMaxServiceVersion)
            refuse_argument("events", "has more options than there are versions");
        const tern_event_options given = input_structure(next, "events");
        if (given.consumer_count > cluster::kMaxEventConsumers)
            refuse_argument("events", "has more than 64 consumers");
        if (given.consumer_count > 0) required(given.consumers, "events->consumers");
        cluster::EventOptions& options = all.emplace_back();
        set_unless_zero(options.max_bytes, given.max_bytes);
        options.drops_when_full = given.drops_when_full != 0;
        options.since_version = given.since_version;
        for (const char* name : std::span(given.consumers, given.consumer_count))
            options.consumers.emplace_back(&required(name, "a consumer's name"));
        next = given.next;
    }
    return all;
}

std::vector<std::string> copy_schema(const char* const* scripts, std::size_t count) {
    if (count == 0) return {};
    if (count > cluster::kMaxServiceVersion + 1)
        refuse_argument("schema", "has more steps than there are versions");
    std::vector<std::string> steps;
    for (const char* script : std::span(&required(scripts, "schema"), count))
        steps.emplace_back(&required(script, "a step of the schema"));
    return steps;
}

/// Rounds up, so that a timer never fires early.
std::int64_t to_cluster_time(std::int64_t time_ns, cluster::TimeUnit unit) {
    const std::int64_t unit_ns = cluster::nanos_per(unit);
    return time_ns / unit_ns + (time_ns % unit_ns > 0 ? 1 : 0);
}

}  // namespace

ServiceTable checked_service(const tern_service* service, bool has_schema) {
    tern_service table =
        input_structure(service, "service", offsetof(tern_service, canonical_snapshots));
    required(table.create, "service->create");
    if (table.on_handler == nullptr) required(table.on_message, "service->on_message");
    const char* const handlers = std::exchange(table.handlers, nullptr);
    if (handlers != nullptr) required(table.on_handler, "service->on_handler");
    if (handlers != nullptr && !nlohmann::json::parse(handlers, nullptr, false).is_array())
        refuse_argument("service->handlers", "is not a JSON array");
    auto schema =
        copy_schema(std::exchange(table.schema, nullptr), std::exchange(table.schema_count, 0));
    if (schema.empty() && !has_schema) {
        required(table.save, "service->save");
        required(table.load, "service->load");
    }
    if (!cluster::ServiceVersions{table.oldest_version, table.newest_version}.is_valid()) {
        refuse_argument(
            "service",
            fmt::format("has versions {} to {}, but they must satisfy 0 <= oldest <= newest <= {}",
                        table.oldest_version, table.newest_version, cluster::kMaxServiceVersion));
    }
    auto events = copy_event_options(std::exchange(table.events, nullptr));
    const cluster::ServiceTables checks_the_limits(limits_of(table), events);
    return {table, std::move(events), std::move(schema), handlers != nullptr ? handlers : ""};
}

ForeignService::ForeignService(ServiceTable table, const void* owner)
    : table_(std::move(table)), owner_(owner) {}

ForeignService::~ForeignService() {
    if (!is_created_ || table_.destroy == nullptr) return;
    // An instance is often destroyed on the way out of a call that has just failed.
    const std::string earlier_error = tern_last_error();
    Callback{.name = "destroy", .owner = owner_}.run([&](tern_context) {
        table_.destroy(instance_);
        return TERN_OK;
    });
    set_last_error(earlier_error);
}

void ForeignService::check_not_failed() const {
    if (!failure_.empty()) throw CallbackError(failure_);
}

void ForeignService::fail(std::string_view callback, std::string_view why) {
    const std::string where =
        is_started_ ? fmt::format(" at log position {}", cluster().log_position()) : "";
    failure_ = fmt::format("the service failed in {}{}: {}", callback, where, why);
    throw CallbackError(failure_);
}

std::int32_t ForeignService::invoke(const Site& site,
                                    FunctionRef<std::int32_t(tern_context)> call) {
    check_not_failed();
    subject_ = site.session;
    refusal_ = nullptr;
    requests_.clear();
    queued_bytes_.clear();
    session_ids_.clear();
    const std::int32_t status =
        Callback{site.name, site.kind, owner_, this, nullptr, site.output}.run(call);
    check_not_failed();  // The callback may have ignored a failure of emit_now().
    if (status == TERN_OK || (status == TERN_AGAIN && site.kind == Callback::Kind::save)) {
        return status;
    }
    const bool continues =
        table_.continues_after_failure != 0 || !table_.schema_steps.empty() || is_undoable();
    if (continues && site.kind == Callback::Kind::log_entry &&
        (status == TERN_ERROR_CALLBACK || status == TERN_ERROR_SQL) && !is_queueing_) {
        throw Error(describe_callback_failure(status));
    }
    fail(site.name, describe_callback_failure(status));
}

template <typename Function, typename... Arguments>
void ForeignService::notify(const Site& site, Function* function, Arguments... arguments) {
    if (function == nullptr) return check_not_failed();
    invoke(site, [&](tern_context context) { return function(instance_, context, arguments...); });
    if (refusal_) std::rethrow_exception(refusal_);
    try {
        carry_out_requests(nullptr);
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        fail(site.name, error.what());
    }
}

void ForeignService::queue(Request kind, std::int64_t id, ConstBytes bytes,
                           std::int64_t deadline_ns) {
    const std::size_t queued = queued_bytes_.size() + requests_.size() * sizeof(QueuedRequest);
    if (queued + bytes.size() > kMaxQueuedBytes) {
        throw StatusError(TERN_ERROR_STATE, "one callback cannot queue more than 1 GiB");
    }
    const bool has_failed = std::exchange(is_queueing_, true);
    // A failed allocation must not leave bytes without their request.
    if (requests_.size() == requests_.capacity()) requests_.reserve(2 * requests_.size() + 1);
    queued_bytes_.insert(queued_bytes_.end(), bytes.begin(), bytes.end());
    requests_.push_back({kind, id, deadline_ns, bytes.size()});
    is_queueing_ = has_failed;
}

void ForeignService::emit_now(ConstBytes event) {
    if (table_.event_options.empty())
        throw StatusError(TERN_ERROR_STATE, "the service has no event options, so it cannot emit");
    if (event.size() > cluster::kMaxEventLength) refuse_argument("event", "is longer than 64 KiB");
    try {
        emit(event);
    } catch (const std::exception& error) {
        fail("emit", error.what());  // The other members have this event.
    }
}

void ForeignService::carry_out_requests(cluster::SnapshotWriter* snapshot) {
    ConstBytes rest = queued_bytes_;
    for (const QueuedRequest& request : requests_) {
        const ConstBytes bytes = rest.first(request.length);
        rest = rest.subspan(request.length);
        switch (request.kind) {
            case Request::answer:
                answer(find_session(request.id), bytes);
                break;
            case Request::offer:
                cluster().offer(bytes);
                break;
            case Request::schedule_timer:
                cluster().schedule_timer(
                    request.id, to_cluster_time(request.deadline_ns, cluster().time_unit()));
                break;
            case Request::cancel_timer:
                cluster().cancel_timer(request.id);
                break;
            case Request::close_session:
                if (auto* session = find_session(request.id)) session->close();
                break;
            case Request::record:
                if (snapshot != nullptr) snapshot->write(bytes);
                break;
        }
    }
}

tern_cluster_info ForeignService::cluster_info() {
    const cluster::Cluster& host = cluster();
    return {.time_ns = host.time() * cluster::nanos_per(host.time_unit()),
            .log_position = host.log_position(),
            .service_version = host.service_version(),
            .member_id = host.member_id(),
            .role = static_cast<std::int32_t>(host.role())};
}

std::span<const std::int64_t> ForeignService::session_ids() {
    if (session_ids_.empty()) {
        session_ids_.reserve(1);  // The ABI hands out no null pointer.
        cluster().for_each_session([&](auto& session) { session_ids_.push_back(session.id()); });
    }
    return session_ids_;
}

cluster::ClientSession* ForeignService::find_session(std::int64_t id) {
    return subject_ != nullptr && subject_->id() == id ? subject_ : cluster().session(id);
}

void ForeignService::create() {
    invoke({"create", Callback::Kind::read_only},
           [&](tern_context) { return table_.create(table_.user, &instance_); });
    is_created_ = true;
}

void ForeignService::create_and_configure() {
    if (table_.configure == nullptr) return;
    create();
    tern_service table = table_;
    invoke({"configure", Callback::Kind::read_only},
           [&](tern_context) { return table_.configure(instance_, &table); });
    ServiceTable configured = checked_service(&table, !table_.schema_steps.empty());
    if (table.events == nullptr) configured.event_options = table_.event_options;
    if (configured.schema_steps.empty()) configured.schema_steps = table_.schema_steps;
    if (configured.handler_list.empty()) configured.handler_list = table_.handler_list;
    table_ = std::move(configured);
}

/// The callback gets the checked value as new text, because parsers differ in what they accept.
void ForeignService::add_handlers() {
    for (std::int32_t index = 0; auto& description : nlohmann::json::parse(table_.handler_list)) {
        const bool is_query = description.contains("kind") && description["kind"] == "query";
        const auto run = [this, is_query, index](nlohmann::json& arguments, std::string& result) {
            const std::string text = arguments.dump();
            if (!is_query) {
                return notify({.name = "on_handler", .output = &result}, table_.on_handler, index,
                              text.data(), text.size());
            }
            ask("on_handler", result, [&](tern_context context) {
                return table_.on_handler(instance_, context, index, text.data(), text.size());
            });
        };
        add_handler({std::move(description), run});
        ++index;
    }
}

void ForeignService::on_start(cluster::Cluster& cluster, client::Image* snapshot) {
    // Only an instance may know that it saves nothing, which the test kit must learn too.
    if (!is_created_ && !table_.schema_steps.empty()) create_and_configure();
    if (!is_created_) create();
    if (table_.exactly_once != 0 || !table_.event_options.empty() || !table_.handler_list.empty())
        enable_exactly_once(limits_of(table_));
    for (const auto& options : table_.event_options) enable_events(options);
    if (table_.on_query != nullptr) enable_queries();
    if (!table_.schema_steps.empty()) enable_store(table_.schema_steps);
    if (!table_.handler_list.empty()) add_handlers();
    is_started_ = true;
    StateMachine::on_start(cluster, snapshot);
}

void ForeignService::on_message(cluster::ClientSession* sender, ConstBytes message) {
    if (table_.on_message == nullptr) return StateMachine::on_message(sender, message);
    const tern_bytes bytes = output_bytes(as_text(message));
    notify({.name = "on_message", .session = sender}, table_.on_message,
           sender != nullptr ? sender->id() : std::int64_t{TERN_NO_SESSION}, bytes.data,
           bytes.length);
}

void ForeignService::save(cluster::SnapshotWriter& snapshot) {
    if (table_.save == nullptr) return check_not_failed();
    const auto save_part = [&](tern_save_step step) {
        return invoke({"save", Callback::Kind::save},
                      [&](tern_context context) { return table_.save(instance_, context, step); });
    };
    std::int32_t status = TERN_AGAIN;
    for (std::uint64_t part = 1; status == TERN_AGAIN; ++part) {
        status = save_part(part == 1 ? TERN_SAVE_FIRST : TERN_SAVE_NEXT);
        try {
            carry_out_requests(&snapshot);
            if (part % kSavedPartsPerIdle != 0) continue;
            cluster().idle(1);  // This resets the idle strategy, so that the next does not sleep.
            cluster().idle(0);
        } catch (...) {
            if (status == TERN_AGAIN) save_part(TERN_SAVE_CANCEL);
            throw;
        }
    }
}

void ForeignService::load(ConstBytes record) {
    if (table_.load == nullptr) fail("load", "the snapshot has state outside the store");
    const tern_bytes bytes = output_bytes(as_text(record));
    notify({"load", Callback::Kind::read_only}, table_.load, bytes.data, bytes.length);
}

void ForeignService::on_query(std::string_view caller, ConstBytes request,
                              std::string& reply) const {
    if (table_.on_query == nullptr) return StateMachine::on_query(caller, request, reply);
    // The context of a query changes only two caches and its refusal.
    const_cast<ForeignService&>(*this).ask("on_query", reply, [&](tern_context context) {
        return table_.on_query(instance_, context, output_bytes(caller).data, caller.size(),
                               output_bytes(as_text(request)).data, request.size());
    });
}

void ForeignService::ask(std::string_view name, std::string& reply,
                         FunctionRef<std::int32_t(tern_context)> call) {
    check_not_failed();
    subject_ = nullptr;
    session_ids_.clear();
    refusal_ = nullptr;
    const std::int32_t status =
        Callback{name, Callback::Kind::query, owner_, this, nullptr, &reply}.run(call);
    if (status != TERN_OK) throw Error(describe_callback_failure(status));
    if (refusal_) std::rethrow_exception(refusal_);
}

void ForeignService::on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) {
    notify({"on_timer"}, table_.on_timer, id);
}

void ForeignService::on_session_open(cluster::ClientSession& session, std::int64_t /*timestamp*/) {
    notify({.name = "on_session_open", .session = &session}, table_.on_session_open, session.id());
}

void ForeignService::on_session_close(cluster::ClientSession& session, std::int64_t /*timestamp*/,
                                      cluster::CloseReason reason) {
    notify({.name = "on_session_close", .session = &session}, table_.on_session_close, session.id(),
           static_cast<std::int32_t>(reason));
}

void ForeignService::on_new_leadership_term_event(
    std::int64_t term_id, std::int64_t /*log_position*/, std::int64_t /*timestamp*/,
    std::int64_t /*term_base_log_position*/, std::int32_t leader_id,
    std::int32_t /*log_session_id*/, cluster::TimeUnit /*time_unit*/,
    std::int32_t /*app_version*/) {
    notify({"on_new_term"}, table_.on_new_term, term_id, leader_id);
}

void ForeignService::on_service_version_change(std::int32_t previous_version) {
    notify({"on_version_change"}, table_.on_version_change, previous_version);
}

void ForeignService::on_role_change(cluster::Role role) {
    notify({"on_role_change", Callback::Kind::read_only}, table_.on_role_change,
           static_cast<std::int32_t>(role));
}

std::optional<cluster::ServiceVersions> ForeignService::implemented_versions() const {
    if (table_.newest_version == 0) return std::nullopt;
    return cluster::ServiceVersions{table_.oldest_version, table_.newest_version};
}

}  // namespace tern::capi
