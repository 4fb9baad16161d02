// The command .queue: a node's write queue and its dead letters.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

#include "common/base/json_text.h"
#include "common/base/text.h"
#include "tools/shell/commands.h"
#include "tools/shell/json_document.h"
#include "tools/shell/session.h"
#include "tools/shell/words.h"
#include "tools/terminal/printable.h"

namespace rqlite::shell {
namespace {

constexpr std::uint64_t kLettersListed = 20;
constexpr std::size_t kStatementsListed = 3;  // of each letter, on a terminal

Status queue_usage() {
  return invalid(
      "usage: .queue [NUMBER], .queue failed [N], .queue resend all|[--to] NUMBER [--force], or "
      ".queue discard [--to] NUMBER; each may have --node ID, and the last three --user NAME and "
      "--table NAME");
}

// The queue that a command is about.
struct QueueTarget {
  Session& session;
  std::string node_id = {};  // empty: the host in the prompt
  // These select dead letters, unless they are empty.
  std::string user = {};
  std::string table = {};

  [[nodiscard]] bool has_filter() const { return !user.empty() || !table.empty(); }
  [[nodiscard]] std::string name() const {
    return node_id.empty() ? session.node().host() : "node " + node_id;
  }
};

// Each node has its own queue, so no other host may answer. Returns a response of status 200, or
// of 503 with the counts of an interrupted resend.
Result<curl::Response> ask_queue(const QueueTarget& target, const char* method, std::string rest) {
  Session& session = target.session;
  if (!target.node_id.empty()) rest += "&node=" + percent_encode(target.node_id);
  const bool is_about_letters = rest.starts_with("/failed");
  if (is_about_letters && !target.user.empty()) rest += "&user=" + percent_encode(target.user);
  if (is_about_letters && !target.table.empty()) rest += "&table=" + percent_encode(target.table);
  const std::string& host = session.node().host();
  // A resend takes as long as its letters need. The node ends one that makes no progress.
  const auto limit =
      std::string_view(method) == "POST" ? NodeClient::Limit::kNone : NodeClient::Limit::kTimeout;
  Result<curl::Response> response =
      session.node().send_once({.method = method, .url = "db/queue" + rest}, limit);
  if (!response.ok()) return response.error().with_context("no complete response from " + host);
  if (response->status == 401) {
    return invalid(
        fmt::format("unauthorized: this command needs the {}",
                    is_about_letters ? "permissions query and execute" : "permission execute"));
  }
  if (response->status == 200) return response;
  const Result<JsonDocument> counts = JsonDocument::parse(response->body);
  if (response->status == 503 && counts.ok() && !(*counts)["stored"].is_missing()) return response;
  return refusal(response->status, trimmed(response->body));
}

// Clients choose these strings, so they must neither control a terminal nor forge a line.
std::string escaped_member(JsonView object, std::string_view name) {
  return terminal::printable_line(text_of(object[name]));
}

void append_as_json(Bytes& to, JsonView value) {
  if (const auto text = value.string()) return append_json_string(to, *text);
  if (!value.is_array() && !value.is_object()) {
    to += value.json();
    return;
  }
  to += value.is_array() ? '[' : '{';
  const char* separator = "";
  for (const JsonView each : value.elements())
    append_as_json(to += std::exchange(separator, ", "), each);
  for (const auto& [name, each] : sorted_members(value)) {
    append_json_string(to += std::exchange(separator, ", "), name);
    append_as_json(to += ": ", each);
  }
  to += value.is_array() ? ']' : '}';
}

// The errors of a letter, or of a group of letters.
std::string errors_of(JsonView letter) {
  const std::string other = escaped_member(letter, "other_error");
  return escaped_member(letter, "error") + (other.empty() ? "" : "; also: " + other);
}

std::string letter_text(JsonView letter, std::size_t statements_max) {
  std::string text =
      escaped_member(letter, "sequence_number") + "  " + escaped_member(letter, "time");
  if (!letter["user"].is_missing()) text += "  from " + escaped_member(letter, "user");
  if (escaped_member(letter, "transaction") == "true") text += "  (transaction)";
  if (escaped_member(letter, "may_have_been_stored") == "true") text += "  (may have been stored)";
  if (escaped_member(letter, "depends_on_stored") == "true")
    text += "  (depends on stored statements)";
  text += "\n  error: " + errors_of(letter) + "\n";
  const std::vector<JsonView> statements = letter["statements"].elements();
  for (const JsonView each :
       std::span(statements).first(std::min(statements.size(), statements_max))) {
    Bytes json;
    append_as_json(json, each);
    text += "  " + terminal::printable(json) + "\n";
  }
  if (statements.size() > statements_max) {
    text += fmt::format("  and {} more statements\n", statements.size() - statements_max);
  }
  return text;
}

Status list_dead_letters(const QueueTarget& target, std::string_view argument) {
  Session& session = target.session;
  const std::uint64_t limit = argument.empty() ? kLettersListed : to_number(argument).value_or(0);
  if (limit == 0) return queue_usage();
  // One more shows whether the list is complete.
  const Result<curl::Response> response =
      ask_queue(target, "GET", fmt::format("/failed?limit={}", std::max(limit, limit + 1)));
  if (!response.ok()) return response.error();
  std::string_view lines = trimmed(response->body);
  if (lines.empty())
    session.say(target.name() +
                (target.has_filter() ? " has no such dead letters\n" : " has no dead letters\n"));
  // A script may save the letters before it discards them.
  const std::size_t statements_max =
      session.console().results_are_for_terminal() ? kStatementsListed : SIZE_MAX;
  for (std::uint64_t i = 0; i < limit && !lines.empty(); i++) {
    const Result<JsonDocument> letter = JsonDocument::parse(Bytes(take_until(lines, '\n')));
    if (!letter.ok()) return letter.error();
    session.console().results().write(letter_text(*letter, statements_max));
    lines = trimmed(lines);
  }
  if (!lines.empty()) session.say("There are more. .queue failed N lists the first N.\n");
  return {};
}

// The dead letters to resend or discard.
struct LetterChoice {
  std::uint64_t number = 0;
  bool includes_earlier = false;
  bool is_all = false;
  bool forces = false;

