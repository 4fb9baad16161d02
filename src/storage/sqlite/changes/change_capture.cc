#include "storage/sqlite/changes/change_capture.h"

#include <sqlite3.h>

#include <algorithm>
#include <cmath>

#include "common/base/base64.h"
#include "common/base/json_text.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/changes/step_effect.h"

namespace rqlite::sqlite {
namespace {

// Enough to see where a row begins.
constexpr std::size_t kRowBeginBytes = 16;
// Between two rows; the comma is the second character.
constexpr BytesView kBetween = "},{\"op\":\"";

std::string_view bytes_of(const void* bytes, sqlite3_value* value) {
  return {static_cast<const char*>(bytes), static_cast<std::size_t>(sqlite3_value_bytes(value))};
}

// As the value is stored, whatever the column's declared type.
void append_stored(Bytes& to, sqlite3_value* value) {
  switch (sqlite3_value_type(value)) {
    case SQLITE_INTEGER:
      return append_json_integer(to, sqlite3_value_int64(value));
    case SQLITE_FLOAT:
      // JSON has no infinite numbers.
      if (!std::isfinite(sqlite3_value_double(value))) break;
      return append_json_real(to, sqlite3_value_double(value));
    case SQLITE_TEXT: {
      const void* const text = sqlite3_value_text(value);
      return append_json_string(to, bytes_of(text, value));
    }
    case SQLITE_BLOB: {
      const void* const blob = sqlite3_value_blob(value);
      to += '"';
      append_base64(to, bytes_of(blob, value));
      to += '"';
      return;
    }
    default:
      break;
  }
  to += "null";
}

}  // namespace

bool ChangeCapture::before_commit() {
  if (trouble_.ok()) committed_ = changes_.size();
  return trouble_.ok();
}

void ChangeCapture::before_step(sqlite3_stmt* statement) {
  if (sqlite3_stmt_busy(statement) == 0) statement_ = changes_.size();
}

void ChangeCapture::after_step(sqlite3_stmt* statement, bool failed) {
  const std::size_t now = changes_.size();
  if (const auto earlier = undone_to(statement, failed, statement_, now, savepoints_)) {
    changes_.cut(std::min(*earlier, now));
  }
}

void ChangeCapture::forget_after(std::size_t size) {
  changes_.cut(size);
  committed_ = statement_ = size;
  savepoints_.clear();
  trouble_ = {};
}

Result<Bytes> ChangeCapture::take_rows(std::size_t& from, std::size_t to, std::size_t bytes) {
  // All but the first one of all have a comma before them.
  const std::size_t begin = from == 0 ? 0 : from + 1;
  std::size_t size = bytes;
  while (true) {
    // What is behind these rows shows where the last one ends.
    const std::size_t some = std::min(size + kRowBeginBytes, to - begin);
    Result<Bytes> rows = changes_.read(begin, some);
    if (!rows.ok()) return rows.error();
    const std::size_t whole = whole_rows(*rows, bytes);
    if (whole < some || begin + some == to) {
      rows->resize(whole);
      from = begin + whole;
      return rows;
    }
    size *= 2;  // the first row is larger
  }
}

const ChangeCapture::Shape& ChangeCapture::shape_of(const char* table) {
  const int count = sqlite3_preupdate_count(database_);
  const auto name_of = [this](int column) {
    const char* const name = rqlite_changed_column(database_, column);
    return std::string_view(name == nullptr ? "" : name);
  };
  // The schema may have changed since the last row. Comparing costs less than sorting.
  bool is_known = shape_.table == table && shape_.columns.size() == static_cast<std::size_t>(count);
  for (int i = 0; is_known && i < count; i++) {
    is_known = shape_.columns[static_cast<std::size_t>(i)] == name_of(i);
  }
  if (is_known) return shape_;
  shape_ = {.table = table,
            .is_wanted = !options_.wants_table || options_.wants_table(table),
            .columns = {},
            .keys = {},
            .order = {}};
  for (int i = 0; i < count; i++) {
    const std::string_view name = name_of(i);
    shape_.columns.emplace_back(name);
    Bytes& key = shape_.keys.emplace_back();
    append_json_string(key, name);
    key += ':';
    if (!name.empty()) shape_.order.push_back(i);
  }
  std::ranges::sort(shape_.order, {}, [this](int column) {
    return std::string_view(shape_.columns[static_cast<std::size_t>(column)]);
  });
  return shape_;
}

void ChangeCapture::add_row(int operation, const char* table, std::int64_t old_row_id,
                            std::int64_t new_row_id) {
  if (!trouble_.ok()) return;
  const Shape& shape = shape_of(table);
  if (!shape.is_wanted) return;
  const bool has_old = operation != SQLITE_INSERT;
  const bool has_new = operation != SQLITE_DELETE;
  Bytes& to = changes_.end();
  if (changes_.size() > 0) to += ',';
  to += "{\"op\":";
  to += !has_old ? "\"INSERT\"" : has_new ? "\"UPDATE\"" : "\"DELETE\"";
  to += ",\"table\":";
  append_json_string(to, table);
  if (rqlite_changed_table_has_rowid(database_) != 0) {
    const auto append_id = [&to](const char* name, std::int64_t id) {
      if (id == 0) return;  // receivers know 0 as the default
      to += name;
      append_json_integer(to, id);
    };
    if (has_new) append_id(",\"new_row_id\":", new_row_id);
    if (has_old) append_id(",\"old_row_id\":", old_row_id);
  }
  if (!options_.row_ids_only) {
    if (has_old) append_row(",\"before\":{", shape, sqlite3_preupdate_old);
    if (has_new) append_row(",\"after\":{", shape, sqlite3_preupdate_new);
  }
  to += '}';
  trouble_ = changes_.spill();
  if (!trouble_.ok()) sqlite3_interrupt(database_);
}

void ChangeCapture::append_row(const char* name, const Shape& shape,
                               int (*value_of)(sqlite3*, int, sqlite3_value**)) {
  Bytes& to = changes_.end();
  to += name;
  for (const int column : shape.order) {
    if (to.back() != '{') to += ',';
    to += shape.keys[static_cast<std::size_t>(column)];
    sqlite3_value* value = nullptr;
    if (value_of(database_, column, &value) == SQLITE_OK) {
      append_stored(to, value);
    } else {
      to += "null";
    }
  }
  to += '}';
}

std::uint64_t count_rows(BytesView rows) {
  std::uint64_t count = rows.empty() ? 0 : 1;
  for (std::size_t at = 0; (at = rows.find(kBetween, at)) != BytesView::npos; at++) count++;
  return count;
}

std::size_t whole_rows(BytesView rows, std::size_t bytes) {
  if (rows.size() <= bytes) return rows.size();
  // The last row that fits ends at `bytes` or before.
  std::size_t between = bytes == 0 ? BytesView::npos : rows.rfind(kBetween, bytes - 1);
  if (between == BytesView::npos) between = rows.find(kBetween);
  return between == BytesView::npos ? rows.size() : between + 1;
}

BytesView skip_rows(BytesView rows, std::uint64_t count) {
  for (; count > 0 && !rows.empty(); count--) {
    rows.remove_prefix(std::min(whole_rows(rows, 0) + 1, rows.size()));
  }
  return rows;
}

}  // namespace rqlite::sqlite
