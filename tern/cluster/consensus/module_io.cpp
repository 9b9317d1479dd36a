#include "tern/cluster/consensus/module_io.hpp"

#include <utility>

namespace tern::cluster {
namespace {

constexpr std::int32_t kFilePageSize = 4096;

/// A wrong list of members is refused before any file is created.
ConsensusModuleContext validated(ConsensusModuleContext context) {
    context.validate();
    auto members = parse_cluster_members(context.cluster_members);
    (void)find_own_member(members, context.member_id, context.member_endpoints);
    if (!context.authorisation_service)
        context.authorisation_service = make_default_authorisation();
    return context;
}

}  // namespace

ModuleIo::ModuleIo(ConsensusModuleContext context, platform::Platform host)
    : ctx(validated(std::move(context))),
      platform(host),
      files(ctx, host, kFilePageSize, parse_cluster_members(ctx.cluster_members).size() > 1) {
    errors.set_handlers([this](const std::exception& error) { files.record(error); },
                        ctx.error_handler);
    for (const auto& notice : files.recording_log().notices()) errors.event(notice);
    for (const auto& damage : files.damage()) errors.event(damage, Severity::error);
}

}  // namespace tern::cluster
