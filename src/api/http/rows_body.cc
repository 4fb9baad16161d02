#include "api/http/rows_body.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/json.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/sql_writer.h"
#include "storage/sqlite/user_limits.h"

namespace rqlite::http {
namespace {

constexpr std::size_t kRowKeysMax = 2000;  // SQLite's limit on the columns of a table
// Each row may repeat the table's name, so a small body could otherwise make a huge request.
constexpr std::size_t kTargetNameBytesMax = 1024;
constexpr std::size_t kRowsSqlBytesMax = 64 << 20;

// Walks over JSON. Precondition of all methods that take something: that part of the text is valid.
class JsonCursor {
 public:
  explicit JsonCursor(BytesView text) : text_(text) {}

  // Moves to the next token, and returns its offset: the size of the text if there is none.
  std::size_t skip_whitespace() {
    while (at_ < text_.size() && is_whitespace(text_[at_])) at_++;
    return at_;
  }

  // Takes the next token if it is `mark`.
  bool take(char mark) {
    if (text_[skip_whitespace()] != mark) return false;
    at_++;
    return true;
  }

  // A string includes its quotes. A number or a word must be inside an object or an array.
  BytesView take_token() {
    const std::size_t start = skip_whitespace();
    const char first = text_[at_++];
    if (first == '"') {
      while (text_[at_] != '"') at_ += text_[at_] == '\\' ? 2U : 1U;
      at_++;
    } else if (!is_mark(first)) {
      while (!is_mark(text_[at_]) && !is_whitespace(text_[at_])) at_++;
    }
    return text_.substr(start, at_ - start);
  }

  // Takes a value with all that is nested in it.
  BytesView take_value() {
    const std::size_t start = skip_whitespace();
    std::size_t depth = 0;
    do {
      const char first = take_token().front();
      if (first == '{' || first == '[') depth++;
      if (first == '}' || first == ']') depth--;
    } while (depth > 0);
    return text_.substr(start, at_ - start);
  }

 private:
  static bool is_whitespace(char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; }
  static bool is_mark(char c) {
    return c == ',' || c == ':' || c == '{' || c == '}' || c == '[' || c == ']';
  }

  const BytesView text_;
  std::size_t at_ = 0;
};

// Encodes the rows of one body, which must outlive *this.
class RowsEncoder {
 public:
  RowsEncoder(BytesView body, const RowsTarget& target, bool may_read,
              requests::StatementsWriter& writer)
      : body_(body),
        table_name_(target.table),
        may_read_(may_read),
        table_(sql::quoted_name(target.table)),
        insert_("INSERT INTO " + table_),
        takes_whole_objects_(target.column.has_value()),
        writer_(writer),
        cursor_(body) {
    if (target.column) sql_ = insert_ + "(" + sql::quoted_name(*target.column) + ") VALUES(?)";
  }

  Status run() {
    while (cursor_.skip_whitespace() < body_.size()) {
      RETURN_IF_ERROR(check_json(body_, {.only_first = true, .from = cursor_.skip_whitespace()}));
      RETURN_IF_ERROR(cursor_.take('[') ? add_rest_of_array() : add_row());
    }
    return {};
  }

 private:
  // `part` is a view into the body.
  [[nodiscard]] Status error_at(BytesView part, std::string_view why) const {
    const auto offset = static_cast<std::size_t>(part.data() - body_.data());
    return invalid(fmt::format("{}: {}", place_in(body_, offset), why));
  }

  Status add_rest_of_array() {
    for (; !cursor_.take(']'); cursor_.take(',')) RETURN_IF_ERROR(add_row());
    return {};
  }

  Status add_row() {
    const BytesView rest = body_.substr(cursor_.skip_whitespace());
    if (!rest.starts_with('{')) return error_at(rest, "a row must be a JSON object");
    if (takes_whole_objects_) {
      writer_.begin_statement(sql_);
      return add_value(cursor_.take_value());
    }
    RETURN_IF_ERROR(read_members());
    if (sql_.empty() || keys_ != keys_of_sql_) RETURN_IF_ERROR(make_sql());
    writer_.begin_statement(sql_);
    for (const BytesView value : values_) RETURN_IF_ERROR(add_value(value));
    return {};
  }

  Status read_members() {
    keys_.clear();
    values_.clear();
    for (cursor_.take('{'); !cursor_.take('}'); cursor_.take(',')) {
      keys_.push_back(cursor_.take_token());
      if (keys_.size() > kRowKeysMax) {
        return error_at(keys_.back(), fmt::format("a row has more than {} keys", kRowKeysMax));
      }
      cursor_.take(':');
      values_.push_back(cursor_.take_value());
    }
    return {};
  }

  Status make_sql() {
    std::unordered_set<std::string> seen;
    std::string columns;
    std::string parameters;
    for (const BytesView key : keys_) {
      const BytesView name = decoded(key);
      if (name.find('\0') != BytesView::npos) return error_at(key, "a key contains a NUL");
      // SQLite accepts a column twice, and drops one of the values.
      if (!seen.insert(to_lower(name)).second) {
        return error_at(key, "duplicate key; column names are not case-sensitive");
      }
      columns += (columns.empty() ? "" : ",") + sql::quoted_name(name);
      parameters += (parameters.empty() ? "" : ",") + parameter_for(name);
    }
    sql_ = keys_.empty() ? insert_ + " DEFAULT VALUES"
                         : fmt::format("{}({}) VALUES({})", insert_, columns, parameters);
    keys_of_sql_ = keys_;
    sql_bytes_ += sql_.size();
    if (sql_bytes_ <= kRowsSqlBytesMax) return {};
    return {Code::kTooLarge, "the request is larger than the write queue"};
  }

