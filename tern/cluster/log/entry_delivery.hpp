#pragma once
// Passes a stored log entry to a service, with the header that a container would have seen.

#include "tern/cluster/log/stored_recording.hpp"
#include "tern/cluster/service/callback_errors.hpp"
#include "tern/cluster/service/offline_host.hpp"

namespace tern::cluster {

/// The service's exceptions pass. Throws DamagedRecording if the entry is malformed.
void deliver_entry(OfflineHost& host, const StoredMessage& entry, const StoredRecording& log);

/// Whether the entry made the services of this member take a snapshot.
[[nodiscard]] bool is_snapshot_action(const StoredMessage& entry, std::int32_t member_id);

}  // namespace tern::cluster
