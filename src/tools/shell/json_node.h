#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::shell {

struct JsonMember;

// A JSON value that keeps its numbers as they were written: 64-bit integers and all digits of
// floating-point numbers survive. For small documents such as the state of a node.
struct JsonNode {
  enum class Kind : std::uint8_t { kNull, kNumber, kBoolean, kText, kArray, kObject };
  Kind kind = Kind::kNull;
  std::string text;                 // of numbers and booleans: as in the JSON
  std::vector<JsonNode> items;      // of an array
  std::vector<JsonMember> members;  // of an object, ordered by name

  // The member of an object with this name; nullptr if there is none.
  [[nodiscard]] const JsonNode* find(std::string_view name) const;
  // The same for a path such as "store.raft".
  [[nodiscard]] const JsonNode* find_path(std::string_view path) const;

  // The value of a member; empty or 0 if there is none.
  [[nodiscard]] std::string text_of(std::string_view name) const;
  [[nodiscard]] std::uint64_t count_of(std::string_view name) const;
  [[nodiscard]] std::span<const JsonNode> items_of(std::string_view name) const;
};

struct JsonMember {
  std::string name;
  JsonNode value;
};

// kInvalid, with the reason, if `json` is not JSON.
Result<JsonNode> parse_json(Bytes json);

// An object as lines for people: "name: value", nested objects with two more spaces of indentation,
// arrays on one line: "[a b]", and objects in them as "map[name:value]". Nulls are left out.
std::string key_value_text(const JsonNode& object);

}  // namespace rqlite::shell
