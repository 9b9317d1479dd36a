#pragma once
// Which cluster member each observed directory belongs to, and what its streams are used for. An
// archive or a driver belongs to a member if that member is the only one on the driver.
//
// Thread safety: none.

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "tern/observe/component_files.hpp"
#include "tern/tools/console/stream_purpose.hpp"

namespace tern::tools::console {

struct MemberKey {
    std::int32_t cluster_id = 0;
    std::int32_t member_id = 0;
    auto operator<=>(const MemberKey&) const = default;
};

class Ownership {
  public:
    Ownership() = default;
    explicit Ownership(std::span<const observe::ComponentFiles> components);

    [[nodiscard]] std::optional<MemberKey> member_of(const std::string& directory) const;
    [[nodiscard]] std::string_view purpose_of(const std::string& driver_directory,
                                              std::int32_t stream_id,
                                              std::string_view channel) const;

  private:
    std::map<std::string, std::set<MemberKey>> members_;  // by cluster or driver directory
    std::map<std::string, std::string> drivers_;          // by archive or service directory
    std::map<std::string, StreamPurposes> purposes_;      // by driver directory
};

}  // namespace tern::tools::console
