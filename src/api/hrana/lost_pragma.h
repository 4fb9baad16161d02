#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "api/hrana/request.h"
#include "api/hrana/result.h"
#include "api/hrana/stream.h"

namespace rqlite::hrana {

// Some clients close the stream after each statement, so their PRAGMA foreign_keys=OFF ends at
// once. If a migration relies on it, its DROP TABLE deletes the rows of other tables.

// Whether `request` switches foreign keys off and then runs only PRAGMAs, so that the setting is
// meant for later requests. `stored` returns the SQL of a text that has only an id, or nothing.
bool ends_with_foreign_keys_off(const Request& request,
                                const std::function<std::string_view(std::int64_t)>& stored);

// Calls `then` with an error for such a request if rows are at risk: foreign keys are on, and a
// table with an ON DELETE action has rows. Otherwise with nullopt. Precondition: the stream is in
// no transaction. It must exist until `then` is called.
void check_lost_pragma(Stream& stream, std::function<void(std::optional<Error>)> then);

}  // namespace rqlite::hrana
