#pragma once

#include <functional>
#include <memory>
#include <string>

#include "api/http/local_node.h"
#include "api/http/routing/operation.h"
#include "common/base/status.h"
#include "common/net/message.h"
#include "services/history/service.h"

namespace rqlite::http {

// What the routes of history and undo share. Call these on the connection's thread.

// The operation of such a route. A follower waits for as long as its client does, unless that has
// set `timeout`.
Operation history_operation(decltype(Operation::run) run,
                            decltype(Operation::refuses) refuses = nullptr);

// Submits `job`, and cancels it if the client disconnects. The job sends the response itself, or
// returns an error, which is sent unless a response has begun. It is not called if it is cancelled
// before its turn.
using HistoryJob = std::move_only_function<Status(history::Service::Context&)>;
void run_history_job(LocalNode& node, const net::Request& request,
                     const std::shared_ptr<net::Reply>& reply, std::string description,
                     HistoryJob job, history::Jobs::Lane lane = history::Jobs::Lane::kStates);

// The error as text, with a status of 400 or more. On any thread.
net::Response history_failure(const Status& why);

}  // namespace rqlite::http
