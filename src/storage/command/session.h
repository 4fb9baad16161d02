#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rqlite::command {

// What a connection of the client's own would remember between two requests. The client keeps it,
// so no member has to.
struct Session {
  std::int64_t last_insert_rowid = 0;
  std::int64_t changes = 0;
  std::optional<bool> foreign_keys = std::nullopt;  // nullopt: as for all other requests
  // From level 4 on: SQL that restores the settings and the temporary objects of a script.
  std::string setup = {};

  friend bool operator==(const Session&, const Session&) = default;
};

// The form in which clients and results keep a session. The setup follows on the next line.
//
//   -- session <last_insert_rowid> <changes> <foreign_keys: on, off or default>
std::string to_text(const Session& session);
// In place of a session that cannot be kept. It is not of that form.
inline constexpr std::string_view kLostSession = "-- lost";
// An empty text is a new session. Returns nullopt for any other that is not of this form.
std::optional<Session> session_in(std::string_view text);

}  // namespace rqlite::command
