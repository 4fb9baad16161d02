#include "services/undo/hops.h"

#include <algorithm>
#include <cstddef>
#include <set>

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

// Whether the fixed part of a foreign key names its parent.
bool names_parent(const Table& parent, const Sources& sources) {
  return std::ranges::any_of(parent.indexes, [&sources](const Index& index) {
    const auto is_fixed = [&sources](std::size_t each) { return sources.contains(each); };
    return index.is_unique && index.is_plain && std::ranges::all_of(index.key.columns, is_fixed);
  });
}

std::optional<std::vector<ForeignKey>> find_hops(const Hops::TableOf& table_of, const Table& first,
                                                 const Key& found_by) {
  std::vector<ForeignKey> hops;
  const auto add = [&hops](ForeignKey hop) {
    const auto is_same = [&hop](const ForeignKey& each) {
      return has_same_target(each, hop) && each.columns == hop.columns;
    };
    if (std::ranges::none_of(hops, is_same)) hops.push_back(std::move(hop));
  };
  std::vector<std::pair<const Table*, Sources>> open{{&first, {}}};
  for (const std::size_t each : first.columns_fixed_by(found_by)) open[0].second[each] = each;
  std::set<std::pair<const Table*, Sources>> seen;
  for (bool is_first = true; !open.empty(); is_first = false) {
    if (seen.size() > kWaysMax) return std::nullopt;
    const auto [table, sources] = std::move(open.back());
    open.pop_back();
    for (const ForeignKey& link : table->foreign_keys) {
      const Table* parent = table_of(link.parent);
      const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
      const Sources above = key ? sources_in_parent(link, *key, sources) : Sources();
      if (above.empty()) continue;
      if (above.size() == link.columns.size()) {
        ForeignKey hop = link;
        for (std::size_t& each : hop.columns) each = sources.at(each);
        add(std::move(hop));
        continue;
      }
      if (is_first && names_parent(*parent, above)) add(link);
      if (seen.emplace(parent, above).second) open.emplace_back(parent, above);
    }
  }
  return hops;
}

}  // namespace

const std::optional<std::vector<ForeignKey>>& Hops::from(const Table& table, const Key& key) {
  const auto [at, is_new] = found_.try_emplace({&table, key.columns});
  if (is_new) at->second = find_hops(table_of_, table, key);
  return at->second;
}

}  // namespace rqlite::undo
