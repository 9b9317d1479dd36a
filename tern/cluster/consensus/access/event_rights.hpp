// Which callers may read events, and acknowledge them for a consumer (SEC-12). These are a member's
// own settings, so a leader must write its decision into the log.
//
// Thread safety: the module's thread.
#pragma once

#include <map>
#include <set>
#include <string>

#include "tern/cluster/consensus/access/callers.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"

namespace tern::cluster {

/// The questions are about a principal's name. They do not apply to a trusted sender that acts as
/// itself.
class EventRights {
  public:
    /// Both outlive it. Throws ConfigurationError.
    EventRights(const ConsensusModuleContext& context, const Callers& callers);

    /// From then on, nobody has a right by default. A users file or an authenticator does the same.
    void on_certificates() noexcept { is_authenticated_ = true; }

    [[nodiscard]] bool restricts_reading() const noexcept;
    [[nodiscard]] bool may_read(std::string_view name) const;
    [[nodiscard]] bool has_owner(std::string_view consumer) const;
    [[nodiscard]] bool may_acknowledge(std::string_view name, std::string_view consumer) const;

  private:
    using Names = std::set<std::string, std::less<>>;

    /// Returns nothing for a name that is in neither the peers file nor the users file.
    [[nodiscard]] std::optional<PeerRole> role_of(std::string_view name) const;
    [[nodiscard]] bool is_operator(std::string_view name) const;

    const ConsensusModuleContext& context_;
    const Callers& callers_;
    bool is_authenticated_;
    Names readers_;
    std::map<std::string, Names, std::less<>> owners_;  // by consumer
};

}  // namespace tern::cluster
