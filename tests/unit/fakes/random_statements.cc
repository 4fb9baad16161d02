#include "fakes/random_statements.h"

#include <algorithm>
#include <array>

#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::replica {

TestEntry RandomStatements::schema() {
  return {{{
      R"(CREATE TABLE t(id INTEGER PRIMARY KEY, u UNIQUE, v CHECK(v < 90), at DEFAULT
      CURRENT_TIMESTAMP, r DEFAULT (random())))",
      "CREATE TABLE parent(id INTEGER PRIMARY KEY)",
      R"(CREATE TABLE child(id INTEGER PRIMARY KEY, p REFERENCES parent(id) DEFERRABLE INITIALLY
      DEFERRED, q REFERENCES parent(id)))",
      "CREATE TABLE log(n, what)",
      "CREATE TABLE guarded(x)",
      R"(CREATE TRIGGER tr AFTER INSERT ON t BEGIN INSERT INTO log VALUES(changes(),
      last_insert_rowid()); END)",
      R"(CREATE TRIGGER gr BEFORE INSERT ON guarded WHEN new.x = 1 BEGIN SELECT RAISE(ROLLBACK,
      'rolled back'); END)",
      R"(CREATE TRIGGER ga BEFORE INSERT ON guarded WHEN new.x = 2 BEGIN SELECT RAISE(ABORT,
      'aborted'); END)",
      R"(CREATE TRIGGER gf BEFORE INSERT ON guarded WHEN new.x = 3 BEGIN SELECT RAISE(FAIL,
      'failed'); END)",
      "CREATE TRIGGER gi BEFORE INSERT ON guarded WHEN new.x = 4 BEGIN SELECT RAISE(IGNORE); END",
      "CREATE VIRTUAL TABLE words USING fts5(w)",
      "CREATE TABLE strict(i INTEGER, t TEXT UNIQUE) STRICT",
      "INSERT INTO parent(id) VALUES(1), (2), (3)",
      R"(CREATE VIEW numbers AS WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c)
      SELECT i FROM c)",
      "CREATE TABLE circles(a)",
      "CREATE TRIGGER cr AFTER INSERT ON circles BEGIN SELECT count(*) FROM numbers; END",
      "CREATE VIRTUAL TABLE older USING fts4(w)",
      "CREATE VIRTUAL TABLE boxes USING rtree(id, low, high)",
      "CREATE VIEW seen AS SELECT * FROM (SELECT 0 AS a)",
      "CREATE TABLE stack(a)",
      "CREATE TABLE x(id INTEGER PRIMARY KEY, k, v)",
      "CREATE TABLE y(id INTEGER PRIMARY KEY, k, v)",
      "CREATE INDEX xk ON x(k)",
      "CREATE TABLE pairs(id INTEGER PRIMARY KEY, a, b)",
      R"(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20) INSERT INTO x
      SELECT i, i % 7, 'x' || i FROM n)",
      R"(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 40) INSERT INTO y
      SELECT i, i * 5 % 7, 'y' || i FROM n)",
  }}};
}

std::string RandomStatements::conflict() {
  static constexpr std::array<const char*, 6> kClauses{"",         "OR ROLLBACK ", "OR ABORT ",
                                                       "OR FAIL ", "OR IGNORE ",   "OR REPLACE "};
  return kClauses[random_.below(kClauses.size())];
}

std::string RandomStatements::insert() {
  switch (random_.below(5)) {
    case 0:
      return "INSERT " + conflict() + "INTO t(u, v) VALUES(" + number(30) + ", " + number(99) + ")";
    case 1:
      return "INSERT " + conflict() + "INTO t(u, v) SELECT " + number(30) + " + value, " +
             number(95) + " + value FROM json_each('[0,1,2,3]')";
    case 2:
      return "UPDATE " + conflict() + "t SET u = u + " + number(3) +
             ", v = v + 1 WHERE id % 3 = " + number(3);
    case 3:
      return "INSERT INTO t(u, v) VALUES(" + number(40) +
             ", 5) ON CONFLICT(u) DO UPDATE SET v = v + 1 RETURNING id, u";
    default:
      return "DELETE FROM t WHERE u = " + number(30);
  }
}

