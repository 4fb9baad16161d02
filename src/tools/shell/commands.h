#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/status.h"

namespace rqlite::shell {

class Session;

// A word at the start of a line that is not SQL.
struct Command {
  std::string_view name;
  std::string_view syntax;  // empty: .help does not list it
  std::string_view description;
  // `argument` is everything after the blank that follows the name. The session writes an error.
  // Null: leaves the shell.
  Status (*run)(Session& session, const std::string& argument);
  bool is_relied_on = false;  // later statements may destroy rows if it fails
  bool stops_script = false;  // if it fails, even later reads would show other data than meant
};

// All commands, ordered by name.
std::span<const Command> commands();

// The command at the start of `line`, in any case; nullptr if there is none of this name.
const Command* find_command(std::string_view line);
// The command that `command` is another name for, or else itself.
const Command& listed_as(const Command& command);
// Refuses an argument that the command would ignore, and an option that it would take for a name.
Status check_argument(const Command& command, std::string_view argument);
// Splits an argument that is SQL. The statements refer to `text`.
Result<std::vector<std::string_view>> statements_in_argument(std::string_view text);
// Whether the line is a command, perhaps an unknown one, and not SQL.
bool is_command(std::string_view line);
// Whether sqlite3 would skip this line between two statements.
inline bool is_hash_comment(std::string_view line) { return line.starts_with('#'); }
// Whether sqlite3, which also takes the beginning of a name, would run it as a command on which
// later statements may rely.
bool is_data_command_of_sqlite3(std::string_view line);
// Whether an unknown command may be a misspelled .dry-run, whose author expects no changes.
bool resembles_dry_run(std::string_view line);
// The error for an unknown command, with the nearest known one.
Status unknown_command(std::string_view line);

// In settings_commands.cc.
Status show_or_set(Session& session, const std::string& argument, bool& value);
Status show_or_set_consistency(Session& session, const std::string& argument);
Status show_or_set_headers(Session& session, const std::string& argument);
Status show_or_set_mode(Session& session, const std::string& argument);
Status show_or_set_null(Session& session, const std::string& argument);
Status show_or_set_pager(Session& session, const std::string& argument);
Status show_or_set_separator(Session& session, const std::string& argument);
Status set_output(Session& session, const std::string& argument);
Status set_output_once(Session& session, const std::string& argument);
Status toggle_lines(Session& session, const std::string& argument);
Status show_settings(Session& session, const std::string& argument);

// In help_command.cc.
Status show_help(Session& session, const std::string& argument);

// In node_commands.cc.
Status show_expvar(Session& session, const std::string& argument);
Status show_extensions(Session& session, const std::string& argument);
Status show_indexes(Session& session, const std::string& argument);
Status show_leader(Session& session, const std::string& argument);
Status show_nodes(Session& session, const std::string& argument);
Status show_schema(Session& session, const std::string& argument);
Status show_status(Session& session, const std::string& argument);
Status show_tables(Session& session, const std::string& argument);
Status describe_table(Session& session, const std::string& argument);
Status check_ready(Session& session, const std::string& argument);
Status reap_snapshots(Session& session, const std::string& argument);
Status remove_node(Session& session, const std::string& argument);
Status promote_node(Session& session, const std::string& argument);
Status demote_node(Session& session, const std::string& argument);
Status take_snapshot(Session& session, const std::string& argument);
Status change_leader(Session& session, const std::string& argument);

// In backup_commands.cc.
Status back_up(Session& session, const std::string& argument);
Status dump_sql(Session& session, const std::string& argument);
Status dump_system(Session& session, const std::string& argument);

// In file_commands.cc.
Status boot_from(Session& session, const std::string& argument);
Status read_statements(Session& session, const std::string& argument);
Status restore_from(Session& session, const std::string& argument);

// In restore_table_command.cc.
Status restore_table(Session& session, const std::string& argument);

// In dry_run_command.cc.
Status dry_run(Session& session, const std::string& argument);

// In watch_command.cc.
Status watch_query(Session& session, const std::string& argument);

// In web_command.cc.
Status open_console(Session& session, const std::string& argument);

// In history_commands.cc.
Status list_history(Session& session, const std::string& argument);
Status show_or_set_at(Session& session, const std::string& argument);
Status undo_write(Session& session, const std::string& argument);

// In queue_command.cc.
Status manage_queue(Session& session, const std::string& argument);

// In import_command.cc.
Status import_file(Session& session, const std::string& argument);

}  // namespace rqlite::shell
