#pragma once
// `tern log`: prints the entries of a member's log.

namespace tern::tools {

class Command;

void add_log_command(Command& tern);
void add_restore_command(Command& tern);
void add_store_command(Command& tern);
void add_bucket_command(Command& tern);

}  // namespace tern::tools
