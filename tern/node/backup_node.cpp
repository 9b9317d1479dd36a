#include "tern/node/backup_node.hpp"

#include <utility>

#include "tern/driver/configuration.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::node {

BackupNodeContext BackupNodeContext::from_properties(const Properties& properties,
                                                     platform::Platform platform) {
    BackupNodeContext context{.driver = driver::driver_context_from(properties, platform),
                              .archive = archive::ArchiveContext::from_properties(properties),
                              .backup = cluster::BackupContext::from_properties(properties)};
    read_credentials(context.backup.credentials, properties, platform.storage);
    context.driver.spies_simulate_connection = true;  // as upstream
    return context;
}

std::unique_ptr<BackupNode> BackupNode::launch(BackupNodeContext context,
                                               platform::Platform platform) {
    context.backup.validate();
    // What was started before a failure is closed by the destructor.
    std::unique_ptr<BackupNode> node(new BackupNode);
    node->on_end_ = std::move(context.on_end);
    const ErrorHandler& on_error = context.error_handler;
    auto place = context.archive.threads.place("aeron-cl-bu", platform::kNoCpu);
    if (!context.archive.error_handler) context.archive.error_handler = on_error;
    context.archive.error_handler =
        [node = node.get(), next = context.archive.error_handler](const std::exception& error) {
            if (is_curable(error)) node->is_failure_curable_ = true;
            if (next) next(error);
        };
    if (!context.backup.error_handler) context.backup.error_handler = on_error;
    context.archive.frame_checksums = context.archive.frame_checksums.value_or(true);
    context.backup.archive_directory = context.archive.archive_directory;
    context.backup.segment_length = context.archive.segment_file_length;
    node->both_ = ArchivingDriver::launch(
        {.driver = std::move(context.driver),
         .archive = std::move(context.archive),
         .on_end = [node = node.get()] { node->fail("the archive has failed"); }},
        platform);
    context.backup.aeron_directory = node->driver().aeron_directory();
    std::function<void()> idle = std::move(context.idle);
    if (!idle) idle = [both = node->both_.get()] { both->invoke(); };
    if (node->is_invoked()) context.backup.close_idle = std::move(idle);
    const std::string idle_strategy = context.backup.idle_strategy;
    node->backup_ = std::make_unique<cluster::ClusterBackup>(std::move(context.backup), platform);
    // All else has gone through the backup's own handler; this one ends it.
    const auto on_end = [node = node.get()](const std::exception& error) {
        if (is_curable(error)) node->is_failure_curable_ = true;
        node->fail(error.what());
    };
    if (node->is_invoked()) {
        node->invoker_ = std::make_unique<platform::AgentInvoker>(*node->backup_, on_end);
        node->invoker_->start();
    } else {
        node->runner_ = std::make_unique<platform::AgentRunner>(
            *node->backup_, platform::make_idle_strategy(idle_strategy), on_end);
        node->runner_->start(std::move(place));
    }
    return node;
}

BackupNode::~BackupNode() { close(); }

int BackupNode::invoke() {
    const int work = both_->invoke();
    return work + (invoker_ ? invoker_->invoke() : 0);
}

void BackupNode::fail(const std::string& reason) {
    {
        const std::lock_guard lock(failure_mutex_);
        if (!failure_.empty()) return;
        failure_ = reason;
    }
    if (on_end_) on_end_();
}

std::string BackupNode::failure() const {
    const std::lock_guard lock(failure_mutex_);
    return failure_;
}

void BackupNode::close() {
    if (runner_) runner_->close();
    if (invoker_) invoker_->close();
    if (both_) both_->close();
}

}  // namespace tern::node
