#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>

#include "storage/command/command.h"
#include "storage/execution/query.h"
#include "storage/replica/write.h"

namespace rqlite::replica {
class Database;
}

namespace rqlite::requests {

// Takes the results of a request that may read or write. Thread-safe.
class Client {
 public:
  virtual ~Client() = default;
  // One of the two is called, once: all statements only read, or the request is a write.
  virtual std::unique_ptr<execution::QuerySink> reads() = 0;
  virtual std::unique_ptr<replica::WriteCallback> writes() = 0;
  // Tells when the client disconnects. Call it on the client's thread.
  virtual std::stop_token watch() { return {}; }
  // Calls `write`, on any thread, once the request may be written.
  virtual void before_write(std::move_only_function<void()> write) { write(); }
  // Runs `work` on the client's thread, where a short read runs, too.
  virtual void post(std::move_only_function<void()> work) = 0;
};

// Whether the user of the request in `batch` may only read. It must never occupy the writer.
bool is_of_reader(BytesView batch);
// Runs such a request as a query, and reports it as a write.
void run_for_reader(replica::Database& database, execution::Query query,
                    std::shared_ptr<replica::WriteCallback> callback, std::stop_token client_gone);

// Runs a request on this node: as a query if its user or all its statements only read, otherwise as
// a write. `origin`: as in replica::WriteOptions. If `elsewhere` is set, it is called, on any
// thread, in place of a write here.
void run_here(replica::Database& database, execution::Query query,
              const std::optional<command::Origin>& origin, std::shared_ptr<Client> client,
              std::function<void()> elsewhere = nullptr);

}  // namespace rqlite::requests
