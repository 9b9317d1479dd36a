// The records of a service's snapshot, cut into messages of any length.

#include <algorithm>

#include "tern/cluster/service/snapshot_records.hpp"
#include "tern/cluster/store/store_records.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    ConstBytes snapshot = fuzz::input(data, size);
    if (snapshot.empty()) return 0;
    const std::size_t length = static_cast<std::size_t>(snapshot.front()) + 1;
    snapshot = snapshot.subspan(1);
    fuzz::allow_errors([&] {
        std::size_t sum = 0;
        cluster::StoreRecords store;
        cluster::SnapshotRecords records([&](ConstBytes record) {
            sum += record.size();
            store.take(record, [](ConstBytes pages) { fuzz::require(pages.size() % 4096 == 0); });
        });
        while (!snapshot.empty() && !records.is_complete()) {
            records.take(snapshot.first(std::min(length, snapshot.size())));
            snapshot = snapshot.subspan(std::min(length, snapshot.size()));
        }
        fuzz::require(sum <= size);
    });
    return 0;
}
