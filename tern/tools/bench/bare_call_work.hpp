#pragma once
// What any member must do for each exactly-once call, beyond forwarding and syncing it. It copies
// the entry into a log buffer that other processes can read, gives it a checksum, echoes it, keeps
// the reply for retries, and hashes the outcome for the comparison between members.

#include <cstdint>
#include <cstring>
#include <vector>

#include "tern/archive/frame_checksum.hpp"
#include "tern/cluster/word_hash.hpp"
#include "tern/tools/bench/bare_syncs.hpp"

namespace tern::tools::bench {

class BareCallWork {
  public:
    /// Takes the entries of one datagram, and puts them into `block` for the next write.
    void take(ConstBytes entries, std::size_t length, Bytes block) {
        for (; entries.size() >= length; entries = entries.subspan(length)) {
            const Bytes entry = log_.next(length);
            std::memcpy(entry.data(), entries.data(), length);
            if (written_ + length > block.size()) written_ = 0;
            std::memcpy(&block[written_], entry.data(), length);
            store(&block[written_],
                  archive::frame_checksum(archive::FrameChecksum::whole_frame, {},
                                          entry.subspan(wire::kDataHeaderLength)));
            written_ += length;
            const ConstBytes command = entry.subspan(kBareLogHeaders);
            const Bytes reply = replies_.next(command.size());
            std::ranges::copy(command, reply.begin());
            outcomes_ = cluster::mix_bytes(outcomes_, reply);
            std::memset(entry.data(), 0, length);  // A reader finds the log's end by its zeros.
        }
        store(block.data(), outcomes_);
    }

  private:
    class Ring {
      public:
        Bytes next(std::size_t length) {
            end_ = (end_ + length > bytes_.size() ? 0 : end_) + length;
            return Bytes(bytes_).subspan(end_ - length, length);
        }

      private:
        std::vector<std::byte> bytes_ = std::vector<std::byte>(4 * kMaxBareWrite);
        std::size_t end_ = 0;
    };

    Ring log_;
    Ring replies_;
    std::size_t written_ = 0;
    std::uint64_t outcomes_ = 0;
};

}  // namespace tern::tools::bench
