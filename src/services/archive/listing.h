#pragma once

#include <string>
#include <vector>

#include "common/base/result.h"
#include "services/archive/reader.h"
#include "services/history/listing.h"

namespace rqlite::archive {

struct Listing {
  history::Page page;
  std::vector<std::string> gaps;  // among the entries that it has searched, as texts for users
};

// The archived writes of `cluster`, newest first; if that is empty, those of the cluster with the
// newest base. Blocks.
Result<Listing> list_archived(const Reader& reader, std::string cluster,
                              const history::Filter& filter);

}  // namespace rqlite::archive
