#pragma once
// The table of cluster-wide operations behind `tern cluster-tool` and `tern admin`.

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tern/cluster/control/request.hpp"

namespace tern::tools {

struct ClusterOperation {
    std::string_view name;
    std::string_view summary;
    std::vector<const char*> arguments;
    /// Most operations have one step.
    std::vector<cluster::Operation> steps;
    int timeout_s = 60;  ///< for each step

    /// Returns one request for each step. Throws ConfigurationError.
    [[nodiscard]] std::vector<cluster::ControlRequest> requests(
        std::span<const std::string> given) const;
};

[[nodiscard]] std::span<const ClusterOperation> cluster_operations();
/// Returns null if there is none of that name.
[[nodiscard]] const ClusterOperation* find_operation(std::string_view name);

/// Says what has changed and what to do next, and adds it to `json`. Throws Unconfirmed if a part
/// of the work remains.
[[nodiscard]] std::string describe_result(const cluster::ControlRequest& request,
                                          const std::string& answer, nlohmann::ordered_json& json);
/// A member list in the form that a start command takes.
[[nodiscard]] std::string members_option(const std::string& member_list);

/// Shows a reason for waiting once it has lasted for a second.
class WaitingNotice {
  public:
    explicit WaitingNotice(std::function<void(const std::string&)> print)
        : print_(std::move(print)) {}
    void update(const std::string& reason, std::int64_t now_ns);

  private:
    std::function<void(const std::string&)> print_;
    std::string reason_;
    std::int64_t show_ns_ = INT64_MAX;
};

}  // namespace tern::tools