std::string RandomStatements::foreign_key() {
  switch (random_.below(5)) {
    case 0:
      return "INSERT INTO child(p) VALUES(" + number(6) + ")";
    case 1:
      return "INSERT INTO child(p, q) VALUES(" + number(4) + ", " + number(6) + ")";
    case 2:
      return "DELETE FROM parent WHERE id = " + number(6);
    case 3:
      return "INSERT OR IGNORE INTO parent(id) VALUES(" + number(6) + ")";
    default:
      return "DELETE FROM child WHERE id % 2 = " + number(2);
  }
}

std::string RandomStatements::planned() {
  const std::string table = random_.chance(0.5) ? "x" : "y";
  const std::string column = random_.chance(0.5) ? "k" : "v";
  const std::string index = table + column;
  switch (random_.below(18)) {
    case 0:
      return "CREATE INDEX " + index + " ON " + table + "(" + column + ")";
    case 1:
      return "CREATE INDEX IF NOT EXISTS " + index + "2 ON " + table + "(" + column + ", id)";
    case 2:
      return "DROP INDEX IF EXISTS " + index;
    case 3:
      return "DROP INDEX IF EXISTS " + index + "2";
    case 4:
      return "ANALYZE";
    case 5:
      return "ANALYZE " + table;
    case 6:
      return "UPDATE sqlite_stat1 SET stat = '" + number(1'000'000) + " 10' WHERE tbl = '" + table +
             "'";
    case 7:
      return "DELETE FROM sqlite_stat1 WHERE tbl = '" + table + "'";
    case 8:
      return "PRAGMA optimize";
    case 9:
      return "BEGIN; CREATE INDEX " + index + "3 ON " + table + "(" + column + "); ROLLBACK";
    case 10:
      return "INSERT INTO " + table + "(k, v) SELECT k, v || 'a' FROM " + table +
             " WHERE k = " + number(7) + " LIMIT 5";
    case 11:
      return "DELETE FROM " + table + " WHERE id % 11 = " + number(11);
    case 12:
      return "REINDEX";
    case 13:
      return "DELETE FROM pairs WHERE id > 50";
    default:
      return "INSERT INTO pairs(a, b) SELECT x.v, y.v FROM x, y WHERE x." + column + " = y." +
             column + " LIMIT " + number(30);
  }
}

std::string RandomStatements::control() {
  switch (random_.below(9)) {
    case 0:
      return "BEGIN";
    case 1:
      return "COMMIT";
    case 2:
      return "ROLLBACK";
    case 3:
      return "SAVEPOINT s";
    case 4:
      return "RELEASE s";
    case 5:
      return "BEGIN; " + insert() + "; " + foreign_key() + "; COMMIT";
    case 6:
      return insert() + "; " + insert();
    case 7:
      return insert() + "; -- nothing follows";
    default:
      return "ROLLBACK TO s";
  }
}

std::string RandomStatements::odd() {
  switch (random_.below(23)) {
    case 19:
      return "CREATE TABLE IF NOT EXISTS points(v F32_BLOB(2) CHECK(v <> vector('[0,0]')));"
             "CREATE INDEX IF NOT EXISTS near ON points(libsql_vector_idx(v))";
    case 20:
      return "INSERT INTO points SELECT vector(json_array(value, " + number(9) +
             (random_.chance(0.2) ? ", 1" : "") + ")) FROM generate_series(0, 3)";
    case 21:
      return "INSERT INTO log SELECT median(id), count(*) FROM vector_top_k('near', '[1,2]', 3)";
    case 22:
      return "INSERT INTO log SELECT percentile(value, 90), 0 FROM generate_series(1, " +
             number(99) + ")";
    case 16:
      return "INSERT " + conflict() + "INTO strict VALUES(1, " + number(9) + "), ('one', " +
             number(9) + ")";
    case 17:
      return "INSERT " + conflict() + "INTO t(id, u) VALUES(" + number(99) + ", " + number(30) +
             "), ('one', 1)";
    case 18:
      return "UPDATE strict SET i = CASE WHEN t > " + number(9) + " THEN 'one' ELSE i + 1 END";
    case 0:
      return "VACUUM";
    case 1:
      return "PRAGMA foreign_keys=" + number(2);
    case 2:
      return "PRAGMA defer_foreign_keys=1";
    case 3:
      return "PRAGMA user_version=" + number(9);
    case 4:
      return "PRAGMA recursive_triggers=1";
    case 5:
      return "CREATE TEMP TABLE x" + number(3) + "(a)";
    case 6:
      return "INSERT INTO guarded VALUES(" + number(6) + ")";
    case 7:
      return "INSERT INTO guarded VALUES(7), (" + number(6) + ")";
    case 8:
      return "INSERT INTO words VALUES('word" + number(50) + "')";
    case 9:
      return "INSERT INTO log VALUES(changes(), total_changes())";
    case 10:
      return "INSERT INTO log VALUES(last_insert_rowid(), random())";
    case 11:
      return "INSERT INTO log SELECT id, u FROM t ORDER BY random() LIMIT 2";
    case 12:
      return "CREATE TABLE IF NOT EXISTS made" + number(4) + "(a, b)";
    case 13:
      return "DROP TABLE IF EXISTS made" + number(4);
    case 14:
      return "SELECT count(*) FROM t";
    default:
      return "INSERT INTO nowhere VALUES(1)";
  }
}

