#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "common/net/message.h"
#include "storage/execution/query.h"

namespace rqlite::hrana {

// A cursor whose steps only read, outside a transaction. It leaves its stream as it is, so the
// baton is known in advance, and rows can be sent while they are read.
struct CursorRead {
  Bytes request;                 // with one statement for each step
  std::vector<bool> wants_rows;  // likewise
  std::string baton;

  // The response if the read cannot run.
  [[nodiscard]] net::Response refused(const Status& why) const;
};

struct CursorClient {
  std::shared_ptr<net::Reply> reply;
  std::stop_token gone;
  // If set, it gets a failure in place of the client, because another node may still answer.
  std::function<void(const Status&)> on_rejected = nullptr;
};

// Sends the results of `read` to the client, at its pace. Ends the read if it has nothing to send
// for as long as other reads may take. `clock` must outlive it.
std::unique_ptr<execution::QuerySink> make_cursor_sink(const CursorRead& read, CursorClient client,
                                                       const Clock& clock);

}  // namespace rqlite::hrana
