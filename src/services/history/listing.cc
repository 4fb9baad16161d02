#include "services/history/listing.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/sql/shape.h"
#include "services/history/scan.h"
#include "services/history/undo_claims.h"
#include "storage/command/request.h"

namespace rqlite::history {
namespace {

// Takes strings until they have Write::kTextBytesMax together.
class TextAllowance {
 public:
  [[nodiscard]] bool is_exceeded() const { return is_exceeded_; }

  BytesView take(BytesView text) {
    constexpr std::size_t kBytesPerString = 32;
    std::size_t size = std::min(text.size(), left_);
    is_exceeded_ = is_exceeded_ || size < text.size() || left_ == 0;
    // Not inside a character of UTF-8.
    while (size > 0 && size < text.size() && (static_cast<unsigned char>(text[size]) >> 6U) == 2) {
      size--;
    }
    left_ -= std::min(left_, size + kBytesPerString);
    return text.substr(0, size);
  }

 private:
  std::size_t left_ = Write::kTextBytesMax;
  bool is_exceeded_ = false;
};

std::string shown_literal(const sqlite::ValueView& value) {
  const BytesView bytes = value.bytes.substr(0, Write::kTextBytesMax);
  std::string text;
  switch (value.type) {
    case sqlite::ValueType::kNull:
      return "NULL";
    case sqlite::ValueType::kInteger:
      return std::to_string(value.integer);
    case sqlite::ValueType::kReal:
      text = fmt::to_string(value.real);
      return text.find_first_of(".en") == std::string::npos ? text + ".0" : text;
    case sqlite::ValueType::kText:
      text = "'";
      for (const char c : bytes) text.append(c == '\'' ? 2 : 1, c);
      break;
    case sqlite::ValueType::kBlob:
      text = "X'";
      for (const char c : bytes) text += fmt::format("{:02X}", static_cast<unsigned char>(c));
      break;
  }
  return text + "'";
}

// The console's Data page surrounds each edit with such statements, which change nothing.
bool is_guard(BytesView sql) {
  return sql.starts_with("/* check */ SELECT ") && sql::shape_of(sql).single;
}

void add_statements(command::RequestReader& request, bool with_guards, Write& write) {
  std::size_t count = request.count_up_to(SIZE_MAX);  // with those that are cut
  TextAllowance allowance;
  while (write.statements.size() < Write::kStatementsMax && !allowance.is_exceeded() &&
         request.next()) {
    if (!with_guards && is_guard(request.sql())) {
      count--;
      continue;
    }
    Write::Statement& statement = write.statements.emplace_back();
    statement.sql = allowance.take(request.sql());
    for (const command::Parameter& each : request.parameters()) {
      if (allowance.is_exceeded()) break;
      const std::string name = each.name.empty() ? "" : std::string(each.name) + "=";
      statement.parameters.emplace_back(allowance.take(name + shown_literal(each.value)));
    }
  }
  write.is_truncated = allowance.is_exceeded() || write.statements.size() < count;
}

bool is_in_range(WriteId id, std::int64_t time, const Filter& filter) {
  return (!filter.from || id.before() < filter.from->after()) &&
         (!filter.since || time >= unix_milliseconds_of(*filter.since)) &&
         (!filter.until || time <= unix_milliseconds_of(*filter.until));
}

// Whether the request is known to have left nothing behind.
bool has_changed_nothing(const execution::RequestEffect& effect, BytesView bytes) {
  if (effect.error == 0) return effect.is_void;
  command::RequestReader request(bytes);
  if (request.flags().is_all_or_nothing) return true;
  // Up to release 0.6.0, `is_void` missed these rollbacks.
  const bool has_named_no_table = effect.tables.empty() && request.count_up_to(2) == 1;
  if (effect.is_void || !(request.flags().transaction || has_named_no_table)) return effect.is_void;
  while (request.next_sql()) {
    const sql::Shape shape = sql::shape_of(request.sql());
    if (!shape.single || shape.first == sql::Keyword::kCommit ||
        shape.first == sql::Keyword::kRollback) {
      return false;
    }
  }
  return true;
}

// Returns false if the write has only staged rows for an undo.
bool hide_workings_of_undo(Write& write) {
  const std::size_t staged = std::erase_if(
      write.tables, [](const std::string& each) { return each.starts_with("_rqlite_undo_"); });
  const std::string_view first =
      write.statements.empty() ? std::string_view() : write.statements.front().sql;
  if (const std::size_t end = first.find(" */");
      first.starts_with("/* undo ") && end < first.size()) {
    write.statements = {{std::string(first.substr(0, end + 3)), {}}};
    write.is_truncated = false;
    return true;
  }
  return staged == 0 || !write.tables.empty();
}

bool has_wanted_table(const execution::RequestEffect& effect, const Filter& filter) {
  if (!filter.table) return true;
  return std::ranges::any_of(tables_of(effect),
                             [&wanted = *filter.table](const std::string& table) {
                               return equal_ignoring_case(table, wanted);
                             });
}

// Whether the page is complete before the write `id`.
bool ends_before(WriteId id, const Filter& filter, Page& page) {
  if (page.writes.size() >= filter.limit) page.next = id;
  return page.next.has_value();
}

}  // namespace

bool add_load(WriteId id, std::int64_t time, const Filter& filter, Page& page) {
  if (filter.author || !is_in_range(id, time, filter)) return true;
  if (ends_before(id, filter, page)) return false;
  page.writes.push_back({.id = id, .unix_milliseconds = time, .is_load = true});
  return true;
}

bool add_writes(const Entry& entry, const Filter& filter, Page& page) {
  const std::int64_t time = entry.header.unix_milliseconds;
  for (auto number = static_cast<std::uint32_t>(entry.requests.size()); number > 0; number--) {
    const WriteId id = WriteId::of(entry.header.index, number, entry.requests.size());
    const execution::RequestEffect& effect = entry.effects[number - 1];
    if (!is_in_range(id, time, filter)) continue;
    if (ends_before(id, filter, page)) return false;
    if (!effect.has_run || !has_wanted_table(effect, filter)) continue;
    const bool is_void = has_changed_nothing(effect, entry.requests[number - 1]);
    const std::uint64_t rows = is_void ? 0 : effect.rows + effect.dropped_rows;
    if ((is_void && !filter.shows_all) || rows < filter.min_rows) continue;
    command::RequestReader request(entry.requests[number - 1]);
    if (!request.ok() || request.statements().empty()) continue;
    if (!filter.shows_all && UndoClaims::claimed_by(entry.requests[number - 1])) continue;
    if (filter.author && !filter.author->has_sent(request)) continue;
    if (filter.hides_jobs && request.user().is_job()) continue;
    Write write{.id = id,
                .unix_milliseconds = time,
                .user = std::string(request.user().name),
                .error = effect.error,
                .message = effect.message,
                .rows = rows,
                .tables = tables_of(effect)};
    std::ranges::sort(write.tables);
    add_statements(request, filter.shows_all, write);
    // A user with limited rights cannot undo, and must not hide statements behind that comment.
    if (filter.shows_all || request.user().is_limited() || hide_workings_of_undo(write)) {
      page.writes.push_back(std::move(write));
    }
  }
  return true;
}

Result<Page> list_writes(const Catalog& catalog, const Filter& filter, Progress& progress) {
  Scan wanted{.newest_first = true};
  if (filter.from) wanted.through = filter.from->index;
  if (filter.since) wanted.since_unix_milliseconds = unix_milliseconds_of(*filter.since);
  Page page;
  const auto note_missing = [&](std::uint64_t first, std::uint64_t last, std::int64_t time) {
    if (first > wanted.through || time < wanted.since_unix_milliseconds) return;
    page.last_missing = std::max(page.last_missing, last);
  };
  const auto add = [&](const Entry& entry) -> Result<bool> {
    RETURN_IF_ERROR(progress.update("searching writes", catalog.last() - entry.header.index,
                                    catalog.last() - catalog.intervals.front().base.index));
    return add_writes(entry, filter, page);
  };
  for (std::size_t left = catalog.intervals.size(); left > 0 && !page.next; left--) {
    const Interval& interval = catalog.intervals[left - 1];
    const std::optional<Seal>& end = interval.end;
    if (end && end->lineage == snapshot::Lineage::kLoaded &&
        !add_load({end->index}, end->unix_milliseconds, filter, page))
      break;
    if (end && end->lineage == snapshot::Lineage::kInstalled) {
      note_missing(end->last + 1, end->index, end->unix_milliseconds);
    }
    const Result<bool> scanned = scan(*catalog.files, interval, wanted, add);
    if (!scanned.ok() && scanned.error().code() == Code::kInvalid) break;  // it has just expired
    RETURN_IF_ERROR(scanned.status());
  }
  const Base& oldest = catalog.intervals.front().base;
  // The history of a first member begins with an empty database.
  if (!page.next && oldest.file_bytes > oldest.page_bytes) {
    note_missing(0, oldest.index, oldest.unix_milliseconds);
  }
  return page;
}

}  // namespace rqlite::history
