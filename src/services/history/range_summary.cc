#include "services/history/range_summary.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "services/history/listing.h"
#include "storage/execution/slow_log.h"

namespace rqlite::history {
namespace {

void add_to_group(const Write& write, std::vector<RangeSummary::Group>& groups) {
  using Group = RangeSummary::Group;
  constexpr std::size_t kStatementBytesMax = 500;
  std::string text;
  for (const Write::Statement& each : write.statements)
    text += (text.empty() ? "" : "; ") + each.sql;
  text = execution::one_line(text, kStatementBytesMax);
  auto group = std::ranges::find_if(groups, [&](const Group& each) {
    return each.user == write.user && each.tables == write.tables &&
           equal_ignoring_case(sql::Scanner(each.statement).next(), sql::Scanner(text).next());
  });
  if (group == groups.end()) {
    if (groups.size() == RangeSummary::kGroupsMax ||
        std::ranges::count(groups, write.user, &Group::user) == RangeSummary::kGroupsOfUserMax) {
      return;
    }
    group = groups.insert(groups.end(), Group{write.user, write.tables, text});
  }
  group->writes++;
  group->rows += write.rows;
}

}  // namespace

Result<RangeSummary> summarize_range(const Catalog& catalog, const WriteRange& range,
                                     const std::optional<Author>& author, Progress& progress) {
  const Filter filter{.author = author, .from = range.last, .limit = SIZE_MAX};
  RangeSummary summary;
  const auto add = [&](const Entry& entry) -> Result<bool> {
    RETURN_IF_ERROR(progress.check());
    Page page;
    add_writes(entry, filter, page);
    for (const Write& each : page.writes) {
      if (each.id.before() < range.first.before()) break;
      summary.writes++;
      add_to_group(each, summary.groups);
    }
    return true;
  };
  RETURN_IF_ERROR(catalog.read(range.first.index - 1, range.last.index, add));
  return summary;
}

}  // namespace rqlite::history
