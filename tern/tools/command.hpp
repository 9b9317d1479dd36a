#pragma once
// The subcommands of `tern`. Each joins the command line with its options and what it does.

#include "tern/tools/command_line.hpp"

namespace tern::tools {

void add_demo_command(Command& tern);
void add_driver_command(Command& tern);
void add_archive_command(Command& tern);
void add_node_command(Command& tern);
void add_gateway_command(Command& tern);
void add_backup_command(Command& tern);
void add_module_command(Command& tern);
void add_service_command(Command& tern);
void add_stat_command(Command& tern);
void add_ping_command(Command& tern);
void add_pong_command(Command& tern);
void add_publish_command(Command& tern);
void add_subscribe_command(Command& tern);
void add_record_command(Command& tern);
void add_replay_command(Command& tern);
void add_cluster_tool_command(Command& tern);
/// `archive-tool` and `catalog-tool`, which is the same.
void add_archive_tool_commands(Command& tern);
void add_errors_command(Command& tern);
void add_loss_command(Command& tern);
void add_streams_command(Command& tern);
void add_backlog_command(Command& tern);
void add_settings_command(Command& tern);
void add_health_command(Command& tern);
void add_status_command(Command& tern);
void add_admin_command(Command& tern);
void add_certs_command(Command& tern);
void add_kv_command(Command& tern);
void add_counter_command(Command& tern);
void add_handler_commands(Command& tern);
void add_sql_command(Command& tern);
void add_events_command(Command& tern);
void add_relay_command(Command& tern);
void add_metrics_command(Command& tern);
void add_console_command(Command& tern);

}  // namespace tern::tools
