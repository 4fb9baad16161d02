#include "services/undo/hops.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>

namespace rqlite::undo {
namespace {

// For each fixed column of a table, the column of the first row that has its value.
using Sources = std::map<std::size_t, std::size_t>;

// Nullopt unless all of `columns` are fixed.
std::optional<ForeignKey> hop_to(const std::string& name, const Table& table,
                                 const Columns& columns, const Sources& sources) {
  const auto is_fixed = [&sources](std::size_t each) { return sources.contains(each); };
  if (!std::ranges::all_of(columns, is_fixed)) return std::nullopt;
  ForeignKey hop{{}, name, {}};
  for (const std::size_t each : columns) {
    hop.columns.push_back(sources.at(each));
    hop.parent_columns.push_back(table.columns[each].name);
  }
  return hop;
}

// To the key of `link`, or else to any unique one.
std::optional<ForeignKey> hop_along(const ForeignKey& link, const Table& parent, const Key& key,
                                    const Sources& sources) {
  std::optional<ForeignKey> hop = hop_to(link.parent, parent, key.columns, sources);
  for (const Index& each : parent.indexes) {
    if (hop || !each.is_unique || !each.is_plain) continue;
    hop = hop_to(link.parent, parent, each.key.columns, sources);
  }
  return hop;
}

Sources sources_in_parent(const ForeignKey& link, const Key& key, const Sources& sources) {
  Sources above;
  for (std::size_t i = 0; i < link.columns.size(); i++) {
    const auto source = sources.find(link.columns[i]);
    if (source != sources.end()) above.emplace(key.columns[i], source->second);
  }
  return above;
}

std::vector<ForeignKey> find_hops(const Hops& schema, const Table& first, const Key& found_by) {
  std::vector<ForeignKey> hops;
  std::vector<std::pair<const Table*, Sources>> open{{&first, {}}};
  for (const std::size_t each : first.columns_fixed_by(found_by)) open[0].second[each] = each;
  std::set<std::pair<const Table*, Sources>> seen;
  while (!open.empty()) {
    const auto [table, sources] = std::move(open.back());
    open.pop_back();
    for (const ForeignKey& link : table->foreign_keys) {
      const Table* parent = schema.table(link.parent);
      const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
      const Sources above = key ? sources_in_parent(link, *key, sources) : Sources();
      if (above.empty() || !seen.emplace(parent, above).second) continue;
      std::optional<ForeignKey> hop = hop_along(link, *parent, *key, above);
      if (!hop || hop->columns.size() < above.size()) open.emplace_back(parent, above);
      if (hop) hops.push_back(*std::move(hop));
    }
  }
  return hops;
}

}  // namespace

const std::vector<ForeignKey>& Hops::above(const ForeignKey& link) {
  const Table* parent = table(link.parent);
  const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
  const auto [at, is_new] = found_.try_emplace({parent, key ? key->columns : Columns()});
  if (is_new && key) at->second = find_hops(*this, *parent, *key);
  return at->second;
}

}  // namespace rqlite::undo
