#pragma once

#include <string>
#include <vector>

struct sqlite3;

namespace rqlite::sqlite {

// A table whose indexes or generated columns store results of LIKE or GLOB. Those results are
// outdated if they were computed under the other rule for BLOBs (command::like_matches_blobs()).
struct LikeResults {
  std::string table;
  // Statements that compute the results again. Run them in a transaction, with triggers, foreign
  // keys and CHECK constraints switched off.
  std::string recomputation;
};

// Finds all such tables of the main database, whose triggers, foreign keys and CHECK constraints
// must be switched off. It leaves out a table that cannot be changed here, for example because it
// needs a missing extension. Returns SQLite's code.
int find_like_results(sqlite3* database, std::vector<LikeResults>& found);

}  // namespace rqlite::sqlite
