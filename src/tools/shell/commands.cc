#include "tools/shell/commands.h"

#include <algorithm>
#include <array>

#include "common/base/edit_distance.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/sql/statements.h"
#include "tools/shell/session.h"

namespace rqlite::shell {
namespace {

template <bool Settings::* kSetting>
Status show_or_set_switch(Session& session, const std::string& argument) {
  return show_or_set(session, argument, session.settings().*kSetting);
}

constexpr std::array kCommands{
    Command{".at", ".at [now|[before] WRITE|[before] TIME]",
            "Show or set the past state that reads show. Options: --inexact, --noleader",
            show_or_set_at, /*is_relied_on=*/true, /*stops_script=*/true},
    Command{".backup", ".backup FILE", "Write the database to a SQLite file", back_up,
            /*is_relied_on=*/true},
    Command{".bail", ".bail [on|off]", "Show or set whether a script stops at its first error",
            show_or_set_switch<&Settings::bail>, /*is_relied_on=*/true},
    Command{".blobarray", ".blobarray [on|off]", "Show or set output of BLOBs as byte arrays",
            show_or_set_switch<&Settings::blobarray>},
    Command{".boot", ".boot FILE", "Boot a new node from a SQLite file", boot_from,
            /*is_relied_on=*/true},
    Command{".changes", ".changes [on|off]", "Show or set output of the last insert ID",
            show_or_set_switch<&Settings::changes>},
    Command{".consistency", ".consistency [none|weak|linearizable|strong]",
            "Show or set the read consistency of .tables, .indexes and .schema",
            show_or_set_consistency},
    Command{".demote", ".demote NODEID", "Make a voter a non-voting node", demote_node},
    Command{".describe", ".describe [TABLE]",
            "List the columns of a table, or all tables and views", describe_table},
    Command{".dry-run", ".dry-run SQL",
            "Show what the statements on this line would change, and store nothing", dry_run,
            /*is_relied_on=*/true},
    Command{".dump", ".dump FILE [TABLE,TABLE...]", "Write the database, or tables, as SQL text",
            dump_sql, /*is_relied_on=*/true},
    Command{".exit", ".exit [STATUS]", "Leave the shell", nullptr},
    Command{".expvar", ".expvar [KEY]", "Show the counters of the node", show_expvar},
    Command{".extensions", ".extensions", "List the loaded SQLite extensions", show_extensions},
    Command{".forcewrites", ".forcewrites [on|off]",
            "Show or set whether the shell sends every statement as a write",
            show_or_set_switch<&Settings::forcewrites>},
    Command{".headers", ".headers [on|off]", "Show or set output of column names",
            show_or_set_headers},
    Command{".help", ".help [COMMAND|TOPIC|all]", "List the commands, or explain some", show_help},
    Command{".history", ".history [OPTIONS]",
            "List writes, newest first. Options: --table NAME, --user NAME, --since TIME, --until "
            "TIME, --min-rows N, --limit N, --from WRITE, --all, --full, --noleader",
            list_history},
    Command{".import", ".import [OPTIONS] FILE TABLE",
            "Import a CSV file. Options: --dry-run, --separator X, --encoding NAME, --skip N, "
            "--header, --no-header, --columns A,B, --null TEXT, --decimal X, --dates ORDER, "
            "--infer-types",
            import_file, /*is_relied_on=*/true},
    Command{".indexes", ".indexes [TABLE]", "Show the SQL of the indexes", show_indexes},
    Command{".leader", ".leader", "Show the leader of the cluster", show_leader},
    Command{".mode", ".mode [MODE]",
            "Show or set the output mode: box, column, csv, insert [TABLE], json, line, list, "
            "markdown, quote, table or tabs",
            show_or_set_mode},
    Command{".nodes", ".nodes [all]", "Show the voting nodes, or all nodes, of the cluster",
            show_nodes},
    Command{".nullvalue", ".nullvalue [TEXT]", "Show or set the text for NULL", show_or_set_null},
    Command{".once", ".once FILE", "Write the next result to a file", set_output_once,
            /*is_relied_on=*/true},
    Command{".output", ".output [FILE]", "Write results to a file, or to stdout if FILE is omitted",
            set_output, /*is_relied_on=*/true},
    Command{".pager", ".pager [on|off|COMMAND]",
            "Show or set the program for results that do not fit the screen", show_or_set_pager},
    Command{".promote", ".promote NODEID", "Make a non-voting node a voter", promote_node},
    Command{
        ".queue", ".queue [NUMBER|ACTION]",
        "Show the node's write queue, or the outcome of a queued write. Actions for dead "
        "letters: failed [N], resend all, resend [--to] NUMBER [--force], discard [--to] "
        "NUMBER. --node ID selects another node, and --user NAME and --table NAME select letters",
        manage_queue},
    Command{".quit", ".quit", "Leave the shell", nullptr},
    Command{".read", ".read FILE", "Run the statements in a file", read_statements,
            /*is_relied_on=*/true},
    Command{".ready", ".ready", "Show whether the node is ready", check_ready},
    Command{".reap", ".reap", "Remove snapshots that are no longer needed", reap_snapshots},
    Command{".remove", ".remove NODEID", "Remove a node from the cluster", remove_node},
    Command{".restore", ".restore FILE", "Replace the database with a SQLite file, or run SQL text",
            restore_from, /*is_relied_on=*/true},
    Command{".restore-table", ".restore-table FILE TABLE",
            "Replace one table with that of a SQLite file", restore_table, /*is_relied_on=*/true,
            /*stops_script=*/true},
    Command{".schema", ".schema [TABLE]", "Show the SQL of tables, indexes, views and triggers",
            show_schema},
    Command{".separator", ".separator [TEXT]",
            "Show or set the value separator of the csv and list modes, and of .import",
            show_or_set_separator},
    Command{".show", ".show", "Show the settings of the shell", show_settings},
    Command{".snapshot", ".snapshot [N]", "Take a snapshot, leaving N entries in the log",
            take_snapshot},
    Command{".status", ".status [KEY]", "Show the state of the node", show_status},
    Command{".stepdown", ".stepdown [NODEID]", "Transfer leadership to another node, or to NODEID",
            change_leader},
    Command{".sysdump", ".sysdump FILE", "Write diagnostics of all nodes to a file", dump_system},
    Command{".tables", ".tables [PATTERN]", "List the tables. In a pattern, % matches any string",
            show_tables},
    Command{".timer", ".timer [on|off]", "Show or set output of the time that statements take",
            show_or_set_switch<&Settings::timer>},
    Command{
        ".undo", ".undo WRITE[-WRITE]|last [OPTIONS]",
        "Preview the undo of a write, or run it with --confirm. Other options: --skip N, "
        "--whole-rows, --user NAME, --table A,B, --copy A,B, --full, --sql, --inexact, --noleader",
        undo_write, /*is_relied_on=*/true, /*stops_script=*/true},
    Command{".watch", ".watch SQL", "Show the result of a query whenever it changes, until Ctrl-C",
            watch_query},
    Command{".web", ".web", "Open the console of the node in a browser", open_console},
    // Habits from other shells.
    Command{".header", "", "", show_or_set_headers},
    Command{".index", "", "", show_indexes},
    Command{".indices", "", "", show_indexes},
    Command{".table", "", "", show_tables},
    Command{"exit", "", "", nullptr},
    Command{"help", "", "", show_help},
    Command{"quit", "", "", nullptr},
    Command{"\\?", "", "", show_help},
    Command{"\\d", "", "", describe_table},
    Command{"\\di", "", "", show_indexes},
    Command{"\\dt", "", "", show_tables},
    Command{"\\i", "", "", read_statements, /*is_relied_on=*/true},
    Command{"\\o", "", "", set_output, /*is_relied_on=*/true},
    Command{"\\q", "", "", nullptr},
    Command{"\\timing", "", "", show_or_set_switch<&Settings::timer>},
    Command{"\\x", "", "", toggle_lines},
};

// The first word of a line. People end commands with a `;`, too.
std::string_view first_word(std::string_view line) {
  const std::string_view word = line.substr(0, line.find_first_of(" \t"));
  return word.size() < line.size() ? word : word.substr(0, word.find_last_not_of(';') + 1);
}

}  // namespace

std::span<const Command> commands() { return kCommands; }

const Command* find_command(std::string_view line) {
  const std::string_view word = first_word(line);
  for (const Command& each : kCommands) {
    if (equal_ignoring_case(word, each.name)) return &each;
  }
  return nullptr;
}

const Command& listed_as(const Command& command) {
  return command.syntax.empty() ? *std::ranges::find(kCommands, command.run, &Command::run)
                                : *std::ranges::find(kCommands, command.name, &Command::name);
}

Status check_argument(const Command& command, std::string_view argument) {
  constexpr auto kNames =
      std::to_array<std::string_view>({" FILE", " [TABLE]", " [PATTERN]", " [KEY]"});
  const Command& listed = listed_as(command);
  if (listed.syntax.empty()) return {};
  const std::string name(command.name);
  const std::string_view wanted = listed.syntax.substr(listed.name.size());
  // A `;` or a comment is no argument.
  if (wanted.empty() && sql::StatementReader(argument).next()) {
    return invalid(name + " takes no argument");
  }
  const bool wants_name =
      std::ranges::any_of(kNames, [&](std::string_view each) { return wanted.starts_with(each); });
  if (wants_name && trimmed(argument).starts_with("--")) {
    return invalid(name + " has no options. Usage: " + std::string(listed.syntax));
  }
  return {};
}

Result<std::vector<std::string_view>> statements_in_argument(std::string_view text) {
  if (text.find('\0') != std::string_view::npos) return invalid("the statement has a NUL byte");
  RETURN_IF_ERROR(check_utf8(text).with_context("the statement is not UTF-8"));
  return sql::split_statements(trimmed(text));
}

bool is_command(std::string_view line) {
  return line.starts_with('.') || line.starts_with('\\') || find_command(line) != nullptr;
}

bool is_data_command_of_sqlite3(std::string_view line) {
  // From sqlite3's manual.
  constexpr auto kNames = std::to_array<std::string_view>(
      {".archive",  ".backup",  ".bail",   ".cd",        ".clone",  ".connection",
       ".dbconfig", ".dump",    ".excel",  ".exit",      ".import", ".load",
       ".once",     ".open",    ".output", ".parameter", ".quit",   ".read",
       ".recover",  ".restore", ".save",   ".shell",     ".system"});
  const std::string word = to_lower(first_word(line));
  return word.size() > 1 &&
         std::ranges::any_of(kNames, [&](std::string_view each) { return each.starts_with(word); });
}

bool resembles_dry_run(std::string_view line) {
  const std::string word = to_lower(first_word(line));
  return word.find("dry") != std::string::npos || edit_distance(word, ".dry-run") <= 2;
}

Status unknown_command(std::string_view line) {
  const std::string word = to_lower(first_word(line));
  const auto nearest = std::ranges::min_element(
      kCommands, {}, [&](const Command& each) { return edit_distance(word, each.name); });
  std::string text = "unknown command " + word + ". ";
  if (edit_distance(word, nearest->name) <= 2)
    text += "Did you mean " + std::string(nearest->name) + "? ";
  return invalid(text + ".help lists all commands");
}

}  // namespace rqlite::shell
