// The messages that carry a store's pages, and the index of a pack.

#include "tern/cluster/store/checkpoint/page_fetch.hpp"
#include "tern/cluster/store/checkpoint/page_supply.hpp"
#include "tern/cluster/word_hash.hpp"
#include "tern/platform/sim/world.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;
using namespace tern::cluster;

namespace {

/// The input is the index of four pages, and gets a footer whose checksum matches.
void write_pack(const StoreDirectory& directory, ConstBytes input) {
    const auto count = static_cast<std::uint32_t>(input.size() / sizeof(PackIndex::Run));
    const ConstBytes runs = input.first(count * sizeof(PackIndex::Run));
    const std::array<std::uint64_t, 2> footer{1 + (std::uint64_t{count} << 32),
                                              mix_bytes(mix_word(1, count), runs)};
    directory.create();
    const auto file = directory.storage().create(directory.path(StoreFile::pack, {}), {});
    const std::vector pages(4 * kStorePageLength, std::byte{1});
    for (const ConstBytes part : {ConstBytes(pages), runs, as_bytes(std::string_view("TERNPACK")),
                                  ConstBytes(std::as_bytes(std::span(footer)))})
        file->write_at(file->size(), part);
    if (const auto index = PackIndex::read(*file)) {
        for (const PackIndex::Run& run : index->runs())
            fuzz::require(run.count == 0 ||
                          index->slot_of(run.address + run.count - 1).value() < 4);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const ConstBytes input = fuzz::input(data, size);
    platform::sim::World world(1);
    const platform::Platform platform = world.add_host("host").start("member").platform();
    PageInbox inbox;
    inbox.on_message(input);
    fuzz::allow_errors([&] {
        write_pack({platform.storage, "/tmp", 0}, input);
        PageSupply supply(platform, "/tmp");
        supply.on_request(wire::decode<PageRequest>(input).value_or(PageRequest{.wants = input}));
        supply.poll(0,
                    [](const PageReply& reply) { return reply.page.size() == kStorePageLength; });
    });
    return 0;
}
