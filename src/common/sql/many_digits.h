#pragma once

#include <string>

namespace rqlite::sql {

// Writes `value`, which is finite and not zero, with 21 digits like SQLite 3.40 on amd64, which the
// first release used. So a dump of the same content has the same text in every release and on every
// processor, and dumps can be compared. The last of these digits depend on how that version
// rounded.
std::string many_digits(double value);

}  // namespace rqlite::sql
