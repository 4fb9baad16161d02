#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/sql/scanner.h"
#include "fakes/temporary_folder.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/text/dump.h"

namespace rqlite::sqlite {

// The first and last lines of every dump.
inline const std::string kStart = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n";
inline const std::string kEnd = "COMMIT;\n";

// The type and the exact bytes.
inline std::string exact(const ValueView& value) {
  switch (value.type) {
    case ValueType::kNull:
      return "null";
    case ValueType::kInteger:
      return fmt::format("integer {}", value.integer);
    case ValueType::kReal:
      return fmt::format("real {:a}", value.real);
    case ValueType::kText:
      return "text " + std::string(value.bytes);
    case ValueType::kBlob:
      return "blob " + std::string(value.bytes);
  }
  return "?";
}

// A database in its own directory, with the connections that the server would use.
class DumpedDatabase {
 public:
  // `before` runs in the empty file.
  explicit DumpedDatabase(const char* before = nullptr) {
    if (before != nullptr) {
      sqlite3* raw = nullptr;
      EXPECT_EQ(sqlite3_open(path().c_str(), &raw), SQLITE_OK);
      EXPECT_EQ(sqlite3_exec(raw, before, nullptr, nullptr, nullptr), SQLITE_OK);
      EXPECT_EQ(sqlite3_close(raw), SQLITE_OK);
    }
    auto writer = Connection::open_writer(path(), vfs_, false);
    EXPECT_TRUE(writer.ok()) << writer.status().text();
    writer_ = std::move(*writer);
    auto reader = Connection::open_reader(path(), false);
    EXPECT_TRUE(reader.ok()) << reader.status().text();
    reader_ = std::move(*reader);
  }

  // Runs all of `sql` like a client's text. Returns the error, or "".
  std::string run(std::string_view sql) {
    while (!sql.empty()) {
      Error error;
      Statement statement = writer_->prepare(sql, false, error);
      while (error.ok() && statement.has_value()) {
        if (statement.step(error) != Statement::Step::kRow) break;
      }
      if (!error.ok()) return error.text;
    }
    return "";
  }

  void insert(const std::string& sql, const std::vector<ValueView>& values) {
    std::string_view rest = sql;
    Error error;
    Statement statement = writer_->prepare(rest, false, error);
    ASSERT_TRUE(error.ok()) << error.text << " in " << sql;
    for (std::size_t i = 0; i < values.size(); i++) {
      ASSERT_TRUE(statement.bind(static_cast<int>(i) + 1, values[i]).ok());
    }
    EXPECT_EQ(statement.step(error), Statement::Step::kDone) << error.text << " in " << sql;
  }

  std::string dump(const std::vector<std::string>& tables = {}) {
    std::string text;
    const Status status = write_dump(*reader_, tables, [&text](std::string_view piece) {
      EXPECT_LE(piece.size(), SqlWriter::kPieceBytes);
      text += piece;
      return Status();
    });
    EXPECT_TRUE(status.ok()) << status.text();
    EXPECT_TRUE(reader_->is_autocommit());
    return text;
  }

  // The dump without kStart and kEnd.
  std::string body(const std::vector<std::string>& tables = {}) {
    std::string text = dump(tables);
    EXPECT_TRUE(text.starts_with(kStart) && text.ends_with(kEnd)) << text;
    return text.substr(kStart.size(), text.size() - kStart.size() - kEnd.size());
  }

  std::vector<std::string> rows(const std::string& sql) {
    std::vector<std::string> rows;
    std::string_view rest = sql;
    Error error;
    Statement statement = reader_->prepare(rest, false, error);
    while (error.ok() && statement.step(error) == Statement::Step::kRow) {
      std::string& row = rows.emplace_back();
      for (int i = 0; i < statement.column_count(); i++) row += exact(statement.column(i)) + "|";
    }
    EXPECT_TRUE(error.ok()) << error.text << " in " << sql;
    return rows;
  }

  // The schema, and the rows of all tables except shadow tables.
  std::vector<std::string> content() {
    std::vector<std::string> all = rows(
        "SELECT type, name, tbl_name, rtrim(sql, char(10)) FROM sqlite_schema WHERE name NOT IN "
        "(SELECT name FROM pragma_table_list WHERE type = 'shadow') ORDER BY type, name");
    std::string_view sql =
        "SELECT name FROM pragma_table_list WHERE schema = 'main' AND type <> 'shadow' "
        "AND name NOT IN ('sqlite_schema', 'sqlite_temp_schema') ORDER BY name";
    Error error;
    Statement tables = reader_->prepare(sql, false, error);
    while (tables.step(error) == Statement::Step::kRow) {
      const std::string name = sql::quoted_name(tables.column(0).bytes);
      all.push_back(name);
      for (std::string& row : rows("SELECT * FROM " + name)) all.push_back(std::move(row));
    }
    return all;
  }

  [[nodiscard]] std::string path() const { return folder_.path() + "/db"; }
  Connection& reader() { return *reader_; }

 private:
  const TemporaryFolder folder_{"dump"};
  EntryVfs vfs_;
  std::unique_ptr<Connection> writer_;
  std::unique_ptr<Connection> reader_;
};

}  // namespace rqlite::sqlite
