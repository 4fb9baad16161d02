#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "storage/raft/types.h"
#include "storage/sqlite/error.h"
#include "storage/sqlite/statement.h"

namespace rqlite::execution {

// How current the data of a read must be.
enum class Level {
  kNone,          // this node's data, whatever it is
  kWeak,          // this node's data, if no other node can have become the leader
  kLinearizable,  // everything acknowledged before the read began
  kStrong,        // the same, ensured by a log entry of its own
};

struct Query {
  Bytes request;  // one request (command/request.h); `transaction`: one view for all statements
  Level level = Level::kWeak;
  bool qualify_columns = false;
  // For level none: the longest time since this node heard from the leader; 0: unlimited.
  std::chrono::nanoseconds freshness{0};
  // Also requires that this node has applied everything that it has known for longer than
  // `freshness` to be committed.
  bool freshness_is_strict = false;
  std::chrono::nanoseconds linearizable_timeout{std::chrono::seconds(10)};
  // The time limit for all statements together; zero or negative: none.
  std::chrono::nanoseconds timeout{0};
  // Its user may only read, and has sent it as a write. As there, an error ends a transaction,
  // BEGIN IMMEDIATE succeeds, all statements of a text run, and a script returns its session.
  bool replaces_write = false;
  bool is_probe = false;  // a check of readiness, which the slow query log leaves out
};

// Receives a query's results while it runs. Calls come in order, one at a time, on a thread of the
// store or, for a short read, on the client's thread: begin(); for each statement columns(), rows,
// then done() or failed(); finally finished(), which may come without the others.
class QuerySink {
 public:
  virtual ~QuerySink() = default;

  // The query starts or restarts: discard earlier results. `may_block`: whether the calls may block
  // this thread.
  virtual void begin(bool may_block) = 0;
  // The query has come to its next statement.
  virtual void reach([[maybe_unused]] BytesView sql) {}
  virtual void columns(std::vector<std::string> names, std::vector<std::string> types) = 0;
  // The values are valid only during the call. Return false to end the query.
  virtual bool row(std::span<const sqlite::ValueView> values) = 0;
  virtual void done(double seconds) = 0;
  // The statement failed: discard its rows. columns() may not have been called.
  virtual void failed(std::string error, sqlite::ErrorCodes codes) = 0;
  // The session after a script that replaces a write, as text (command/session.h).
  virtual void set_session([[maybe_unused]] const std::string& session) {}
  // Called on the client's thread: the read continues on another one, and may take long.
  virtual void leave() {}
  // The bytes that it keeps of the results until finished().
  [[nodiscard]] virtual std::size_t kept_bytes() const { return 0; }
  // Whether the client still waits for the result. Called by the reading thread while it reads.
  virtual bool is_wanted() { return true; }
  // The read must end, but a call waits for the client: makes that call return. From any thread.
  virtual void cut_off() {}
  // Runs `work` on the client's thread, after its queued work; a short read continues there.
  // Returns false, without running it, if that is not possible.
  virtual bool post([[maybe_unused]] std::move_only_function<void()> work) { return false; }

  // The query has ended. On an error the whole request failed: discard all results. `index` is that
  // of the query's own log entry, if it had one.
  virtual void finished(const Status& status, raft::Index index) = 0;
};

}  // namespace rqlite::execution
