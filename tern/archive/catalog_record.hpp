#pragma once
// Records of the catalog as bytes (ARF-8.2 of chapter 40), for the archive and for its tool.
// Thread safety: pure functions. Nothing in a record is trusted before it is checked.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "tern/archive/catalog.hpp"
#include "tern/base/bytes.hpp"

namespace tern::archive {

/// "VALID", as upstream prints it.
[[nodiscard]] std::string_view to_string(RecordingState state) noexcept;

/// Bytes from this record to the next.
[[nodiscard]] std::int64_t stored_record_length(const std::byte* record, std::int32_t alignment);
[[nodiscard]] RecordingSummary record_summary(const std::byte* record);
/// A hash of the fixed fields. It changes whenever any archive extends, stops or cuts the
/// recording.
[[nodiscard]] std::int32_t record_stamp(const std::byte* record);
/// Whether an archive that records checksums was the last one to give the record its own checksum.
[[nodiscard]] bool has_record_checksum(const std::byte* record);
/// Whether such an archive was also the last one to change it. The record's length must have been
/// checked.
[[nodiscard]] bool matches_record_checksum(const std::byte* record);

/// If the record differs from its checksum by exactly one bit: a copy with that bit restored. The
/// record's length must have been checked.
[[nodiscard]] std::optional<std::vector<std::byte>> without_flipped_bit(const std::byte* record,
                                                                        Checksum kind);

/// Why the strings do not fit into a record of that length; empty when they do.
[[nodiscard]] std::string_view check_strings(const std::byte* record, std::int64_t length);
/// The field that makes no sense; empty when all do.
[[nodiscard]] std::string_view check_geometry(const RecordingSummary& summary);

/// Offset of the first record in (from, to) of the file where there should be none; `from` is where
/// one begins or would. Only what is a record in every respect, and a later one, counts.
[[nodiscard]] std::optional<std::int64_t> find_hidden_record(ConstBytes file, std::int64_t from,
                                                             std::int64_t to, std::int64_t after_id,
                                                             std::int32_t alignment);

/// Stripped channel, original channel, source identity of a record that check_strings has passed.
[[nodiscard]] std::array<std::string_view, 3> record_strings(const std::byte* record);

}  // namespace tern::archive
