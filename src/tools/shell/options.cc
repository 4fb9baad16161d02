#include "tools/shell/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <utility>

#include "common/base/duration.h"
#include "common/base/text.h"
#include "storage/sqlite/text/grammar.h"
#include "tools/shell/commands.h"
#include "tools/shell/words.h"

namespace rqlite::shell {
namespace {

struct Option {
  char letter;  // 0: none
  std::string_view name;
  std::string_view default_text;  // that usage() shows; empty: none
  std::string_view description;
  bool Options::* flag = nullptr;  // that it switches; null: it takes a value
};

constexpr std::array<Option, 16> kOptions{{
    {'h', "help", "", "display help information", &Options::wants_help},
    {'a', "alternatives", "", "comma-separated list of 'host:port' pairs to use as fallback"},
    {'s', "scheme", "http", "protocol scheme (http or https)"},
    {'H', "host", "127.0.0.1", "rqlited host address"},
    {'p', "port", "4001", "rqlited host port"},
    {'P', "prefix", "/", "rqlited HTTP URL prefix; ends with a slash"},
    {'i', "insecure", "false", "do not verify rqlited HTTPS certificate", &Options::insecure},
    {'c', "ca-cert", "", "path to trusted X.509 root CA certificate"},
    {'d', "client-cert", "", "path to client X.509 certificate for mTLS"},
    {'k', "client-key", "", "path to client X.509 key for mTLS"},
    {'u', "user", "",
     "set basic auth credentials in form username:password. Other users of this machine can read "
     "it; the environment variable RQLITE_USER is safer"},
    {'v', "version", "", "display CLI version", &Options::wants_version},
    {'t', "http-timeout", "30s",
     "how long a node may be silent, such as 90 or 1m30s; 0 for no limit"},
    {0, "command", "",
     "run a statement or a dot-command and exit, printing only results. Can be repeated"},
    {'e', "exit-on-error", "false",
     "exit with status 1 also after an error in what was typed on a terminal. Errors do not end "
     "the session",
     &Options::exit_on_error},
    {0, "bail", "false", "stop a script at its first error, and exit with status 1",
     &Options::bail},
}};

Status parse_switch(const std::string& value, bool& to) {
  if (value != "true" && value != "false") {
    return invalid("`" + value + "' couldn't converted to a bool");
  }
  to = value == "true";
  return {};
}

Status parse_port(const std::string& value, std::string& to) {
  const bool is_number =
      !value.empty() && value.find_first_not_of("0123456789") == std::string::npos;
  if (!is_number) return invalid("`" + value + "' couldn't converted to an uint");
  const std::optional<std::uint64_t> port = to_number(value);
  if (!port || *port > std::numeric_limits<std::uint16_t>::max()) return invalid("value overflow");
  to = std::to_string(*port);
  return {};
}

// A plain number stands for seconds.
Status parse_timeout(const std::string& value, std::chrono::nanoseconds& to) {
  const std::optional<std::uint64_t> seconds = to_number(value);
  const auto parsed = parse_duration(seconds ? value + "s" : value);
  if (!parsed) return invalid("time: invalid duration \"" + value + "\"");
  to = std::max(*parsed, std::chrono::nanoseconds(0));
  return {};
}

class Parser {
 public:
  Parser(const std::vector<std::string>& arguments,
         const std::function<bool(const std::string& path)>& file_exists)
      : arguments_(arguments), file_exists_(file_exists) {}

  Result<Options> parse() {
    bool is_after_options = false;
    for (; next_ < arguments_.size(); next_++) {
      const std::string& argument = arguments_[next_];
      const bool is_comment = argument.starts_with("-- ") || argument.starts_with("--\n");
      if (is_after_options || is_comment || !argument.starts_with('-') || argument == "-") {
        RETURN_IF_ERROR(add_command(argument));
      } else if (argument == "--") {
        is_after_options = true;
      } else if (argument.starts_with("--")) {
        RETURN_IF_ERROR(parse_long(argument));
      } else {
        RETURN_IF_ERROR(parse_letters(argument));
      }
    }
    return std::move(options_);
  }

 private:
  Status add_command(const std::string& argument) {
    if (trimmed(argument).empty()) return {};  // such as an unset variable in quotes
    if (find_command(trimmed(argument)) == nullptr &&
        sqlite::Grammar().fit_of(argument) == sqlite::Grammar::Fit::kNothing) {
      return {Code::kFailed, "the argument '" + argument +
                                 "' is neither SQL nor a command. -H and -p name the node, and "
                                 "'.read FILE' runs a file"};
    }
    options_.commands.push_back(argument);
    options_.bail = true;
    return {};
  }

  Status parse_long(const std::string& argument) {
    const std::size_t equals = argument.find('=');
    const std::string name = argument.substr(2, equals - 2);
    const auto option = std::ranges::find(kOptions, name, &Option::name);
    if (option == kOptions.end()) return invalid("undefined option --" + name);
    std::optional<std::string> value;
    if (equals != std::string::npos) value = argument.substr(equals + 1);
    return set(*option, std::move(value));
  }

  Status parse_letters(const std::string& argument) {
    for (std::size_t at = 1; at < argument.size(); at++) {
      const auto option = std::ranges::find(kOptions, argument[at], &Option::letter);
      if (option == kOptions.end()) {
        return invalid(fmt::format("undefined option -{}", argument[at]));
      }
      const bool has_equals = at + 1 < argument.size() && argument[at + 1] == '=';
      std::optional<std::string> value;
      if (has_equals) {
        value = argument.substr(at + 2);
      } else if (option->flag == nullptr && at + 1 < argument.size()) {
        value = argument.substr(at + 1);
      }
      const bool is_last = option->flag == nullptr || has_equals;
      RETURN_IF_ERROR(set(*option, std::move(value)));
      if (is_last) break;
    }
    return {};
  }

