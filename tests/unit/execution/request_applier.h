#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/execution/group_apply.h"
#include "storage/execution/writer.h"

namespace rqlite::execution {

// Applies entries to a database on a simulated disk, as a member does.
class RequestApplier {
 public:
  explicit RequestApplier(bool foreign_keys = false) {
    EXPECT_TRUE(files_.make_directories("/data").ok());
    auto opened = Writer::open(
        {.path = "/data/db", .connection = {.foreign_keys = foreign_keys, .base_vfs = vfs_.name()}},
        {});
    EXPECT_TRUE(opened.ok()) << opened.status().text();
    writer_ = std::move(*opened);
    groups_ = std::make_unique<GroupApply>(*writer_, outcomes_, GroupApply::Options());
  }

  // Applies an entry with one request. Returns its result: "ok" or the error of each statement, or
  // the error of the request.
  std::string apply(const std::vector<std::string>& sql, command::RequestFlags flags = {},
                    std::uint32_t level = command::kLevelMax, bool foreign_keys = false) {
    const Status status = begin(sql, flags, level, foreign_keys);
    return status.ok() ? result() : status.text();
  }
  // The same in steps. After a temporary error, resume() goes on.
  Status begin(const std::vector<std::string>& sql, command::RequestFlags flags = {},
               std::uint32_t level = command::kLevelMax, bool foreign_keys = false) {
    Bytes batch;
    {
      command::RequestBuilder builder(batch, flags);
      for (const std::string& each : sql) builder.begin_statement(each);
    }
    return begin_encoded(std::move(batch), level, foreign_keys);
  }
  Status begin_encoded(Bytes batch, std::uint32_t level = command::kLevelMax,
                       bool foreign_keys = false) {
    entry_ = command::encode_command(std::move(batch), {.unix_milliseconds = 1'700'000'000'000,
                                                        .seed = ++seed_,
                                                        .level = level,
                                                        .foreign_keys = foreign_keys});
    std::vector<GroupApply::Work> work(1);
    work.front().command = *command::decode_command(entry_);
    groups_->start(std::move(work));
    return groups_->run();
  }
  std::uint64_t schema_generation() { return writer_->schema_generation(); }
  Status reconnect() { return writer_->reconnect(); }
  Status resume() { return groups_->run(); }
  std::string result() {
    const std::vector<GroupApply::Work> work = groups_->take();
    const command::RequestResult& result = work.front().results.front();
    std::string text = result.error;
    for (const command::StatementResult& each : result.statements) {
      text += (text.empty() ? "" : ", ") + (each.error.empty() ? "ok" : each.error);
    }
    return text;
  }

  // The last column of the rows, separated by commas.
  std::string read(std::string_view sql) {
    sqlite::Error error;
    std::string rows;
    const sqlite::Statement statement = [&] {
      sqlite::Statement made = writer_->connection().prepare(sql, false, error);
      while (error.ok() && made.step(error) == sqlite::Statement::Step::kRow) {
        const sqlite::ValueView value = made.column(made.column_count() - 1);
        if (!rows.empty()) rows += ',';
        rows += value.type == sqlite::ValueType::kInteger ? std::to_string(value.integer)
                                                          : std::string(value.bytes);
      }
      return made;
    }();
    return error.ok() ? rows : error.text;
  }

  [[nodiscard]] bool can_retry() const { return groups_->can_retry(); }
  SimFileSystem& files() { return files_; }

 private:
  SimFileSystem files_;
  SimVfs vfs_{files_};
  dedup::ClientSessions outcomes_;
  std::unique_ptr<Writer> writer_;
  std::unique_ptr<GroupApply> groups_;
  Bytes entry_;
  std::uint64_t seed_ = 0;
};

}  // namespace rqlite::execution
