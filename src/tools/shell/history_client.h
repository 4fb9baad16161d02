#pragma once

#include <string_view>

#include "common/base/result.h"
#include "common/curl/client.h"
#include "tools/shell/node_client.h"
#include "tools/shell/settings.h"

namespace rqlite::shell {

// A request that a node answers from its history, which may take minutes.
struct HistoryJob {
  curl::Request request;
  std::string_view other_permission = {};  // that it needs besides `history`
  bool is_local = false;                   // the node answers, and not its leader
  bool writes = false;
  bool streams_to_terminal = false;  // through Request::on_piece
};

// Sends the job to a host that has just proved that it supports history: other servers ignore `at`
// and return the present. Has no timeout, shows progress on a terminal, and never repeats a job
// that writes. NodeClient::cancel() closes the connection, which cancels the job on the node.
//
// Returns a response of status 200, or of 409 for a job that writes. kUnknown: the job may have
// written.
Result<curl::Response> run_job(NodeClient& node, HistoryJob job);

// The same for a request to /db/query or /db/backup, which needs `permission`.
Result<curl::Response> read_past(NodeClient& node, const PastTarget& target, curl::Request request,
                                 std::string_view permission);

}  // namespace rqlite::shell
