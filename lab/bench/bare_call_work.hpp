#pragma once
// What any implementation of Aeron's protocols must do for each exactly-once call, beyond
// forwarding and syncing it.

#include <fmt/format.h>

#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "lab/bench/bare_syncs.hpp"
#include "tern/archive/frame_checksum.hpp"
#include "tern/cluster/service/crc64.hpp"
#include "tern/cluster/word_hash.hpp"
#include "tern/platform/posix/private_storage.hpp"

namespace tern::tools::bench {

/// A stream's log buffer. To stay small, it frees the pages behind the stream and takes new ones
/// (decision 56). It does that in the cheapest way, with huge pages of private memory.
class BareLogBuffer {
  public:
    explicit BareLogBuffer(platform::Storage& storage)
        : mapping_(platform::posix::make_private_storage(storage, "/")
                       ->create_mapped("/log", kLength, {.sparse = true})) {}

    /// The result is valid until the next call.
    ConstBytes append(ConstBytes entry) {
        if (entry.size() > free_.size()) {
            mapping_->release(page());
            offset_ = (offset_ + kPage) % kLength;
            if (const auto make_huge = mapping_->huge_page_job(offset_)) make_huge();
            free_ = page();
        }
        const Bytes copy = free_.first(entry.size());
        std::memcpy(copy.data(), entry.data(), entry.size());
        free_ = free_.subspan(entry.size());
        return copy;
    }

  private:
    static constexpr std::int64_t kPage = platform::Mapping::kHugePageLength;
    static constexpr std::int64_t kLength = 8 * kPage;

    Bytes page() { return mapping_->bytes().subspan(static_cast<std::size_t>(offset_), kPage); }

    std::unique_ptr<platform::Mapping> mapping_;
    std::int64_t offset_ = 0;
    Bytes free_;
};

/// The copies of commands or replies that a retry needs.
class BareRetryCopies {
  public:
    ConstBytes keep(ConstBytes bytes) {
        end_ = (end_ + bytes.size() > ring_.size() ? 0 : end_) + bytes.size();
        const Bytes copy = Bytes(ring_).subspan(end_ - bytes.size(), bytes.size());
        std::ranges::copy(bytes, copy.begin());
        return copy;
    }

  private:
    std::vector<std::byte> ring_ = std::vector<std::byte>(4 * kMaxBareWrite);
    std::size_t end_ = 0;
};

/// The work of `tern bench tally-member` for an `add` with an idempotency key, under which a
/// service keeps the command's digest and its reply (ONC-8). The names take turns.
class BareTally {
  public:
    explicit BareTally(std::size_t name_count) {
        for (std::size_t name = 0; name < name_count; ++name) names_ += fmt::format("{:028}", name);
    }

    /// Returns the reply. If there are no names, that is the command.
    ConstBytes apply(ConstBytes command) {
        if (names_.empty()) return command;
        const auto name = std::string_view(names_).substr(next_, kNameLength);
        next_ = (next_ + kStride * kNameLength) % names_.size();
        reply_ = fmt::format("{}={}", name, ++counts_[std::string(name)]);
        const std::uint64_t digest = cluster::crc64(as_bytes(name));
        results_.keep(std::as_bytes(std::span(&digest, 1)));
        return results_.keep(as_bytes(reply_));
    }

  private:
    static constexpr std::size_t kNameLength = 28;
    static constexpr std::size_t kStride = 389;  // Callers do not arrive in the order of the names.

    std::string names_;
    std::size_t next_ = 0;
    std::unordered_map<std::string, std::int64_t> counts_;
    std::string reply_;
    BareRetryCopies results_;
};

/// A member copies each entry into its log buffer, gives it a checksum, echoes it, keeps the reply,
/// and hashes the outcome for the comparison between members. The leader also has a log buffer for
/// ingress and one for egress.
class BareCallWork {
  public:
    BareCallWork(platform::Storage& storage, bool is_leader, std::size_t counted_names)
        : is_leader_(is_leader),
          tally_(counted_names),
          ingress_(storage),
          log_(storage),
          egress_(storage) {}

    /// Takes the entries of one datagram, and puts them into `block` for the next write.
    void take(ConstBytes entries, std::size_t length, Bytes block) {
        for (; entries.size() >= length; entries = entries.subspan(length)) {
            const ConstBytes received = entries.first(length);
            const ConstBytes entry = log_.append(is_leader_ ? ingress_.append(received) : received);
            if (written_ + length > block.size()) written_ = 0;
            std::memcpy(&block[written_], entry.data(), length);
            store(&block[written_],
                  archive::frame_checksum(archive::FrameChecksum::whole_frame, {},
                                          entry.subspan(wire::kDataHeaderLength)));
            written_ += length;
            outcomes_ = cluster::mix_bytes(
                outcomes_, replies_.keep(tally_.apply(entry.subspan(kBareLogHeaders))));
            if (is_leader_) egress_.append(entry);
        }
        store(block.data(), outcomes_);
    }

  private:
    bool is_leader_;
    BareTally tally_;
    BareLogBuffer ingress_;
    BareLogBuffer log_;
    BareLogBuffer egress_;
    BareRetryCopies replies_;
    std::size_t written_ = 0;
    std::uint64_t outcomes_ = 0;
};

/// A client keeps each command, and has a log buffer for ingress and one for egress.
class BareCallerWork {
  public:
    explicit BareCallerWork(platform::Storage& storage) : ingress_(storage), egress_(storage) {}

    void on_command(std::size_t length) {
        command_.resize(length);
        ingress_.append(commands_.keep(command_));
    }
    void on_replies(ConstBytes datagram) { egress_.append(datagram); }

  private:
    std::vector<std::byte> command_;
    BareRetryCopies commands_;
    BareLogBuffer ingress_;
    BareLogBuffer egress_;
};

}  // namespace tern::tools::bench
