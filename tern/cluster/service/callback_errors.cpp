#include "tern/cluster/service/callback_errors.hpp"

#include <fmt/format.h>

#include <functional>
#include <string>

namespace tern::cluster {

namespace {

Error with_prefix(const std::string& prefix, const std::exception& error) {
    const std::string text = fmt::format("{}: {}", prefix, error.what());
    const auto* const known = dynamic_cast<const Error*>(&error);
    return known == nullptr ? Error(text) : Error(text, known->code(), known->severity());
}

}  // namespace

Error locate_error(const std::exception& error, const CallbackSite& site,
                   std::int64_t log_position) {
    std::string prefix =
        fmt::format("the service threw in {} at log position {}", site.callback, log_position);
    if (!site.subject.empty()) prefix += fmt::format(" ({} {})", site.subject, site.id);
    return with_prefix(prefix, error);
}

std::string poison_remedy(std::int64_t log_position) {
    return fmt::format(
        "Correct the service, or drop the log from this entry on with `tern restore DIR NEW "
        "--before {}`",
        log_position);
}

AgentTermination resource_termination(const std::exception& error) {
    return {
        fmt::format("{}. This member lacks memory or another resource, and stops so that its state "
                    "cannot diverge. Free the resource or raise its limit, and restart the member",
                    error.what()),
        false};
}

Error recurring_error(const std::exception& error, const CallbackSite& site) {
    return with_prefix(
        fmt::format("the service threw again in {} (this log lists only the first {} positions)",
                    site.callback, CallbackErrorBudget::kMaxPositionsPerText),
        error);
}

bool CallbackErrorBudget::take(const std::exception& error) {
    const std::size_t key = std::hash<std::string_view>{}(error.what());
    if (taken_.size() >= kMaxTexts && !taken_.contains(key)) return true;
    int& taken = taken_[key];
    if (taken == kMaxPositionsPerText) return false;
    ++taken;
    return true;
}

}  // namespace tern::cluster