std::string RandomStatements::remembered() {
  static constexpr std::array<const char*, 10> kSettings{
      "case_sensitive_like=1", "reverse_unordered_selects=1",
      "automatic_index=0",     "temp_store=MEMORY",
      "analysis_limit=3",      "ignore_check_constraints=1",
      "legacy_alter_table=1",  "trusted_schema=0",
      "cache_size=5",          "count_changes=1"};
  const std::string setting = std::string("PRAGMA ") + kSettings[random_.below(kSettings.size())];
  const std::string view = "CREATE VIEW seen AS SELECT * FROM (SELECT " + number(9) + " AS a)";
  const std::vector<std::string> all = {
      setting,
      setting + "; " + insert(),
      "EXPLAIN " + setting + "; SELECT 1",
      setting + "; PRAGMA optimize",
      "INSERT INTO log SELECT id, v FROM x WHERE v LIKE 'X1%' LIMIT 2",
      "INSERT INTO log SELECT a, 'seen' FROM seen",
      "SELECT * FROM seen",
      "DROP VIEW IF EXISTS seen",
      view,
      "DROP VIEW IF EXISTS seen; " + view,
      "SAVEPOINT v; DROP VIEW IF EXISTS seen; " + view + "; ROLLBACK TO v; RELEASE v",
      "CREATE VIEW IF NOT EXISTS over" + number(9) + " AS SELECT * FROM made" + number(2),
      "INSERT INTO log SELECT sum(ncol), group_concat(name) FROM pragma_table_list",
      "CREATE TEMP VIEW seen AS SELECT 'temporary' AS a",
      "CREATE TABLE temp.stack(a)",
      "CREATE TRIGGER temp.tt AFTER INSERT ON t BEGIN INSERT INTO log VALUES(0, 'tt'); END",
      "CREATE TRIGGER st AFTER DELETE ON stack BEGIN INSERT INTO log VALUES(old.a, 'st'); END",
      "DROP TRIGGER IF EXISTS st",
      "SELECT name FROM sqlite_temp_master",
      "INSERT OR IGNORE INTO stack(a) VALUES(" + number(20) + "), (" + number(20) + ")",
      "DELETE FROM stack ORDER BY a LIMIT 1",
      "DROP TABLE stack; CREATE TABLE stack(a PRIMARY KEY) WITHOUT ROWID",
      "DROP TABLE stack; CREATE TABLE stack(a)",
      "ALTER TABLE stack ADD COLUMN c" + number(3),
      "ALTER TABLE stack ALTER COLUMN c1 TO c1 DEFAULT " + number(3),
      "ALTER TABLE stack ALTER COLUMN a TO a TEXT CHECK(a <> " + number(20) + ")",
      "ALTER TABLE stack RENAME TO pile; ALTER TABLE pile RENAME TO stack",
      "INSERT INTO log SELECT words, rank FROM words('word*') ORDER BY rank LIMIT 2",
      "INSERT INTO words(words, rank) VALUES('rank', 'bm25(" + number(9) + ")')",
      "INSERT INTO words(words, rank) VALUES('automerge', " + number(4) + ")",
      "INSERT INTO words(words) VALUES('optimize')",
      "INSERT INTO older VALUES('word" + number(9) + "')",
      "INSERT INTO older(older) VALUES('automerge=" + number(4) + "')",
      "INSERT INTO log SELECT docid, offsets(older) FROM older WHERE w MATCH 'word*' LIMIT 2",
      "INSERT INTO log SELECT 0, optimize(older) FROM older LIMIT 1",
      "INSERT INTO log VALUES(0, zeroblob(" + number(999) + "))",
      "CREATE TABLE IF NOT EXISTS if(a)",
      "CREATE TRIGGER IF NOT EXISTS if INSERT ON log BEGIN SELECT 1; END",
      "PRAGMA secure_delete=ON; DELETE FROM log",
      "PRAGMA auto_vacuum=2",
      "DELETE FROM log; PRAGMA incremental_vacuum",
      "INSERT INTO boxes VALUES(NULL, " + number(9) + ", 10)",
      "INSERT INTO log SELECT id, low FROM boxes WHERE low > " + number(9) + " LIMIT 2",
  };
  return all[random_.below(all.size())];
}

