#pragma once

#include <memory>
#include <optional>
#include <string>

#include "services/history/replayed_range.h"
#include "services/history/service.h"
#include "services/undo/past.h"

namespace rqlite::undo {

// The past in a node's history. Both states are read transactions on the job's one PastState.
class RecordedPast final : public Past {
 public:
  // `job` and `settings` must outlive it. kInvalid: history lacks the writes, or one is a load.
  static Result<std::unique_ptr<RecordedPast>> open(history::Service::Context& job,
                                                    const history::WriteRange& range,
                                                    const std::optional<history::Author>& author,
                                                    bool inexact,
                                                    const sqlite::ConnectionSettings& settings);

  // Leaves both states to the next job, if that has the same range and author. A past state cannot
  // go back, so it would need another copy of the database. Only destroy *this afterwards.
  void keep_states();

  sqlite::Connection& before() override { return *replayed_->before; }
  sqlite::Connection& after() override { return *after_; }
  Result<std::unique_ptr<sqlite::Connection>> open_scratch() override {
    return sqlite::Connection::open_writer(after_->path(), vfs_, false, settings_.extensions);
  }
  [[nodiscard]] const history::RowAuthors* authors() const override {
    return replayed_->authors.has_others() ? &replayed_->authors : nullptr;
  }
  Status read_undone(const Visit& visit) override;
  Result<bool> read_earlier(history::Point from, const Visit& visit) override;
  Result<bool> read_later(const Visit& visit) override;

 private:
  RecordedPast(history::Service::Context& job, const history::WriteRange& range,
               const sqlite::ConnectionSettings& settings)
      : job_(job),
        range_(range),
        settings_(settings),
        vfs_(settings.base_vfs),
        unread_(range.last.after()) {}

  Status check_range();
  // Both set `state_` and `replayed_`. The first returns false if no job has kept them.
  bool take_kept_states(const std::optional<history::Author>& author, bool inexact);
  Status replay(const std::optional<history::Author>& author, bool inexact);
  // A connection that keeps seeing the state that `state_` has now.
  Status hold_state(std::unique_ptr<sqlite::Connection>& connection);

  history::Service::Context& job_;
  const history::WriteRange range_;
  const sqlite::ConnectionSettings& settings_;
  sqlite::EntryVfs vfs_;
  history::Point unread_;  // where the next read_later() begins
  history::PastState* state_ = nullptr;
  std::unique_ptr<history::ReplayedRange> replayed_;
  std::unique_ptr<sqlite::Connection> after_;
};

}  // namespace rqlite::undo
