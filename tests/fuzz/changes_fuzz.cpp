// A change entry's patches and outcomes, the patch between any two pages, and the result of an
// operator's query.

#include "tern/cluster/service/entry_outcome.hpp"
#include "tern/cluster/store/change_series.hpp"
#include "tern/cluster/store/page_patch.hpp"
#include "tern/cluster/store/store_query.hpp"
#include "tern/wire/sbe.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;
using namespace tern::cluster;

namespace {

/// Each half of the input is repeated to fill one page.
void patch_between_halves(ConstBytes input) {
    const std::size_t half = input.size() / 2;
    if (half == 0) return;
    StorePage before;
    StorePage after;
    for (std::size_t i = 0; i < before.size(); ++i) {
        before[i] = input[i % half];
        after[i] = input[half + (i % half)];
    }
    std::string encoded;
    PagePatch::append(encoded, 1, &before, after);
    fuzz::require(encoded.size() <= PagePatch::kMaxLength && encoded.empty() == (before == after));
    if (encoded.empty()) return;
    PackedReader reader(as_bytes(encoded), "the patch");
    fuzz::require(PagePatch::read(reader).apply(before) && before == after);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const ConstBytes input = fuzz::input(data, size);
    patch_between_halves(input);
    const ChangeEntry entry = wire::decode<ChangeEntry>(input).value_or(
        ChangeEntry{.page_count = 8, .patches = input, .outcomes = input});
    fuzz::allow_errors([&] {
        WorkingFile file({});
        ChangeSeries series({});
        series.add(entry);
        static_cast<void>(series.finish(entry, file));
    });
    fuzz::allow_errors([&] {
        HeldEffects effects;
        for (PackedReader outcomes(entry.outcomes, "the outcome"); !outcomes.rest().empty();) {
            static_cast<void>(EntryOutcome::read(
                outcomes, effects, [](std::int64_t) -> ClientSession* { return nullptr; }));
        }
    });
    fuzz::allow_errors([&] { static_cast<void>(decode_store_result(input)); });
    return 0;
}
