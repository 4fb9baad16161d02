#include "services/history/row_authors.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>

#include "common/base/text.h"
#include "storage/command/request.h"

namespace rqlite::history {

Status RowAuthors::replay(Service::Context& job, PastState& state, const WriteRange& range,
                          const Author& author) {
  const auto check_bound = [](std::size_t notes) {
    return notes <= kNotesMax
               ? Status()
               : invalid("the range is too large to select a user: undo it in parts");
  };
  const Result<Catalog> catalog = job.catalog();
  if (!catalog.ok()) return catalog.error();
  const auto add = [&](const Entry& entry) -> Result<bool> {
    RETURN_IF_ERROR(job.progress().check());
    add_requests(entry, range, author);
    RETURN_IF_ERROR(check_bound(turns_.size()));
    return true;
  };
  RETURN_IF_ERROR(catalog->read(range.first.index - 1, range.last.index, add));
  if (std::ranges::count(turns_, kUser, &Turn::who) == 0) {
    return invalid(fmt::format("the user \"{}\" has no write{} in this range", author.user,
                               author.is_tool ? " through MCP" : ""));
  }
  if (std::ranges::any_of(tables_, [](const auto& each) { return each.second.who == kBoth; })) {
    for (const Turn& turn : turns_) {
      state.watch_rows(
          [&](std::string_view table, std::int64_t rowid) { add_row(table, rowid, turn.who); });
      const Status advanced = job.advance(turn.end);
      state.watch_rows({});
      RETURN_IF_ERROR(advanced);
      RETURN_IF_ERROR(check_bound(rows_));
    }
  }
  return job.advance(range.last.after());
}

void RowAuthors::add_requests(const Entry& entry, const WriteRange& range, const Author& author) {
  for (std::uint32_t i = 0; i < entry.requests.size(); i++) {
    const WriteId id{entry.header.index, i + 1};
    const bool is_in_range =
        id.before() >= range.first.before() && id.before() < range.last.after();
    if (!is_in_range || !entry.effects[i].has_run) continue;
    const Who who = author.has_sent(command::RequestReader(entry.requests[i])) ? kUser : kOthers;
    if (turns_.empty() || turns_.back().who != who) turns_.push_back({who, {}});
    turns_.back().end = id.after();
    for (const std::string& name : tables_of(entry.effects[i])) {
      Table& table = tables_[to_lower(name)];
      table.who = static_cast<Who>(table.who | who);
    }
  }
}

void RowAuthors::add_row(std::string_view table, std::int64_t rowid, Who who) noexcept {
  try {
    const auto found = tables_.find(to_lower(table));
    if (found == tables_.end() || found->second.who != kBoth || rows_ > kNotesMax) return;
    Who& row = found->second.rows[rowid];
    if (row == kNobody) rows_++;
    row = static_cast<Who>(row | who);
    found->second.has_row_of_both |= row == kBoth;
  } catch (const std::bad_alloc&) {
    rows_ = kNotesMax + 1;
  }
}

RowAuthors::Who RowAuthors::of_table(const std::string& table) const {
  const auto found = tables_.find(table);
  return found == tables_.end() ? kNobody : found->second.who;
}

RowAuthors::Who RowAuthors::of_row(const std::string& table, std::int64_t rowid) const {
  const auto found = tables_.find(table);
  if (found == tables_.end()) return kNobody;
  const auto row = found->second.rows.find(rowid);
  return row == found->second.rows.end() ? found->second.who : row->second;
}

bool RowAuthors::has_row_of_both(const std::string& table) const {
  const auto found = tables_.find(table);
  return found != tables_.end() && found->second.has_row_of_both;
}

}  // namespace rqlite::history
