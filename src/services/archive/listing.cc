#include "services/archive/listing.h"

#include <algorithm>
#include <cstdint>

#include "services/archive/chain.h"
#include "services/archive/content.h"

namespace rqlite::archive {
namespace {

// Returns false once the page is complete.
Result<bool> list_entries(BytesView bytes, std::uint64_t through, const history::Filter& filter,
                          history::Page& page) {
  const Result<WritesContent> content = WritesContent::decode(bytes);
  if (!content.ok()) return content.error();
  Bytes plain;
  for (auto block = content->blocks.rbegin(); block != content->blocks.rend(); ++block) {
    const Result<std::vector<history::Entry>> entries = history::decode_writes(*block, plain);
    if (!entries.ok()) return entries.error();
    for (auto entry = entries->rbegin(); entry != entries->rend(); ++entry) {
      if (entry->header.index <= through && !history::add_writes(*entry, filter, page))
        return false;
    }
  }
  return true;
}

}  // namespace

Result<Listing> list_archived(const Reader& reader, std::string cluster,
                              const history::Filter& filter) {
  const Bucket bucket = reader.bucket();
  if (cluster.empty()) {
    const Result<Bucket::Inventory> found = bucket.inventory("");
    if (!found.ok()) return found.error();
    const std::vector<Object>& bases = found->bases.empty() ? found->orphans : found->bases;
    if (bases.empty()) return invalid("no backup has archived writes");
    cluster = bases.back().cluster;
  }
  Result<std::vector<Object>> segments = bucket.segments(cluster, 0);
  if (!segments.ok()) return segments.error();
  Listing listing;
  if (segments->empty()) return listing;
  // Later entries are listed already, or not wanted.
  std::uint64_t through =
      std::min(segments->back().last, filter.from ? filter.from->index : UINT64_MAX);
  const std::int64_t since = filter.since ? unix_milliseconds_of(*filter.since) : INT64_MIN;
  std::erase_if(*segments, [&](const Object& each) { return each.after >= through; });
  auto first = segments->begin();
  for (auto each = first; each != segments->end() && each->unix_milliseconds < since; ++each) {
    if (each->unix_milliseconds > 0 || (each == first && !each->is_undated())) first = each + 1;
  }
  segments->erase(segments->begin(), first);
  std::ranges::reverse(*segments);

  Prefetcher downloads(reader, *segments);
  std::uint64_t done = 0;
  for (const Object& each : *segments) {
    RETURN_IF_ERROR(reader.progress.update("searching writes", done++, segments->size()));
    const Result<Bytes> bytes = downloads.next();
    if (!bytes.ok()) return bytes.error();
    if (each.last < through)
      listing.gaps.push_back(missing_segment(bucket, cluster, each.last, through).text());
    Result<bool> wants_more = true;
    if (each.kind == Object::Kind::kWrites) {
      wants_more = list_entries(*bytes, through, filter, listing.page);
    } else if (each.kind == Object::Kind::kGap) {
      listing.gaps.push_back(impassable(bucket, each).text());
    } else if (each.last <= through) {
      wants_more = history::add_load({each.last}, each.unix_milliseconds, filter, listing.page);
    }
    if (!wants_more.ok()) return wants_more.error().with_context(bucket.path_of(each));
    if (!*wants_more) break;
    through = std::min(through, each.after);
  }
  return listing;
}

}  // namespace rqlite::archive
