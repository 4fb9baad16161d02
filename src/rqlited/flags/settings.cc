#include "rqlited/flags/settings.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/mistakes.h"
#include "common/json/unknown_key.h"
#include "rqlited/flags/protective.h"

namespace rqlite::rqlited {
namespace {

constexpr std::string_view kBlanks = " \t";

bool is_blank(char c) { return kBlanks.find(c) != std::string_view::npos; }

// Parses a quoted value at the beginning of `text`, and removes it.
Result<std::string> take_quoted(std::string_view& text) {
  const char quote = text.front();
  std::string value;
  for (std::size_t at = 1; at < text.size(); at++) {
    char c = text[at];
    if (c == quote) {
      text.remove_prefix(at + 1);
      return value;
    }
    if (c == '\\' && quote == '"') {
      at++;
      if (at == text.size() || (text[at] != '"' && text[at] != '\\')) {
        return invalid("in double quotes, a backslash stands only before \" and \\");
      }
      c = text[at];
    }
    value += c;
  }
  return invalid(fmt::format("the closing {} is missing", quote));
}

// Parses an unquoted value. It ends at a comment: a # after a blank.
std::string take_plain(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); at++) {
    if (text[at] == '#' && (at == 0 || is_blank(text[at - 1]))) text = text.substr(0, at);
  }
  return std::string(trimmed(text, kBlanks));
}

Result<std::string> parse_value(std::string_view text) {
  if (text.empty() || (text.front() != '"' && text.front() != '\'')) return take_plain(text);
  Result<std::string> value = take_quoted(text);
  if (!value.ok()) return value;
  if (text.empty() || (is_blank(text.front()) && take_plain(text).empty())) return value;
  return invalid("text follows the closing quote");
}

Result<FileSetting> parse_line(std::string_view line) {
  const auto is_control = [](char c) { return is_ascii_control(c) && c != '\t'; };
  if (std::any_of(line.begin(), line.end(), is_control)) {
    return invalid("there is a control character; is this a text file in UTF-8?");
  }
  const std::size_t equals = line.find('=');
  const std::string_view name = trimmed(line.substr(0, equals), kBlanks);
  if (equals == std::string_view::npos) {
    return invalid(fmt::format("\"{}\" has no value: write it as {} = value", name, name));
  }
  if (name.empty()) return invalid("the name before = is missing");
  Result<std::string> value = parse_value(trimmed(line.substr(equals + 1), kBlanks));
  if (!value.ok()) return value.error();
  return FileSetting{0, std::string(name), std::move(*value)};
}

constexpr std::string_view kPrefix = "RQLITED_";

std::optional<std::string> value_of(const Environment& environment, const std::string& name) {
  for (const std::string& entry : environment) {
    if (entry.size() > name.size() && entry[name.size()] == '=' && entry.starts_with(name)) {
      return entry.substr(name.size() + 1);
    }
  }
  return std::nullopt;
}

// Kubernetes sets variables for each service whose name begins with rqlited, such as
// RQLITED_SERVICE_HOST, RQLITED_PORT=tcp://10.0.0.1:4001 and RQLITED_READ_PORT_4001_TCP_ADDR.
bool is_of_kubernetes(std::string_view variable, std::string_view value) {
  if (variable.ends_with("_SERVICE_HOST") || variable.contains("_SERVICE_PORT")) return true;
  if (variable.ends_with("_PORT") && value.contains("://")) return true;
  constexpr std::string_view kPort = "_PORT_";
  return std::ranges::any_of(std::string_view("123456789"), [&](char digit) {
    return variable.contains(std::string(kPort) + digit);
  });
}

// These flags end the program before it starts a node.
bool is_action(std::string_view flag) { return flag == "check" || flag == "version"; }

// Replaces control characters, to keep the text on one line.
std::string printable(std::string text) {
  for (char& c : text) {
    if (is_ascii_control(c)) c = '?';
  }
  return text;
}

// The mistake, if any, in a variable that sets no flag. `known` are those that do.
Status check_other_variable(const Flags& flags, const std::vector<std::string>& known,
                            const std::string& variable, std::string_view value) {
  // Other programs use this prefix, so it is a slip only where a protection would be missing.
  constexpr std::string_view kShortPrefix = "RQLITE_";
  for (const std::string_view flag : kProtectiveFlags) {
    const std::string meant = variable_of(std::string(flag));
    if (variable == std::string(kShortPrefix) + meant.substr(kPrefix.size()) && flag != "config" &&
        !flags.was_given(flag)) {
      return invalid(fmt::format("{} sets no flag: rename it to {}, or unset it", variable, meant));
    }
  }
  // Scripts use these two to choose the program.
  const bool is_of_scripts = variable == "RQLITED_PATH" || variable == "RQLITED_VERSION";
  if (!starts_ignoring_case(variable, kPrefix) || is_of_scripts ||
      is_of_kubernetes(variable, value)) {
    return {};
  }
  return invalid(fmt::format("{} sets no flag: correct or unset it; the closest known one is {}",
                             printable(variable), closest_name(variable, known)));
}

