// Two sealed sockets talk while the input drops, repeats, cuts and changes their datagrams. Each
// message must arrive intact and at most once.

#include <algorithm>

#include "tern/driver/testing/sealed_world.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;
using namespace tern::driver::testing;

namespace {

/// Uses four bytes of the script for each datagram. Returns whether the original is lost.
bool tamper(FakeNetwork& network, SentDatagram datagram, ConstBytes& script) {
    const auto to = network.sockets.find(datagram.to.to_string());
    if (script.size() < 4 || to == network.sockets.end()) return false;
    const auto action = load<std::uint8_t>(script.data());
    const std::size_t at = load<std::uint16_t>(script.data() + 1) % datagram.bytes.size();
    if ((action & 1) != 0) datagram.bytes[at] ^= script[3];
    if ((action & 2) != 0) datagram.bytes.resize(at);
    script = script.subspan(4);
    if ((action & 4) != 0)
        datagram.bytes.insert(datagram.bytes.end(), script.begin(), script.end());
    if ((action & 8) != 0) to->second->arrived.push_back(std::move(datagram));
    return (action & 16) != 0;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static SealedWorld world;
    static SealedHost alpha(world, world.files_for("alpha"), 1);
    static SealedHost beta(world, world.files_for("beta"), 2);
    ConstBytes script = fuzz::input(data, size);
    world.now_ns = kNanosPerSecond;
    world.network.keep_sent = false;
    world.network.drop = [&](const SentDatagram& sent) {
        return tamper(world.network, sent, script);
    };
    alpha.reopen();
    beta.reopen();
    std::vector<std::string> sent;
    for (int i = 0; i < 30; ++i) {
        sent.push_back("alpha: " + std::to_string(i));
        alpha.send(beta, std::to_string(i));
        world.now_ns += (i % 10 == 9 ? 2'000 : 10) * kNanosPerMilli;
        alpha.poll();
        beta.poll();
    }
    for (const auto& message : beta.take()) fuzz::require(std::erase(sent, message) == 1);
    fuzz::require(alpha.take().empty());
    return 0;
}
