#include "tern/cluster/service/snapshot_records.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "tern/base/error.hpp"

namespace tern::cluster {
namespace {

std::string with_length(std::uint32_t length, std::string_view bytes = {}) {
    std::string text(sizeof(length), '\0');
    store(std::as_writable_bytes(std::span(text)).data(), length);
    return text + std::string(bytes);
}

const std::string kMark = "TERNREC1";
const std::string kEnd = with_length(UINT32_MAX);

/// The records of a snapshot whose messages have `length` bytes each.
std::vector<std::string> read_in_pieces(const std::string& snapshot, std::size_t length) {
    std::vector<std::string> found;
    SnapshotRecords records([&](ConstBytes record) { found.emplace_back(as_text(record)); });
    for (std::size_t at = 0; at < snapshot.size(); at += length) {
        records.take(as_bytes(std::string_view(snapshot).substr(at, length)));
    }
    EXPECT_TRUE(records.is_complete());
    return found;
}

TEST(SnapshotRecords, AreTheSameHoweverTheMessagesCutThem) {
    std::mt19937 random(1);
    std::vector<std::string> written;
    std::string snapshot = kMark;
    for (int i = 0; i < 60; ++i) {
        written.emplace_back(random() % 3 == 0 ? random() % 2000 : random() % 5,
                             static_cast<char>('a' + i % 26));
        snapshot += with_length(static_cast<std::uint32_t>(written.back().size()), written.back());
    }
    snapshot += kEnd;
    for (const std::size_t length : {1UL, 3UL, 7UL, 64UL, 1024UL, snapshot.size()}) {
        EXPECT_EQ(read_in_pieces(snapshot, length), written) << length;
    }
    EXPECT_THAT(read_in_pieces(kMark + kEnd, 5), ::testing::IsEmpty());
}

TEST(SnapshotRecords, OfAnotherFormAreRefused) {
    const auto refusal = [](const std::string& snapshot) -> std::string {
        SnapshotRecords records([](ConstBytes) {});
        try {
            records.take(as_bytes(snapshot));
        } catch (const Error& error) {
            return error.what();
        }
        return records.is_complete() ? "complete" : "goes on";
    };
    EXPECT_EQ(refusal("12345678"), "the snapshot was not written as records (TERNREC1)");
    EXPECT_EQ(refusal("TERNREC2"), "the snapshot was not written as records (TERNREC1)");
    EXPECT_EQ(refusal(kMark + kEnd + "x"), "the snapshot has data after its end marker");
    EXPECT_EQ(refusal(kMark + with_length(0x7fffffff)),
              "invalid snapshot record length: 2147483647 bytes");
    EXPECT_EQ(refusal(kMark + with_length(9, "12345678")), "goes on");
}

}  // namespace
}  // namespace tern::cluster
