// The command .queue: a node's write queue and its dead letters.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "common/base/json_text.h"
#include "common/base/text.h"
#include "tools/shell/commands.h"
#include "tools/shell/json_node.h"
#include "tools/shell/session.h"
#include "tools/shell/words.h"
#include "tools/terminal/printable.h"

namespace rqlite::shell {
namespace {

constexpr std::uint64_t kLettersListed = 20;

Status queue_usage() {
  return invalid(
      "usage: .queue [NUMBER], .queue failed [N], .queue resend [--to] NUMBER [--force], or "
      ".queue discard [--to] NUMBER");
}

// Each node has its own queue, so no other host may answer. Returns a response of status 200, or
// of 503 with the counts of an interrupted resend.
Result<curl::Response> ask_queue(Session& session, const char* method, const std::string& rest) {
  const std::string& host = session.node().host();
  Result<curl::Response> response =
      session.node().send_once({.method = method, .url = "db/queue" + rest});
  if (!response.ok()) return response.error().with_context("no complete response from " + host);
  const bool is_about_letters = rest.starts_with("/failed");
  if (response->status == 401) {
    return invalid(
        fmt::format("unauthorized: this command needs the {}",
                    is_about_letters ? "permissions query and execute" : "permission execute"));
  }
  if (response->status == 404 || response->status == 405) {
    return invalid(fmt::format(
        "{} does not support this command: it needs a newer release of rqlite++", host));
  }
  if (response->status == 200) return response;
  const Result<JsonNode> counts = parse_json(response->body);
  if (response->status == 503 && counts.ok() && counts->find("stored") != nullptr) return response;
  response->body = trimmed(response->body);
  return refusal(*response);
}

Result<JsonNode> queue_object(Session& session, const char* method, const std::string& rest) {
  Result<curl::Response> response = ask_queue(session, method, rest);
  if (!response.ok()) return response.error();
  return parse_json(std::move(response->body));
}

// Clients choose these strings, so they must neither control a terminal nor forge a line.
std::string escaped_member(const JsonNode& object, std::string_view name) {
  return terminal::printable_line(object.text_of(name));
}

void append_as_json(Bytes& to, const JsonNode& value) {
  using enum JsonNode::Kind;
  if (value.kind == kText) return append_json_string(to, value.text);
  if (value.kind != kArray && value.kind != kObject) {
    to += value.kind == kNull ? "null" : value.text;
    return;
  }
  to += value.kind == kArray ? '[' : '{';
  const char* separator = "";
  for (const JsonNode& each : value.items)
    append_as_json(to += std::exchange(separator, ", "), each);
  for (const JsonMember& each : value.members) {
    append_json_string(to += std::exchange(separator, ", "), each.name);
    append_as_json(to += ": ", each.value);
  }
  to += value.kind == kArray ? ']' : '}';
}

std::string letter_text(const JsonNode& letter) {
  std::string text =
      escaped_member(letter, "sequence_number") + "  " + escaped_member(letter, "time");
  if (escaped_member(letter, "transaction") == "true") text += "  (transaction)";
  if (escaped_member(letter, "may_have_been_stored") == "true") text += "  (may have been stored)";
  if (escaped_member(letter, "depends_on_stored") == "true")
    text += "  (depends on stored statements)";
  text += "\n  error: " + escaped_member(letter, "error") + "\n";
  if (const JsonNode* const statements = letter.find("statements")) {
    for (const JsonNode& each : statements->items) {
      Bytes json;
      append_as_json(json, each);
      text += "  " + terminal::printable(json) + "\n";
    }
  }
  return text;
}

Status list_dead_letters(Session& session, std::string_view argument) {
  const std::uint64_t limit = argument.empty() ? kLettersListed : to_number(argument).value_or(0);
  if (limit == 0) return queue_usage();
  // One more shows whether the list is complete.
  const Result<curl::Response> response =
      ask_queue(session, "GET", fmt::format("/failed?limit={}", std::max(limit, limit + 1)));
  if (!response.ok()) return response.error();
  std::string_view lines = trimmed(response->body);
  if (lines.empty()) session.say(session.node().host() + " has no dead letters\n");
  for (std::uint64_t i = 0; i < limit && !lines.empty(); i++) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    const Result<JsonNode> letter = parse_json(Bytes(line));
    if (!letter.ok()) return letter.error();
    session.console().results().write(letter_text(*letter));
    lines = trimmed(lines.substr(line.size()));
  }
  if (!lines.empty()) session.say("There are more. .queue failed N lists the first N.\n");
  return {};
}

// The dead letters to resend or discard.
struct LetterChoice {
  std::uint64_t number = 0;
  bool includes_earlier = false;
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
      choice.includes_earlier = word == "--to";
      if (choice.includes_earlier) word = take_word(words);
      found = to_number(word.value_or(""));
      if (!found) return std::nullopt;
      choice.number = *found;
    }
    return found ? std::optional(choice) : std::nullopt;
  }

  [[nodiscard]] std::string url() const {
    return fmt::format("/failed?{}={}{}", includes_earlier ? "to" : "sequence_number", number,
                       forces ? "&force" : "");
  }

  [[nodiscard]] Status not_found_on(const std::string& host) const {
    return invalid(fmt::format("{} has no dead letter {}{}. Each node has its own", host,
                               includes_earlier ? "up to " : "", number));
  }
};

