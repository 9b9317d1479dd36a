// The checksum ranges of an archive: whatever decodes survives being encoded again.

#include "tern/archive/checksum_ranges.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

namespace {

void check_table(ConstBytes bytes) {
    const auto table = archive::decode_checksum_table(bytes);
    if (!table) return;
    const auto again = archive::decode_checksum_table(archive::encode_checksum_table(*table));
    fuzz::require(again && *again == *table);
    for (const auto& [id, entry] : *table) {
        for (const auto& range : entry.ranges.all()) {
            fuzz::require(entry.ranges.find(range.begin) == &range);
            fuzz::require(entry.ranges.next_boundary(range.begin) == range.end);
        }
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const ConstBytes input = fuzz::input(data, size);
    check_table(input);
    // With a matching checksum appended, the input reaches the rest of the decoder.
    std::vector<std::byte> sealed(input.begin(), input.end());
    sealed.resize(size + sizeof(std::int32_t));
    store(sealed.data() + size, archive::compute_checksum(archive::Checksum::crc32c, input));
    check_table(sealed);
    return 0;
}