  // `value` is the attached one. Otherwise it is the next argument, unless that is an option.
  Status set(const Option& option, std::optional<std::string> value) {
    if (option.flag != nullptr) {
      if (!value && next_ + 1 < arguments_.size() && arguments_[next_ + 1] == "true") next_++;
      return parse_switch(value.value_or("true"), options_.*option.flag);
    }
    if (!value && next_ + 1 < arguments_.size() && !arguments_[next_ + 1].starts_with('-')) {
      value = arguments_[++next_];
    }
    return set_value(option, value.value_or(""));
  }

  Status set_value(const Option& option, const std::string& value) {
    switch (option.letter) {
      case 'a':
        options_.alternatives = split_list(value);
        break;
      case 's':
        options_.scheme = value;
        options_.has_address = true;
        break;
      case 'H':
        options_.host = value;
        options_.has_address = true;
        break;
      case 'p':
        options_.has_address = true;
        return parse_port(value, options_.port);
      case 'P':
        options_.prefix = value;
        break;
      case 'c':
        if (is_command(value)) {
          options_.commands.push_back(value);
        } else {
          options_.ca_cert = value;
        }
        break;
      case 'd':
        options_.client_cert = value;
        break;
      case 'k':
        options_.client_key = value;
        break;
      case 'u':
        options_.user = value;
        break;
      case 't':
        return parse_timeout(value, options_.timeout);
      default:
        options_.commands.push_back(value);
    }
    return {};
  }

  [[nodiscard]] bool is_command(const std::string& value) const {
    const bool has_blank = value.find_first_of(" \t\r\n") != std::string::npos;
    const bool is_sql = has_blank || sqlite::Grammar().fit_of(value) == sqlite::Grammar::Fit::kAll;
    return (is_sql || find_command(value) != nullptr) && !file_exists_(value);
  }

  const std::vector<std::string>& arguments_;
  const std::function<bool(const std::string& path)>& file_exists_;
  std::size_t next_ = 0;
  Options options_;
};

// The scheme before the first colon, in lower case; empty if the text has none.
std::string scheme_of(std::string_view url) {
  const std::size_t colon = url.find(':');
  if (colon == std::string_view::npos) return {};
  const std::string scheme = to_lower(url.substr(0, colon));
  if (scheme.empty() || scheme.front() < 'a' || scheme.front() > 'z') return {};
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyz0123456789+-.";
  return scheme.find_first_not_of(kAllowed) == std::string::npos ? scheme : "";
}

}  // namespace

Result<Options> parse_options(const std::vector<std::string>& arguments,
                              const std::function<bool(const std::string& path)>& file_exists) {
  return Parser(arguments, file_exists).parse();
}

std::string usage() {
  std::string text = "Options:\n";
  for (const Option& each : kOptions) {
    text += "\n  ";
    if (each.letter != 0) text += fmt::format("-{}, ", each.letter);
    text += fmt::format("--{}", each.name);
    if (!each.default_text.empty()) text += fmt::format("[={}]", each.default_text);
    text += fmt::format("\n      {}\n", each.description);
  }
  return text + R"(
Other arguments are SQL or dot-commands, and run as with --bail --command.

Examples:
  rqlite -H db.example.com
  rqlite '.mode csv' 'SELECT * FROM orders' > orders.csv
  rqlite --bail < migration.sql
)";
}

Status apply_host_variable(const std::string& value, Options& options) {
  const auto malformed = [&](const std::string& why) {
    return invalid("parse \"" + value + "\": " + why);
  };
  const std::string scheme = scheme_of(value);
  if (!scheme.empty() && scheme != "http" && scheme != "https") {
    return invalid("unsupported protocol " + scheme);
  }
  std::string_view rest = value;
  if (!scheme.empty()) rest.remove_prefix(scheme.size() + 1);
  if (!rest.starts_with("//")) {
    if (value.starts_with(':')) return malformed("missing protocol scheme");
    const std::string_view first_part = rest.substr(0, rest.find('/'));
    if (scheme.empty() && first_part.find(':') != std::string_view::npos) {
      return malformed("first path segment in URL cannot contain colon");
    }
    return invalid("RQLITE_HOST does not contain a hostname");
  }
  rest = rest.substr(2, rest.find_first_of("/?#", 2) - 2);
  rest.remove_prefix(rest.rfind('@') + 1);  // 0 if there is none
  const std::size_t colon = rest.find(':', rest.starts_with('[') ? rest.find(']') : 0);
  const std::string_view host = trimmed(rest.substr(0, colon), "[]");
  if (host.empty()) return invalid("RQLITE_HOST does not contain a hostname");
  if (colon != std::string_view::npos && colon + 1 < rest.size()) {
    const std::string port(rest.substr(colon + 1));
    if (port.find_first_not_of("0123456789") != std::string::npos) {
      return malformed("invalid port \":" + port + "\" after host");
    }
    options.port = port;
  }
  options.host = host;
  if (!scheme.empty()) options.scheme = scheme;
  return {};
}

std::string address_of(const Options& options) {
  const std::string host(trimmed(options.host, "[]"));
  const bool is_ipv6 = host.find(':') != std::string::npos;
  return (is_ipv6 ? "[" + host + "]:" : host + ":") + options.port;
}

}  // namespace rqlite::shell
