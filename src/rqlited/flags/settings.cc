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

// Kubernetes sets these for a service named rqlited.
bool is_of_kubernetes(std::string_view variable) {
  return variable.ends_with("_PORT") || variable.find("_PORT_") != std::string_view::npos ||
         variable.find("_SERVICE_") != std::string_view::npos;
}

// Replaces control characters, to keep the text on one line.
std::string printable(std::string text) {
  for (char& c : text) {
    if (is_ascii_control(c)) c = '?';
  }
  return text;
}

}  // namespace

Result<std::vector<FileSetting>> parse_settings_file(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::vector<FileSetting> settings;
  for (std::size_t number = 1; !text.empty(); number++) {
    std::string_view line = take_until(text, '\n');
    if (line.ends_with('\r')) line.remove_suffix(1);
    line = trimmed(line, kBlanks);
    if (line.empty() || line.front() == '#') continue;
    Result<FileSetting> setting = parse_line(line);
    if (!setting.ok()) return setting.error().with_context(fmt::format("line {}", number));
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
  const Result<std::vector<FileSetting>> settings = parse_settings_file(*text);
  if (!settings.ok()) return settings.error().with_context(path);
  std::map<std::string, std::size_t> lines;
  for (const auto& [line, name, value] : *settings) {
    const std::string place = fmt::format("{}, line {}", path, line);
    const auto fail = [&place](const std::string& why) { return invalid(place + ": " + why); };
    if (name == "config" || name == "version") {
      return fail("-" + name + " works on the command line only");
    }
    if (name.starts_with('-')) return fail("write the flag " + name + " without its dash");
    const auto [first, is_first] = lines.emplace(name, line);
    if (!is_first) return fail(fmt::format("{} is set in line {} already", name, first->second));
    if (std::string wrong = flags.set(name, value, place); !wrong.empty()) return fail(wrong);
  }
  return {};
}

Status apply_environment(Flags& flags, const Environment& environment) {
  for (const std::string& name : flags.names()) {
    if (name == "version") continue;
    const std::string variable = variable_of(name);
    const std::optional<std::string> value = value_of(environment, variable);
    // These two are refused if they are empty, as on the command line. For the other flags that
    // protect a node, earlier releases have let an empty variable count as unset.
    const bool protects = name == "auth-jwt-key-file" || name == "auto-backup-recipient";
    if (!value || (value->empty() && !protects)) continue;
    if (std::string wrong = flags.set(name, *value, variable); !wrong.empty()) {
      return invalid(variable + ": " + wrong);
    }
  }
  return {};
}

std::string settings_path(const Flags& flags, const Options& options,
                          const Environment& environment) {
  if (flags.was_given("config")) return options.config;
  return value_of(environment, variable_of("config")).value_or("");
}

std::vector<std::string> unknown_variables(const Flags& flags, const Environment& environment) {
  const std::vector<std::string> names = flags.names();
  std::vector<std::string> unknown;
  for (const std::string& entry : environment) {
    const std::string variable = entry.substr(0, entry.find('='));
    if (!variable.starts_with(kPrefix) || is_of_kubernetes(variable)) continue;
    const auto sets = [&](const std::string& name) { return variable_of(name) == variable; };
    if (std::none_of(names.begin(), names.end(), sets)) unknown.push_back(printable(variable));
  }
  return unknown;
}

std::vector<std::string> describe_settings(const Flags& flags) {
  std::vector<std::string> texts;
  for (const auto& [name, value, source] : flags.settings()) {
    texts.push_back(printable(fmt::format("{} = {}, from {}", name, value, source)));
  }
  return texts;
}

}  // namespace rqlite::rqlited
