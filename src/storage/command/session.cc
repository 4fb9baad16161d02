#include "storage/command/session.h"

#include "common/base/text.h"

namespace rqlite::command {
namespace {

constexpr std::string_view kSessionStart = "-- session ";

}  // namespace

std::string to_text(const Session& session) {
  std::string text = std::string(kSessionStart) + std::to_string(session.last_insert_rowid) + " " +
                     std::to_string(session.changes);
  text += !session.foreign_keys ? " default" : *session.foreign_keys ? " on" : " off";
  if (!session.setup.empty()) text.append("\n").append(session.setup);
  return text;
}

std::optional<Session> session_in(std::string_view text) {
  Session session;
  if (text.empty()) return session;
  if (!text.starts_with(kSessionStart)) return std::nullopt;
  text.remove_prefix(kSessionStart.size());
  if (!take_integer(text, session.last_insert_rowid, ' ') ||
      !take_integer(text, session.changes, ' ')) {
    return std::nullopt;
  }
  const std::string_view foreign_keys = text.substr(0, text.find('\n'));
  if (foreign_keys == "on" || foreign_keys == "off") {
    session.foreign_keys = foreign_keys == "on";
  } else if (foreign_keys != "default") {
    return std::nullopt;
  }
  if (foreign_keys.size() < text.size()) session.setup = text.substr(foreign_keys.size() + 1);
  return session;
}

}  // namespace rqlite::command