  static std::optional<LetterChoice> parse(std::string_view words) {
    LetterChoice choice;
    std::optional<std::uint64_t> found;
    while (std::optional<std::string> word = take_word(words)) {
      if (word == "--force") {
        choice.forces = true;
        continue;
      }
      if (found) return std::nullopt;
      choice.is_all = word == "all";
      choice.includes_earlier = word == "--to";
      if (choice.includes_earlier) word = take_word(words);
      found = choice.is_all ? UINT64_MAX : to_number(word.value_or(""));
      if (!found) return std::nullopt;
      choice.number = *found;
    }
    return found ? std::optional(choice) : std::nullopt;
  }

  [[nodiscard]] std::string url() const {
    if (is_all) return forces ? "/failed?all&force" : "/failed?all";
    return fmt::format("/failed?{}={}{}", includes_earlier ? "to" : "sequence_number", number,
                       forces ? "&force" : "");
  }

  [[nodiscard]] Status not_found_on(const std::string& host) const {
    return invalid(fmt::format("{} has no dead letter {}{}. Each node has its own", host,
                               includes_earlier ? "up to " : "", number));
  }
};

Status resend_dead_letters(const QueueTarget& target, std::string_view argument) {
  Session& session = target.session;
  const std::optional<LetterChoice> choice = LetterChoice::parse(argument);
  if (!choice) return queue_usage();
  RETURN_IF_ERROR(session.check_may_change_data());
  const Result<JsonDocument> counts = json_in(ask_queue(target, "POST", choice->url()));
  if (!counts.ok()) return counts.error();
  const std::uint64_t stored = count_of((*counts)["stored"]);
  const std::uint64_t failed = count_of((*counts)["failed"]);
  const std::uint64_t skipped = count_of((*counts)["skipped"]);
  const std::string error = escaped_member(*counts, "error");
  const std::string host = choice->is_all && target.node_id.empty() ? "all nodes" : target.name();
  if (!choice->is_all && stored + failed + skipped == 0 && error.empty())
    return choice->not_found_on(host);
  session.say(fmt::format("{}: {} stored, {} failed, {} skipped\n", host, stored, failed, skipped));
  if (!error.empty()) return invalid("the resend was interrupted, so repeat it: " + error);
  if (skipped > 0)
    return invalid(
        "the skipped writes may be stored already, or their clients may have repeated them. Check "
        "them with .queue failed: --force resends those that fit into the queue");
  if (failed > 0) return invalid("writes that failed again remain dead letters: see .queue");
  return {};
}

Status discard_dead_letters(const QueueTarget& target, std::string_view argument) {
  Session& session = target.session;
  const std::optional<LetterChoice> choice = LetterChoice::parse(argument);
  if (!choice || choice->forces || choice->is_all) return queue_usage();
  RETURN_IF_ERROR(session.check_may_change_data());
  const Result<JsonDocument> counts = json_in(ask_queue(target, "DELETE", choice->url()));
  if (!counts.ok()) return counts.error();
  const std::uint64_t removed = count_of((*counts)["removed"]);
  if (removed == 0) return choice->not_found_on(target.name());
  session.say(fmt::format("{}: {} discarded\n", target.name(), removed));
  return {};
}

// One line for each error, table and user among a node's dead letters.
std::string summary_lines(const std::string& node_id, JsonView queue) {
  const std::string start = "  node " + terminal::printable_line(node_id);
  if (!queue["error"].is_missing())
    return start + " does not respond: " + escaped_member(queue, "error") + "\n";
  const std::uint64_t letters = count_of(queue["dead_letters"]);
  if (letters == 0) return "";
  const std::string last = escaped_member(queue, "last_dead_letter");
  std::string text =
      fmt::format("{}: {} in all{}{}\n", start, letters, last.empty() ? "" : ", up to ", last);
  for (const JsonView each : queue["dead_letter_summary"].elements()) {
    const std::string table = escaped_member(each, "table");
    const std::string user = escaped_member(each, "user");
    const std::uint64_t rows = count_of(each["rows"]);
    text += fmt::format("    {} row{}{}{}{}{}: {}\n", rows, rows == 1 ? "" : "s",
                        table.empty() ? "" : " of ", table, user.empty() ? "" : " from ", user,
                        errors_of(each));
  }
  return text;
}

std::string queue_text(JsonView queue) {
  std::string failures;
  for (const JsonView each : queue["last_failures"].elements()) {
    failures += fmt::format("  {}: {}\n", escaped_member(each, "sequence_number"),
                            escaped_member(each, "error"));
  }
  std::string summary = summary_lines(text_of(queue["node"]), queue);
  for (const auto& [id, other] : sorted_members(queue["other_nodes"]))
    summary += summary_lines(id, other);
  NamedValues members = sorted_members(queue);
  std::erase_if(members, [](const auto& each) {
    return is_one_of(each.first,
                     {"last_failures", "dead_letter_summary", "other_nodes", "senders"});
  });
  return key_value_text(members) + (failures.empty() ? "" : "last_failures:\n" + failures) +
         (summary.empty() ? "" : "dead_letter_summary:\n" + summary);
}

Status show_queue_state(const QueueTarget& target, const std::string& number) {
  if (!number.empty() && !to_number(number)) return invalid("invalid sequence number: " + number);
  const Result<JsonDocument> state =
      json_in(ask_queue(target, "GET", number.empty() ? "?all" : "?sequence_number=" + number));
  if (!state.ok()) return state.error();
  target.session.say(number.empty() ? queue_text(*state) : key_value_text(sorted_members(*state)));
  return {};
}

// Moves the options that have a value into `target`, and returns the other words.
Result<std::string> take_queue_options(std::string_view words, QueueTarget& target) {
  std::string others;
  while (const std::optional<std::string> word = take_word(words)) {
    std::string* value = nullptr;
    if (word == "--node") value = &target.node_id;
    if (word == "--user") value = &target.user;
    if (word == "--table") value = &target.table;
    if (value == nullptr) {
      others += as_word(*word) + " ";
      continue;
    }
    if (!value->empty()) return queue_usage();
    *value = take_word(words).value_or("");
    if (value->empty()) return queue_usage();
  }
  return others;
}

// A release before 0.8.0 may ignore the options, and take other letters. Unlike the later ones, it
// accepts an empty filter, which shows its age without the permission for /status.
Status check_release(const QueueTarget& target) {
  if (!target.has_filter() && target.node_id.empty()) return {};
  const Result<curl::Response> response = target.session.node().send_once(
      {.method = "GET", .url = "db/queue/failed?limit=0&user="}, NodeClient::Limit::kTimeout);
  if (!response.ok()) return response.error();
  if (response->status != 200) return {};
  return invalid("--node, --user and --table need release 0.8.0 or a later one on " +
                 target.session.node().host());
}

}  // namespace

Status manage_queue(Session& session, const std::string& argument) {
  QueueTarget target{session};
  const Result<std::string> command = take_queue_options(argument, target);
  if (!command.ok()) return command.error();
  std::string_view rest = *command;
  const std::optional<std::string> verb = take_word(rest);
  if (verb != "failed" && verb != "resend" && verb != "discard") {
    if (target.has_filter()) return queue_usage();
    return show_queue_state(target, std::string(trimmed(*command)));
  }
  Status status = check_release(target);
  if (verb == "discard") return status.ok() ? discard_dead_letters(target, rest) : status;
  if (status.ok()) {
    status = verb == "failed" ? list_dead_letters(target, trimmed(rest))
                              : resend_dead_letters(target, rest);
  }
  // The script may go on to discard the letters.
  if (!status.ok()) session.fail_script();
  return status;
}

}  // namespace rqlite::shell
