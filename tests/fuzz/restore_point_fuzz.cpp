// The argument of `tern restore --before`.

#include "tern/tools/log/restore_point.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    fuzz::allow_errors([&] {
        const auto point = tools::parse_restore_point(as_text(fuzz::input(data, size)));
        fuzz::require(point.before_position >= 0);
        fuzz::require(point.before_position == INT64_MAX || point.before_epoch_ms == INT64_MAX);
    });
    return 0;
}
