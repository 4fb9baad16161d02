#pragma once

#include "common/base/file_system.h"
#include "common/base/status.h"
#include "services/history/catalog.h"
#include "services/history/progress.h"

namespace rqlite::history {

// Makes the empty file `to` the base of `interval`, byte for byte. `catalog` has the interval, and
// comes from `source`.
//
// It copies the main file, and puts back the pages that this interval and all later ones have
// saved. Snapshots may change the main file during the copy: history saves each page before that,
// so a catalog from after the copy has all pages that the copy may have got wrong.
Status rewind(Source& source, const Catalog& catalog, const Interval& interval, File& to,
              Progress& progress);

}  // namespace rqlite::history
