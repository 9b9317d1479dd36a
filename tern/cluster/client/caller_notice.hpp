// What a client says about itself behind its connect request, where Aeron and earlier releases
// ignore it. Spec: chapter 22 SEC-11.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "tern/cluster/client/session_refusal.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/channel_uri.hpp"
#include "tern/wire/cluster_messages.hpp"

namespace tern::cluster {

struct CallerNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kCallerNotice};
    /// The client needs its name, and has a certificate that mode `accept` leaves unused.
    std::uint8_t offers_certificate = 0;
    std::uint8_t has_principal = 0;
    ConstBytes principal{};  ///< the caller for whom a gateway opens the session

    /// Returns the default if there is none. `request` was decoded from `message`.
    [[nodiscard]] static CallerNotice behind(const auto& request, ConstBytes message) {
        const std::size_t end = std::min(message.size(), wire::encoded_length(request));
        return wire::decode<CallerNotice>(message.subspan(end)).value_or(CallerNotice{});
    }
    void append_to(std::vector<std::byte>& request) const {
        if (offers_certificate == 0 && has_principal == 0) return;
        const std::size_t end = request.size();
        request.resize(end + wire::encoded_length(*this));
        static_cast<void>(wire::encode(Bytes(request).subspan(end), *this));
    }

    static constexpr void fields(auto& m, auto& visit) {
        visit("offersCertificate", m.offers_certificate);
        visit("hasPrincipal", m.has_principal);
        visit.data("principal", m.principal);
    }
};

[[nodiscard]] inline std::string sealed_channel(std::string_view channel) {
    return wire::ChannelUri::parse(channel)
        .put(wire::uri_key::kTransportSecurity, "true")
        .to_string();
}

}  // namespace tern::cluster
