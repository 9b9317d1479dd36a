#pragma once
// The client sessions of a service container, and their response publications (CST-5.5, CST-5.8).
//
// Thread safety: none; the container's thread.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/client/call_batch.hpp"
#include "tern/cluster/service/clustered_service.hpp"
#include "tern/cluster/service/response_backlog.hpp"

namespace tern::cluster {

/// Thrown by ContainerSession::offer, which has already logged it. Only the leader sends, so
/// answer() returns kAnswerTooLong instead: otherwise the leader alone would leave the callback
/// unfinished.
class AnswerTooLong : public Error {
  public:
    using Error::Error;
};
inline constexpr std::int64_t kAnswerTooLong = -100;

/// What sessions need of their container.
class SessionHost {
  public:
    /// Of an answer.
    struct Stamp {
        std::int64_t leadership_term_id;
        std::int64_t cluster_time;
        std::int64_t unconfirmed = 0;  ///< as in OutcomeLedger
    };

    virtual ~SessionHost() = default;
    /// Throws Error when the current callback may not send.
    virtual void check_may_send() const = 0;
    /// Whether clients hear this member. Throws as check_may_send().
    [[nodiscard]] virtual bool is_answering() const = 0;
    [[nodiscard]] virtual Stamp stamp() const = 0;
    /// It is null unless the current entry can still be undone.
    [[nodiscard]] HeldEffects* held_effects() const noexcept { return held_effects_; }
    /// Waits until the module has the request.
    virtual bool request_close(std::int64_t session_id) = 0;
    [[nodiscard]] virtual ResponseBacklog& backlog() = 0;
    /// The publication is new, or has been written to.
    virtual void on_written(const client::Publication& publication) noexcept = 0;
    /// Counts and logs.
    virtual void report(const std::exception& error) noexcept = 0;

  protected:
    HeldEffects* held_effects_ = nullptr;
};

class ContainerSession final : public ClientSession {
  public:
    /// While it exists, the session collects consecutive replies to calls in `batch`. Any other
    /// message, or a close, sends them first. The session may be null.
    class BatchedReplies {
      public:
        BatchedReplies(ContainerSession* session, Cluster& cluster, CallBatch& batch) noexcept;
        ~BatchedReplies();  ///< does not send
        BatchedReplies(const BatchedReplies&) = delete;
        BatchedReplies& operator=(const BatchedReplies&) = delete;

        /// Returns false if the message must be sent by itself.
        [[nodiscard]] bool add(std::span<const ConstBytes> parts);
        void send();

      private:
        ContainerSession* session_;
        Cluster& cluster_;
        CallBatch& batch_;
    };

    ContainerSession(SessionHost& host, std::int64_t id, std::int32_t response_stream_id,
                     std::string_view response_channel, ConstBytes encoded_principal);

    [[nodiscard]] std::int64_t id() const override { return id_; }
    [[nodiscard]] std::int32_t response_stream_id() const override { return response_stream_id_; }
    [[nodiscard]] std::string_view response_channel() const override { return response_channel_; }
    [[nodiscard]] ConstBytes encoded_principal() const override { return as_bytes(principal_); }
    void swap_principal(std::string& principal) noexcept override { principal_.swap(principal); }
    [[nodiscard]] bool is_closing() const override;
    std::int64_t offer(ConstBytes message) override;
    std::int64_t offer(std::span<const ConstBytes> parts) override;
    bool close() override;

    /// Begins to add the response publication, if there is none.
    void begin_connect(client::Aeron& aeron);
    /// True once the publication is there or has been refused (which is reported).
    [[nodiscard]] bool is_connect_complete(client::Aeron& aeron);
    void disconnect(client::Aeron& aeron) noexcept;
    void clear_closing() noexcept { is_closing_ = false; }
    /// If the client has no room for the next message, it is queued instead of refused.
    void queue_next_offer() noexcept { may_queue_ = true; }

  private:
    std::int64_t send(std::span<const ConstBytes> parts);
    /// Returns the negative result that send() would have for a lack of room or of a client, or 0.
    [[nodiscard]] std::int64_t obstacle();

    SessionHost& host_;
    std::int64_t id_;
    std::int32_t response_stream_id_;
    std::string response_channel_;
    std::string principal_;
    std::int64_t publication_id_ = kNullValue;  // while it is being added
    std::unique_ptr<client::Publication> publication_;
    std::vector<ConstBytes> parts_;  // scratch
    BatchedReplies* batched_ = nullptr;
    bool is_closing_ = false;
    bool may_queue_ = false;
    bool has_backlog_ = false;
};

/// In ascending order of ids, which is the same on every member.
using SessionMap = std::map<std::int64_t, std::unique_ptr<ContainerSession>>;

}  // namespace tern::cluster
