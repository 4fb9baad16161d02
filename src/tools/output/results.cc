#include "tools/output/results.h"

#include <simdjson.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/json/json.h"

namespace rqlite::output {
namespace {

namespace ondemand = simdjson::ondemand;

std::string text_of(ondemand::value value) {
  if (value.type() == ondemand::json_type::string) {
    return std::string(std::string_view(value.get_string()));
  }
  return std::string(trimmed(value.raw_json_token()));
}

std::vector<std::string> texts_of(ondemand::value value) {
  std::vector<std::string> texts;
  for (auto each : value.get_array()) texts.push_back(text_of(each.value()));
  return texts;
}

Cell cell_of(ondemand::value value) {
  const ondemand::json_type type = value.type();
  switch (type) {
    case ondemand::json_type::null:
      return {Cell::Kind::kNull, {}};
    case ondemand::json_type::number: {
      const std::string_view number = trimmed(value.raw_json_token());
      const bool is_whole_real = number.ends_with(".0");
      return {Cell::Kind::kNumber, number.substr(0, number.size() - (is_whole_real ? 2 : 0)),
              is_whole_real};
    }
    case ondemand::json_type::boolean:
      return {Cell::Kind::kBoolean, trimmed(value.raw_json_token())};
    case ondemand::json_type::string:
      return {Cell::Kind::kText, value.get_string()};
    case ondemand::json_type::array: {
      ondemand::array bytes = value.get_array();
      return {Cell::Kind::kBytes, trimmed(bytes.raw_json())};
    }
    case ondemand::json_type::object: {  // no server sends this
      ondemand::object object = value.get_object();
      return {Cell::Kind::kText, trimmed(object.raw_json())};
    }
  }
  return {};
}

void read_rows(ondemand::value value, SqlResult& to) {
  for (auto row : value.get_array()) {
    std::size_t count = 0;
    for (auto each : row.get_array()) {
      const Cell cell = cell_of(each.value());
      if (count++ < to.columns.size()) to.cells.push_back(cell);
    }
    for (; count < to.columns.size(); count++) to.cells.push_back({Cell::Kind::kMissing, {}});
  }
}

// The server writes the columns before the values.
SqlResult result_of(ondemand::value value) {
  SqlResult result;
  for (auto field : value.get_object()) {
    const std::string_view name = field.unescaped_key();
    if (name == "error") {
      result.error = text_of(field.value());
    } else if (name == "error_v2") {
      std::int64_t code = 0;
      if (field.value()["sqlite"]["extended_code"].get(code) == simdjson::SUCCESS) {
        result.code = static_cast<int>(code);
      }
    } else if (name == "columns") {
      result.is_table = true;
      result.columns = texts_of(field.value());
    } else if (name == "types") {
      result.is_table = true;
    } else if (name == "values") {
      result.is_table = true;
      read_rows(field.value(), result);
    } else if (name == "rows_affected") {
      result.rows_affected = text_of(field.value());
    } else if (name == "last_insert_id") {
      result.last_insert_id = text_of(field.value());
    } else if (name == "time") {
      result.seconds = field.value().get_double();
    }
  }
  return result;
}

}  // namespace

std::string text_of(const Cell& cell, std::string_view null) {
  if (cell.kind == Cell::Kind::kNull) return std::string(null);
  if (cell.kind == Cell::Kind::kMissing) return "NULL";
  std::string text(cell.text);
  if (cell.kind == Cell::Kind::kBytes) std::ranges::replace(text, ',', ' ');
  return text;
}

struct SqlResponse::Memory {
  Bytes body;
  ondemand::parser parser;
};

Result<SqlResponse> SqlResponse::parse(Bytes body) {
  SqlResponse response;
  response.memory_ = std::make_shared<Memory>();
  Memory& memory = *response.memory_;
  memory.body = std::move(body);
  memory.body.reserve(memory.body.size() + simdjson::SIMDJSON_PADDING);
  try {
    ondemand::document document = memory.parser.iterate(memory.body);
    for (auto field : document.get_object()) {
      const std::string_view name = field.unescaped_key();
      if (name == "error") {
        response.error = text_of(field.value());
      } else if (name == "transaction") {
        response.transaction = text_of(field.value());
      } else if (name == "session") {
        response.session = text_of(field.value());
      } else if (name == "undone") {
        response.is_undone = field.value().get_bool();
      } else if (name == "results") {
        for (auto each : field.value().get_array()) {
          response.results.push_back(result_of(each.value()));
        }
      }
    }
  } catch (const simdjson::simdjson_error& error) {
    return json_error(memory.body, error.what());
  }
  return response;
}

}  // namespace rqlite::output
