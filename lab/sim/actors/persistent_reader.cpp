#include "lab/sim/actors/persistent_reader.hpp"

#include <fmt/format.h>

#include "tern/archive/client/replay_merge.hpp"

namespace tern::sim {
namespace {

using archive::PersistentSubscription;
using archive::ReplayMerge;
using client::ControlledAction;

/// A client closes within three message timeouts (10 s).
constexpr std::int64_t kClosePatienceNs = 35'000'000'000;
constexpr std::int32_t kReplayStreamId = 2002;

}  // namespace

std::string RecordedStreamReader::progress() const {
    return fmt::format("{} {}: {} of {} messages{}", host().name(), name(),
                       reader_ ? reader_->next() : 0, use_.stream.now().size(),
                       has_joined_ ? "" : ", not live");
}

void RecordedStreamReader::live(platform::Platform platform) {
    while (!should_end()) {
        try {
            client::Context context;
            context.aeron_directory = options_.aeron_directory;
            context.use_conductor_invoker = true;
            context.await_idle = [this] { idle(0); };
            context.error_handler = [this](const std::exception& error) {
                if (is_alive()) tell(fmt::format("client error: {}", error.what()));
            };
            const auto aeron = client::Aeron::connect(context, platform);
            while (!should_end() && use_.recording_id < 0) {
                idle(0);
                aeron->do_work();
            }
            if (!should_end()) visit(platform, *aeron);
        } catch (const Error& error) {
            if (is_alive()) tell(fmt::format("error: {}", error.what()));
        }
        has_joined_ = false;
        const std::int64_t until_ns = the_run().now_ns() + kVisitPauseNs;
        while (!should_end() && the_run().now_ns() < until_ns) idle(0);
    }
}

void RecordedStreamReader::on_message(ConstBytes message, const client::Header& header) {
    const auto finding = reader_->on_message(message, header.position());
    if (finding && is_alive()) the_run().violation(name() + ": " + *finding);
}

archive::ArchiveClientContext RecordedStreamReader::archive_context() const {
    auto context = make_archive_client_context(host(), use_.archive_host, options_.is_local);
    context.client_name = name();
    context.error_handler = [this](const std::exception& error) {
        if (is_alive()) tell(fmt::format("archive client error: {}", error.what()));
    };
    return context;
}

// Persistent subscriptions ------------------------------------------------------------------------

void PersistentReader::visit(platform::Platform platform, client::Aeron& aeron) {
    PersistentSubscription subscription(make_context(), aeron, platform);
    read(subscription, aeron);
    if (!is_alive() || aeron.is_closed() || draw_chance(10)) return;
    subscription.begin_close();
    const std::int64_t deadline_ns = the_run().now_ns() + kClosePatienceNs;
    while (is_alive() && !aeron.is_closed() && !subscription.is_closed()) {
        idle(aeron.do_work() + poll(subscription));
        if (the_run().now_ns() > deadline_ns && is_alive()) {
            return the_run().violation(name() + ": the persistent subscription does not close");
        }
    }
}

/// From the start, from live, or from where it was: what is not recorded may be gone by then.
archive::PersistentSubscriptionContext PersistentReader::make_context() {
    archive::PersistentSubscriptionContext context;
    context.recording_id = use_.recording_id;
    context.live_channel = options_.live_channel;
    context.live_stream_id = use_.stream_id;
    context.replay_channel = options_.replay_channel;
    context.replay_stream_id = kReplayStreamId + options_.number;
    context.archive = archive_context();
    context.listener = {
        .on_live_joined =
            [this] {
                has_joined_ = true;
                ++use_.joined;
                if (is_alive()) tell(fmt::format("live, after message {}", reader_->next()));
            },
        .on_live_left =
            [this] {
                ++use_.left;
                if (is_alive()) tell(fmt::format("not live, after message {}", reader_->next()));
            },
        .on_error =
            [this](const std::exception& error) {
                if (is_alive()) tell(fmt::format("reported: {}", error.what()));
            }};
    if (options_.live_channel.empty()) has_joined_ = true;
    const bool may_resume = reader_ && reader_->position() >= 0 && reader_->is_on_the_way() &&
                            reader_->position() <= use_.recorded_position;
    is_from_live_ = false;
    if (may_resume && !draw_chance(20)) {
        context.start_position = reader_->position();
    } else if (!options_.live_channel.empty() && !use_.is_final && draw_chance(15)) {
        context.start_position = PersistentSubscription::kFromLive;
        is_from_live_ = true;
        reader_.emplace(use_.stream, PublishedStreamReader::From::anywhere);
    } else {
        context.start_position = PersistentSubscription::kFromStart;
        reader_.emplace(use_.stream);
    }
    tell(fmt::format("begins at {}, message {}", context.start_position, reader_->next()));
    return context;
}

void PersistentReader::read(PersistentSubscription& subscription, client::Aeron& aeron) {
    const std::int64_t until_ns = the_run().now_ns() + draw(1, 40) * 1'000'000'000;
    auto state = subscription.state();
    while (!should_end() && !aeron.is_closed()) {
        if (!use_.is_final && the_run().now_ns() > until_ns) return;
        // The last messages may have been sent before it joined: it then begins from the start.
        if (use_.is_final && is_from_live_ && reader_->position() < 0) return;
        const int work = aeron.do_work() + poll(subscription);
        if (subscription.state() != state) {
            state = subscription.state();
            tell(fmt::format("state {}", static_cast<int>(state)));
        }
        if (subscription.has_failed()) return on_failure(*subscription.failure());
        idle(work);
        if (!use_.is_final && draw_chance(1)) {  // slow
            const std::int64_t then_ns = the_run().now_ns() + draw(1, 300) * 1'000'000;
            while (!should_end() && the_run().now_ns() < then_ns) idle(aeron.do_work());
        }
    }
}

int PersistentReader::poll(PersistentSubscription& subscription) {
    if (draw_chance(50)) {
        return subscription.poll(
            [this](ConstBytes message, const client::Header& header) {
                on_message(message, header);
            },
            static_cast<int>(draw(1, 10)));
    }
    return subscription.controlled_poll(
        [this](ConstBytes message, const client::Header& header) {
            if (draw_chance(10)) return ControlledAction::abort;
            on_message(message, header);
            return draw_chance(10) ? ControlledAction::break_ : ControlledAction::continue_;
        },
        static_cast<int>(draw(1, 10)));
}

/// It ends where nothing can continue what it has had, and only there.
void PersistentReader::on_failure(const archive::PersistentSubscriptionError& failure) {
    const std::string text = failure.what();
    tell(fmt::format("failed: {}", text));
    // Or where it has joined a publisher that was not recorded there, before any message.
    const bool is_known_to_be_cut_off =
        !reader_->is_on_the_way() ||
        (is_from_live_ && reader_->position() < 0 &&
         failure.reason() == archive::PersistentSubscriptionError::Reason::invalid_start_position);
    const bool is_its_driver_gone =
        text.contains("Aeron client") || text.contains("no response from");
    const bool is_said_to_be = text.find("earlier than last observed live") != std::string::npos;
    if (is_known_to_be_cut_off || is_said_to_be) {
        ++use_.cut_off;
    } else if (is_alive() && !is_its_driver_gone) {
        the_run().violation(
            fmt::format("{}: failed after message {}: {}", name(), reader_->next(), text));
    }
    reader_.reset();
}

// Replay merges -----------------------------------------------------------------------------------

void MergeReader::visit(platform::Platform platform, client::Aeron& aeron) {
    archive::AsyncArchiveClient archive(archive_context(), aeron, platform);
    const auto step = [&] {
        const int work = aeron.do_work();
        idle(work + archive.do_work());
    };
    while (!should_end() && !aeron.is_closed() && !archive.is_connected() && !archive.is_failed()) {
        step();
    }
    if (archive.is_connected()) merge(aeron, archive, platform);
    if (!is_alive() || aeron.is_closed()) return;
    archive.begin_close();
    while (is_alive() && !aeron.is_closed() && !archive.is_closed()) step();
}

void MergeReader::merge(client::Aeron& aeron, archive::AsyncArchiveClient& archive,
                        platform::Platform platform) {
    const auto id = aeron.async_add_subscription("aeron:udp?control-mode=manual", use_.stream_id);
    std::unique_ptr<client::Subscription> subscription;
    while (!should_end() && !aeron.is_closed() && !subscription) {
        idle(aeron.do_work());
        if (is_alive()) subscription = aeron.find_subscription(id);
    }
    if (!subscription) return;
    reader_.emplace(use_.stream);
    const std::int32_t session_id = use_.session_id;  // of another stream there is no merging
    ReplayMerge merge(*subscription, archive, aeron, platform,
                      {.replay_channel = fmt::format("aeron:udp?session-id={}", session_id),
                       .replay_destination = options_.replay_channel,
                       .live_destination = options_.live_channel,
                       .recording_id = use_.recording_id,
                       .start_position = 0});
    client::ImageFragmentAssembler<> assembler(
        [this](ConstBytes message, const client::Header& header) { on_message(message, header); });
    const std::int64_t until_ns = the_run().now_ns() + draw(5, 30) * 1'000'000'000;
    while (!should_end() && !aeron.is_closed() && !merge.has_failed()) {
        const bool is_over = !use_.is_final && the_run().now_ns() > until_ns;
        if (is_over || use_.session_id != session_id) return;
        int work = aeron.do_work() + archive.do_work();
        if (!is_alive()) return;
        if (merge.is_merged()) {
            has_joined_ = true;
            ++use_.merged;
            tell(fmt::format("merged, after message {}", reader_->next()));
            break;
        }
        work += merge.poll(assembler, static_cast<int>(draw(1, 10)));
        idle(work);
    }
    if (merge.has_failed()) {
        tell(fmt::format("the merge failed after message {}: {}", reader_->next(), merge.error()));
        return;
    }
    const auto image = merge.image();
    if (!has_joined_ || !image) return;
    if (draw_chance(50)) merge.close();
    while (!should_end() && !aeron.is_closed() && !image->is_closed()) {
        if (!use_.is_final && the_run().now_ns() > until_ns) return;
        const int work = aeron.do_work() + archive.do_work();
        if (!is_alive()) return;
        // A publisher that has taken over is not to wait for us, nor its predecessor for ever.
        subscription->for_each_image([&](const auto& other) {
            if (other != image) other->poll([](ConstBytes, const client::Header&) {}, 10);
        });
        idle(work + image->poll(assembler, static_cast<int>(draw(1, 10))));
    }
}

}  // namespace tern::sim
