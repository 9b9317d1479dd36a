#pragma once
// Loses chosen messages between members, although their streams are reliable. A real member loses
// one whenever its publication is back-pressured or not connected.

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <tuple>

#include "lab/sim/scenarios/members_stage.hpp"
#include "tern/wire/data_header.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::sim {

class MessageLoss {
  public:
    explicit MessageLoss(Run& run) : run_(run) {
        run_.world().network().set_editor(
            [this](Host from, Host to, std::uint16_t port, std::span<std::byte> datagram) {
                if (port == MembersStage::kConsensusPort) edit(from, to, datagram);
            });
    }
    ~MessageLoss() { run_.world().network().set_editor({}); }
    MessageLoss(const MessageLoss&) = delete;
    MessageLoss& operator=(const MessageLoss&) = delete;

    template <typename... Messages>
    void begin(const MembersStage::Member& from, const MembersStage::Member& to) {
        (lost_.emplace(from.host->index(), to.host->index(), Messages::kId.id), ...);
    }
    template <typename Message>
    void end(const MembersStage::Member& from, const MembersStage::Member& to) {
        lost_.erase({from.host->index(), to.host->index(), Message::kId.id});
    }
    void end_all() { lost_.clear(); }

  private:
    using Host = virtual_world::HostIndex;
    /// Members ignore a message with an unknown template.
    static constexpr std::uint16_t kUnknownTemplate = 29'999;

    void edit(Host from, Host to, std::span<std::byte> datagram) const {
        constexpr auto kHeaderLength = sizeof(wire::DataHeader);
        for (std::size_t offset = 0; offset + kHeaderLength < datagram.size();) {
            const auto frame = load<wire::DataHeader>(&datagram[offset]);
            if (frame.type != wire::kDataFrameType || frame.frame_length <= 0) return;
            const auto message = datagram.subspan(offset + kHeaderLength);
            const auto header = wire::MessageHeader::read(message);
            if (header && (frame.flags & wire::data_flags::kBegin) != 0 &&
                lost_.contains({from, to, header->template_id})) {
                store(&message[offsetof(wire::MessageHeader, template_id)], kUnknownTemplate);
            }
            const auto length = static_cast<std::size_t>(frame.frame_length);
            offset += (length + kHeaderLength - 1) / kHeaderLength * kHeaderLength;
        }
    }

    Run& run_;
    std::set<std::tuple<Host, Host, std::uint16_t>> lost_;
};

}  // namespace tern::sim
