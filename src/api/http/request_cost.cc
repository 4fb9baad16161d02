#include "api/http/request_cost.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <optional>

#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/json.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"
#include "storage/command/request.h"
#include "storage/command/result.h"

namespace rqlite::http {
namespace {

// Bytes of memory, measured as the growth of the server's peak, and rounded up.
constexpr std::uint64_t kPerSeparator = 8;      // in the index of the JSON parser
constexpr std::uint64_t kPerResultText = 64;    // its JSON, or its error
constexpr std::uint64_t kPerName = 160;         // of a parameter, while its object is parsed
constexpr std::uint64_t kPerHranaObject = 512;  // a step or a value, with its result
constexpr std::uint64_t kPerToken = 112;        // in SQLite's parse tree and program
constexpr std::uint64_t kPerLiteralToken = 40;  // in the program alone

std::uint64_t copies_of(RequestCost::Form form, std::size_t other_members, bool counts_untouched) {
  // As it came, encoded, and in the log. The messages to each member take one and a half more.
  const std::uint64_t copies = 3 + (3 * other_members + 1) / 2;
  if (!counts_untouched) return copies;
  // Buffers have spare capacity. The JSON parser allocates for the worst case, six times the body.
  return std::max<std::uint64_t>(copies + 2, form == RequestCost::Form::kSql ? 0 : 10);
}

// A vector that grows to `count` elements has its last two buffers at the same time.
template <typename Element>
std::uint64_t vector_of(std::uint64_t count) {
  return std::bit_ceil(count) * sizeof(Element) * 3 / 2;
}

bool is_part_of_literal_rows(std::string_view token) {
  return std::string_view("(),.+-?'0123456789").find(token.front()) != std::string_view::npos ||
         equal_ignoring_case(token, "null") || equal_ignoring_case(token, "x");
}

// What SQLite takes to prepare one statement. It keeps the tree of the whole statement, except for
// rows of literals right after an INSERT's VALUES, which it compiles one by one.
std::uint64_t cost_of_preparing(BytesView statement) {
  sql::Scanner scanner(statement);
  std::string_view token = scanner.next();
  std::uint64_t bytes = 0;
  if (equal_ignoring_case(token, "insert") || equal_ignoring_case(token, "replace")) {
    const auto ends_head = [&token] {
      return token.empty() || equal_ignoring_case(token, "values") ||
             equal_ignoring_case(token, "select") || equal_ignoring_case(token, "with");
    };
    for (; !ends_head(); token = scanner.next()) bytes += kPerToken;
    if (equal_ignoring_case(token, "values")) {
      for (token = scanner.next(); !token.empty() && is_part_of_literal_rows(token);
           token = scanner.next()) {
        bytes += kPerLiteralToken;
      }
    }
  }
  for (; !token.empty(); token = scanner.next()) bytes += kPerToken;
  return bytes;
}

// What a text takes beyond the copies of the body: one more copy, and its largest statement.
std::uint64_t cost_of_sql(BytesView sql) {
  std::uint64_t most = 0;
  sql::StatementReader reader(sql);
  while (const std::optional<sql::StatementReader::Statement> next = reader.next()) {
    if (next->text.size() < RequestCost::kSmallBytes) continue;
    most = std::max(most, next->text.size() + cost_of_preparing(next->text));
  }
  return sql.size() + most;
}

// The same for the content of a JSON string, whose closing quote follows the view.
std::uint64_t cost_of_escaped_sql(BytesView escaped) {
  if (escaped.size() < RequestCost::kSmallBytes) return 0;
  Bytes sql;
  return decode_json_string(escaped.data(), sql) ? cost_of_sql(sql) : 0;
}

// The closing quote of the string whose content begins at `at`; null if there is none.
const char* end_of_string(const char* at, const char* end) {
  for (;; at++) {
    at = static_cast<const char*>(std::memchr(at, '"', static_cast<std::size_t>(end - at)));
    if (at == nullptr) return nullptr;
    // A quote after an odd number of backslashes is a part of the string.
    const char* before = at - 1;
    while (*before == '\\') before--;
    if ((at - before) % 2 == 1) return at;
  }
}

// Calls `on_string` with the content of each string in `json`, and `on_mark` with each bracket,
// brace, comma and colon outside of strings.
template <typename OnString, typename OnMark>
void scan_json(BytesView json, const OnString& on_string, const OnMark& on_mark) {
  static constexpr std::array<bool, 256> kMatters = [] {
    std::array<bool, 256> matters{};
    for (const char c : std::string_view("\"[]{},:")) matters[static_cast<unsigned char>(c)] = true;
    return matters;
  }();
  const char* const end = json.data() + json.size();
  for (const char* at = json.data(); at != end; at++) {
    if (!kMatters[static_cast<unsigned char>(*at)]) continue;
    if (*at != '"') {
      on_mark(*at);
      continue;
    }
    const char* const begin = at + 1;
    at = end_of_string(begin, end);
    if (at == nullptr) return;
    on_string(BytesView(begin, at));
  }
}

std::uint64_t cost_of_list(BytesView json) {
  std::int64_t depth = 0;
  std::uint64_t separators = 0;
  std::uint64_t statements = 1;
  std::uint64_t parameters = 0;  // of the current statement, like the names
  std::uint64_t names = 0;
  std::uint64_t parameters_max = 0;
  std::uint64_t names_max = 0;
  std::uint64_t sql_max = 0;
  const auto on_string = [&](BytesView text) {
    if (parameters > 0 || text.size() < RequestCost::kSmallBytes) return;
    sql_max = std::max(sql_max, cost_of_escaped_sql(text));
  };
  scan_json(json, on_string, [&](char c) {
    if (c == ',') {
      if (depth == 2) parameters_max = std::max(parameters_max, ++parameters);
      if (depth == 1) {
        statements++;
        parameters = names = 0;
      }
    } else if (c == ':') {
      names_max = std::max(names_max, ++names);
    } else {
      depth += c == '[' || c == '{' ? 1 : -1;
    }
    separators++;
  });
  const std::uint64_t parsing = kPerSeparator * separators + kPerName * names_max;
  const std::uint64_t applying = vector_of<command::StatementResult>(statements) +
                                 kPerResultText * statements +
                                 vector_of<command::Parameter>(parameters_max + names_max);
  return sql_max + std::max(parsing, applying);
}

std::uint64_t cost_of_hrana(BytesView json) {
  std::uint64_t separators = 0;
  std::uint64_t objects = 0;
  std::uint64_t sql_max = 0;
  BytesView last;  // string
  bool is_value = false;
  const auto on_string = [&](BytesView text) {
    // A name with an escape may be "sql", too.
    if (is_value && (last == "sql" || last.find('\\') != BytesView::npos)) {
      sql_max = std::max(sql_max, cost_of_escaped_sql(text));
      // Each statement of a script becomes a step. A `;` may be written as \u003b.
      objects += static_cast<std::uint64_t>(std::ranges::count(text, ';'));
      for (std::size_t at = 0; (at = text.find("\\u003", at)) != BytesView::npos; at++) objects++;
    }
    last = text;
  };
  scan_json(json, on_string, [&](char c) {
    if (c == '}' || c == ']') return;
    separators++;
    if (c == '{') objects++;
    is_value = c == ':';
  });
  return sql_max + kPerSeparator * separators + kPerHranaObject * objects;
}

}  // namespace

RequestCost::RequestCost(Form form, std::size_t other_members, bool counts_untouched)
    : form_(form), copies_(copies_of(form, other_members, counts_untouched)) {}

RequestCost RequestCost::with_table_name(std::size_t bytes) const {
  RequestCost cost = *this;
  cost.table_name_bytes_ = bytes;
  return cost;
}

std::uint64_t RequestCost::of(BytesView body) const {
  if (!may_have_mark(body)) return of_utf8(body);
  Bytes decoded(body);
  const std::uint64_t least = of_size(body.size());
  return decode_text(decoded).ok() ? std::max(least, of_utf8(decoded)) : least;
}

std::uint64_t RequestCost::of_utf8(BytesView body) const {
  if (form_ == Form::kSql) return of_size(body.size()) + cost_of_sql(body);
  if (form_ == Form::kHrana) return of_size(body.size()) + cost_of_hrana(body);
  if (form_ == Form::kRows) return of_rows(body);
  std::uint64_t bytes = body.size();
  if (!check_utf8(body).ok()) {
    // The parser replaces each invalid byte by three.
    const auto is_high = [](char c) { return (static_cast<unsigned char>(c) & 0x80U) != 0; };
    bytes += 2 * static_cast<std::uint64_t>(std::ranges::count_if(body, is_high));
  }
  return of_size(bytes) + cost_of_list(body);
}

std::uint64_t RequestCost::of_rows(BytesView body) const {
  // How much longer than its JSON the encoding can be. Quoting may double a name.
  constexpr std::uint64_t kMorePerValue = 8;
  const std::uint64_t more_per_row = 32 + 2 * table_name_bytes_;
  std::int64_t depth = 0;  // of objects
  std::uint64_t rows = 0;
  std::uint64_t values = 0;
  const auto on_mark = [&](char c) {
    if (c == '{') depth++;
    if (c == '}') depth--;
    if (c == '{' && depth == 1) rows++;
    if (c == ':' && depth == 1) values++;
  };
  scan_json(body, [](BytesView) {}, on_mark);
  return of_size(body.size() + more_per_row * rows + kMorePerValue * values) +
         vector_of<command::StatementResult>(rows) + kPerResultText * rows;
}

}  // namespace rqlite::http
