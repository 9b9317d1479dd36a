// The IPC stream on which a consensus module passes confirmed queries to its service container
// (chapter 55 QRY-4). It is created for the first reader.
#pragma once

#include "tern/cluster/client/read_messages.hpp"
#include "tern/cluster/template_ids.hpp"

namespace tern::cluster {

/// Its terms are the shortest that take the longest query.
inline constexpr std::string_view kReadStreamChannel = "aeron:ipc?alias=queries|term-length=1m";

/// From a container, before it acknowledges its start.
struct InterfacesNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kInterfacesNotice};
    std::int32_t service_id = -1;
    std::uint8_t has_calls = 0;
    std::uint8_t has_reads = 0;
    std::uint8_t has_store = 0;

    static constexpr void fields(auto& m, auto& visit) {
        visit("serviceId", m.service_id);
        visit("hasCalls", m.has_calls);
        visit("hasReads", m.has_reads);
        visit("hasStore", m.has_store, std::uint16_t{1});  // Tern 1.1 omits it.
    }
};

/// From the module, on the control stream. It makes that service subscribe.
struct ReadStreamNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kReadStreamNotice};
    std::int32_t service_id = -1;
    std::int32_t stream_id = 0;
    std::int32_t session_id = 0;

    static constexpr void fields(auto& m, auto& visit) {
        visit("serviceId", m.service_id);
        visit("streamId", m.stream_id);
        visit("sessionId", m.session_id);
    }
};

/// Begins each message of the stream. A ReaderOpened or a ReadRequest follows, or nothing if the
/// reader has left.
struct ReadStreamHeader {
    static constexpr std::int64_t kAllReaders = -1;
    std::int64_t reader_id = kAllReaders;
    std::int64_t read_index = 0;
};

/// The cluster time for the queries that follow.
struct ReadStreamTime {
    static constexpr std::int64_t kId = -2;
    ReadStreamHeader header{.reader_id = kId};
    std::int64_t time = 0;
};

struct ReaderOpened {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kReaderOpened};
    std::int64_t correlation_id = -1;
    std::int32_t response_stream_id = 0;
    std::uint8_t is_trusted = 0;
    std::string_view response_channel{};
    ConstBytes encoded_principal{};

    static constexpr void fields(auto& m, auto& visit) {
        visit("correlationId", m.correlation_id);
        visit("responseStreamId", m.response_stream_id);
        visit("isTrusted", m.is_trusted);
        visit.data("responseChannel", m.response_channel);
        visit.data("encodedPrincipal", m.encoded_principal);
    }
};

}  // namespace tern::cluster
