// Members that upload to a bucket whose requests fail, or lose their responses.

#include <gtest/gtest.h>

#include <map>

#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/bucket/download.hpp"
#include "tern/node/bucket/uploader.hpp"
#include "tern/testing/sim/member_options.hpp"

namespace tern::sim::bucket_test {
namespace {

using namespace node::bucket;

struct FlakyStore final : ObjectStore {
    explicit FlakyStore(Run& its_run) : run(its_run) {}

    bool create(const std::string& name, std::string_view content) override {
        may_fail();
        const bool is_new = objects.emplace(name, content).second;
        may_fail();
        return is_new;
    }
    std::optional<std::string> read(const std::string& name) override {
        may_fail();
        return objects.contains(name) ? std::optional(objects[name]) : std::nullopt;
    }
    void remove(const std::string& name) override {
        objects.erase(name);
        may_fail();
    }
    void list(const std::string& prefix, const std::string& after,
              FunctionRef<bool(const std::string& name)> visit) override {
        may_fail();
        for (const auto& [name, content] : std::map(objects)) {
            if (name.starts_with(prefix) && name > after && !visit(name)) return;
        }
    }
    [[nodiscard]] bool keeps_versions() const override { return false; }

    void may_fail() const {
        if (is_flaky && run.prng().between({0, 9}) == 0) throw Error("the request failed");
    }

    Run& run;
    bool is_flaky = false;
    std::map<std::string, std::string> objects;
};

class Idle final : public cluster::StateMachine {
    void on_message(cluster::ClientSession* /*sender*/, ConstBytes /*command*/) override {}
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}
};

Uploader uploader_of(const SealedBucket& bucket, virtual_world::Host& host, NodeActor& member,
                     std::int64_t max_age_ns = 0) {
    const auto& layout = member.layout();
    return {bucket,
            host.start("uploader").platform(),
            {layout.cluster_directory(), layout.archive_directory()},
            max_age_ns};
}

/// Returns the error, if there is one.
std::string upload(Uploader& uploader, NodeActor& member) {
    const auto committed = member.node()->module()->status().commit_position;
    uploader.take({.committed = committed, .last_snapshot = committed});
    try {
        uploader.poll();
    } catch (const Error& error) {
        return error.what();
    }
    return {};
}

TEST(Bucket, StaysSoundWhileItsWritersChangeAndRequestsFail) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, {.max_unanswered = 1});
        const auto store = std::make_shared<FlakyStore>(run);
        const SealedBucket bucket(store, {});
        for (auto& member : trio.members()) {
            trio.snapshot(run);
            const auto end = trio.checks().history().end_position();
            auto uploader = uploader_of(bucket, *member.host, *member.node);
            store->is_flaky = true;
            for (int i = 0; uploader.manifest().log_end < end; ++i) {
                const auto error = upload(uploader, *member.node);
                if (i == 100) return run.violation("the bucket stays behind: " + error);
                trio.pass(200 * kNanosPerMilli);
            }
            store->is_flaky = false;
            const auto damage = with_storage(member, [&](platform::Storage& storage) {
                return verify_objects(bucket, read_head(bucket), storage, [](auto&&...) {});
            });
            if (!damage.empty()) return run.violation(damage.front());
        }
        trio.end();
    });
}

TEST(Bucket, AndItsMemberExpireNothingUntilAQuorumOfClocksSaysSo) {
    expect_to_depend_on(Fault::own_clock_expires_data, [](sim::Run& run) {
        constexpr std::int64_t kHourNs = 3'600 * kNanosPerSecond;
        Trio trio(run, {.max_unanswered = 1,
                        .may_fail = true,
                        .settings = {{"tern.cluster.retention.age", "3600s"}}});
        StagedMember& odd = *trio.first;
        const SealedBucket bucket(std::make_shared<FlakyStore>(run), {});
        auto uploader = uploader_of(bucket, *odd.host, *odd.node, kHourNs);
        odd.node->bucket = [&](const cluster::BucketOrders& orders) {
            uploader.take(orders);
            return cluster::BucketReport{};
        };
        const auto restart = [&](StagedMember& member, std::int64_t jump_ns) {
            trio.stop(member);
            member.host->clock().jump(jump_ns);
            trio.bring_back();
            trio.await_voters();
        };
        const auto upload_for_a_while = [&] {
            for (int i = 0; i < 30; ++i) {
                uploader.poll();
                trio.pass(100 * kNanosPerMilli);
            }
            return read_head(bucket).index.snapshots.size();
        };
        restart(odd, 0);
        for (int i = 0; i < 3; ++i) {
            trio.snapshot(run);
            upload_for_a_while();
        }
        const std::size_t before = upload_for_a_while();
        odd.node->notices.clear();
        restart(odd, 2 * kHourNs);
        if (upload_for_a_while() < before || has_line(odd.node->notices, "deleted"))
            run.violation("one clock has expired snapshots");
        restart(*trio.second, 2 * kHourNs);
        run.await("two clocks to expire snapshots", kStoryPatienceNs,
                  [&] { return has_line(odd.node->notices, "deleted"); });
        if (upload_for_a_while() >= before) run.violation("the bucket keeps expired snapshots");
        odd.node->kill();
    });
}

TEST(Bucket, RefusesTheLogOfAnotherCluster) {
    expect_to_depend_on(Fault::bucket_history_unchecked, [](sim::Run& run) {
        ServingCluster first(run, {.members = 1, .has_data_defaults = true});
        const auto store = std::make_shared<FlakyStore>(run);
        const SealedBucket bucket(store, {});
        auto& member = first.members().front();
        auto owner = uploader_of(bucket, *member.host, *member.node);
        while (owner.manifest().number == 0) {
            ASSERT_EQ(upload(owner, *member.node), "");
            first.pass(100 * kNanosPerMilli);
        }
        const auto before = store->objects;

        auto& host = run.world().add_host("other");
        auto options = member_options({ip_of(host)}, 0);
        options.has_data_defaults = true;
        options.make_service = [](const auto&) { return std::make_shared<Idle>(); };
        NodeActor other(run, host, std::move(options));
        other.start();
        run.await("the other cluster", kStoryPatienceNs, [&] { return other.is_serving(); });
        auto intruder = uploader_of(bucket, host, other);
        first.pass(2 * kNanosPerSecond);
        const auto error = upload(intruder, other);
        if (!error.starts_with("refusing to upload") || store->objects != before)
            run.violation("two clusters share a bucket: " + error);
    });
}

}  // namespace
}  // namespace tern::sim::bucket_test
