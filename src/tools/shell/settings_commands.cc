#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "tools/shell/commands.h"
#include "tools/shell/session.h"
#include "tools/shell/words.h"

namespace rqlite::shell {
namespace {

std::string_view on_or_off(bool value) { return value ? "on" : "off"; }

std::string in_quotes(const std::string& text) { return "\"" + text + "\""; }

}  // namespace

Status show_or_set(Session& session, const std::string& argument, bool& value) {
  if (argument.empty()) {
    session.console().write_line(on_or_off(value));
  } else if (argument == "on" || argument == "off") {
    value = argument == "on";
  } else {
    return invalid("invalid option '" + argument + "'. Use 'on' or 'off' (default)");
  }
  return {};
}

Status show_or_set_headers(Session& session, const std::string& argument) {
  return show_or_set(session, argument, session.settings().style.has_header);
}

Status show_or_set_consistency(Session& session, const std::string& argument) {
  constexpr std::array<std::string_view, 4> kLevels{"none", "weak", "linearizable", "strong"};
  std::string& level = session.settings().consistency;
  if (argument.empty()) {
    session.console().write_line(level);
  } else if (std::ranges::find(kLevels, argument) != kLevels.end()) {
    level = argument;
  } else {
    return invalid("invalid consistency '" + argument +
                   "'. Use 'none', 'weak', 'linearizable', or 'strong'");
  }
  return {};
}

Status show_or_set_mode(Session& session, const std::string& argument) {
  output::TableStyle& style = session.settings().style;
  if (argument.empty()) {
    session.console().write_line(name_of(style.mode));
    return {};
  }
  const std::size_t blank = argument.find(' ');
  const std::optional<output::Mode> mode = output::mode_named(argument.substr(0, blank));
  const bool has_table = blank != std::string::npos && blank + 1 < argument.size();
  if (!mode || (blank != std::string::npos && !(mode == output::Mode::kInsert && has_table))) {
    session.console().explain(fmt::format("All modes: {}", fmt::join(output::mode_names(), ", ")));
    return invalid("invalid mode '" + argument + "'. Use 'column', 'csv', 'json', or 'line'");
  }
  style.mode = *mode;
  style.separator.clear();
  if (mode == output::Mode::kInsert)
    style.insert_table = has_table ? argument.substr(blank + 1) : "table";
  return {};
}

Status toggle_lines(Session& session, const std::string& argument) {
  output::Mode& mode = session.settings().style.mode;
  bool has_lines = mode != output::Mode::kLine;
  if (!argument.empty()) RETURN_IF_ERROR(show_or_set(session, argument, has_lines));
  mode = has_lines ? output::Mode::kLine : output::Mode::kColumn;
  return {};
}

Status show_or_set_null(Session& session, const std::string& argument) {
  std::optional<std::string>& null = session.settings().style.null;
  if (argument.empty()) {
    session.console().write_line(null ? in_quotes(*null) : "that of the mode");
  } else {
    null = single_name(argument);
  }
  return {};
}

Status show_or_set_separator(Session& session, const std::string& argument) {
  std::string& separator = session.settings().style.separator;
  if (argument.empty()) {
    session.console().write_line(separator.empty() ? "that of the mode" : in_quotes(separator));
  } else {
    std::string_view rest = argument;
    if (take_word(rest) && take_word(rest)) {
      return invalid("there is no separator for rows. Put a separator with spaces in quotes");
    }
    separator = single_name(argument);
    if (separator == "\\t" || separator == "tab") separator = "\t";
  }
  return {};
}

Status show_or_set_pager(Session& session, const std::string& argument) {
  Console& console = session.console();
  if (argument.empty()) {
    console.write_line(console.pager().empty() ? "off" : console.pager());
  } else if (argument == "on") {
    console.set_pager(terminal::Pager::usual_command());
    if (console.pager().empty()) return invalid("there is no pager: install less, or set PAGER");
  } else {
    console.set_pager(argument == "off" ? "" : argument);
  }
  return {};
}

Status set_output(Session& session, const std::string& argument) {
  const std::string file = single_name(argument);
  const bool is_file = !file.empty() && file != "stdout";
  if (file.starts_with('|') || file.starts_with("--")) {
    return invalid("options and pipes are not supported here. For such a file name, begin with ./");
  }
  session.flush_results();
  if (is_file) {
    RETURN_IF_ERROR(session.check_may_write_file());
    RETURN_IF_ERROR(session.console().turn_results_to(file));
  } else {
    session.console().turn_results_back();
  }
  session.settings().output = is_file ? file : "stdout";
  session.settings().output_lines = 0;
  return {};
}

Status set_output_once(Session& session, const std::string& argument) {
  if (argument.empty()) return invalid("please specify an output file for the next result");
  RETURN_IF_ERROR(set_output(session, argument));
  session.settings().output_lines = 2;  // this one and the next
  return {};
}

Status show_settings(Session& session, const std::string& /*argument*/) {
  const Settings& settings = session.settings();
  session.console().write(fmt::format(
      "  blobarray: {}\n  changes: {}\n  consistency: {}\n  forcewrites: {}\n  mode: {}\n"
      "  output: {}\n  timer: {}\n",
      on_or_off(settings.blobarray), on_or_off(settings.changes), settings.consistency,
      on_or_off(settings.forcewrites), name_of(settings.style.mode), settings.output,
      on_or_off(settings.timer)));
  // Scripts know the lines above, so the others come only if they are set.
  if (settings.at) session.console().write("  reading: " + settings.at->name + "\n");
  if (settings.bail) session.console().write("  bail: on\n");
  if (!settings.style.has_header) session.console().write("  headers: off\n");
  if (settings.style.null) {
    session.console().write("  nullvalue: " + in_quotes(*settings.style.null) + "\n");
  }
  if (!settings.style.separator.empty()) {
    session.console().write("  separator: " + in_quotes(settings.style.separator) + "\n");
  }
  return {};
}

}  // namespace rqlite::shell
