#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "fakes/temporary_folder.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::sqlite {

// 2021-10-22 19:39:32.016 UTC.
inline constexpr std::int64_t kMoment = 1634931572016;

inline std::string to_text(const ValueView& value) {
  switch (value.type) {
    case ValueType::kNull:
      return "NULL";
    case ValueType::kInteger:
      return std::to_string(value.integer);
    case ValueType::kReal:
      return std::to_string(value.real);
    case ValueType::kText:
    case ValueType::kBlob:
      return std::string(value.bytes);
  }
  return "?";
}

// Runs all of `sql` like a client's text. Returns the rows, with "|" between values and "," between
// rows, or "error: " and the message.
inline std::string run(Connection& connection, std::string_view sql, Fault* fault = nullptr) {
  std::string rows;
  while (!sql.empty()) {
    Error error;
    Statement statement = connection.prepare(sql, false, error);
    while (error.ok() && statement.has_value()) {
      if (statement.step(error) != Statement::Step::kRow) break;
      if (!rows.empty()) rows += ',';
      for (int i = 0; i < statement.column_count(); i++) {
        if (i > 0) rows += '|';
        rows += to_text(statement.column(i));
      }
    }
    if (!error.ok()) {
      if (fault != nullptr) *fault = error.fault;
      return "error: " + error.text;
    }
  }
  return rows;
}

// A member's database in its own directory.
class Replica {
 public:
  explicit Replica(bool foreign_keys = false) : foreign_keys_(foreign_keys) { reopen(); }

  void reopen() {
    writer_.reset();
    auto opened = Connection::open_writer(path(), vfs_, foreign_keys_);
    EXPECT_TRUE(opened.ok()) << opened.status().text();
    writer_ = std::move(*opened);
  }

  // Runs `sql` like an entry with this time and seed.
  std::string apply(std::string_view sql, std::int64_t time = kMoment, std::uint64_t seed = 7) {
    vfs_.set_time(time);
    writer_->seed(seed);
    return run(*writer_, sql, &fault_);
  }

  Connection& reader() {
    if (!reader_) {
      auto opened = Connection::open_reader(path(), foreign_keys_);
      EXPECT_TRUE(opened.ok()) << opened.status().text();
      reader_ = std::move(*opened);
    }
    return *reader_;
  }
  Connection& writer() { return *writer_; }
  [[nodiscard]] std::string path() const { return folder_.path() + "/db"; }
  [[nodiscard]] Fault fault() const { return fault_; }

 private:
  const bool foreign_keys_;
  const TemporaryFolder folder_{"connection"};
  EntryVfs vfs_;
  std::unique_ptr<Connection> writer_;
  std::unique_ptr<Connection> reader_;
  Fault fault_ = Fault::kNone;
};

class ConnectionTest : public ::testing::Test {
 protected:
  std::string apply(std::string_view sql) { return replica_.apply(sql); }
  Connection& writer() { return replica_.writer(); }

  Replica replica_;
};

}  // namespace rqlite::sqlite
