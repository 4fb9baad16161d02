#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "common/base/bytes.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/raft/types.h"

namespace rqlite::dedup {

// Idempotency keys on their way to the next cluster: in the archive, and in the log entry that
// brings a new cluster its backup. They have the layout of the journal.

// Each member holds several copies of that entry, so large results are left out beyond this size.
inline constexpr std::size_t kPackedResultsBytesMax = 16 << 20;

// Packs what RequestKeys::records() has returned. All keys stay, and so do the newest results up to
// `results_bytes_max`. An older result that is not small only says that its request was executed.
Bytes pack_keys(std::vector<OutcomeRecord> records,
                std::size_t results_bytes_max = kPackedResultsBytesMax);

// Replaces each result that has rows by the fact that its request was executed. A key may stay for
// years, so it would carry rows that a user has erased into every later backup. The result of
// a failed queued request only loses its rows.
std::vector<OutcomeRecord> without_rows(std::vector<OutcomeRecord> records);

// The records for RequestKeys::restore(); nullopt if `packed` is malformed. Each key gets `index`,
// because the indexes of another cluster's log mean nothing in this one.
std::optional<std::vector<OutcomeRecord>> unpack_keys(BytesView packed, raft::Index index = {});

}  // namespace rqlite::dedup
