#pragma once

#include "common/base/status.h"
#include "services/archive/handover_folder.h"
#include "services/archive/plan.h"
#include "services/archive/reader.h"
#include "services/backup/config.h"
#include "services/backup/storage_pool.h"
#include "services/restore/context.h"

namespace rqlite::restore {

// Whether a node could restore an archive, as far as that shows before the download. All block.
// kInvalid: it could not with its present settings. Other errors may pass.

// The earlier release could not restore what this cluster has begun with.
Status check_level(const Context& context, const archive::Reader& reader,
                   const archive::Plan& plan);

// The level, the private key, SQLite and the extensions.
Status check_settings(const Context& context, const backup::RestoreConfig& config,
                      const archive::Reader& reader, const archive::Plan& plan);

// For a node that would give up its data: whether its next start restores all writes in `place`,
// to which `storages` lead, under these names.
Status check_restores_all(const Context& context, const backup::Place& place,
                          backup::StoragePool& storages, const archive::NodeNames& names);

}  // namespace rqlite::restore
