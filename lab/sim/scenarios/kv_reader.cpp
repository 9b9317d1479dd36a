#include "lab/sim/scenarios/kv_reader.hpp"

#include <fmt/format.h>

namespace tern::sim {

KvReader::KvReader(Run& run, MembersStage& stage, const MembersStage::Member& member)
    : run_(run),
      stage_(stage),
      actor_(
          run, stage.client_driver().host(), fmt::format("reader-{}", member.id),
          fmt::format("{}={}", member.id, member.node->layout().ingress_endpoint),
          [this](auto& /*self*/, auto& client) { ask(client); },
          {.max_calls = 8, .on_query_result = [this](const auto& result) { on_result(result); }}) {}

/// It returns after a while, so that a new client goes back to the reader's own member.
void KvReader::ask(cluster::ExactlyOnceClient& client) {
    constexpr std::uint32_t kOverlapPpm = 700'000;
    asked_.clear();
    auto& prng = run_.prng();
    const auto end_ns = run_.now_ns() + prng.between({2, 10}) * kNanosPerSecond;
    while (run_.now_ns() < end_ns) {
        const std::string key = fmt::format("k{}", prng.between({0, 3}));
        const auto request = node::encode_kv_command(node::KvOperation::get, key);
        if (const auto id = client.query_async({.request = request}))
            asked_[*id] = {key, run_.now_ns(), stage_.checks().history().end_position()};
        actor_.poll_for(client, (prng.chance(kOverlapPpm) ? 2 : 60) * kNanosPerMilli);
    }
}

void KvReader::on_result(const cluster::QueryResult& result) {
    const Asked asked = asked_.extract(result.id).mapped();
    if (result.status == cluster::QueryStatus::unavailable) return;
    if (result.status != cluster::QueryStatus::ok)
        return run_.violation(fmt::format("a query failed: {}", result.error));
    const auto position = load<std::int64_t>(result.reply.data());
    if (position < asked.applied_position) {
        run_.violation(
            fmt::format("{} read the state at {}, but {} had been applied before it asked",
                        actor_.name(), position, asked.applied_position));
    }
    stage_.checks().has_read(asked.key, asked.begin_ns, result.reply.subspan(sizeof position));
    answered_ns_ = std::max(answered_ns_, asked.begin_ns);
}

void KvReader::await_reply() {
    const std::int64_t begin_ns = run_.now_ns();
    if (!actor_.is_running()) actor_.start();
    run_.await("a reply to " + actor_.name(), 90 * kNanosPerSecond, [&] {
        stage_.start_all();
        return answered_ns_ > begin_ns;
    });
}

}  // namespace tern::sim
