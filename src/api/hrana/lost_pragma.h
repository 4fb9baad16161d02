#pragma once

#include <functional>
#include <optional>

#include "api/hrana/result.h"
#include "api/hrana/stream.h"

namespace rqlite::hrana {

// Some clients close the stream after each statement, so their PRAGMA foreign_keys=OFF ends at
// once. If a migration relies on it, its DROP TABLE deletes the rows of other tables.
//
// Calls `then` with an error for such a PRAGMA if that can happen: foreign keys are on, and a table
// whose foreign key has an action has rows. Otherwise with nullopt. Precondition: the stream is in
// no transaction. It must exist until `then` is called.
void check_lost_pragma(Stream& stream, std::function<void(std::optional<Error>)> then);

}  // namespace rqlite::hrana
