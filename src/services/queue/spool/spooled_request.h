#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "services/queue/letters/dead_letter.h"
#include "services/queue/request.h"
#include "services/queue/spool/spool_segment.h"

namespace rqlite::queue {

// The request that the spool has under `number`. Without a record, it is a placeholder that only
// fails, so that the stream has no gap.
Request spooled_request(std::uint64_t number, const std::optional<Record>& record);
// Whether the request is such a placeholder.
bool is_lost(const Request& request);

// Moves the content of `request` into a failure, which has no result yet.
FailedRequest take_failed(StreamId stream, Request& request);
// Does that for an executed request, if its result adds a dead letter or removes one.
void add_failure(std::vector<FailedRequest>& to, StreamId stream, Request& request,
                 const command::RequestResult& result);

}  // namespace rqlite::queue
