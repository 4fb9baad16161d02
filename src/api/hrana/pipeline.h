#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "api/hrana/request.h"
#include "api/hrana/result.h"
#include "api/hrana/stream.h"

namespace rqlite::hrana {

struct Outcome {
  std::optional<Failure> failure = std::nullopt;  // if set, the results mean nothing
  std::vector<RequestResult> results = {};
  StreamState state = {};
  bool is_closed = false;
  // The capacity to reserve for the response, if a text that grows might not fit; otherwise 0.
  std::size_t text_bytes = 0;
};

// Runs `requests`, in order, on a stream with `state`. A batch or script that has BEGIN, statements
// and COMMIT, each on condition that the one before has succeeded, runs them as one request.
//
// Calls `then` once. All happens on the thread of Database::post(), and `database` is kept until
// then.
void run(std::shared_ptr<Database> database, Client client, StreamState state,
         std::vector<Request> requests, std::move_only_function<void(Outcome)> then);

}  // namespace rqlite::hrana
