#include "tools/shell/json_node.h"

#include <simdjson.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "common/json/json.h"

namespace rqlite::shell {
namespace {

namespace ondemand = simdjson::ondemand;

JsonNode node_of(ondemand::value value) {
  JsonNode node;
  const ondemand::json_type type = value.type();
  switch (type) {
    case ondemand::json_type::array:
      node.kind = JsonNode::Kind::kArray;
      for (auto item : value.get_array()) node.items.push_back(node_of(item.value()));
      break;
    case ondemand::json_type::object:
      node.kind = JsonNode::Kind::kObject;
      for (auto field : value.get_object()) {
        std::string name(std::string_view(field.unescaped_key()));
        node.members.push_back({std::move(name), node_of(field.value())});
      }
      std::ranges::sort(node.members, {}, &JsonMember::name);
      break;
    case ondemand::json_type::string:
      node.kind = JsonNode::Kind::kText;
      node.text = std::string_view(value.get_string());
      break;
    case ondemand::json_type::number:
      node.kind = JsonNode::Kind::kNumber;
      node.text = trimmed(value.raw_json_token());
      break;
    case ondemand::json_type::boolean:
      node.kind = JsonNode::Kind::kBoolean;
      node.text = value.get_bool() ? "true" : "false";
      break;
    case ondemand::json_type::null:
      break;
  }
  return node;
}

// The text of a value within a line.
std::string inline_text(const JsonNode& node) {
  switch (node.kind) {
    case JsonNode::Kind::kNull:
      return "<nil>";
    case JsonNode::Kind::kArray: {
      std::string text = "[";
      for (const JsonNode& each : node.items) {
        text += (text.size() > 1 ? " " : "") + inline_text(each);
      }
      return text + "]";
    }
    case JsonNode::Kind::kObject: {
      std::string text = "map[";
      for (const JsonMember& each : node.members) {
        text += (text.size() > 4 ? " " : "") + each.name + ":" + inline_text(each.value);
      }
      return text + "]";
    }
    default:
      return node.text;
  }
}

void append_lines(const JsonNode& object, std::size_t indentation, std::string& to) {
  for (const JsonMember& each : object.members) {
    if (each.value.kind == JsonNode::Kind::kNull) continue;
    to += std::string(indentation, ' ') + each.name + ":";
    if (each.value.kind == JsonNode::Kind::kObject) {
      to += '\n';
      append_lines(each.value, indentation + 2, to);
    } else {
      to += " " + inline_text(each.value) + "\n";
    }
  }
}

}  // namespace

const JsonNode* JsonNode::find(std::string_view name) const {
  const auto found = std::ranges::find(members, name, &JsonMember::name);
  return found == members.end() ? nullptr : &found->value;
}

const JsonNode* JsonNode::find_path(std::string_view path) const {
  const std::size_t dot = path.find('.');
  const JsonNode* const next = find(path.substr(0, dot));
  if (next == nullptr || dot == std::string_view::npos) return next;
  return next->find_path(path.substr(dot + 1));
}

std::string JsonNode::text_of(std::string_view name) const {
  const JsonNode* const value = find(name);
  return value == nullptr ? "" : value->text;
}

std::uint64_t JsonNode::count_of(std::string_view name) const {
  return to_number(text_of(name)).value_or(0);
}

std::span<const JsonNode> JsonNode::items_of(std::string_view name) const {
  const JsonNode* const value = find(name);
  if (value == nullptr) return {};
  return value->items;
}

Result<JsonNode> parse_json(Bytes json) {
  json.reserve(json.size() + simdjson::SIMDJSON_PADDING);
  try {
    ondemand::parser parser;
    ondemand::document document = parser.iterate(json);
    ondemand::value value = document.get_value();
    return node_of(value);
  } catch (const simdjson::simdjson_error& error) {
    return json_error(json, error.what());
  }
}

std::string key_value_text(const JsonNode& object) {
  std::string text;
  append_lines(object, 0, text);
  return text;
}

}  // namespace rqlite::shell
