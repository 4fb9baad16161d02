#include "api/http/rows.h"

#include <string>
#include <string_view>
#include <utility>

#include "api/http/proxy_to_leader.h"
#include "api/http/queued_write.h"
#include "api/http/request_options.h"
#include "api/http/rows_body.h"

namespace rqlite::http {
namespace {

Result<Bytes> encode_rows(const LocalNode& node, net::Request& request,
                          command::RequestFlags flags) {
  constexpr std::string_view kPrefix = "/db/rows/";
  RowsTarget target{.table = std::string_view(request.path).substr(kPrefix.size())};
  if (request.parameters.has("column")) target.column = request.parameters.text("column", "");
  const Result<std::string> key = idempotency_key(request);
  if (!key.ok()) return key.error();
  Result<requests::Statements> parsed = parse_rows(std::move(request.body), target, flags, *key,
                                                   node.users().sender_of(request).view());
  if (!parsed.ok()) return parsed.error();
  if (const std::string why = node.refusal(*parsed); !why.empty()) return invalid(why);
  return std::move(parsed->encoded);
}

}  // namespace

void insert_rows(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (refuses_write(node, *reply)) return;
  RequestOptions options(request.parameters, node);
  options.flags.transaction = options.flags.transaction || node.options().queue_requests_are_atomic;
  node.counters().add(Counter::kQueuedExecutions);
  Result<Bytes> encoded = encode_rows(node, request, options.flags);
  if (!encoded.ok()) {
    const Status& why = encoded.error();
    return reply->send(net::Response::text(why.code() == Code::kTooLarge ? 413 : 400, why.text()));
  }
  queue_request(node, request.parameters, options, std::move(*encoded), ClientReads::kStatusOnly,
                std::move(reply));
}

}  // namespace rqlite::http
