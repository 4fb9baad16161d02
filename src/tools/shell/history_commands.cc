// The commands .history, .at and .undo.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/date_time.h"
#include "common/base/duration.h"
#include "common/base/text.h"
#include "tools/shell/commands.h"
#include "tools/shell/history_client.h"
#include "tools/shell/history_text.h"
#include "tools/shell/json_document.h"
#include "tools/shell/session.h"
#include "tools/shell/words.h"
#include "tools/terminal/printable.h"

namespace rqlite::shell {
namespace {

struct HistoryOption {
  std::string_view name;
  std::string_view value = {};      // its name in the usage; empty: the option has none
  std::string_view parameter = {};  // of the request; empty: the option is for the shell
};

constexpr auto kListOptions = std::to_array<HistoryOption>({
    {"--table", "NAME", "table"},
    {"--user", "NAME", "user"},
    {"--since", "TIME", "since"},
    {"--until", "TIME", "until"},
    {"--min-rows", "N", "min_rows"},
    {"--limit", "N", "limit"},
    {"--from", "WRITE", "from"},
    {"--all", "", "all"},
    {"--full"},
    {"--noleader"},
});
constexpr auto kAtOptions = std::to_array<HistoryOption>({{"--inexact"}, {"--noleader"}});
constexpr auto kUndoOptions = std::to_array<HistoryOption>({
    {"--user", "NAME", "user"},
    {"--table", "A,B", "table"},
    {"--copy", "A,B", "copy"},
    {"--inexact", "", "inexact"},
    {"--noleader"},
    {"--full"},
    {"--sql"},
    {"--confirm"},
    {"--skip", "N", "skip"},
    {"--whole-rows", "", "whole_rows"},
});

// The argument of a command. The node checks the values of options.
struct HistoryArguments {
  std::span<const HistoryOption> known;
  std::vector<std::string> words = {};  // that are no options
  std::map<std::string_view, std::string> options = {};

  // Returns false if an option is unknown or repeated, or lacks its value.
  bool parse(std::string_view text) {
    text = trimmed(text, " \t;");
    while (const std::optional<std::string> word = take_word(text)) {
      if (!word->starts_with('-')) {
        words.push_back(*word);
        continue;
      }
      const auto option = std::ranges::find(known, *word, &HistoryOption::name);
      if (option == known.end()) return false;
      std::optional<std::string> value = "";
      if (!option->value.empty()) {
        value = trimmed(text).starts_with("--") ? std::nullopt : take_word(text);
      }
      if (!value || !options.emplace(option->name, *value).second) return false;
    }
    return true;
  }

  [[nodiscard]] bool has(std::string_view name) const { return options.contains(name); }
  [[nodiscard]] std::uint64_t number(std::string_view name) const {
    return has(name) ? to_number(options.at(name)).value_or(0) : 0;
  }

  [[nodiscard]] Status usage(std::string start) const {
    for (const HistoryOption& each : known) {
      start += fmt::format(" [{}{}{}]", each.name, each.value.empty() ? "" : " ", each.value);
    }
    return invalid("usage: " + start);
  }

  [[nodiscard]] HistoryJob job(std::string url) const {
    for (const HistoryOption& each : known) {
      if (each.parameter.empty() || !has(each.name)) continue;
      add_to_query(url,
                   fmt::format("{}={}", each.parameter, percent_encode(options.at(each.name))));
    }
    return {.request = {.url = std::move(url)}, .is_local = has("--noleader")};
  }

