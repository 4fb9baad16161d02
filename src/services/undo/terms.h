#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "services/undo/table.h"

namespace rqlite::undo {

// SQL expressions, from which the other files build their statements. By convention, `t` is a row
// of a user's table, `o` a staged row from before the write, and `n` one from after it.
using Terms = std::vector<std::string>;

// main."name"
std::string in_main(std::string_view name);

// t."name"; the alias may be empty
Terms named(std::string_view alias, const Table& table, const Columns& columns);
// o.c3
Terms staged(std::string_view alias, const Columns& columns);
// ?, ?
Terms placeholders(std::size_t count);

std::string listed(const Terms& terms);
// Their AND, as a balanced tree: SQLite limits the depth of an expression.
std::string conjunction(std::span<const std::string> terms);
std::string not_null(const Terms& terms);

// Finds `values` in `columns`, with the affinities of the columns and the collations of `key`.
// Only an index of `columns` can serve it.
std::string lookup(const Terms& columns, const Terms& values, const Key& key);
// As is_identical(), for values of these columns of `table`.
std::string identical(const Terms& a, const Terms& b, const Table& table, const Columns& columns);

// Creates the index by which lookup() finds staged rows, unless it exists.
std::string index_of_staged_rows(const std::string& staging_table, const Key& key);

}  // namespace rqlite::undo
