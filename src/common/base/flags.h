#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/result.h"

namespace rqlite {

// A boolean in Go's syntax, such as true, T or 0.
std::optional<bool> parse_bool(std::string_view text);

// Parses command-line flags: "-name value" or "-name=value", with one dash or two; booleans only
// "-name" or "-name=true". Flags end at the first argument that is not one, or after "--". If a
// flag is repeated, the last value counts.
class Flags {
 public:
  using Duration = std::chrono::nanoseconds;

  // Each declares a flag; `to` holds its default until parse(), and its value after.
  void add(std::string name, bool* to, std::string description);
  void add(std::string name, std::int64_t* to, std::string description);
  void add(std::string name, std::uint64_t* to, std::string description);
  void add(std::string name, Duration* to, std::string description);
  void add(std::string name, std::string* to, std::string description);
  // Declares a flag that users may know but that is not supported (yet): the error has its name and
  // `why`.
  void refuse(std::string name, std::string why);
  // Declares another name for a flag. usage() does not show it.
  void alias(std::string other_name, std::string name);

  enum class Outcome { kOk, kHelp, kError, kRefused };
  struct Parsed {
    Outcome outcome = Outcome::kOk;
    std::string error;              // of kError and kRefused: the text to print
    std::vector<std::string> rest;  // the arguments after the flags
  };
  // `arguments` are those of main(), without the program's name.
  Parsed parse(const std::vector<std::string>& arguments);
  // Sets one flag. `source` tells where the value is from, for settings(). Returns the error;
  // empty: success.
  std::string set(const std::string& name, const std::string& value, std::string source);

  [[nodiscard]] bool was_given(std::string_view name) const;
  // Precondition: the flag is declared.
  [[nodiscard]] const std::string& description(const std::string& name) const {
    return flags_.at(name).description;
  }
  // The flags that were set, ordered by name, each with its last value.
  struct Setting {
    std::string name;
    std::string value;
    std::string source;
  };
  [[nodiscard]] std::vector<Setting> settings() const;
  [[nodiscard]] std::vector<std::string> names() const;
  // One entry for each flag, in order of name. It has two lines, or one for a boolean with a name
  // of one letter. `is_wanted`, if given, selects flags by name.
  [[nodiscard]] std::string usage(
      const std::function<bool(std::string_view)>& is_wanted = {}) const;

 private:
  using Target =
      std::variant<bool*, std::int64_t*, std::uint64_t*, Duration*, std::string*, std::monostate>;
  struct Flag {
    Target target;
    std::string description;
    std::string default_text;  // empty: the zero value, which usage() does not show
    bool given = false;
    std::string value = {};  // as given
    std::string source = {};
  };

  void declare(std::string name, Target target, std::string description, std::string default_text);
  Flag* find(const std::string& name);
  static std::string set(Flag& flag, const std::string& name, const std::string& value,
                         std::string source);

  std::map<std::string, Flag, std::less<>> flags_;
  std::map<std::string, std::string> aliases_;  // to the name that usage() shows
};

}  // namespace rqlite
