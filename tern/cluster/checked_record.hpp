#pragma once
// Fixed-size records whose first field, `checksum`, is the CRC-32C of the rest. Pure.

#include <cstdint>
#include <span>
#include <type_traits>

#include "tern/archive/checksum.hpp"

namespace tern::cluster {

template <typename Record>
[[nodiscard]] ConstBytes record_bytes(const Record& record) {
    static_assert(std::has_unique_object_representations_v<Record>);
    return std::as_bytes(std::span(&record, 1));
}

template <typename Record>
[[nodiscard]] std::int32_t record_checksum(const Record& record) {
    return archive::compute_checksum(archive::Checksum::crc32c,
                                     record_bytes(record).subspan(sizeof record.checksum));
}

template <typename Record>
[[nodiscard]] Record with_checksum(Record record) {
    record.checksum = record_checksum(record);
    return record;
}

}  // namespace tern::cluster
