#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "common/base/unique_function.h"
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
  // Runs `work` on the client's thread, where a short read runs, too.
  virtual void post(UniqueFunction<void()> work) = 0;
};

// Runs a request on this node: as a query if all its statements only read, otherwise as a write.
// `origin`: as in replica::WriteOptions. If `elsewhere` is set, it is called, on any thread, in
// place of a write here.
void run_here(replica::Database& database, execution::Query query,
              const std::optional<command::Origin>& origin, std::shared_ptr<Client> client,
              std::function<void()> elsewhere = nullptr);

}  // namespace rqlite::requests
