#pragma once

namespace rqlite::auth {

// What bcrypt makes of "secret", at its lowest cost.
inline constexpr const char* kHashOfSecret =
    "$2b$04$CCCCCCCCCCCCCCCCCCCCC.4K7lyz.nKATbsiu/RcZjqWyDNnj87qG";

}  // namespace rqlite::auth
