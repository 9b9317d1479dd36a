#include "tests/faults/rig.hpp"
#include "tests/support/soak_number.hpp"

#include <gtest/gtest.h>

#include <thread>

namespace tern::sim {

void expect_clean_cycles(const std::vector<Rig::MakeNode>& nodes, int cycles) {
    const std::uint64_t seed = support::soak_number("TERN_FIRST_SEED", 1);
    std::vector<std::string> findings(nodes.size());
    // They end on this thread: upstream's verifier, which then judges what they leave behind, lives
    // no longer than the thread that has started it.
    std::vector<std::unique_ptr<Rig>> rigs;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        rigs.push_back(std::make_unique<Rig>(seed + i, nodes[i]));
    }
    std::vector<std::thread> threads;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        threads.emplace_back([&, i] { findings[i] = rigs[i]->run(cycles); });
    }
    for (auto& thread : threads) thread.join();
    for (const auto& finding : findings) EXPECT_EQ(finding, "");
}

}  // namespace tern::sim
