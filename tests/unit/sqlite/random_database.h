#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <bit>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/sql/scanner.h"
#include "sqlite/dumped_database.h"

namespace rqlite::sqlite {

// Random tables, rows and other schema objects.
class RandomDatabase {
 public:
  explicit RandomDatabase(std::uint64_t seed) : random_(seed) {}

  void fill(DumpedDatabase& database) {
    const std::uint64_t tables = 1 + random_.below(5);
    for (std::uint64_t i = 0; i < tables; i++) add_table(database, i);
    if (random_.chance(0.5)) expect_ok(database, "ANALYZE");
  }

 private:
  static void expect_ok(DumpedDatabase& database, const std::string& sql) {
    EXPECT_EQ(database.run(sql), "") << sql;
  }

  template <typename T, std::size_t size>
  const T& one_of(const T (&choices)[size]) {
    return choices[random_.below(size)];
  }

  std::string name(std::uint64_t number) {
    static const std::string kNames[] = {"t", "T", "zz", "it's", "a\"b", "x y", "select", "ü", ""};
    return sql::quoted_name(one_of(kNames) + std::to_string(number));
  }

  void add_table(DumpedDatabase& database, std::uint64_t number) {
    static const std::string kTypes[] = {"",      " INTEGER", " REAL",       " TEXT",
                                         " BLOB", " NUMERIC", " VARCHAR(10)"};
    const std::string table = name(number);
    const std::uint64_t kind = random_.below(4);
    std::string definition;
    std::vector<std::string> columns;
    const auto add = [&definition](const std::string& column) {
      definition += (definition.empty() ? "" : ", ") + column;
    };
    if (kind == 1) add("id INTEGER PRIMARY KEY AUTOINCREMENT");
    if (kind == 2) add("id TEXT PRIMARY KEY");
    if (kind == 3) add("id INTEGER PRIMARY KEY");
    const std::uint64_t count = 1 + random_.below(6);
    for (std::uint64_t i = 0; i < count; i++) {
      columns.push_back(name(100 + i));
      add(columns.back() + one_of(kTypes));
      if (random_.chance(0.2)) {
        add(fmt::format("g{} AS (typeof({})){}", i, columns.back(),
                        random_.chance(0.5) ? " STORED" : ""));
      }
    }
    const bool without_rowid = kind == 2 || (kind == 3 && random_.chance(0.5));
    expect_ok(database, "CREATE TABLE " + table + "(" + definition + ")" +
                            (without_rowid ? " WITHOUT ROWID" : ""));

    std::string list = kind > 0 ? "id" : "";
    std::string values = kind > 0 ? "?1" : "";
    for (std::size_t i = 0; i < columns.size(); i++) {
      list += (list.empty() ? "" : ",") + columns[i];
      values += fmt::format("{}?{}", values.empty() ? "" : ",", i + 2);
    }
    const std::string insert =
        "INSERT OR IGNORE INTO " + table + "(" + list + ") VALUES(" + values + ")";
    const std::uint64_t rows = random_.below(30);
    for (std::uint64_t row = 0; row < rows; row++) {
      std::vector<std::string> bytes(columns.size() + 1);  // the bytes that the values refer to
      std::vector<ValueView> row_values;
      bytes[0] = std::to_string(row * 7 % 31);
      row_values.push_back(kind == 2 ? ValueView::of_text(bytes[0])
                                     : ValueView::of_integer(static_cast<int>(row * 7 % 31) - 9));
      for (std::size_t i = 0; i < columns.size(); i++) {
        row_values.push_back(random_value(bytes[i + 1]));
      }
      database.insert(insert, row_values);
    }
    if (kind == 1) expect_ok(database, "DELETE FROM " + table + " WHERE id > 10");
    add_others(database, table, columns, number);
  }

  void add_others(DumpedDatabase& database, const std::string& table,
                  const std::vector<std::string>& columns, std::uint64_t number) {
    if (random_.chance(0.5)) {
      expect_ok(database, fmt::format("CREATE INDEX \"i'{}\" ON {}({}){}", number, table,
                                      columns[0], random_.chance(0.3) ? " -- note" : ""));
    }
    if (random_.chance(0.3)) {
      expect_ok(database,
                fmt::format("CREATE VIEW v{} AS SELECT {} FROM {}", number, columns[0], table));
    }
    if (random_.chance(0.3)) {
      expect_ok(database, fmt::format("CREATE TRIGGER tr{0} AFTER INSERT ON {1} BEGIN"
                                      " DELETE FROM {1}; SELECT ';END'; END",
                                      number, table));
    }
  }

  ValueView random_value(std::string& bytes) {
    using namespace std::string_literals;
    static const std::string kParts[] = {"'", "\"",   "\n", "\r\n", "\0"s, "\\", "\\0",
                                         "ä", "\xff", "x",  "--",   ";",   "1",  "\xf0\x9f\x90\x9f",
                                         " "};
    static const std::int64_t kIntegers[] = {0, 1, -1, std::numeric_limits<std::int64_t>::min(),
                                             std::numeric_limits<std::int64_t>::max()};
    constexpr double kInfinity = std::numeric_limits<double>::infinity();
    static const double kReals[] = {
        0.0,        1.0, -1.5, 1e20, kInfinity,
        -kInfinity, 0.1, 1e15, 1e16, std::numeric_limits<double>::max()};
    switch (random_.below(8)) {
      case 0:
        return ValueView::null();
      case 1:
        return ValueView::of_integer(one_of(kIntegers));
      case 2:
        return ValueView::of_integer(static_cast<std::int64_t>(random_.next()));
      case 3:
        return ValueView::of_real(one_of(kReals));
      case 4: {
        const std::uint64_t exponent = random_.below(2047);
        return ValueView::of_real(
            std::bit_cast<double>(exponent << 52 | (random_.next() & 0x800fffffffffffff)));
      }
      case 5:
        for (std::uint64_t n = random_.below(300); n > 0; n--) {
          bytes += static_cast<char>(random_.next());
        }
        return ValueView::of_blob(bytes);
      default:
        for (std::uint64_t n = random_.below(12); n > 0; n--) bytes += one_of(kParts);
        return ValueView::of_text(bytes);
    }
  }

  Random random_;
};

}  // namespace rqlite::sqlite
