#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "services/history/service.h"
#include "services/undo/past.h"

namespace rqlite::undo {

// The past in a node's history. Both states are read transactions on the job's one PastState.
class RecordedPast final : public Past {
 public:
  // `job` and `settings` must outlive it. kInvalid: history lacks the writes, or one is a load.
  static Result<std::unique_ptr<RecordedPast>> open(history::Service::Context& job,
                                                    const history::WriteRange& range, bool inexact,
                                                    const sqlite::ConnectionSettings& settings);

  sqlite::Connection& before() override { return *before_; }
  sqlite::Connection& after() override { return *after_; }
  [[nodiscard]] WrittenTables written() const override { return written_; }
  Result<Later> read_later(const std::map<std::string, bool>& watched) override;
  Result<bool> visit_deletions(const Names& tables, std::size_t states_max,
                               const Visit& visit) override;

 private:
  RecordedPast(history::Service::Context& job, const history::WriteRange& range,
               const sqlite::ConnectionSettings& settings)
      : job_(job), range_(range), settings_(settings) {}

  Status read_write();
  // A connection that keeps seeing the state that the file has now.
  Status hold_state(std::unique_ptr<sqlite::Connection>& connection);

  struct Deletions {
    std::set<history::Point> after;
    bool has_more = false;  // that are too many or too late to replay
  };

  history::Service::Context& job_;
  const history::WriteRange range_;
  const sqlite::ConnectionSettings& settings_;
  WrittenTables written_;
  std::string path_;
  std::unique_ptr<sqlite::Connection> before_;
  std::unique_ptr<sqlite::Connection> after_;
  std::map<std::string, Deletions> deletions_;
};

}  // namespace rqlite::undo
