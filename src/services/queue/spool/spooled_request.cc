#include "services/queue/spool/spooled_request.h"

#include <utility>

#include "storage/command/request.h"

namespace rqlite::queue {

Request spooled_request(std::uint64_t number, const std::optional<Record>& record) {
  Request request;
  request.number = number;
  // A malformed request in the log would stop every member.
  if (!record || !command::is_one_request(record->payload)) {
    request.encoded = command::refused_request("lost from the spool");
    return request;
  }
  request.encoded = record->payload;
  request.statements = command::statements_in(record->payload);
  request.accepted_ms = record->accepted_ms;
  request.resends = record->resends;
  request.is_awaited = record->is_awaited;
  return request;
}

bool is_lost(const Request& request) {
  return request.statements == 0 &&
         !command::RequestReader(command::first_request(request.encoded)).refusal().empty();
}

FailedRequest take_failed(StreamId stream, Request& request) {
  return {stream, request.number, request.accepted_ms, std::move(request.encoded), request.resends};
}

void add_failure(std::vector<FailedRequest>& to, StreamId stream, Request& request,
                 const command::RequestResult& result) {
  if (request.statements > 0 && needs_dead_letter(result) &&
      !(request.waiter && request.waiter->takes_failure(request.encoded, result))) {
    to.emplace_back(take_failed(stream, request)).set_result(result);
  } else if (request.resends != 0) {
    to.emplace_back(take_failed(stream, request)).is_resolved = true;
  }
}

}  // namespace rqlite::queue
