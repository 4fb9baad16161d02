#pragma once

#include "common/base/file_system.h"
#include "common/base/status.h"
#include "rqlited/flags/options.h"

namespace rqlite::rqlited {

// A node that has asked for credentials must not let everybody in because a restart has lost a
// flag. As a member, it would open the whole cluster. So it leaves a mark in its data directory.

// Fails if the directory has the mark, and the options ask for no credentials.
Status check_auth_is_kept(const Options& options, FileSystem& files);

// Leaves the mark if the options ask for credentials. Warns if it cannot.
void remember_auth(const Options& options, FileSystem& files);

}  // namespace rqlite::rqlited
