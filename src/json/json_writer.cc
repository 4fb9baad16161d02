#include "json/json_writer.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/base64.h"
#include "base/text_encoding.h"
#include "json/dates.h"

namespace rqlite::json {
namespace {

bool is_text_like(std::string_view type) {
  if (type == "text" || type == "json" || type.empty()) return true;
  for (std::string_view prefix :
       {"varchar", "varying character", "nchar", "native character", "nvarchar", "clob"}) {
    if (type.starts_with(prefix)) return true;
  }
  return false;
}

void append_verbatim_real(Bytes& to, double value) {
  const std::size_t begin = to.size();
  if (std::isinf(value)) {
    to += value > 0 ? "9e999" : "-9e999";
  } else {
    append_json_real(to, value);
  }
  if (to.find_first_of(".e", begin) == Bytes::npos) to += ".0";
}

Status append_date(Bytes& to, const Result<std::string>& date) {
  if (!date.ok()) return date.error();
  to += '"';
  to += *date;
  to += '"';
  return {};
}

void append_byte_array(Bytes& to, BytesView bytes) {
  to += '[';
  for (std::size_t i = 0; i < bytes.size(); i++) {
    if (i > 0) to += ',';
    append_json_integer(to, static_cast<unsigned char>(bytes[i]));
  }
  to += ']';
}

}  // namespace

JsonTree JsonTree::text(std::string_view value) {
  JsonTree tree;
  append_json_string(tree.scalar_, value);
  return tree;
}

JsonTree JsonTree::number(std::uint64_t value) {
  JsonTree tree;
  tree.scalar_ = std::to_string(value);
  return tree;
}

JsonTree JsonTree::integer(std::int64_t value) {
  JsonTree tree;
  tree.scalar_ = std::to_string(value);
  return tree;
}

JsonTree JsonTree::real(double value) {
  JsonTree tree;
  append_json_real(tree.scalar_, value);
  return tree;
}

JsonTree JsonTree::boolean(bool value) {
  JsonTree tree;
  tree.scalar_ = value ? "true" : "false";
  return tree;
}

JsonTree JsonTree::null() {
  JsonTree tree;
  tree.scalar_ = "null";
  return tree;
}

JsonTree JsonTree::array(std::vector<JsonTree> elements) {
  JsonTree tree;
  tree.is_array_ = true;
  tree.elements_ = std::move(elements);
  return tree;
}

JsonTree JsonTree::record() {
  JsonTree tree;
  tree.is_record_ = true;
  return tree;
}

JsonTree& JsonTree::operator[](std::string_view name) {
  auto place = is_record_ ? std::find_if(members_.begin(), members_.end(),
                                         [&](const Member& each) { return each.first == name; })
                          : std::lower_bound(members_.begin(), members_.end(), name,
                                             [](const Member& each, std::string_view wanted) {
                                               return each.first < wanted;
                                             });
  if (place == members_.end() || place->first != name) {
    place = members_.emplace(place, std::string(name), JsonTree());
  }
  return place->second;
}

const JsonTree* JsonTree::find(std::string_view name) const {
  for (const auto& [key, member] : members_) {
    if (key == name) return &member;
  }
  return nullptr;
}

const JsonTree& JsonTree::at(std::string_view path) const {
  static const JsonTree kNothing;
  const JsonTree* tree = this;
  if (path.empty()) return *tree;
  while (tree->scalar_.empty() && !tree->is_array_) {
    const std::size_t dot = path.find('.');
    tree = tree->find(path.substr(0, dot));
    if (tree == nullptr) return kNothing;
    if (dot == std::string_view::npos) break;
    path.remove_prefix(dot + 1);
  }
  return *tree;
}

Bytes JsonTree::to_json(Records records) const {
  Bytes json;
  append(json, records);
  return json;
}

void JsonTree::append(Bytes& to, Records records) const {
  if (!scalar_.empty()) {
    to += scalar_;
    return;
  }
  if (!is_array_) return append_members(to, records);
  bool first = true;
  to += '[';
  for (const JsonTree& element : elements_) {
    if (!std::exchange(first, false)) to += ',';
    element.append(to, records);
  }
  to += ']';
}

void JsonTree::append_members(Bytes& to, Records records) const {
  std::vector<const Member*> members;
  for (const Member& each : members_) members.push_back(&each);
  if (is_record_ && records == Records::kSorted) {
    std::sort(members.begin(), members.end(),
              [](const Member* one, const Member* other) { return one->first < other->first; });
  }
  bool first = true;
  to += '{';
  for (const Member* each : members) {
    if (!std::exchange(first, false)) to += ',';
    append_json_string(to, each->first);
    to += ':';
    each->second.append(to, records);
  }
  to += '}';
}

ColumnFormat::ColumnFormat(std::string_view type, bool verbatim)
    : is_verbatim_(verbatim),
      is_boolean_(!verbatim && type == "boolean"),
      is_date_(!verbatim && (type == "date" || type == "datetime" || type == "timestamp")),
      shows_blobs_as_text_(is_text_like(type)) {}

char* ColumnFormat::write_plain(char* to, const sqlite::ValueView& value) const {
  if (is_date_ || is_boolean_) return nullptr;
  switch (value.type) {
    case sqlite::ValueType::kNull:
      return std::copy_n("null", 4, to);
    case sqlite::ValueType::kInteger:
      return write_plain_integer(to, value.integer);
    case sqlite::ValueType::kReal:
      return is_verbatim_ ? nullptr : write_plain_real(to, value.real);
    case sqlite::ValueType::kText:
      return write_plain_string(to, value.bytes);
    case sqlite::ValueType::kBlob:
      return nullptr;
  }
  return nullptr;
}

Status ColumnFormat::append(Bytes& to, const sqlite::ValueView& value, bool blob_array) const {
  switch (value.type) {
    case sqlite::ValueType::kNull:
      to += "null";
      return {};
    case sqlite::ValueType::kInteger:
      if (is_date_) return append_date(to, date_of_integer(value.integer));
      if (is_boolean_) {
        to += value.integer > 0 ? "true" : "false";
      } else {
        append_json_integer(to, value.integer);
      }
      return {};
    case sqlite::ValueType::kReal:
      if (is_verbatim_) {
        append_verbatim_real(to, value.real);
        return {};
      }
      if (std::isinf(value.real)) {
        return {Code::kUnavailable,
                std::string("json: error calling MarshalJSON for type *http.DBResults: json: "
                            "unsupported value: ") +
                    (value.real > 0 ? "+Inf" : "-Inf")};
      }
      append_json_real(to, value.real);
      return {};
    case sqlite::ValueType::kText:
      if (is_date_) return append_date(to, date_of_text(value.bytes));
      append_json_string(to, value.bytes);
      return {};
    case sqlite::ValueType::kBlob:
      if (shows_blobs_as_text_ &&
          (!is_verbatim_ || (!blob_array && check_utf8(value.bytes).ok()))) {
        append_json_string(to, value.bytes);
      } else if (blob_array) {
        append_byte_array(to, value.bytes);
      } else {
        to += '"';
        append_base64(to, value.bytes);
        to += '"';
      }
      return {};
  }
  return {};
}

}  // namespace rqlite::json
