#pragma once

#include <simdjson.h>

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite {

// Returns the value of an environment variable; nullopt if it is not set.
using Environment = std::function<std::optional<std::string>(const std::string& name)>;

// The environment of this process, which must not change while this is in use.
Environment process_environment();

// Returns `text` with $NAME and ${NAME} replaced by the variables' values; variables that are not
// set are empty. A name is letters, digits and underscores, or a single digit or one of `*#$@!?-`.
// A `$` before anything else, or at the end, stays; there is no way to write one before a name.
std::string expand_environment(std::string_view text, const Environment& environment);

// A JSON object with settings. Names match in any case, the last of equal names counts, and null
// counts as absent. Not thread-safe: it notes which names it is asked for.
class ConfigObject {
 public:
  // Empty text and null are objects without members.
  static Result<ConfigObject> parse(BytesView json);

  // Each sets `to` if the member exists, and fails if it has another type.
  Status read(std::string_view name, std::string& to) const;
  Status read(std::string_view name, bool& to) const;
  Status read(std::string_view name, std::int64_t& to) const;
  Status read(std::string_view name, double& to) const;
  Status read(std::string_view name, std::vector<std::string>& to) const;
  // Reads a setting whose absence turns a protection off. Fails if it is empty, which is what a
  // template makes of an unset variable.
  Status read_protection(std::string_view name, std::string& to) const;

  // Whether the member exists.
  [[nodiscard]] bool has(std::string_view name) const { return find(name).has_value(); }

  // A nested object; one without members if it is absent.
  [[nodiscard]] Result<ConfigObject> object(std::string_view name) const;
  // A list of objects; empty if it is absent.
  [[nodiscard]] Result<std::vector<ConfigObject>> objects(std::string_view name) const;

  // Makes these names known without reading them.
  void allow(std::initializer_list<std::string_view> names) const;
  // Fails with a line for each member that is repeated, or that nobody has asked for and is no
  // comment, also in the objects that object() has returned. Call it after all settings are read.
  Status check_keys() const;

 private:
  // What the reader has asked an object for.
  struct Asked {
    std::vector<std::string> names;
    std::vector<std::pair<std::string, ConfigObject>> objects;
  };

  ConfigObject() = default;
  ConfigObject(std::shared_ptr<simdjson::dom::parser> parser, simdjson::dom::object object)
      : parser_(std::move(parser)), object_(object), asked_(std::make_shared<Asked>()) {}
  [[nodiscard]] std::optional<simdjson::dom::element> find(std::string_view name) const;

  std::shared_ptr<simdjson::dom::parser> parser_;  // owns what the object refers to
  std::optional<simdjson::dom::object> object_;
  std::shared_ptr<Asked> asked_;  // shared by copies; null without `object_`
};

}  // namespace rqlite
