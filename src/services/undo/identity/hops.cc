#include "services/undo/identity/hops.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>

#include "common/base/text.h"

namespace rqlite::undo {
namespace {

// For each fixed column of a table, the column of the first row that has its value.
using Sources = std::map<std::size_t, std::size_t>;

// Foreign keys that permute columns can reach a table in very many ways.
constexpr std::size_t kWaysMax = 10'000;

Sources sources_in_parent(const ForeignKey& link, const Key& key, const Sources& sources) {
  Sources above;
  for (std::size_t i = 0; i < link.columns.size(); i++) {
    const auto source = sources.find(link.columns[i]);
    if (source != sources.end()) above.emplace(key.columns[i], source->second);
  }
  return above;
}

bool has_all(const Sources& sources, const Columns& columns) {
  return std::ranges::all_of(columns, [&](std::size_t each) { return sources.contains(each); });
}

// The order of the columns in a definition does not matter.
ForeignKey hop_to(const Table& table, const Columns& columns, const Sources& sources) {
  std::map<std::string, std::size_t> by_name;
  for (const std::size_t each : columns)
    by_name[to_lower(table.columns[each].name)] = sources.at(each);
  ForeignKey hop{{}, to_lower(table.name), {}};
  for (const auto& [name, source] : by_name) {
    hop.parent_columns.push_back(name);
    hop.columns.push_back(source);
  }
  return hop;
}

void add_hops_to_origins(const Table& table, const Sources& sources, Reach& to) {
  for (const Key& key : table.own_keys()) {
    if (has_all(sources, key.columns))
      to.hops_to_origins.push_back(hop_to(table, key.columns, sources));
  }
}

Reach find_reach(const Hops& schema, const Table& first, const Key& found_by) {
  Reach reach;
  std::vector<std::pair<const Table*, Sources>> open{{&first, {}}};
  for (const std::size_t each : first.columns_fixed_by(found_by)) open[0].second[each] = each;
  std::set<std::tuple<const Table*, Columns, Sources>> seen;
  while (!open.empty() && seen.size() <= kWaysMax) {
    const auto [table, sources] = std::move(open.back());
    open.pop_back();
    for (const ForeignKey& link : table->foreign_keys) {
      const Table* parent = schema.table(link.parent);
      const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
      const Sources above = key ? sources_in_parent(link, *key, sources) : Sources();
      if (above.empty() || !seen.emplace(parent, key->columns, above).second) continue;
      for (const auto& [column, source] : above) {
        reach.stops.push_back({source, &link, to_lower(parent->columns[column].name)});
      }
      if (has_all(above, key->columns)) {
        reach.hops.push_back(hop_to(*parent, key->columns, above));
      } else {
        add_hops_to_origins(*parent, above, reach);
        open.emplace_back(parent, above);
      }
    }
  }
  if (!open.empty()) return {.is_complete = false};
  return reach;
}

}  // namespace

const Reach& Hops::above(const ForeignKey& link) {
  const Table* parent = table(link.parent);
  const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
  const auto [at, is_new] = found_.try_emplace({parent, key ? key->columns : Columns()});
  if (is_new && key) at->second = find_reach(*this, *parent, *key);
  return at->second;
}

}  // namespace rqlite::undo
