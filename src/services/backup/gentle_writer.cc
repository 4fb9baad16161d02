#include "services/backup/gentle_writer.h"

namespace rqlite::backup {
namespace {

constexpr std::size_t kSyncedBytes = 1 << 20;

}  // namespace

Status GentleWriter::append(BytesView bytes) {
  while (!bytes.empty()) {
    const BytesView piece = bytes.substr(0, kSyncedBytes);
    const TimePoint began = clock_.now();
    RETURN_IF_ERROR(to_.write(size_, piece));
    RETURN_IF_ERROR(to_.sync_data());
    size_ += piece.size();
    bytes.remove_prefix(piece.size());
    if (!sleeper_.sleep(clock_.now() - began)) return {Code::kUnavailable, "the node stops"};
  }
  return {};
}

void free_gently(File& file, const Clock& clock, Sleeper& sleeper) {
  TimePoint began = clock.now();
  free_in_pieces(file, [&] {
    const bool goes_on = sleeper.sleep(clock.now() - began);
    began = clock.now();
    return goes_on;
  });
}

}  // namespace rqlite::backup
