#pragma once
// Turns a stored log entry into the callback that a service container would make for it.

#include "tern/cluster/log/stored_recording.hpp"
#include "tern/cluster/service/callback_errors.hpp"
#include "tern/cluster/service/offline_host.hpp"

namespace tern::cluster {

/// Sets `site` before it calls the service, whose exceptions pass. Actions, and entries of unknown
/// types, have no callback. Throws DamagedRecording if the entry is malformed.
void deliver_entry(OfflineHost& host, const StoredMessage& entry, const StoredRecording& log,
                   CallbackSite& site);

/// Whether the entry made the services of this member take a snapshot.
[[nodiscard]] bool is_snapshot_action(const StoredMessage& entry, std::int32_t member_id);

}  // namespace tern::cluster
