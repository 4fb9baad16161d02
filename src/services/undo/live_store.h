#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "services/history/service.h"
#include "services/undo/live.h"
#include "storage/command/user.h"
#include "storage/execution/reader_pool.h"
#include "storage/raft/types.h"
#include "storage/replica/propose/write_gate.h"

namespace rqlite::replica {
class Store;
}

namespace rqlite::undo {

// A node's database. It writes only during one term of this node as the leader, and neither
// forwards nor repeats a request. So no other node runs an undo meanwhile.
//
// Threads: that of a job. Each wait ends when the job is cancelled.
class LiveStore final : public Live {
 public:
  // The references must outlive it.
  LiveStore(replica::Store& store, command::User user, history::Service::Context& job,
            const Clock& clock);

  // Call this before write(). Waits until all earlier writes are applied, such as an undo whose
  // outcome was unknown.
  Status begin_writing();
  // Call this before reader(). See execution::ReaderPool::Reader::on_stuck().
  Status open_reader(std::function<void()> cut_off = nullptr);

  sqlite::Connection& reader() override { return reader_->connection(); }
  Status claim_space(std::uint64_t bytes) override;
  Status hold_writes() override;
  void release_writes() override { hold_.reset(); }
  Result<Written> write(const std::vector<Statement>& statements) override;
  void clean_up(const std::vector<Statement>& statements) override;

 private:
  [[nodiscard]] Bytes encode(const std::vector<Statement>& statements) const;

  replica::Store& store_;
  const command::User user_;
  history::Progress& progress_;
  history::Recorder& recorder_;
  const Clock& clock_;
  const raft::Index term_start_;
  std::optional<execution::ReaderPool::Reader> reader_;
  replica::WriteGate::Hold hold_;
};

}  // namespace rqlite::undo
