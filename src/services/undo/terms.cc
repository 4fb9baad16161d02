#include "services/undo/terms.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/sql/scanner.h"

namespace rqlite::undo {

std::string in_main(std::string_view name) { return "main." + sql::quoted_name(name); }

Terms named(std::string_view alias, const Table& table, const Columns& columns) {
  Terms terms;
  for (const std::size_t each : columns) {
    const std::string name = sql::quoted_name(table.columns[each].name);
    terms.push_back(alias.empty() ? name : fmt::format("{}.{}", alias, name));
  }
  return terms;
}

Terms staged(std::string_view alias, const Columns& columns) {
  Terms terms;
  for (const std::size_t each : columns) terms.push_back(fmt::format("{}.c{}", alias, each));
  return terms;
}

Terms placeholders(std::size_t count) { return Terms(count, "?"); }

std::string listed(const Terms& terms) { return fmt::format("{}", fmt::join(terms, ", ")); }

std::string conjunction(std::span<const std::string> terms) {
  constexpr std::size_t kChainMax = 32;
  if (terms.empty()) return "1";
  if (terms.size() <= kChainMax) return fmt::format("({})", fmt::join(terms, " AND "));
  const std::size_t half = terms.size() / 2;
  return fmt::format("({} AND {})", conjunction(terms.first(half)),
                     conjunction(terms.subspan(half)));
}

std::string not_null(const Terms& terms) {
  Terms tests;
  for (const std::string& each : terms) tests.push_back(each + " IS NOT NULL");
  return conjunction(tests);
}

std::string lookup(const Terms& columns, const Terms& values, const Key& key) {
  Terms tests;
  for (std::size_t i = 0; i < columns.size(); i++) {
    tests.push_back(fmt::format("{} = +{} COLLATE {}", columns[i], values[i],
                                sql::quoted_name(key.collations[i])));
  }
  return conjunction(tests);
}

std::string identical(const Terms& a, const Terms& b, const Table& table, const Columns& columns) {
  Terms tests;
  for (std::size_t i = 0; i < columns.size(); i++) {
    tests.push_back(fmt::format("+{} IS +{} COLLATE binary", a[i], b[i]));
    // Only such a column can store both 1 and 1.0.
    if (table.columns[columns[i]].affinity != "BLOB") continue;
    tests.push_back(fmt::format("typeof({}) = typeof({})", a[i], b[i]));
  }
  return conjunction(tests);
}

std::string index_of_staged_rows(const std::string& staging_table, const Key& key) {
  std::string name = staging_table;
  Terms terms;
  for (std::size_t i = 0; i < key.columns.size(); i++) {
    name += fmt::format("_{}_{}", key.columns[i], key.collations[i]);
    terms.push_back(
        fmt::format("c{} COLLATE {}", key.columns[i], sql::quoted_name(key.collations[i])));
  }
  return fmt::format("CREATE INDEX IF NOT EXISTS {} ON {} ({})", sql::quoted_name(name),
                     sql::quoted_name(staging_table), listed(terms));
}

}  // namespace rqlite::undo
