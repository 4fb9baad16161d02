#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The database of the clients with transactions, and the check of what they saw.
namespace rqlite::simulation::bank {

// In each of two tables, so that the sum needs more than one page.
inline constexpr std::uint64_t kAccounts = 3;
inline constexpr std::string_view kTotal = "600";

// May run more than once.
const std::vector<std::string>& schema();

inline constexpr std::string_view kSum =
    "SELECT (SELECT sum(balance) FROM checking) + (SELECT sum(balance) FROM savings)";
// Each transaction that is to be stored runs this once, with NULL and its number. The row tells its
// place in the server's order, even if its client never hears the outcome. The client does not read
// the place, which would make all transactions conflict.
inline constexpr std::string_view kSign =
    "INSERT INTO commits(id, place, number) SELECT ?, count(*), ? FROM commits";
// A transaction that is not to be stored begins with this, which tells the place of its view.
inline constexpr std::string_view kPlace = "SELECT count(*) FROM commits";

struct Statement {
  std::string sql;
  std::vector<std::optional<std::int64_t>> values = {};  // nullopt: the server chooses an id
  std::optional<std::string> seen = std::nullopt;        // by the client, from text_of()
};

struct StatementResult {
  std::string error = {};
  std::vector<std::int64_t> values = {};
  std::int64_t changes = 0;
  std::int64_t last_id = 0;
};
// The part of `result` that has a meaning for a statement like `sql`.
std::string text_of(std::string_view sql, const StatementResult& result);

// What a client knows of a transaction. Indexes are those of log entries; 0: it knows none.
struct Transaction {
  enum class Outcome : std::uint8_t { kNotStored, kStored, kUnknown };

  std::vector<Statement> statements = {};
  Outcome outcome = Outcome::kNotStored;
  std::uint64_t entry = 0;     // of its commit
  std::uint64_t view = 0;      // in which it saw its results
  std::uint64_t view_min = 0;  // as its level promises
};

// A database from its load to the next one, or to the end.
struct Database {
  std::uint64_t since = 0;   // the index of its load
  std::string content = {};  // at last, from replica::dump_database()
};

// Returns the first broken promise; empty if there is none. A transaction's number is its position
// in `transactions`, and `databases` are in order.
//
// Promises: an acknowledged commit is stored once, a refused one never, any other at most once. The
// sum is the same in every view. The stored transactions, run one after the other on a plain
// SQLite, give each result that a client saw, and the rows that are stored. So do those that begin
// with kPlace, at that place. The indexes that clients were told agree with this order.
std::string check(const std::vector<Transaction>& transactions,
                  const std::vector<Database>& databases);

// How many rows of the table `commits` each of so many transactions has.
std::vector<int> times_stored(std::size_t transactions, const std::vector<Database>& databases);

}  // namespace rqlite::simulation::bank