Status resend_dead_letters(Session& session, std::string_view argument) {
  const std::optional<LetterChoice> choice = LetterChoice::parse(argument);
  if (!choice) return queue_usage();
  RETURN_IF_ERROR(session.check_may_change_data());
  const Result<JsonNode> counts = queue_object(session, "POST", choice->url());
  if (!counts.ok()) return counts.error();
  const std::uint64_t stored = counts->count_of("stored");
  const std::uint64_t failed = counts->count_of("failed");
  const std::uint64_t skipped = counts->count_of("skipped");
  const std::string error = escaped_member(*counts, "error");
  const std::string& host = session.node().host();
  if (stored + failed + skipped == 0 && error.empty()) return choice->not_found_on(host);
  session.say(fmt::format("{}: {} stored, {} failed, {} skipped\n", host, stored, failed, skipped));
  if (!error.empty()) return invalid("the resend was interrupted, so repeat it: " + error);
  if (failed > 0) return invalid("writes that failed again have new numbers: see .queue failed");
  if (skipped > 0)
    return invalid(
        "check the skipped writes with .queue failed: --force resends those that fit into the "
        "queue");
  return {};
}

Status discard_dead_letters(Session& session, std::string_view argument) {
  const std::optional<LetterChoice> choice = LetterChoice::parse(argument);
  if (!choice || choice->forces) return queue_usage();
  RETURN_IF_ERROR(session.check_may_change_data());
  const Result<JsonNode> counts = queue_object(session, "DELETE", choice->url());
  if (!counts.ok()) return counts.error();
  const std::uint64_t removed = counts->count_of("removed");
  if (removed == 0) return choice->not_found_on(session.node().host());
  session.say(fmt::format("{}: {} discarded\n", session.node().host(), removed));
  return {};
}

Status show_queue_state(Session& session, const std::string& number) {
  if (!number.empty() && !to_number(number)) return invalid("invalid sequence number: " + number);
  const Result<JsonNode> state =
      queue_object(session, "GET", number.empty() ? "" : "?sequence_number=" + number);
  if (!state.ok()) return state.error();
  session.say(key_value_text(*state));
  return {};
}

}  // namespace

Status manage_queue(Session& session, const std::string& argument) {
  std::string_view rest = argument;
  const std::optional<std::string> verb = take_word(rest);
  if (verb == "discard") return discard_dead_letters(session, rest);
  if (verb != "failed" && verb != "resend")
    return show_queue_state(session, std::string(trimmed(argument)));
  Status status = verb == "failed" ? list_dead_letters(session, trimmed(rest))
                                   : resend_dead_letters(session, rest);
  // The script may go on to discard the letters.
  if (!status.ok()) session.fail_script();
  return status;
}

}  // namespace rqlite::shell