  // The line that runs `command` with these arguments.
  [[nodiscard]] std::string line(std::string command) const {
    for (const std::string& word : words) command += " " + as_word(word);
    for (const HistoryOption& each : known) {
      if (!has(each.name)) continue;
      command.append(" ").append(each.name);
      if (!each.value.empty()) command += " " + as_word(options.at(each.name));
    }
    return command;
  }
};

// The body of the response, which must have the member `expected`.
Result<JsonDocument> history_object(Result<curl::Response> response, std::string_view expected) {
  if (!response.ok()) return response.error();
  Result<JsonDocument> object = JsonDocument::parse(std::move(response->body));
  if (object.ok() && !(*object)[expected].is_missing()) return object;
  return Status(Code::kFailed, "unexpected server response");
}

// Beside --copy, only the tables of --table are undone.
bool only_copies(const HistoryArguments& arguments) {
  return arguments.has("--copy") && !arguments.has("--table");
}

// Writes the preview. Returns a sentence that says what the user can do next.
std::string show_preview(Session& session, JsonView preview, HistoryArguments arguments) {
  const std::uint64_t conflicts = count_of(preview["conflict_count"]);
  const bool has_rows = std::ranges::any_of(preview["tables"].elements(), [](JsonView each) {
    return count_of(each["restore"]) + count_of(each["revert"]) + count_of(each["remove"]) > 0;
  });
  const bool is_empty = !has_rows && preview["schema"].elements().empty();
  if (!preview["undone_by"].is_missing()) {
    std::string undone =
        fmt::format("Write {} has undone this before.", text_of(preview["undone_by"]));
    if (is_empty && !arguments.has("--full")) return undone;
    session.console().results().write(undone + "\n");
  }
  session.console().results().write(preview_text(preview, arguments.has("--full")));
  if (is_empty) {
    return conflicts == 0 ? "There is nothing to undo." : "The conflicts leave nothing to undo.";
  }
  arguments.options.erase("--full");
  arguments.options.erase("--skip");
  arguments.options["--confirm"] = "";
  if (conflicts > 0) arguments.options["--skip"] = std::to_string(conflicts);
  if (only_copies(arguments)) return "To make the copy: " + arguments.line(".undo");
  return (conflicts > 0 ? "To undo the rest: " : "To undo it: ") + arguments.line(".undo");
}

Status write_undo_script(Session& session, HistoryJob job) {
  add_to_query(job.request.url, "fmt=sql");
  job.streams_to_terminal = session.console().results_are_for_terminal();
  output::TextSink& out = session.console().results();
  std::string rest;  // a piece may end inside a character, which a terminal would get as escapes
  job.request.on_piece = [&](BytesView piece) {
    const std::size_t end = piece.rfind('\n') + 1;  // 0 if there is none
    if (end > 0) out.write(std::exchange(rest, {}).append(piece.substr(0, end)));
    rest += piece.substr(end);
    return out.wants_more() ? Status() : Status(Code::kFailed, "the script cannot be written");
  };
  RETURN_IF_ERROR(run_job(session.node(), std::move(job)).status());
  out.write(rest);
  return {};
}

Status undo_in_doubt(const Status& why) {
  return {Code::kFailed,
          why.text() +
              ". The undo is stored completely or not at all: check .history before you repeat it"};
}

Status confirm_undo(Session& session, HistoryJob job, const HistoryArguments& arguments) {
  RETURN_IF_ERROR(session.check_may_change_data());
  job.request.method = "POST";
  job.other_permission = "execute";
  job.writes = true;
  Result<curl::Response> response = run_job(session.node(), std::move(job));
  if (!response.ok()) {
    const Status& why = response.error();
    return why.code() == Code::kUnknown ? undo_in_doubt(why) : why;
  }
  if (response->status != 200) {
    const Result<JsonDocument> preview = history_object(response, "conflict_count");
    if (!preview.ok()) return invalid(terminal::printable_line(trimmed(response->body)));
    if (count_of((*preview)["conflict_count"]) <= arguments.number("--skip")) {
      return invalid(
          terminal::printable_line(text_of((*preview)["error"])));  // such as a constraint
    }
    return invalid("the undo has conflicts, so nothing was changed. " +
                   show_preview(session, *preview, arguments));
  }
  const Result<JsonDocument> done = history_object(std::move(response), "restored");
  if (!done.ok()) return undo_in_doubt(done.error());
  session.settings().previewed_last.clear();
  const std::string write = text_of((*done)["write"]);
  if (const auto index = to_number(write)) session.script().client().own_writes().insert(*index);
  if (only_copies(arguments) && !write.empty()) {
    session.console().write_line(
        fmt::format("Copied by write {}. Rows: {}.", write, count_of((*done)["restored"])));
    return {};
  }
  session.console().write_line(
      fmt::format("{}. Rows changed: {}. Conflicts skipped: {}.",
                  write.empty() ? "There was nothing to undo" : "Undone by write " + write,
                  count_of((*done)["restored"]), count_of((*done)["skipped"])));
  return {};
}

// A duration becomes the time so long ago, so that all reads show the same state.
std::string with_fixed_time(const std::string& when) {
  const std::optional<Nanos> ago = parse_long_duration(when);
  if (!ago || when == "0") return when;
  const WallTime time = system_clock().wall_now() - *ago;
  return fmt::format("{}.{:03}", format_time(time, "%F %T"), unix_milliseconds_of(time) % 1000);
}

std::uint64_t index_of_write(std::string_view write) {
  return to_number(write.substr(0, write.find('.'))).value_or(0);
}

// Shows the shell's own last write, and returns its name. With --user, or if the shell has not
// written, that is the newest in the list.
Result<std::string> find_last_write(Session& session, const HistoryArguments& arguments) {
  HistoryArguments filter{kListOptions, {}, arguments.options};
  filter.options.erase("--table");  // it selects a part of the write
  std::set<std::uint64_t> own;
  if (!filter.has("--user")) own = session.script().client().own_writes();
  const bool has_written = !own.empty();
  Result<JsonDocument> page = invalid("not asked yet");
  std::string write;
  // The list leaves out the requests that have changed nothing.
  do {
    HistoryJob job = filter.job("db/history?limit=1");
    if (!filter.has("--user")) add_to_query(job.request.url, "nojobs");
    if (has_written)
      add_to_query(job.request.url,
                   fmt::format("from={}", std::max<std::uint64_t>(*own.rbegin(), 1)));
    page = history_object(run_job(session.node(), std::move(job)), "writes");
    if (!page.ok()) return page.error();
    const std::vector<JsonView> found = (*page)["writes"].elements();
    write = found.empty() ? "" : text_of(found.front()["write"]);
    own.erase(own.upper_bound(index_of_write(write)), own.end());
    own.erase(0);
  } while (!own.empty() && !own.contains(index_of_write(write)));
  // A DELETE that matched no row must not make the shell undo another client's write.
  if (has_written && own.empty()) {
    return invalid("history has no change by this shell: name a write of .history");
  }
  if (write.empty()) return invalid("history has no such write");
  const auto missing = to_number(text_of((*page)["complete_after"]));
  if (missing > index_of_write(write)) {
    return invalid("this history lacks the last writes: ask another member with --noleader");
  }
  std::string& previewed = session.settings().previewed_last;
  if (arguments.has("--confirm") && !previewed.empty() && previewed != write) {
    return invalid(
        fmt::format("the preview showed write {}, but the last one is now {}: name the one to undo",
                    previewed, write));
  }
  if (!arguments.has("--confirm")) previewed = write;
  if (!arguments.has("--sql"))
    session.console().results().write(writes_text(*page, arguments.has("--full")));
  return write;
}

}  // namespace

Status list_history(Session& session, const std::string& argument) {
  HistoryArguments arguments{kListOptions};
  if (!arguments.parse(argument) || !arguments.words.empty()) return arguments.usage(".history");
  HistoryJob job = arguments.job("db/history");
  if (!arguments.has("--limit")) add_to_query(job.request.url, "limit=20");
  const Result<JsonDocument> page =
      history_object(run_job(session.node(), std::move(job)), "writes");
  if (!page.ok()) return page.error();
  if (session.settings().style.mode == output::Mode::kColumn) {
    session.console().write_rows(
        [&](output::TextSink& out) { out.write(writes_text(*page, arguments.has("--full"))); },
        /*may_wrap=*/true);
  } else {
    session.show(WritesTable(*page).result());
  }
  if (!(*page)["complete_after"].is_missing()) {
    session.console().advise(
        fmt::format("this history is complete only after write {}. Another member may have more: "
                    "connect to it, and add --noleader.",
                    text_of((*page)["complete_after"])));
  }
  if ((*page)["next"].is_missing()) return {};
  arguments.options["--from"] = text_of((*page)["next"]);
  session.console().explain("For older writes: " + arguments.line(".history"));
  return {};
}

Status show_or_set_at(Session& session, const std::string& argument) {
  HistoryArguments arguments{kAtOptions};
  const auto usage = [&] { return arguments.usage(".at now, or .at [before] WRITE|TIME"); };
  if (!arguments.parse(argument)) return usage();
  std::optional<PastTarget>& current = session.settings().at;
  std::span<const std::string> words = arguments.words;
  if (words.empty() && arguments.options.empty()) {
    session.console().write_line(current ? current->name : "now");
    return {};
  }
  if (words.size() == 1 && equal_ignoring_case(words.front(), "now")) {
    current.reset();
    return {};
  }
  const bool is_before = !words.empty() && equal_ignoring_case(words.front(), "before");
  // A time may have a space.
  const std::string when =
      with_fixed_time(fmt::format("{}", fmt::join(words.subspan(is_before ? 1 : 0), " ")));
  if (when.empty()) return usage();
  if (session.script().is_in_transaction()) {
    return invalid("a transaction cannot read the past: end it first");
  }
  const std::string_view relation = is_before ? "before" : "at";
  PastTarget target{.name = fmt::format("{} {}", relation, terminal::printable_line(when)),
                    .parameters = fmt::format("{}={}{}", relation, percent_encode(when),
                                              arguments.has("--inexact") ? "&inexact" : ""),
                    .is_local = arguments.has("--noleader")};
  // The node opens the state now, so that the prompt never names one that does not exist.
  RETURN_IF_ERROR(
      results_in(read_past(session.node(), target, {.url = "db/query?q=SELECT%201"}, "query"))
          .status());
  current = std::move(target);
  return {};
}

Status undo_write(Session& session, const std::string& argument) {
  HistoryArguments arguments{kUndoOptions};
  if (!arguments.parse(argument) || arguments.words.size() != 1) {
    return arguments.usage(".undo WRITE[-WRITE]|last");
  }
  if (equal_ignoring_case(arguments.words.front(), "last")) {
    const Result<std::string> last = find_last_write(session, arguments);
    if (!last.ok()) return last.error();
    arguments.words.front() = *last;
  }
  // It becomes part of a path.
  const std::string& write = arguments.words.front();
  if (write.empty() || !is_digit(write.front()) ||
      write.find_first_not_of("0123456789.-") != std::string::npos) {
    return invalid("invalid write '" + write + "'. Examples: 4711, 4711.37, 4711-4720, last");
  }
  if (arguments.has("--sql") && arguments.has("--confirm")) {
    return invalid("give either --sql or --confirm, not both");
  }
  HistoryJob job = arguments.job("db/undo/" + write);
  if (arguments.has("--sql")) return write_undo_script(session, std::move(job));
  if (arguments.has("--confirm")) return confirm_undo(session, std::move(job), arguments);
  const Result<JsonDocument> preview =
      history_object(run_job(session.node(), std::move(job)), "conflict_count");
  if (!preview.ok()) return preview.error();
  session.console().write_line("Nothing was changed. " +
                               show_preview(session, *preview, arguments));
  return {};
}

}  // namespace rqlite::shell