Status set_from_file(Flags& flags, const FileSetting& setting, const std::string& place,
                     std::map<std::string, std::size_t>& lines) {
  const auto& [line, name, value] = setting;
  if (name == "config" || is_action(name)) {
    return invalid("-" + name + " works on the command line only");
  }
  if (name.starts_with('-')) return invalid("write the flag " + name + " without its dash");
  const auto [first, is_first] = lines.emplace(name, line);
  if (!is_first) return invalid(fmt::format("{} is set in line {} already", name, first->second));
  std::string wrong = flags.set(name, value, place);
  return wrong.empty() ? Status() : invalid(std::move(wrong));
}

}  // namespace

std::vector<FileSetting> parse_settings_file(std::string_view text, Mistakes& mistakes) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::vector<FileSetting> settings;
  for (std::size_t number = 1; !text.empty(); number++) {
    std::string_view line = take_until(text, '\n');
    if (line.ends_with('\r')) line.remove_suffix(1);
    line = trimmed(line, kBlanks);
    if (line.empty() || line.front() == '#') continue;
    Result<FileSetting> setting = parse_line(line);
    if (!mistakes.add(fmt::format("line {}", number), setting.status())) continue;
    setting->line = number;
    settings.push_back(std::move(*setting));
  }
  return settings;
}

Environment own_environment() {
  Environment environment;
  for (char** entry = environ; *entry != nullptr; entry++) environment.emplace_back(*entry);
  return environment;
}

std::string variable_of(const std::string& flag) {
  std::string variable(kPrefix);
  for (const char c : flag) variable += c == '-' ? '_' : to_upper(c);
  return variable;
}

Status apply_file(Flags& flags, const std::string& path) {
  if (path.empty()) return {};
  // The size of a pipe is unknown, so nothing would be read.
  const Result<FileSystem::Kind> kind = posix_file_system().kind(path);
  if (kind.ok() && *kind != FileSystem::Kind::kFile && *kind != FileSystem::Kind::kNothing) {
    return invalid("failed to read configuration file: " + path + " is not a regular file");
  }
  const Result<Bytes> text = read_text_file(posix_file_system(), path);
  if (!text.ok()) return text.error().with_context("failed to read configuration file");
  Mistakes syntax;
  const std::vector<FileSetting> settings = parse_settings_file(*text, syntax);
  Mistakes mistakes;
  mistakes.add(path, syntax.status());
  std::map<std::string, std::size_t> lines;
  for (const FileSetting& setting : settings) {
    const std::string place = fmt::format("{}, line {}", path, setting.line);
    mistakes.add(place, set_from_file(flags, setting, place, lines));
  }
  return mistakes.status();
}

Status apply_environment(Flags& flags, const Environment& environment) {
  Mistakes mistakes;
  std::vector<std::string> known;
  for (const std::string& name : flags.names()) {
    if (is_action(name)) continue;
    const std::string& variable = known.emplace_back(variable_of(name));
    const std::optional<std::string> value = value_of(environment, variable);
    if (!value) continue;
    if (!value->empty()) {
      const std::string wrong = flags.set(name, *value, variable);
      if (!wrong.empty()) mistakes.add(variable, invalid(wrong));
    } else if (is_protective(name) && !flags.was_given(name)) {
      mistakes.add(invalid(fmt::format(
          "{} must not be empty: unset it to run this node without -{}", variable, name)));
    }
  }
  for (std::string_view entry : environment) {
    const std::string variable(take_until(entry, '='));
    if (std::ranges::contains(known, variable)) continue;
    mistakes.add(check_other_variable(flags, known, variable, entry));
  }
  return mistakes.status();
}

std::string settings_path(const Flags& flags, const Options& options,
                          const Environment& environment) {
  if (flags.was_given("config")) return options.config;
  return value_of(environment, variable_of("config")).value_or("");
}

std::vector<std::string> describe_settings(const Flags& flags) {
  std::vector<std::string> texts;
  for (const auto& [name, value, source] : flags.settings()) {
    texts.push_back(printable(fmt::format("{} = {}, from {}", name, value, source)));
  }
  return texts;
}

}  // namespace rqlite::rqlited
