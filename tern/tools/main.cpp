#include "tern/tools/main.hpp"

#include "tern/observe/metrics_service.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/console/console_pages.hpp"
#include "tern/tools/log/log_command.hpp"
#include "tern/tools/manual/manual.hpp"
#include "tern/tools/program.hpp"

namespace tern::tools {

int main(int argc, char** argv, const std::vector<AddCommand>& more, const Build& build) {
    observe::set_own_pages(console::console_pages);
    return run_program(argc, argv, build, [&](Command& tern) {
        add_demo_command(tern);
        add_driver_command(tern);
        add_archive_command(tern);
        add_node_command(tern);
        add_gateway_command(tern);
        add_backup_command(tern);
        add_module_command(tern);
        add_service_command(tern);
        add_ping_command(tern);
        add_pong_command(tern);
        add_publish_command(tern);
        add_subscribe_command(tern);
        add_record_command(tern);
        add_replay_command(tern);
        add_stat_command(tern);
        add_errors_command(tern);
        add_loss_command(tern);
        add_streams_command(tern);
        add_backlog_command(tern);
        add_settings_command(tern);
        add_health_command(tern);
        add_status_command(tern);
        add_admin_command(tern);
        add_certs_command(tern);
        add_handler_commands(tern);
        add_kv_command(tern);
        add_counter_command(tern);
        add_sql_command(tern);
        add_events_command(tern);
        add_relay_command(tern);
        add_metrics_command(tern);
        add_console_command(tern);
        add_log_command(tern);
        add_restore_command(tern);
        add_bucket_command(tern);
        add_store_command(tern);
        add_cluster_tool_command(tern);
        add_archive_tool_commands(tern);
        for (const AddCommand add : more) add(tern);
        add_manual_command(tern, build);
    });
}

}  // namespace tern::tools
