#pragma once
// Which service versions this member implements, and which one is in force (CON-27). It does no
// I/O.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/cluster/consensus/rules/types.hpp"
#include "tern/cluster/service_versions.hpp"

namespace tern::cluster {

class VersionState {
  public:
    VersionState(std::int32_t app_version, std::int32_t service_count)
        : app_version_(app_version),
          declared_(static_cast<std::size_t>(service_count), ServiceVersions::of(app_version)) {}

    /// Returns false for an unknown service, invalid versions, or a declaration after the start.
    [[nodiscard]] bool declare(std::int32_t service_id, ServiceVersions versions) {
        if (supported_ || service_id < 0 || std::cmp_greater_equal(service_id, declared_.size()) ||
            !versions.is_valid()) {
            return false;
        }
        declared_[static_cast<std::size_t>(service_id)] = versions;
        return true;
    }
    /// An unknown service is ignored.
    void declare_canonical(std::int32_t service_id) {
        if (service_id >= 0 && std::cmp_less(service_id, declared_.size()))
            canonical_.insert(service_id);
    }
    void declare_interfaces(std::int32_t service_id, bool has_calls, bool has_reads,
                            bool has_store) {
        if (has_store) store_service_ = std::min(service_id, store_service_.value_or(service_id));
        if (has_calls && service_id >= 0 && std::cmp_less(service_id, declared_.size()))
            with_calls_.insert(service_id);
        if (has_reads)
            reading_service_ = std::min(service_id, reading_service_.value_or(service_id));
    }
    /// Whether a service understands extended calls.
    [[nodiscard]] bool has_calls() const { return !with_calls_.empty(); }
    [[nodiscard]] bool has_store() const { return store_service_.has_value(); }
    [[nodiscard]] bool have_all_calls() const { return with_calls_.size() == declared_.size(); }
    /// The service that answers queries. Of several, it is the first. Without one, an operator can
    /// still read a store.
    [[nodiscard]] std::optional<std::int32_t> reading_service() const {
        return reading_service_ ? reading_service_ : store_service_;
    }

    /// Whether every service writes equal states as equal snapshots.
    [[nodiscard]] bool are_snapshots_canonical() const {
        return canonical_.size() == declared_.size();
    }
    /// Throws a fatal Error unless all services implement the version of the snapshot.
    void on_services_started(std::optional<std::int32_t> snapshot_app_version) {
        auto common = declared_.empty() ? ServiceVersions::of(app_version_) : declared_.front();
        for (const auto& versions : declared_) {
            common = {std::max(common.oldest, versions.oldest),
                      std::min(common.newest, versions.newest)};
        }
        if (!common.is_valid()) {
            refuse("this member's services have no version in common. Start programs that do");
        }
        supported_ = common;
        if (snapshot_app_version) adopt(*snapshot_app_version, "snapshot");
    }
    /// What all services implement. It is unknown until they have started.
    [[nodiscard]] std::optional<ServiceVersions> supported() const { return supported_; }
    [[nodiscard]] std::int32_t in_force() const { return in_force_; }
    /// The application version for snapshots and announcements.
    [[nodiscard]] std::int32_t app_version() const {
        if (in_force_ != kNoServiceVersion) return with_service_version(app_version_, in_force_);
        return supported_ ? with_service_version(app_version_, supported_->oldest) : app_version_;
    }

    /// Throws a fatal Error if the entry needs a version that this member does not implement.
    void on_term_read(std::int32_t app_version) { adopt(app_version, "log"); }
    /// A leader announces its version before it has replayed its log, so only a newer one than this
    /// member implements is a reason to stop.
    void check_announced(std::int32_t app_version) const {
        const auto version = version_major(app_version);
        if (supported_ && version > supported_->newest) {
            refuse(supported_->describe_refusal(version, "log"));
        }
    }

    /// Every member implements this version, and this member's next term may put it in force.
    void prepare_raise(std::int32_t version) { prepared_ = version; }
    void cancel_raise() { prepared_ = kNoServiceVersion; }
    /// The application version for the first entry of this member's term. A new log gets the
    /// newest.
    [[nodiscard]] std::int32_t next_app_version() const {
        const auto version = in_force_ == kNoServiceVersion && supported_
                                 ? supported_->newest
                                 : std::max(in_force_, prepared_);
        return with_service_version(app_version_, version);
    }
    /// That entry counts once it is committed. Otherwise the next election replays or truncates it.
    void on_term_appended(std::int32_t app_version, rules::Position end) {
        uncommitted_ = {version_major(app_version), end};
    }
    [[nodiscard]] bool has_uncommitted() const { return uncommitted_.has_value(); }
    void on_committed(rules::Position position) {
        if (!uncommitted_ || position < uncommitted_->end) return;
        in_force_ = uncommitted_->version;
        uncommitted_.reset();
    }
    void forget_uncommitted() { uncommitted_.reset(); }

  private:
    struct Appended {
        std::int32_t version;
        rules::Position end;
    };

    [[noreturn]] static void refuse(const std::string& reason) {
        throw Error("incompatible version: " + reason, kGenericError, Severity::fatal);
    }
    void adopt(std::int32_t app_version, std::string_view source) {
        const auto version = version_major(app_version);
        if (supported_ && !supported_->contains(version)) {
            refuse(supported_->describe_refusal(version, source));
        }
        in_force_ = version;
    }

    std::int32_t app_version_;
    std::vector<ServiceVersions> declared_;
    std::set<std::int32_t> canonical_;
    std::set<std::int32_t> with_calls_;
    std::optional<std::int32_t> reading_service_;
    std::optional<std::int32_t> store_service_;
    std::optional<ServiceVersions> supported_;
    std::int32_t in_force_ = kNoServiceVersion;
    std::int32_t prepared_ = kNoServiceVersion;
    std::optional<Appended> uncommitted_;
};

}  // namespace tern::cluster