// Clients may send any.
std::string RandomStatements::setup() {
  if (random_.chance(0.2)) return statement();
  if (random_.chance(0.1)) return endless();
  std::string sql;
  for (const char* each : {"PRAGMA recursive_triggers=1;",
                           "CREATE TEMP TABLE stack(a); INSERT INTO stack VALUES(1.5);",
                           "CREATE TEMP TRIGGER kept AFTER INSERT ON main.t BEGIN INSERT INTO "
                           "stack(a) VALUES(new.u); END;",
                           "PRAGMA defer_foreign_keys=ON;"}) {
    if (random_.chance(0.5)) sql += each;
  }
  return sql;
}

std::string RandomStatements::endless() {
  static constexpr std::array<const char*, 10> kAll{
      "SELECT count(*) FROM numbers",
      "SELECT sum((SELECT length(snippet(words, 0, i, '', '', 3)) FROM words('w*'))) FROM numbers",
      "INSERT INTO log SELECT i, zeroblob(900) FROM numbers LIMIT 70; UPDATE log SET n = 1",
      "INSERT INTO circles VALUES(1)",
      "INSERT INTO log SELECT i, random() FROM numbers",
      "INSERT INTO log SELECT i, zeroblob(5000) FROM numbers",
      "INSERT INTO log SELECT i, 0 FROM numbers ORDER BY -i",
      "INSERT INTO words SELECT 'word' || i FROM numbers",
      "CREATE TEMP TABLE all_numbers AS SELECT i FROM numbers",
      "INSERT INTO log SELECT 0, json_group_array(hex(zeroblob(2000))) FROM numbers"};
  const std::size_t chosen = random_.below(kAll.size() + 1);
  if (chosen < kAll.size()) return kAll[chosen];
  // Each flattened subquery makes the expression deeper, up to about the limit.
  std::string sum = "n";
  for (std::uint64_t terms = 820 + random_.below(20); terms > 0; terms--) sum += "+1";
  std::string query = "SELECT n FROM log LIMIT 1";
  for (int i = 0; i < 6; i++) query = "SELECT " + sum + " AS n FROM (" + query + ")";
  return "INSERT INTO log SELECT n, 'deep' FROM (" + query + ")";
}

