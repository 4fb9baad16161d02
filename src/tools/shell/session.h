#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/curl/client.h"
#include "tools/output/results.h"
#include "tools/output/write_behind_sink.h"
#include "tools/shell/console.h"
#include "tools/shell/node_client.h"
#include "tools/shell/script_client.h"
#include "tools/shell/script_runner.h"
#include "tools/shell/settings.h"

namespace rqlite::shell {

// Runs statements and commands, and writes what comes of them. commands.h has the commands, which
// use the functions below.
//
// Threads: any may call interrupt().
class Session final : private ScriptRunner::Listener {
 public:
  // Returns up to this many bytes of what follows a text.
  using Peek = std::function<std::string(std::size_t)>;

  // Both must outlive *this.
  Session(NodeClient& node, Console& console) : node_(node), console_(console) {}

  // Runs a command, or else statements. Returns false if it is a word to leave, or if the script
  // has stopped.
  bool run(std::string_view text, const Place& place = {}, const Peek& peek = {});
  // The same for a part of a file that a command reads: an interrupt ends them all.
  bool run_part(std::string_view text, const Place& place, const Peek& peek);
  // In place of these, for text that ScriptReader finds ambiguous. Stops a script.
  bool refuse_ambiguous(const Place& place);

  // Ends the command that is running. One that handles interrupts is first asked to end by itself.
  void interrupt();

  // Whether any statement or command failed so far.
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  // The status that the shell must exit with, even without -e; 0: none.
  [[nodiscard]] int exit_status() const {
    return exit_status_ == 0 && script_.has_lost_transaction() ? 1 : exit_status_;
  }

  // For commands.

  Settings& settings() { return settings_; }
  Console& console() { return console_; }
  NodeClient& node() { return node_; }
  ScriptRunner& script() { return script_; }

  // Call before a command that writes through other requests than those of statements. Fails, and
  // stops the script, inside a transaction, while `.at` is set, or after a failure that the script
  // must not pass.
  Status check_may_change_data();
  // The same for a command that overwrites a file, which may be inside a transaction.
  Status check_may_write_file();
  // The current command has failed, so a script stops before its next change.
  void fail_script();
  // Makes a script end with status 1, because of a failure that rqlite would not have had.
  void fail_at_exit() {
    if (!place_.is_typed) exit_status_ = 1;
  }
  // Writes out the results that go to a file. An error is a failure of the script.
  void flush_results();

  // Writes what a command has to say. Says nothing if another host has answered, as scripts expect.
  void say(std::string_view text);

  // Sends a request whose URL is a path such as "nodes". Returns the response if its status is 2xx.
  Result<curl::Response> request(curl::Request request);
  // The same, but returns the response whatever its status, except 401.
  Result<curl::Response> request_any(curl::Request request,
                                     NodeClient::Limit limit = NodeClient::Limit::kTimeout);

  // Sends a request with one statement for the command's own use, and returns its result. The error
  // of the statement follows `failure`, such as "the table cannot be created: ". While `.at` is
  // set, it must be a query, and reads the past.
  Result<output::SqlResponse> ask(curl::Request request, const std::string& failure);
  // The same for the query `sql`, linearizable.
  Result<output::SqlResponse> query(const std::string& sql, const std::string& failure = "");
  // Writes the result of the query `sql`, with the chosen consistency.
  Status run_query(std::string_view sql);

  // Writes a result as that of a statement.
  void show_result(const output::SqlResult& result) { on_result(result, place_); }
  // Writes rows as the settings say, until the user interrupts it.
  void show(const output::SqlResult& table, output::Part part = {});

  // Whether the user wants the command to end. The command has to call handle_interrupts() before.
  [[nodiscard]] bool is_interrupted() const { return is_interrupted_; }
  void handle_interrupts() { handles_interrupts_ = true; }

  void set_failed() { fail(place_); }

  // How many files `.read` is reading: one may name others.
  [[nodiscard]] int& files_open() { return files_open_; }

 private:
  // Returns false if the command is a word to leave.
  bool run_command(std::string_view line);
  void run_statements(std::string_view text, const Peek& peek);
  void on_result(const output::SqlResult& result, const Place& place) override;
  output::RowStream::OnRows taker_of_rows() override;
  void on_error(const Status& error, const Place& place) override;
  void on_rest_of_line_skipped(const Place& place) override;
  // Writes out `first_rows_`. Returns whether there were any.
  bool end_first_rows();
  void report_incomplete_result(const std::string& why, const Place& place);
  void report(const Status& status) {
    if (!status.ok()) on_error(status, place_);
  }
  void locate(const Place& place, std::string_view error);
  void fail(const Place& place);

  NodeClient& node_;
  Console& console_;
  Settings settings_;
  std::string host_at_start_;  // of the current command
  ScriptRunner script_{node_, settings_, *this};
  Place place_;  // of what runs
  bool has_failed_ = false;
  // Has the first rows of the result that is arriving, if there were any.
  std::optional<output::WriteBehindSink> first_rows_;
  std::uint64_t groups_ = 0;  // see Place
  int exit_status_ = 0;
  int files_open_ = 0;
  std::atomic<bool> is_interrupted_{false};
  std::atomic<bool> handles_interrupts_{false};
};

}  // namespace rqlite::shell
