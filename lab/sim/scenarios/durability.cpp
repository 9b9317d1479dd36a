#include "lab/sim/scenarios/durability.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string>

#include "lab/sim/actors/archive_actor.hpp"
#include "lab/sim/actors/archive_script.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/testing/sim/driver_actor.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kScriptNs = 120'000'000'000;
/// The script makes a few less where all is synced.
constexpr std::int64_t kMostChanges = 260;

std::string to_string(const Death& death, int last_change) {
    const auto how = [](bool is_of_host) { return is_of_host ? "the power fails" : "killed"; };
    return fmt::format(
        "crash after disk change {}: {}, then{} {}; sync levels {} and {}, checksum {}, pages lost "
        "{}, torn {}, sizes lost {}, names lost {} ppm",
        last_change, how(death.is_of_host), death.is_extended ? " during an extension" : "",
        how(death.is_of_host_again), death.file_sync_level, death.catalog_file_sync_level,
        static_cast<int>(death.checksum), death.crash.lose_page_ppm, death.crash.tear_page_ppm,
        death.crash.lose_size_ppm, death.crash.lose_directory_changes_ppm);
}

/// From an empty disk to the second audit.
class Lives {
  public:
    Lives(Run& run, const Death& death, int last_change)
        : run_(run),
          death_(death),
          last_change_(last_change),
          host_(run_.make_world({}).add_host("host")),
          archive_(run_, host_, options()),
          script_(run_, host_, use_, book_),
          auditor_(run_, host_, use_, book_, are_bytes_sure(), death.is_extended) {
        run_.note_option(to_string(death, last_change));
        use_.archive = &archive_;
        use_.archive_host = host_.name();
        host_.disk().options().crash = death.crash;
        host_.disk().on_change([this](const std::string& path) { on_change(path); });
    }
    ~Lives() { host_.disk().on_change({}); }
    Lives(const Lives&) = delete;
    Lives& operator=(const Lives&) = delete;

    void play() {
        script_.start();
        archive_.start();
        run_.await("the script", kScriptNs, [&] { return has_died_ || book_.is_through; });
        if (!has_died_) end(script_);
        if (!has_died_) end(archive_);
        if (has_died_) die(death_.is_of_host);
        host_.disk().on_change({});
        restart("the first audit", [&] { return auditor_.has_looked(); });
        die(death_.is_of_host_again);
        restart("the second audit", [&] { return auditor_.is_done(); });
        end(auditor_);
        end(archive_);
        check_files();
    }
    [[nodiscard]] int changes() const noexcept { return changes_; }

  private:
    ArchiveActorOptions options() {
        ArchiveActorOptions options;
        options.archive = make_archive_context(host_, kAeronDirectory, kArchiveDirectory);
        options.archive.file_sync_level = death_.file_sync_level;
        options.archive.catalog_file_sync_level = death_.catalog_file_sync_level;
        options.archive.record_checksum = death_.checksum;
        options.archive.replay_checksum = death_.checksum;
        options.archive.catalog_capacity = 4'096;
        options.archive.error_handler = [this](const std::exception& error) {
            if (archive_.is_running()) run_.violation(std::string("error log: ") + error.what());
        };
        options.driver = make_driver_context(kAeronDirectory, driver::ThreadingMode::shared);
        return options;
    }

    /// The process does nothing any more after its last change.
    void on_change(const std::string& path) {
        if (has_died_ || !path.starts_with(kArchiveDirectory)) return;
        last_path_ = path;
        if (++changes_ != last_change_) return;
        has_died_ = true;
        archive_.process()->pause();
        run_.world().scheduler().delay(1);
    }

    void die(bool with_its_host) {
        run_.tell("crash after a change to " + last_path_);
        if (with_its_host) {
            host_.crash();
        } else {
            archive_.kill();
            script_.kill();
            auditor_.kill();
            host_.disk().remove_all(kAeronDirectory);  // else its driver is believed to live
        }
    }

    void restart(std::string_view what, const std::function<bool()>& is_done) {
        auditor_.start();
        archive_.start();
        run_.await(what, kScriptNs, is_done);
    }

    void end(Actor& actor) {
        actor.ask_to_end();
        run_.await("the exit of " + actor.name(), kScriptNs,
                   [&] { return has_died_now() || !actor.is_running(); });
    }
    bool has_died_now() const { return has_died_ && archive_.lives() == 1; }

    /// Each file is one of a recording, where that is or, detached, before it.
    void check_files() {
        for (const auto& name : host_.disk().list(kArchiveDirectory)) {
            const auto segment = archive::parse_segment_file_name(name);
            if (segment && !is_explained(*segment)) run_.violation(name + " is never deleted");
        }
    }

    bool is_explained(const archive::SegmentFileName& segment) const {
        return std::ranges::any_of(book_.recordings, [&](const auto& known) {
            if (known->id != segment.recording_id || known->must_be_gone) return false;
            // What was behind its end went when it was extended.
            const auto stop = known->extents.front().stop;
            const bool was_extended = are_bytes_sure() && death_.is_extended;
            return segment.base_position <= stop || stop < 0 || !was_extended;
        });
    }
    bool are_bytes_sure() const {
        return death_.file_sync_level > 0 || !(death_.is_of_host || death_.is_of_host_again);
    }

    Run& run_;
    const Death& death_;
    int last_change_;
    virtual_world::Host& host_;
    ArchiveUse use_;
    ScriptBook book_;
    ArchiveActor archive_;
    ArchiveScript script_;
    ArchiveScriptAuditor auditor_;
    int changes_ = 0;
    bool has_died_ = false;
    std::string last_path_;
};

}  // namespace

int play_death(Run& run, const Death& death, int last_change) {
    Lives lives(run, death, last_change);
    lives.play();
    return lives.changes();
}

void play_durability(Run& run) {
    auto& prng = run.prng();
    Death death;
    death.is_of_host = prng.chance(600'000);
    death.is_of_host_again = prng.chance(500'000);
    death.file_sync_level = static_cast<int>(prng.between({0, 2}));
    death.catalog_file_sync_level = static_cast<int>(prng.between({death.file_sync_level, 2}));
    death.checksum = static_cast<archive::Checksum>(prng.between({0, 2}));
    death.is_extended = prng.chance(500'000);
    const auto draw_ppm = [&] {
        return static_cast<std::uint32_t>(prng.between({0, 4})) * (virtual_world::kPpm / 4);
    };
    death.crash.lose_page_ppm = draw_ppm();
    death.crash.tear_page_ppm = draw_ppm();
    death.crash.lose_size_ppm = draw_ppm();
    death.crash.lose_directory_changes_ppm = draw_ppm();
    // Without checksums nothing tells of a page that is half old.
    if (death.checksum == archive::Checksum::none) death.crash.tear_page_ppm = 0;
    // Without syncs a power failure may leave anything.
    const bool is_promised = death.catalog_file_sync_level > 0;
    if (!is_promised) death.is_of_host = death.is_of_host_again = false;
    const auto last_change = static_cast<int>(prng.between({1, kMostChanges}));
    play_death(run, death, last_change);
}

}  // namespace tern::sim
