#include "api/http/queue/rows_body.h"

#include <fmt/format.h>

#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/json.h"
#include "common/json/json_cursor.h"
#include "common/sql/scanner.h"
#include "storage/execution/json_value.h"
#include "storage/sqlite/rights/user_limits.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::http {
namespace {

// Each row may repeat the table's name, so a small body could otherwise make a huge request.
constexpr std::size_t kTargetNameBytesMax = 1024;
constexpr std::size_t kRowsSqlBytesMax = 64 << 20;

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
      RETURN_IF_ERROR(check_json(body_, {.only_first = true,
                                         .any_text = true,
                                         .any_number = true,
                                         .from = cursor_.skip_whitespace()}));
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
      add_value(cursor_.take_value());
      return {};
    }
    read_members();
    if (sql_.empty() || keys_ != keys_of_sql_) RETURN_IF_ERROR(make_sql());
    writer_.begin_statement(sql_);
    for (const std::size_t position : bound_) add_value(values_[position]);
    return {};
  }

  void read_members() {
    keys_.clear();
    values_.clear();
    for (cursor_.take('{'); !cursor_.take('}'); cursor_.take(',')) {
      keys_.push_back(cursor_.take_token());
      cursor_.take(':');
      values_.push_back(cursor_.take_value());
    }
  }

  Status make_sql() {
    std::unordered_map<std::string, std::size_t> parameter_of;
    std::string columns;
    std::string parameters;
    bound_.clear();
    for (std::size_t i = 0; i < keys_.size(); i++) {
      BytesView name = execution::decoded_string(keys_[i], buffer_);
      // A NUL would end the SQL. As it was sent, the key is an unknown column.
      if (name.find('\0') != BytesView::npos) name = keys_[i];
      const auto [known, is_new] = parameter_of.emplace(to_lower(name), bound_.size());
      if (!is_new) {
        bound_[known->second] = i;  // SQLite would keep the first value
        continue;
      }
      bound_.push_back(i);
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

  void add_value(BytesView json) { writer_.add_value(execution::value_of_json(json, buffer_)); }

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
  std::vector<std::size_t> bound_;  // for each parameter, its position in `values_`
  std::size_t sql_bytes_ = 0;       // of all that were made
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
  if (!check_utf8(body).ok()) body = replace_invalid_utf8(body);
  const bool may_read = !user.is_limited() ||
                        sqlite::UserLimits(user.limits).allows(sqlite::Right::kRead, target.table);
  const auto encode = [&](BytesView rows) -> Result<requests::Statements> {
    requests::StatementsWriter writer(flags, key);
    writer.set_user(user);
    RETURN_IF_ERROR(RowsEncoder(rows, target, may_read, writer).run());
    return writer.finish();
  };
  Result<requests::Statements> encoded = encode(body);
  if (encoded.status().code() != Code::kInvalid) return encoded;
  // With `extra`, the members parse each row again. So the stored rows get one spelling.
  const Bytes respelled = respell_non_finite(body);
  return respelled == body ? std::move(encoded) : encode(respelled);
}

}  // namespace rqlite::http
