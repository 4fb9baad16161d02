#pragma once

#include <functional>
#include <memory>
#include <string>

#include "api/hrana/endpoint.h"
#include "api/hrana/request.h"
#include "api/hrana/stream.h"
#include "common/base/bytes.h"
#include "common/net/message.h"

namespace rqlite::hrana {

// One HTTP request, with what its URL and its header fields say.
struct Exchange {
  Bytes body;
  Form form = Form::kPipeline;
  Endpoint::ForeignKeys foreign_keys = Endpoint::ForeignKeys::kDefault;
  // This server's URL, without a setting for foreign keys, if the client would use a `base_url` for
  // its later streams too. Otherwise empty.
  std::string base_url = {};
  // Whether a baton shows that the program holds this connection, whose stream then stays open.
  bool keeps_continued_stream = false;
};

// Runs the requests in the body on the stream that its baton continues. Calls `respond` once, on
// the thread of Database::post(), unless Database::stream() responds.
void answer(std::shared_ptr<Database> database, Client client, Exchange exchange,
            std::function<void(net::Response)> respond);

// An error in place of all results, in a form that clients show to their users.
net::Response response_of(const Failure& failure, Form form = Form::kPipeline);

}  // namespace rqlite::hrana
