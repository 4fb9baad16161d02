#pragma once

#include <functional>
#include <span>
#include <string>

#include "common/base/result.h"
#include "services/archive/reader.h"
#include "services/archive/replay.h"
#include "services/backup/archive.h"

namespace rqlite::archive {

// Gets the outcome for each backup: what was shown, or an error that names the object.
using OnVerified = std::function<void(const Result<std::string>&)>;

// Restores each of `bases`, which are consecutive ones of one cluster in `found`, and replays the
// writes up to the next one, whose content must then be the same. After the last one, it replays
// all. A load or a gap that the leader has noted is no error if a backup follows it. Needs disk
// space for one database. Blocks.
void verify_replays(const Reader& reader, const Bucket::Inventory& found,
                    std::span<const Object> bases, const ReplayTarget& target,
                    const backup::Archive::Restore& restore, const OnVerified& report);

// Checks, without a private key, that all objects from the first of `bases` on exist and have their
// checksums. Blocks. Precondition: there is a base.
Status verify_checksums(const Bucket& bucket, std::span<const Object> bases);

}  // namespace rqlite::archive
