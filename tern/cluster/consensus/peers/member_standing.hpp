#pragma once
// Which cluster this member belongs to, and whether it may vote (CON-19). This class owns
// tern-state.dat, and applies the rules of identity and admission to what the peers report.
//
// The member of a single-member cluster has no such file at level 0, and is always a voter.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/consensus/peers/identity_rules.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/generation_marker.hpp"

namespace tern::cluster {

/// The member has stored what its next start must do, and has to stop so that its services do.
class RestartNeeded : public Error {
  public:
    explicit RestartNeeded(const std::string& reason)
        : Error("the member must restart: " + reason, kGenericError, Severity::fatal) {}
};

class MemberStanding {
  public:
    /// Works out what this member may have forgotten since it last ran.
    explicit MemberStanding(ReplicaState& replica);

    [[nodiscard]] const MemberState& state() const { return state_; }
    /// Its id is not set at level 0.
    [[nodiscard]] const Configuration& configuration() const { return state_.configuration; }
    [[nodiscard]] const PeerTable& peers() const { return peers_; }
    /// Increases with every change that the peers should learn about at once.
    [[nodiscard]] std::int32_t revision() const { return revision_; }
    [[nodiscard]] bool has_data() const;
    /// What recording.log lacks, if this start has found it shortened. Nothing is given up for that
    /// yet.
    [[nodiscard]] const std::string& lost_terms() const { return lost_terms_; }
    /// Whether it has forgotten nothing. The configuration may still list it as a learner.
    [[nodiscard]] bool is_voter() const { return state_.standing == rules::Standing::voter; }
    /// Whether it may start its services and look for a leader.
    [[nodiscard]] bool is_admitted() const { return is_voter() || admission_; }
    [[nodiscard]] bool may_vote_for(rules::LogEnd candidate) const {
        return is_voter() || (admission_ && admission_->may_vote_for(candidate));
    }
    /// If it had to be admitted: when it began to wait for the other members.
    [[nodiscard]] std::optional<std::int64_t> waiting_since_ns() const {
        return admission_ ? std::optional(start_ns_) : std::nullopt;
    }
    /// Whether a member runs Aeron, or a release of Tern without these rules.
    [[nodiscard]] bool is_cluster_mixed() const;
    /// The other members belong to a cluster that does not know this member's log.
    [[nodiscard]] bool is_unrecognised() const;
    [[nodiscard]] OtherOutcomes other_outcomes() const { return other_outcomes_; }
    /// Because of its outcomes, it needs a peer's snapshot at or after this position. Otherwise 0.
    [[nodiscard]] std::int64_t repair_position() const { return repair_position_; }
    /// Who must be present for this member to found a cluster now.
    [[nodiscard]] Founders founders() const;
    /// The running cluster that has recently addressed this member as one of its own, if any.
    [[nodiscard]] std::optional<ClusterIdentity> claimant() const;
    /// What to put into the reply to the process that has this nonce.
    [[nodiscard]] std::uint8_t status_flags_for(std::int64_t nonce) const;

    /// Whether a message that claims to be from `sender_id` comes from this cluster.
    [[nodiscard]] bool accepts(std::int32_t sender_id, std::optional<ClusterIdentity> stamp);
    void on_query(std::int32_t sender_id, ClusterIdentity stamp);
    void on_status(std::int32_t sender_id, PeerStatus status);
    void on_forked(std::int32_t sender_id);
    void on_claim(ClusterIdentity cluster);

    /// Draws the conclusions from the replies. `committed` is the part of `log` that is final.
    /// Throws a fatal Error if this member's data is another cluster's, and RestartNeeded.
    void update(rules::LogEnd log, std::optional<rules::LogEnd> committed);

    /// Durable. It raises the directory to level 1, in the cluster that has this identity.
    void store(const Configuration& configuration, ClusterIdentity identity);
    /// Makes the stored configuration the member list. Throws Error if it lacks this member.
    void use_configuration();

    /// Durable. A member that is to replace `everything` is no longer a voter.
    void set_pending(PendingInstall pending);
    /// Durable. The member's state now comes from another member's snapshot at this position, or
    /// from the start of the log if it is 0.
    void on_installed(std::int64_t position);
    void set_diverged(bool is_diverged);  ///< Durable.
    /// Ends the divergence durably, because its snapshot at this position agrees with a quorum.
    void set_agreeing(std::int64_t position);
    /// It is not stored, because each start finds the difference again in the log.
    void set_outcomes(OtherOutcomes other, std::int64_t repair_position);
    /// recording.log has the term of this member's leader. Durable at the log's sync level.
    void on_term_stored();
    void set_disposable_recordings(std::vector<std::int64_t> ids);
    void add_disposable_recording(std::int64_t id);  ///< Ignores -1.

    /// The log is known to be committed up to this position, from this run or an earlier one.
    [[nodiscard]] rules::Position committed_position() const;
    /// The member hears the others, and knows where its log ends. A log that ends before that
    /// position has lost entries, which makes the member recovering.
    void on_log_opened(rules::Position position, bool is_empty);
    /// `start_time_ms` is that of the log's recording, if it is known and final.
    void on_committed(rules::Position position, std::optional<std::int64_t> start_time_ms);
    /// Whether check_is_own() could not recognise the log yet.
    [[nodiscard]] bool lacks_log_start_time() const {
        return file_ && (committed_recording_id() != replica_.log_recording_id() ||
                         file_->committed().start_time == 0);
    }
    /// Throws a fatal Error if this is not the log that was committed under its recording id, or
    /// MissingRecording if damage can explain the difference.
    void check_is_own(const archive::RecordingDescriptor& log) const;
    /// The recording that the committed position refers to, or -1.
    [[nodiscard]] std::int64_t committed_recording_id() const {
        return file_->committed().recording_id;
    }
    /// The member gives up its log, whose recording id may then be used for another.
    void forget_log();
    /// The member stops gracefully.
    void close();

  private:
    void open_file();
    void apply_new_addresses();
    [[nodiscard]] OwnView view() const;
    void check_history() const;
    void check_identity();
    void seek_admission();
    void settle_identity();
    void report_foreign(std::int32_t sender_id, ClusterIdentity stamp);
    void change(auto&& edit);

    ReplicaState& replica_;
    std::optional<MemberStateFile> file_;     // empty in a single-member cluster
    std::optional<GenerationMarker> marker_;  // It exists with that file.
    MemberState state_;
    std::string lost_terms_;
    PeerTable peers_;
    std::optional<rules::Admission> admission_;
    std::vector<std::int64_t> founder_nonces_;
    std::int64_t start_ns_;
    std::int64_t log_opened_ns_ = 0;
    rules::Position last_term_base_;  // at the start, before recovery fits recording.log to the log
    ClusterIdentity claimant_;
    std::int64_t claim_end_ns_ = INT64_MIN;
    std::int64_t next_report_ns_ = INT64_MIN;
    std::int32_t revision_ = 0;
    OtherOutcomes other_outcomes_ = OtherOutcomes::none;
    std::int64_t repair_position_ = 0;
};

}  // namespace tern::cluster
