#include "api/results/column_format.h"

#include <algorithm>
#include <cmath>

#include "common/base/base64.h"
#include "common/base/text_encoding.h"
#include "common/json/dates.h"

namespace rqlite::results {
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

void append_blob(Bytes& to, BytesView bytes, bool as_array) {
  if (as_array) {
    return append_json_list(to, bytes,
                            [&to](unsigned char each) { append_json_integer(to, each); });
  }
  to += '"';
  append_base64(to, bytes);
  to += '"';
}

}  // namespace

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

void ColumnFormat::append(Bytes& to, const sqlite::ValueView& value, bool blob_array) const {
  switch (value.type) {
    case sqlite::ValueType::kNull:
      to += "null";
      return;
    case sqlite::ValueType::kInteger:
      if (is_date_) {
        if (const auto date = json::date_of_integer(value.integer))
          return append_json_string(to, *date);
      }
      if (is_boolean_ && (value.integer == 0 || value.integer == 1)) {
        to += value.integer == 1 ? "true" : "false";
        return;
      }
      return append_json_integer(to, value.integer);
    case sqlite::ValueType::kReal:
      if (is_verbatim_) return append_verbatim_real(to, value.real);
      if (!std::isinf(value.real)) return append_json_real(to, value.real);
      return append_json_string(to, value.real > 0 ? "Infinity" : "-Infinity");
    case sqlite::ValueType::kText:
      if (is_date_) {
        if (const auto date = json::date_of_text(value.bytes)) return append_json_string(to, *date);
      }
      return append_json_string(to, value.bytes);
    case sqlite::ValueType::kBlob:
      if (shows_blobs_as_text_ && !(is_verbatim_ && blob_array) && check_utf8(value.bytes).ok()) {
        return append_json_string(to, value.bytes);
      }
      return append_blob(to, value.bytes, blob_array);
  }
}

}  // namespace rqlite::results
