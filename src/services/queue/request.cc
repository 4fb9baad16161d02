#include "services/queue/request.h"

#include "storage/command/level.h"
#include "storage/command/request.h"

namespace rqlite::queue {

Bytes encode_batch(const std::vector<Request>& requests, BytesView refusal) {
  Bytes batch;
  if (!refusal.empty()) {
    for (std::size_t i = 0; i < requests.size(); i++) batch += command::refused_request(refusal);
    return batch;
  }
  // For a request's time, and for the fields that make the batch a log entry.
  constexpr std::size_t kTimeBytes = 12;
  constexpr std::size_t kEntryBytes = 128;
  std::size_t bytes = kEntryBytes;
  for (const Request& each : requests) bytes += each.encoded.size() + kTimeBytes;
  batch.reserve(bytes);
  for (const Request& each : requests) {
    if (each.accepted_ms != 0) {
      command::append_with_time(batch, each.encoded, each.accepted_ms);
    } else {
      batch += each.encoded;
    }
  }
  return batch;
}

}  // namespace rqlite::queue
