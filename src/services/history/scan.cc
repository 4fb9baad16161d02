#include "services/history/scan.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "services/history/tail.h"

namespace rqlite::history {
namespace {

std::vector<BlockReader::Place> blocks_for(const Scan& wanted,
                                           const std::vector<BlockReader::Place>& all) {
  std::vector<BlockReader::Place> places;
  for (const BlockReader::Place& place : all) {
    const Block& block = place.header.block;
    if (block.index > wanted.after && block.unix_milliseconds >= wanted.since_unix_milliseconds) {
      places.push_back(place);
    }
    if (block.index >= wanted.through) break;
  }
  if (wanted.newest_first) std::ranges::reverse(places);
  return places;
}

Result<bool> scan_blocks(BlockReader reader, const std::vector<BlockReader::Place>& all,
                         const Scan& wanted, const EntryVisitor& visit) {
  Bytes plain;
  for (const BlockReader::Place& place : blocks_for(wanted, all)) {
    const Result<Block> block = reader.read(place);
    if (!block.ok()) return block.error();
    Result<std::vector<Entry>> entries = decode_writes(*block, plain);
    if (!entries.ok()) return entries.error().with_context(reader.path());
    if (wanted.newest_first) std::ranges::reverse(*entries);
    for (const Entry& entry : *entries) {
      if (entry.header.index <= wanted.after || entry.header.index > wanted.through ||
          entry.header.unix_milliseconds < wanted.since_unix_milliseconds) {
        continue;
      }
      Result<bool> wants_more = visit(entry);
      if (!wants_more.ok() || !*wants_more) return wants_more;
    }
  }
  return true;
}

Result<bool> scan_own_file(FileSystem& files, const Interval& interval, Scan wanted,
                           const EntryVisitor& visit) {
  wanted.through = std::min(wanted.through, interval.tail ? interval.tail_after : interval.last);
  if (std::max(wanted.after, interval.base.index) >= wanted.through) return true;
  Result<BlockReader> reader = BlockReader::open(files, interval.path);
  if (!reader.ok()) return reader.error();
  const auto all = reader->find(BlockKind::kWrites, interval.bytes);
  return all.ok() ? scan_blocks(std::move(*reader), *all, wanted, visit) : all.error();
}

Result<bool> scan_tail(const Interval& interval, Scan wanted, const EntryVisitor& visit) {
  wanted.after = std::max(wanted.after, interval.tail_after);
  if (!interval.tail || wanted.after >= wanted.through) return true;
  return scan_blocks(interval.tail->reader, interval.tail->blocks, wanted, visit);
}

}  // namespace

Result<bool> scan(FileSystem& files, const Interval& interval, Scan wanted,
                  const EntryVisitor& visit) {
  const auto scan_part = [&](bool is_tail) {
    return is_tail ? scan_tail(interval, wanted, visit)
                   : scan_own_file(files, interval, wanted, visit);
  };
  Result<bool> wants_more = scan_part(wanted.newest_first);
  if (!wants_more.ok() || !*wants_more) return wants_more;
  return scan_part(!wanted.newest_first);
}

Result<Digest> digest_in(FileSystem& files, const Interval& interval, std::uint64_t index) {
  Digest digest = interval.base.digest;
  const auto take_last = [&](const Entry& entry) {
    digest = Digest::of(entry.header);
    return false;
  };
  RETURN_IF_ERROR(
      scan(files, interval, {.through = index, .newest_first = true}, take_last).status());
  return digest;
}

}  // namespace rqlite::history
