#pragma once

#include <memory>

#include "api/http/request_options.h"
#include "api/http/sql/read_reply.h"
#include "common/base/status.h"
#include "common/net/message.h"

namespace rqlite::http {

// Checks the parameter `fmt` of a query, and sets it if the header Accept asks for CSV first.
Status read_result_format(net::Request& request);

// Sends the result of one statement as CSV. The format has no place for an error, and no client may
// take a part for the whole. So an error before the first byte gets a status other than 200, and a
// later one aborts the response.
std::unique_ptr<ReadReply> make_csv_reply(Recipient to);

}  // namespace rqlite::http
