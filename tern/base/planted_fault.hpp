#pragma once
// Faults that tests plant in production code, to prove that other tests would notice them.
//
//     if (planted(Fault::skip_archive_client_close)) return;
//
// At most one at a time, for the whole process. Only where TERN_PLANTED_FAULTS is defined (CMake:
// the presets debug, asan and sim); elsewhere planted() is a constant and nothing is left of it.
// `sim/` and `tests/` plant them, by hand or by name; nobody else.
//
// To add one: a line in the list below, and one `if (planted(...))` where the mistake would be
// made. It should cost a user something: data, order, liveness, a clean end.
//
// Thread safety: all of it.

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#ifdef TERN_PLANTED_FAULTS
#include <atomic>
#endif

/// X(name, room where the mistake is made, what goes wrong).
#define TERN_FAULT_LIST(X)                                                                         \
    /* The founding bug, and the other orders of closing that CST-14 forbids. */                   \
    X(skip_archive_client_close, "cluster", "the module never closes its archive session")         \
    X(request_after_close_session, "archive", "the client sends something on a session it ended")  \
    X(close_aeron_before_archive_client, "cluster", "the module closes its client first")          \
    X(skip_snapshot_archive_client_close, "cluster", "a snapshot's archive session is left open")  \
    X(abandon_session_being_made, "archive", "a client closed while it connects says nothing")     \
    X(leave_replays_running, "cluster", "module and container do not stop their replays")          \
    X(close_archive_before_module, "node", "the archive goes while the module needs it")           \
    X(close_driver_before_archive, "node", "the driver goes while the archive needs it")           \
    X(close_container_beside_module, "node", "the container goes while the module runs")           \
    /* Transport: receivers. */                                                                    \
    X(nak_never_repeated, "driver", "a lost NAK, or a lost answer to it, stops the stream")        \
    X(nak_forgotten_at_term_end, "driver", "a gap that reaches a term's end is never reported")    \
    X(tail_loss_unnoticed, "driver", "heartbeats do not tell that the last frames were lost")      \
    X(reliable_gap_padded, "driver", "lost frames of a reliable stream are padded over")           \
    X(status_message_never_repeated, "driver", "a status message is not sent again while idle")    \
    X(unread_bytes_acknowledged, "driver",                                                         \
      "the window moves with what arrived, not what was read")                                     \
    X(unread_bytes_fill_window, "driver", "a receiver's backlog does not enlarge its window")      \
    X(setup_elicited_only_once, "driver", "a lost request for a SETUP is never repeated")          \
    X(session_cools_down_for_ever, "driver",                                                       \
      "a session whose image timed out is never let in again")                                     \
    X(heartbeat_keeps_nothing_alive, "driver", "an image of an idle stream times out")             \
    X(image_ends_before_repair, "driver", "end of stream ends an image that still has gaps")       \
    X(image_ends_while_read, "driver", "an ended image is taken from a slow subscriber")           \
    X(image_term_not_cleaned, "driver", "a term is used again with old frames in it")              \
    X(truncated_datagram_taken, "logbuffer", "a frame longer than its datagram is accepted")       \
    /* Transport: senders. */                                                                      \
    X(retransmit_lingers_for_ever, "driver", "the same loss is never answered a second time")      \
    X(retransmit_from_active_term, "driver",                                                       \
      "a loss in an earlier term is answered from this one")                                       \
    X(late_receiver_gets_no_setup, "driver", "only a stream's first receiver is sent SETUPs")      \
    X(dead_receiver_never_forgotten, "driver", "a stream stays connected to receivers that died")  \
    X(silent_group_member_never_dropped, "driver", "a dead member of a group holds up the others") \
    X(group_ignores_slowest_member, "driver", "a group with fc=min waits for nobody")              \
    X(end_of_stream_too_early, "driver", "end of stream is told before the last data is sent")     \
    X(closed_stream_not_repaired, "driver", "a closed stream repairs no loss any more")            \
    /* Transport: within a machine. */                                                             \
    X(ipc_ignores_slowest_subscriber, "driver", "IPC data is overwritten before all have read it") \
    X(ipc_ends_before_drained, "driver", "a closed IPC stream is taken from its subscribers")      \
    X(abandoned_claim_never_unblocked, "logbuffer", "a claim of a dead client stops the stream")   \
    X(dead_client_unnoticed, "driver", "what belonged to a dead client is kept for ever")          \
    X(subscriber_position_left, "driver", "a closed subscription leaves its position counters")    \
    X(aborted_fragment_lost, "client", "a fragment that its handler aborted is not polled again")  \
    /* Transport: destinations, spies, subscribers that nobody waits for. */                       \
    X(manual_destination_unused, "driver", "only a publication's first destination is sent to")    \
    X(receive_destination_unread, "driver", "only a subscription's first destination is read")     \
    X(removed_destination_keeps_socket, "driver", "a receive destination cannot come back")        \
    X(spies_not_waited_for, "driver", "a slow spy is overrun")                                     \
    X(spies_connect_nobody, "driver", "ssc=true does not connect a publication to its spies")      \
    X(slow_untethered_kept, "driver", "an untethered subscriber that stands still is waited for")  \
    X(untethered_joins_the_slowest, "driver", "two that stand still keep all others there, too")   \
    X(ending_stream_keeps_untethered, "driver",                                                    \
      "a stream that has ended waits for one that was told so")                                    \
    X(tagged_group_waits_for_nobody, "driver", "fc=tagged does not see the tag of its members")    \
    X(gap_never_filled, "driver", "a stream that may lose data stands still at its first loss")    \
    X(all_sent_again, "driver", "for each loss a window's worth is sent again")                    \
    X(fragments_joined_over_gap, "client", "a message is made of what is left of its fragments")   \
    X(revoked_publication_kept, "driver", "a revoked publication is never freed")                  \
    /* Archive. */                                                                                 \
    X(position_told_before_write, "archive", "the recorded position is told before the write")     \
    X(write_error_swallowed, "archive", "a recording goes on after a failed write")                \
    X(recording_outlives_image, "archive", "a recording does not stop when its stream has ended")  \
    X(recording_not_synced, "archive", "what is told as recorded is not on the disk")              \
    X(segment_ends_late, "archive", "a recording fills a segment without beginning the next")      \
    X(new_segment_not_in_directory, "archive", "a host crash loses a whole segment file")          \
    X(stop_position_not_written, "archive", "a stopped recording has no stop position")            \
    X(auto_stop_ignored, "archive", "a recording that stops itself leaves its subscription")       \
    X(extension_leaves_hole, "archive", "a recording is extended by a stream that begins later")   \
    X(catalog_not_synced, "archive", "a host crash loses recordings from the catalog")             \
    X(last_segment_not_recovered, "archive", "recovery ends a recording one segment early")        \
    X(torn_tail_trusted, "archive", "recovery keeps a frame that was written in part")             \
    X(lost_page_trusted, "archive",                                                                \
      "recovery takes a page that was lost for zeros that were sent")                              \
    X(zeros_not_written_down, "archive", "recovery takes zeros that were sent for a lost page")    \
    X(replay_checksum_ignored, "archive", "damaged frames are replayed")                           \
    X(replay_bound_ignored, "archive", "a bounded replay goes beyond its bound")                   \
    X(finished_replay_revoked, "archive", "the end of a replay takes away what is not yet read")   \
    X(listing_skips_when_blocked, "archive", "back pressure drops a recording from a listing")     \
    X(blocked_response_dropped, "archive", "back pressure drops the answer to a request")          \
    X(purge_takes_one_segment_more, "archive", "a purge deletes the segment that is to be first")  \
    /* Archive: what outlives a crash, and a full disk. */                                         \
    X(position_told_before_sync, "archive", "the recorded position is told before the sync")       \
    X(long_direct_write_not_synced, "archive", "a long direct write counts as synced")             \
    X(direct_write_not_awaited, "archive", "a direct write in progress is acknowledged")           \
    X(background_write_not_awaited, "archive", "a write in progress is acknowledged")              \
    X(recovered_end_not_synced, "archive", "a recovered recording ends where no sync has been")    \
    X(stale_tail_left, "archive", "what a truncation cut off is left for an extension to meet")    \
    X(replaced_catalog_lost, "archive",                                                            \
      "once the catalog was rewritten, changes go to the old one")                                 \
    X(migration_not_finished, "archive", "a crash leaves segments between two recordings")         \
    X(record_checksum_missing, "archive", "frames are recorded without their checksums")           \
    X(full_disk_unnamed, "archive", "a full disk is told as any other error")                      \
    X(low_space_ignored, "archive", "recordings are begun on a disk that is nearly full")          \
    /* Archive: replication. */                                                                    \
    X(sync_told_at_first_byte, "archive",                                                          \
      "a replica counts as whole once anything of it is there")                                    \
    X(replica_begun_anew, "archive", "a replica that was begun is thrown away and made again")     \
    X(replication_end_untold, "archive", "nobody is told that a replication has ended")            \
    X(replication_stop_unheeded, "archive", "a replication goes beyond where it was to stop")      \
    X(replication_stop_ignored, "archive", "a replication that is to be stopped goes on")          \
    /* Users of replays and live streams together. */                                              \
    X(merge_without_live, "archive", "a replay merge ends its replay before the live stream came") \
    X(switch_without_meeting, "archive", "replay and live stream are not where they change over")  \
    X(switch_forgets_fragments, "archive", "a message of which a part was replayed is lost")       \
    X(last_message_delivered_twice, "archive", "a replay brings again what was delivered last")    \
    X(lost_archive_ends_subscription, "archive", "a subscription does not survive its archive")    \
    X(extension_unnoticed, "archive", "a recording that was stopped is not followed any more")     \
    X(continuation_not_verified, "archive", "a replay goes on in what is not the same stream")     \
    /* Cluster. */                                                                                 \
    X(service_reads_past_commit, "cluster", "a service applies and answers what is not committed") \
    X(commit_before_recorded, "cluster", "what is appended counts as committed at once")           \
    X(service_snapshot_misses_sessions, "cluster", "a service forgets its sessions at a restart")  \
    X(module_snapshot_misses_sessions, "cluster", "the module forgets its sessions at a restart")  \
    X(snapshot_misses_timers, "cluster", "timers are lost at a restart from a snapshot")           \
    X(snapshot_misses_service_messages, "cluster",                                                 \
      "messages of a service are lost from a snapshot")                                            \
    X(snapshot_not_awaited, "cluster", "a snapshot counts before it is recorded")                  \
    X(recording_log_not_synced, "cluster", "a host crash loses terms and snapshots")               \
    X(term_led_twice, "cluster", "a restarted leader leads in its old term")                       \
    X(follower_applies_uncommitted, "cluster", "a follower applies what may still be cut")         \
    X(vote_not_durable, "cluster", "a member forgets its vote at a restart")                       \
    X(vote_twice_in_a_term, "cluster", "a member votes for two candidates of one term")            \
    X(vote_for_shorter_log, "cluster", "a member votes for a log that lacks what it has")          \
    X(ballot_needs_nobody, "cluster", "a candidate leads without a quorum's votes")                \
    X(commit_without_quorum, "cluster", "a leader commits what only it has")                       \
    X(older_terms_counted, "cluster", "positions count for the commit whatever their term")        \
    X(row_before_anybody_joined, "cluster", "a term that nobody has joined outranks longer logs")  \
    X(catchup_without_row, "cluster", "a member that caught up forgets the term it did it in")     \
    X(older_leader_followed, "cluster", "a member follows a leader below the term it voted in")    \
    X(truncation_skipped, "cluster", "a follower keeps entries that its leader does not have")     \
    X(leaders_term_cut, "cluster", "a late word of its leader cuts a follower's log in that term") \
    X(own_term_forgotten, "cluster", "a member follows a leader below the term that it has led")   \
    X(followed_term_not_durable, "cluster", "a restart forgets a term that was followed")          \
    X(first_entry_unproved, "cluster",                                                             \
      "a term's first entry is appended before a quorum has joined")                               \
    X(late_ballot_won, "cluster", "votes count that came when their voters had stopped waiting")   \
    X(dead_leader_awaited, "cluster",                                                              \
      "a follower waits for ever for the word of a leader that died")                              \
    X(longer_log_wins, "cluster", "logs are compared by their length, whatever their terms")       \
    X(candidate_term_reused, "cluster", "a candidate stands again in the term that it has lost")   \
    X(late_vote_counted, "cluster", "a vote of the ballot before counts for this one")             \
    X(vote_counts_whole, "cluster",                                                                \
      "a voter's log counts to its end, though another leader wrote it")                           \
    X(tail_told_as_committed, "cluster", "a new leader tells the end of its log as committed")     \
    X(replay_beyond_commit, "cluster",                                                             \
      "a follower applies the end of its log before that is committed")                            \
    X(leader_skips_replay, "cluster", "a new leader's services miss what it had not applied")      \
    X(follower_skips_replay, "cluster", "a follower's services miss what came while it was away")  \
    X(truncation_keeps_row, "cluster", "a truncated log keeps the terms that were cut")            \
    X(catchup_ends_early, "cluster", "a catch-up ends before the follower has the leader's log")   \
    X(catchup_ends_before_live, "cluster", "a catch-up ends before the live log can arrive")       \
    X(catchup_ends_unheard, "cluster", "a follower that has caught up is never told so")           \
    X(other_service_swept, "cluster",                                                              \
      "what the log has of one service is taken for messages of another")                          \
    X(vote_request_ignored, "cluster",                                                             \
      "a leader goes on when a member asks for votes in a later term")                             \
    X(followers_answer, "cluster", "the services of all members answer a client")                  \
    X(lone_leader_stays, "cluster", "a leader that has lost its followers never lets go")          \
    X(redirect_to_former_leader, "cluster", "followers send clients to the leader before")         \
    X(new_leader_untold, "cluster", "clients are not told of a new leader")                        \
    X(sessions_lost_at_failover, "cluster", "a new leader forgets the sessions of the one before") \
    X(session_ids_begin_anew, "cluster", "a new leader opens sessions with ids that are in use")   \
    X(cut_session_kept, "cluster", "a session stays open whose opening was cut")                   \
    X(cut_close_forgotten, "cluster", "a session that was closed by what was cut is never closed") \
    X(future_sign_of_life_awaited, "cluster",                                                      \
      "a start waits for as long as the clock was set back")                                       \
    X(cut_timer_lost, "cluster", "a timer that had fired in what was cut never fires again")       \
    X(cut_service_message_lost, "cluster",                                                         \
      "a service's message in what was cut is never sent again")                                   \
    X(logged_service_message_queued, "cluster",                                                    \
      "a slow service's message comes again when its member leads")                                \
    X(snapshot_listed_at_once, "cluster", "a snapshot of entries that may yet be cut counts")      \
    X(cut_snapshot_awaited, "cluster", "a leader waits for a snapshot whose action was cut")       \
    X(snapshot_of_leader_differs, "cluster", "a leader's snapshot has what the log does not say")  \
    X(session_never_times_out, "cluster", "the session of a dead client stays open")               \
    X(keep_alive_ignored, "cluster", "the session of an idle client is closed")                    \
    X(closed_session_accepted, "cluster", "a command of a session that is closed is applied")      \
    X(replayed_timer_fires_again, "cluster", "a timer that the log has fired fires again")         \
    X(replayed_service_message_sent_again, "cluster", "a restart repeats a service's messages")    \
    X(lagging_follower_never_exits, "cluster", "a follower one snapshot behind misses SHUTDOWN")   \
    X(stalled_leader_stays, "cluster", "a leader that cannot commit never steps down")             \
    X(entry_before_term_start, "cluster", "a session close precedes the first entry of a term")    \
    X(snapshot_causes_election, "cluster", "a long snapshot costs the leader its quorum")          \
    X(service_request_dropped, "cluster", "a back-pressured timer request is dropped")             \
    X(kv_snapshot_loses_last_chunk, "node", "a snapshot of kv lacks its last entries")             \
    /* Exactly-once commands. */                                                                   \
    X(program_limits_used, "cluster", "a member decides calls by its own program's limits")        \
    X(wall_clock_expires_keys, "cluster", "keys and clients expire by the leader's wall clock")    \
    X(other_outcomes_ignored, "cluster", "a member does not check its outcomes against the log")   \
    X(reply_not_confirmed, "cluster", "a response leaves before a quorum has the same outcomes")   \
    X(marks_not_compared, "cluster", "any member's mark confirms the leader's outcomes")           \
    X(chosen_outcomes_confirm, "cluster", "a verdict without a quorum confirms outcomes")          \
    X(outcomes_chosen_early, "cluster", "the leader chooses outcomes before all have voted")       \
    X(own_outcome_forgotten, "cluster", "a restarted member contradicts what it has confirmed")    \
    X(failed_command_kept, "cluster", "a service goes on with half of a failed command")           \
    X(finished_command_undone, "cluster", "a command that fails only in a replay is undone")       \
    X(undone_command_forgotten, "cluster", "a restart runs an undone command again")               \
    X(leader_outcomes_trusted, "cluster", "the leader logs its own outcomes, whatever the votes")  \
    X(repeated_call_applied, "cluster", "a command that is resent is applied again")               \
    X(replies_not_in_snapshot, "cluster", "a restart loses the stored replies")                    \
    X(calls_not_resent, "cluster", "a command that was lost with the leader is never resent")      \
    /* Lost disks and other clusters. */                                                           \
    X(recovering_member_votes, "cluster", "a member that lost its disk votes at once")             \
    X(standing_forgotten, "cluster", "a restart turns a recovering member into a voter")           \
    X(power_loss_unnoticed, "cluster", "a member votes after losing its unsynced log")             \
    X(foreign_message_accepted, "cluster", "a member obeys another cluster's messages")            \
    X(committed_position_forgotten, "cluster", "a restarted member truncates committed entries")   \
    X(snapshot_not_installed, "cluster", "an empty member starts without the others' snapshot")    \
    X(overrun_follower_waits, "cluster", "an overrun follower waits for its image to time out")    \
    X(snapshot_difference_ignored, "cluster", "members whose snapshots differ say nothing")        \
    X(damage_not_repaired, "cluster", "a member with damaged data only exits")                     \
    X(damaged_term_end_trusted, "cluster", "a flipped bit moves the end of a term")                \
    X(catalog_record_trusted, "archive", "a flipped bit in the catalog shortens a recording")      \
    X(foreign_archive_accepted, "cluster", "a member applies the log of another cluster")          \
    X(module_snapshot_not_compared, "cluster", "members whose timers differ say nothing")          \
    /* Retention and leadership transfer. */                                                       \
    X(log_purged_beyond_snapshot, "cluster", "the log that follows the snapshots is purged")       \
    X(unverified_snapshot_relied_on, "cluster", "a damaged snapshot replaces the intact ones")     \
    X(successor_ignored, "cluster", "another member than the chosen one takes over")               \
    X(version_raised_unasked, "cluster", "a version that a member lacks is put in force")          \
    X(outvoted_leader_stays, "cluster", "a leader that a quorum cannot join waits for ever")       \
    X(removals_not_spaced, "archive", "a purge on a slow disk stalls all recordings")              \
    X(doubtful_frame_trusted, "archive", "a damaged frame passes as one without a checksum")       \
    X(damaged_tag_hides_damage, "cluster", "a flipped tag turns off an entry's checksum")          \
    X(slow_service_times_out, "cluster", "a long callback loses the connection to the driver")     \
    X(reply_overtakes_queue, "cluster", "a response overtakes those that are queued")              \
    X(sent_pages_released, "cluster", "a lean publication frees data that it must retransmit")     \
    X(slow_receiver_not_awaited, "cluster", "a leader frees log data that one follower lacks")     \
    X(unread_pages_released, "cluster", "a lean image frees data that has not been read")          \
    X(reused_pages_released, "cluster", "a publication that slows down frees pages in use")        \
    X(stop_not_awaited, "cluster", "a shutdown is confirmed before it is committed")               \
    X(client_id_shared, "cluster", "two clients with one id get each other's replies")             \
    X(failed_allocation_skipped, "cluster", "one member skips a command after std::bad_alloc")     \
    X(replay_before_term_stored, "cluster", "services apply entries that can be truncated")        \
    X(lost_terms_unnoticed, "cluster", "a member whose recording.log lost terms votes")            \
    X(overwritten_member_votes, "cluster", "a member votes after older files replaced its own")    \
    X(restored_copy_votes, "cluster", "a member that was restored from a copy votes")              \
    X(forked_history_accepted, "cluster", "a copy that ran elsewhere joins the cluster")           \
    X(founder_does_not_listen, "cluster", "an empty member founds a second cluster")               \
    X(diverged_member_trusted, "cluster", "an outvoted member leads and gives its snapshot")       \
    X(backup_source_unchecked, "cluster", "a backup appends another cluster's log")                \
    X(rival_founding_ignored, "cluster", "an empty founder stays out of a rival's cluster")        \
    X(empty_log_blocks_founding, "cluster", "an empty log counts as data that may have been lost") \
    X(retrying_follower_taken_for_absent, "cluster", "a leader with an unreadable log stays")      \
    X(busy_member_counted_as_spare, "cluster", "a snapshot goes to a follower that is needed")     \
    X(delegated_snapshot_not_copied, "cluster", "only the member that took a snapshot has it")     \
    X(fence_not_repeated, "cluster", "a replay from a snapshot meets no fence")                    \
    X(unconfirmed_snapshot_copied, "cluster", "the leader copies a diverged follower's snapshot")  \
    X(paused_reader_stops_log, "cluster", "a follower records nothing during its snapshot")        \
    X(claimed_publication_skipped, "cluster", "a claimed command waits for a heartbeat")           \
    X(offered_publication_skipped, "cluster", "a command after a pause waits for a heartbeat")     \
    X(session_event_not_marked, "cluster", "an event for an idle session waits for a heartbeat")   \
    X(written_publication_skipped, "cluster", "a reply to an idle session waits for a heartbeat")  \
    X(copied_snapshot_compared, "cluster", "copies of one snapshot count as agreement")            \
    X(replaced_log_remembered, "cluster", "a member takes its own new log for another member's")   \
    X(ended_log_awaited, "cluster", "services wait for ever for a log that has ended")             \
    X(unanswered_recording_left, "cluster", "an interrupted election leaves a recording behind")   \
    X(purged_past_backup_stuck, "cluster",                                                         \
      "a backup never recovers once the log is purged past it")                                    \
    /* Membership changes. */                                                                      \
    X(voter_awaits_lost_ballot, "cluster", "a voter waits for a candidate that has given up")      \
    X(impaired_leader_stays, "cluster", "a leader that cannot do its job keeps leading")           \
    X(shared_fault_causes_elections, "cluster", "a leader yields to a member that is no fitter")   \
    X(client_deposes_leader, "cluster", "a leader does not test that ingress ports can be probed") \
    X(silent_leader_unsuspected, "cluster", "a frozen leader is missed only after the timeout")    \
    X(slow_disk_keeps_leading, "cluster", "a leader whose disk stalls does not resign")            \
    X(full_disk_takes_commands, "cluster", "a leader appends until the disks have no space")       \
    X(nothing_deleted_early, "cluster", "retention ignores that disk space is short")              \
    X(outdated_data_fills_disk, "cluster", "useless data leaves no room for a snapshot")           \
    X(failed_entry_keeps_rows, "cluster", "an exception does not undo changes to the store")       \
    X(failed_entry_keeps_effects, "cluster", "an exception does not undo timers or events")        \
    X(store_pages_unchecked, "cluster", "a damaged page of the store is used")                     \
    X(checkpoint_listed_early, "cluster", "a snapshot is listed before its pages exist")           \
    X(checkpoint_not_synced, "cluster", "a checkpoint's pages are not synced")                     \
    X(checkpoint_pages_unchecked, "cluster", "a damaged page of a checkpoint is used")             \
    X(merge_ignores_old_snapshots, "cluster", "a merge destroys pages that are still needed")      \
    X(merge_not_synced, "cluster", "a pack is deleted before its pages are durable")               \
    X(peers_last_snapshot_deleted, "cluster", "the only snapshot that a peer has is deleted")      \
    X(merge_during_snapshot, "cluster", "a merge competes with the syncs of a snapshot")           \
    X(merge_not_paced, "cluster", "a merge keeps the disk busy while commands read from it")       \
    X(late_merge_paced, "cluster", "merges fall further and further behind the snapshots")         \
    X(checkpoint_during_snapshot, "cluster", "a large checkpoint begins while clients wait")       \
    X(appointed_leader_steps_down, "cluster", "a stall deposes the only possible leader")          \
    X(full_disk_at_snapshot_fatal, "cluster", "a member exits although it can free space")         \
    X(reply_before_changes_commit, "cluster", "the leader replies before its changes commit")      \
    X(query_sees_uncommitted, "cluster", "a query shows changes that are not committed")           \
    X(deposed_leader_keeps_changes, "cluster", "a deposed leader keeps its uncommitted work")      \
    X(unfinished_changes_kept, "cluster", "a new term continues an unfinished series")             \
    X(snapshot_before_changes, "cluster", "a snapshot follows entries without outcomes")           \
    X(stale_page_cache, "cluster", "a follower's SQLite keeps pages that have changed")            \
    X(failed_script_raises_version, "cluster", "a failed script still raises the version")         \
    X(lost_patches_ignored, "cluster", "a leader goes on after it could not read its changes")     \
    X(disk_failure_blames_entry, "cluster", "an entry counts as fatal if disks fail during it")    \
    X(fatal_command_repeated, "cluster", "a command that kills leaders is always run")             \
    X(refusal_keeps_effects, "cluster", "a refused command keeps its timers and events")           \
    X(refusal_keeps_delayed_commands, "cluster", "a refused handler cancels delayed commands")     \
    X(refusal_not_remembered, "cluster", "a key's refusal is repeated as a success")               \
    X(stored_keys_forgotten, "cluster", "keys that were moved to the store are not found")         \
    X(stored_events_deleted, "cluster", "events in the store are deleted too early")               \
    X(joining_member_outrun, "cluster", "the log that a joining member needs is deleted")          \
    X(scrub_blocks_deletion, "cluster", "the scrub keeps reading data that is to be deleted")      \
    X(missing_data_not_repaired, "cluster", "a missing file does not count as damage")             \
    X(hole_taken_for_end, "cluster", "a restore stops at a hole, and reports success")             \
    X(outvoted_snapshot_restored, "cluster", "a restore trusts an outvoted snapshot")              \
    X(backup_deletes_unread, "cluster", "a backup deletes data for a damaged snapshot")            \
    X(relay_hides_gap, "cluster", "a relay that has lost its recording starts again")              \
    X(restored_sessions_stay_open, "cluster", "a restored cluster keeps the old one's sessions")   \
    X(arrivals_taken_for_log, "cluster", "all received data makes only the archive ready")         \
    X(commands_sent_singly, "cluster", "a leader appends each command during its own write")       \
    X(recording_wakes_nobody, "cluster", "the archive's work does not make the module ready")      \
    X(housekeeping_not_sent, "cluster", "a member sleeps before its driver has sent everything")   \
    X(egress_stream_id_shared, "cluster", "a client takes the messages of its port's last owner")  \
    X(conductor_fills_logs, "driver", "all streams wait while a new log buffer is filled")         \
    X(late_reply_slows_heartbeats, "driver", "lost data waits for a slow heartbeat")               \
    X(commands_wait_for_ticks, "cluster", "a follower applies its log only at a tick")             \
    X(heartbeat_sets_no_deadline, "cluster", "a leader sleeps past its next heartbeat")            \
    X(readers_wait_for_ticks, "cluster", "a follower with readers learns of commits at ticks")     \
    X(leader_not_probed, "cluster", "a killed leader is missed only at the next heartbeat")        \
    X(closed_leader_port_ignored, "cluster", "a killed leader is missed only after the timeout")   \
    X(configuration_not_claimed, "cluster", "an abandoned change outranks a later leader's")       \
    X(change_before_settled, "cluster", "a change follows one that no quorum has stored")          \
    X(configuration_counts_in_any_term, "cluster", "a later term's voter confirms a change")       \
    X(vote_ignores_configuration, "cluster", "a candidate wins with a former quorum")              \
    X(report_ignores_configuration, "cluster", "a member commits before it knows that it votes")   \
    X(admission_ignores_configuration, "cluster", "a former quorum admits an empty member")        \
    X(admission_ignores_learners, "cluster", "an abandoned change admits an empty member")         \
    X(change_before_log_is_held, "cluster", "the new voters lack committed entries")               \
    X(only_former_voters_hold_log, "cluster", "the log is counted on the former voters")           \
    /* Transport security. */                                                                      \
    X(seal_counter_reset, "driver", "a link's counter starts again, so a nonce is used twice")     \
    X(replay_window_moved_early, "driver", "a forged counter moves the replay window")             \
    X(clear_taken_when_required, "driver", "clear datagrams are accepted in mode require")         \
    X(sender_not_admitted, "driver", "an image is created for a peer that is not admitted")        \
    X(receiver_not_admitted, "driver", "a stream is sent to a peer that is not admitted")          \
    X(image_owner_unchecked, "driver", "an image takes data from any admitted peer")               \
    X(revoked_link_kept, "driver", "a link outlives its peer's revocation")                        \
    X(revoked_peer_resumed, "driver", "a revoked peer resumes an earlier handshake")               \
    X(queued_handshakes_repeated, "driver",                                                        \
      "queued handshakes retransmit as early as a single one")                                     \
    X(spare_keys_reused, "driver", "a responder accepts the same spare keys twice")                \
    X(earlier_snapshot_withheld, "cluster", "an unconfirmed snapshot hides a confirmed one")       \
    X(oldest_snapshot_withheld, "cluster", "the only snapshot is withheld until its verdict")      \
    X(working_file_not_synced, "cluster", "the kernel writes a store's working file in bursts")    \
    X(function_steps_not_charged, "cluster", "a caller's SQL function counts as one step")         \
    X(query_never_expires, "cluster", "a store's query has no time limit")                         \
    X(read_round_reused, "cluster", "a confirmation of an earlier round of reads counts")          \
    X(late_query_joins_round, "cluster", "a query joins a round that has already begun")           \
    X(learner_confirms_read, "cluster", "a learner counts towards the quorum of a read")           \
    X(read_ignores_configuration, "cluster", "a read is confirmed across configurations")          \
    X(query_answered_early, "cluster", "a query does not wait for its read index")                 \
    X(key_forgotten, "cluster", "a command is applied again despite its key")                      \
    X(keys_not_in_snapshot, "cluster", "a snapshot omits the idempotency keys")                    \
    X(revocation_kept_quiet, "cluster", "only a leader tells the others of revocations")           \
    X(probe_before_calls_begin, "cluster", "a service that was offered calls applies a probe")     \
    X(new_build_resets_limits, "cluster", "a build with other limits undoes an operator's")        \
    X(full_events_ignored, "cluster", "timers and plain messages go on while events are full")     \
    X(timers_run_ahead, "cluster", "any number of timers is on the way to a service")              \
    X(unread_events_dropped, "cluster", "events are dropped before they are acknowledged")         \
    X(forwarding_unchecked, "cluster", "any client may name another principal")                    \
    X(member_identity_unchecked, "cluster", "any admitted peer may speak as a member")             \
    X(session_owner_unchecked, "cluster", "the first image to name a session gets it")             \
    X(reconnects_not_awaited, "cluster", "a session times out in the queue for a handshake")       \
    X(operator_unchecked, "cluster", "a client may do what only operators may")                    \
    X(unsealed_peer_trusted, "cluster", "mode accept trusts a peer without a certificate")         \
    X(session_keeps_gateway_name, "cluster", "a caller's session has its gateway's name")          \
    X(consumer_owner_unchecked, "cluster", "any client may acknowledge for a consumer")            \
    X(event_reader_unchecked, "cluster", "any client may read restricted events")                  \
    X(old_request_applied, "cluster", "a request is applied after its key was forgotten")          \
    X(key_dated_before_stall, "cluster", "a key has the time from before its leader stalled")      \
    X(batch_without_fence, "cluster", "an earlier release would skip a batch of calls")            \
    X(batch_shares_position, "cluster", "the calls of a batch have the same log position")         \
    X(batch_begun_again, "cluster", "after a slow call, a service sees its batch's start again")   \
    X(batched_replies_overtaken, "cluster", "a plain message overtakes earlier replies")           \
    X(other_cluster_followed, "cluster", "a client accepts the answers of another cluster")        \
    X(outage_unreported, "cluster", "a leader that serves nobody says that it serves")             \
    X(damaged_range_not_repaired, "cluster", "a member gives up its vote for one damaged frame")   \
    X(uncommitted_range_withheld, "cluster", "a peer supplies only frames known as committed")     \
    X(small_file_costs_data, "cluster", "a member gives up its data for a damaged small file")     \
    X(deposed_leader_accepts_clients, "cluster", "a leader without a quorum opens sessions")       \
    X(batch_position_ignored, "cluster", "a repeated part of a batch loses its positions")         \
    X(certificate_not_offered, "cluster", "a refused client keeps its certificate to itself")      \
    X(damaged_snapshot_costs_vote, "cluster", "a member gives up its vote for a damaged snapshot") \
    X(gap_in_log_awaited, "cluster", "a service waits for ever for entries that it has missed")    \
    X(catchup_chases_leader, "cluster", "a follower with a slow disk never ends its catch-up")     \
    X(false_alarm_repeated, "cluster", "a follower keeps giving up on a busy leader")              \
    X(slow_query_repeated, "cluster", "a client repeats a slow query on every member")             \
    X(keys_expire_at_once, "cluster", "one entry deletes every key that is due")                   \
    X(due_keys_fill_table, "cluster", "keys that are due make new ones be refused")                \
    X(lowered_timeout_not_logged, "cluster", "a repeat of a forgotten key is applied again")       \
    X(probe_reaches_plain_service, "cluster", "a refused call changes a service's state")          \
    X(query_time_stands, "cluster", "a query sees the time of the last entry")                     \
    X(format_begun_early, "cluster", "a member cannot read the log during an upgrade")             \
    X(new_cluster_keeps_old_format, "cluster", "a new cluster cannot undo its first commands")     \
    X(write_wakes_nobody, "driver", "a message waits until its sleeping reader's next tick")       \
    X(foreign_client_not_polled, "driver", "a message from Aeron's client waits for a tick")       \
    X(java_service_left_without_log, "driver", "a stopped replay takes a slow service's log away") \
    X(replication_misses_sync, "driver", "a replication ends without the signal SYNC")             \
    X(auto_stop_ends_other_sessions, "archive", "one session's end stops another's recording")     \
    X(full_disk_stops_changed_member, "cluster", "a new membership on a full disk stops it")       \
    X(stale_users_kept, "cluster", "a users file that cannot be read keeps removed users")         \
    X(known_backup_outrun, "cluster", "members delete the log that a stopped backup needs")        \
    X(erasure_keeps_replies, "cluster", "stored replies outlast an erasure")                       \
    X(bucket_history_unchecked, "cluster", "a bucket takes the log of another cluster")            \
    X(own_clock_expires_data, "cluster", "a clock that is ahead deletes data early")               \
    X(quiet_log_never_deleted, "cluster", "a quiet cluster keeps the log before its snapshots")    \
    X(archive_peer_unchecked, "archive", "a peer's archive rights are not checked")