  // SQLite takes three names for the rowid if the table has no such column. A subquery has no
  // rowid, so the row then fails as with any unknown column.
  [[nodiscard]] std::string parameter_for(BytesView column) const {
    const std::string name = to_lower(column);
    if (name != "rowid" && name != "oid" && name != "_rowid_") return "?";
    if (!may_read_) {
      // That subquery needs the right to read. Outside triggers, SQL can only raise an error with
      // a text of its choice through a function that quotes its argument.
      return fmt::format(
          "ifnull((SELECT json_extract('0', 'no such column: {0}') WHERE NOT EXISTS(SELECT 1 FROM "
          "pragma_table_xinfo({1}) WHERE lower(name) = '{0}')),?)",
          name, sqlite::quoted_text(table_name_));
    }
    return fmt::format("ifnull((SELECT {} FROM (SELECT * FROM {}) WHERE 0),?)", name, table_);
  }

  Status add_value(BytesView json) {
    using sqlite::ValueView;
    switch (json.front()) {
      case '"':
        writer_.add_value(ValueView::of_text(decoded(json)));
        return {};
      case '{':
      case '[':
        writer_.add_value(ValueView::of_text(minified(json)));
        return {};
      case 't':
      case 'f':
        writer_.add_value(ValueView::of_integer(json == "true" ? 1 : 0));
        return {};
      case 'n':
        writer_.add_value(ValueView::null());
        return {};
      default:
        return add_number(json);
    }
  }

  Status add_number(BytesView json) {
    const char* const begin = json.data();
    const char* const end = begin + json.size();
    std::int64_t integer = 0;
    const auto [stop, error] = std::from_chars(begin, end, integer);
    if (stop == end && error == std::errc()) {
      writer_.add_value(sqlite::ValueView::of_integer(integer));
      return {};
    }
    double real = 0;
    if (std::from_chars(begin, end, real).ec != std::errc()) {
      return error_at(json, "a number outside the range of REAL; send it as a string");
    }
    if (stop == end) {
      // Go and JavaScript write large floats like integers. As text, the digits stay as they are
      // unless the column converts them.
      Bytes shortest;
      append_json_real(shortest, real);
      if (shortest != json)
        return error_at(json, "an integer outside the signed 64-bit range; send it as a string");
    }
    writer_.add_value(stop == end ? sqlite::ValueView::of_text(json)
                                  : sqlite::ValueView::of_real(real));
    return {};
  }

  // The results of these two are valid until the next call of either.
  BytesView decoded(BytesView string) {
    CHECK(decode_json_string(string.data() + 1, buffer_));
    return buffer_;
  }
  BytesView minified(BytesView json) {
    buffer_.clear();
    JsonCursor tokens(json);
    while (tokens.skip_whitespace() < json.size()) buffer_ += tokens.take_token();
    return buffer_;
  }

  const BytesView body_;
  const std::string_view table_name_;
  const bool may_read_;       // the sender, that table
  const std::string table_;   // quoted
  const std::string insert_;  // the start of every statement
  const bool takes_whole_objects_;
  requests::StatementsWriter& writer_;
  JsonCursor cursor_;
  Bytes buffer_;

  // The current row, as JSON.
  std::vector<BytesView> keys_;
  std::vector<BytesView> values_;

  // Consecutive rows with the same keys share their SQL, here and in the encoding.
  std::string sql_;
  std::vector<BytesView> keys_of_sql_;
  std::size_t sql_bytes_ = 0;  // of all that were made
};

Status check_target_name(std::string_view kind, std::string_view name) {
  if (!name.empty() && name.size() <= kTargetNameBytesMax &&
      name.find('\0') == std::string_view::npos && check_utf8(name).ok()) {
    return {};
  }
  return invalid(fmt::format("the {} name must be 1 to {} bytes of UTF-8, without NUL", kind,
                             kTargetNameBytesMax));
}

}  // namespace

Result<requests::Statements> parse_rows(Bytes body, const RowsTarget& target,
                                        command::RequestFlags flags, BytesView key,
                                        command::UserView user) {
  RETURN_IF_ERROR(check_target_name("table", target.table));
  if (target.column) RETURN_IF_ERROR(check_target_name("column", *target.column));
  RETURN_IF_ERROR(decode_text(body));
  requests::StatementsWriter writer(flags, key);
  writer.set_user(user);
  const bool may_read = !user.is_limited() ||
                        sqlite::UserLimits(user.limits).allows(sqlite::Right::kRead, target.table);
  RETURN_IF_ERROR(RowsEncoder(body, target, may_read, writer).run());
  requests::Statements statements = writer.finish();
  if (statements.count == 0) return invalid("no rows");
  return statements;
}

}  // namespace rqlite::http