sqlite::Budget RandomStatements::budget() {
  const auto up_to = [this](std::uint64_t tight, std::uint64_t ample) {
    return random_.chance(0.1) ? 100 + random_.below(tight) : ample + random_.below(ample);
  };
  return {up_to(2000, 100'000), up_to(2000, 200'000), up_to(2000, 100'000),
          random_.chance(0.5) ? up_to(2000, 100'000) : 0,
          random_.chance(0.8) ? up_to(2000, 100'000) : 0};
}

std::string RandomStatements::read() {
  switch (random_.below(14)) {
    case 0:
      return "SELECT id, u, v AS value FROM t WHERE id > " + number(20) + " ORDER BY id LIMIT 5";
    case 1:
      return "SELECT count(*), max(u), (SELECT count(*) FROM log) FROM t";
    case 2:
      return "SELECT * FROM made" + number(4);
    case 3:
      return "SELECT CASE id WHEN " + number(9) +
             " THEN abs(-9223372036854775808) ELSE u END FROM t";
    case 4:
      return "SELECT changes(), total_changes(), last_insert_rowid()";
    case 5:
      return "SELECT random(), hex(randomblob(3)), CURRENT_TIMESTAMP";
    case 6:
      return "EXPLAIN QUERY PLAN SELECT * FROM made" + number(4);
    case 7:
      return "SELECT w FROM words WHERE words MATCH 'word" + number(50) + "'";
    case 8:
      return "SELECT 1; SELECT * FROM made" + number(4);
    case 9:
      return "SELECT 1; " + insert();
    case 10:
      return "VALUES(1, 'a'), (2, x'00')";
    case 11:
      return "PRAGMA table_info(made" + number(4) + ")";
    case 12:
      return "SELECT ?";
    default:
      return "SELECT 1; VACUUM";
  }
}

std::string RandomStatements::unified() {
  switch (random_.below(10)) {
    case 0:
    case 1:
    case 2:
    case 3:
      return read();
    case 4:
      return "INSERT INTO made" + number(4) + "(a) VALUES(" + number(9) + ")";
    case 5:
      return "CREATE TABLE made" + number(4) + "(a, b)";
    case 6:
      return "DROP TABLE made" + number(4);
    default:
      return statement();
  }
}

std::string RandomStatements::statement() {
  const std::uint64_t kind = random_.below(100);
  if (kind < 36) return insert();
  if (kind < 48) return foreign_key();
  if (kind < 62) return planned();
  if (kind < 84) return remembered();
  if (kind < 94) return odd();
  return control();
}

// Members 2 to 4 may have been removed by then.
command::Origin RandomStatements::origin() {
  const std::uint64_t member = random_.chance(0.5) ? 1 : 1 + random_.below(4);
  Sender& sender = senders_[member - 1];
  if (random_.chance(0.1)) sender = {sender.epoch + 1, 0};
  sender.number++;
  return {member, sender.epoch, sender.number,
          sender.number - random_.below(std::min<std::uint64_t>(sender.number, 6))};
}

// There are few of them, so that each finds its statements in the cache.
command::User RandomStatements::limited_user() {
  using enum sqlite::Right;
  const std::uint64_t kind = random_.below(3);
  sqlite::UserLimits::Grants grants{{"*", {kRead, kInsert, kUpdate, kDelete}}};
  if (kind == 0) grants = {{"t", {kInsert}}, {"words", {kRead, kInsert}}, {"seen", {kRead}}};
  return {"user" + std::to_string(kind), sqlite::UserLimits::encode(grants, 1 + 2 * kind)};
}

TestEntry RandomStatements::entry() {
  if (random_.chance(0.05)) {
    const std::uint64_t member = 2 + random_.below(3);
    return random_.chance(0.6) ? member_comes(member) : member_goes(member);
  }
  if (!forwarded_.empty() && random_.chance(0.15)) {
    const std::size_t newest = std::min<std::size_t>(forwarded_.size(), 6);
    return forwarded_[forwarded_.size() - 1 - random_.below(newest)];
  }
  TestEntry entry = entry_of_requests();
  entry.front().budget = budget();
  for (TestRequest& request : entry) {
    if (entry.front().budget != sqlite::Budget() && random_.chance(0.15))
      request.user = limited_user();
  }
  if (random_.chance(0.3)) {
    entry.resize(1);
    entry = forwarded(std::move(entry), origin());
    forwarded_.push_back(entry);
  }
  return entry;
}

TestEntry RandomStatements::entry_of_requests() {
  TestEntry entry;
  const std::uint64_t requests = 1 + random_.below(3);
  for (std::uint64_t i = 0; i < requests; i++) {
    TestRequest& request = entry.emplace_back();
    request.transaction = random_.chance(0.3);
    request.unified = random_.chance(0.3);
    if (request.unified && !request.transaction && random_.chance(0.4)) request.setup = setup();
    request.is_all_or_nothing = request.setup && random_.chance(0.4);
    request.is_of_tool = request.is_all_or_nothing && i % 2 == 0;
    if (random_.chance(0.05)) request.runs_max = random_.below(3);
    const std::uint64_t statements = 1 + random_.below(4);
    for (std::uint64_t j = 0; j < statements; j++) {
      const bool is_endless = random_.chance(0.03);
      request.sql.push_back(is_endless ? endless() : request.unified ? unified() : statement());
    }
    // So many share a commit in an open entry.
    if (random_.chance(0.1)) {
      request.sql.insert(random_.chance(0.5) ? request.sql.begin() + 1 : request.sql.end(), 16,
                         "UPDATE log SET n = n + 1 WHERE rowid = 1");
    }
    if (random_.chance(0.2)) {
      request.key = "key" + number(5);
      keyed_.push_back(request);
    }
    if (!keyed_.empty() && random_.chance(0.15)) {
      entry.push_back(keyed_[random_.below(keyed_.size())]);
    }
  }
  return entry;
}

}  // namespace rqlite::replica