namespace tern {

enum class Fault : std::uint16_t {
    none,
#define TERN_FAULT(name, room, effect) name,
    TERN_FAULT_LIST(TERN_FAULT)
#undef TERN_FAULT
};

struct FaultInfo {
    Fault fault;
    std::string_view name;
    std::string_view room;
    std::string_view effect;
};

/// All but `none`, in the order of the list.
inline constexpr auto kFaults = std::to_array<FaultInfo>({
#define TERN_FAULT(name, room, effect) {Fault::name, #name, room, effect},
    TERN_FAULT_LIST(TERN_FAULT)
#undef TERN_FAULT
});

[[nodiscard]] constexpr std::string_view to_string(Fault fault) noexcept {
    return fault == Fault::none ? "none" : kFaults[static_cast<std::size_t>(fault) - 1].name;
}

/// nullopt: there is no fault of that name. `none` is not one.
[[nodiscard]] constexpr std::optional<Fault> parse_fault(std::string_view name) noexcept {
    for (const FaultInfo& info : kFaults) {
        if (info.name == name) return info.fault;
    }
    return std::nullopt;
}

static_assert(parse_fault(to_string(kFaults.back().fault)) == kFaults.back().fault);

#ifdef TERN_PLANTED_FAULTS

inline std::atomic<Fault> planted_fault{Fault::none};
[[nodiscard]] inline bool planted(Fault fault) noexcept {
    return planted_fault.load(std::memory_order_relaxed) == fault;
}

/// Plants a fault for as long as it lives.
class PlantedFault {
  public:
    explicit PlantedFault(Fault fault) { planted_fault.store(fault); }
    ~PlantedFault() { planted_fault.store(Fault::none); }
    PlantedFault(const PlantedFault&) = delete;
    PlantedFault& operator=(const PlantedFault&) = delete;
};

#else

[[nodiscard]] constexpr bool planted(Fault /*fault*/) noexcept { return false; }

#endif

}  // namespace tern
