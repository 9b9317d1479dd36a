// service-N-undone.dat. The input gets a valid checksum, so that the records are reached.

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/crc64.hpp"
#include "tern/cluster/service/undone_commands.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    fuzz::allow_errors([&] { static_cast<void>(cluster::decode_undone(fuzz::input(data, size))); });
    fuzz::allow_errors([&] {
        std::string bytes(as_text(fuzz::input(data, size)));
        cluster::append_packed(bytes, cluster::crc64(as_bytes(bytes)));
        const auto causes = cluster::decode_undone(as_bytes(bytes));
        fuzz::require(cluster::decode_undone(as_bytes(cluster::encode_undone(causes))) == causes);
    });
    return 0;
}
