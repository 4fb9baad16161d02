#include "storage/command/session.h"

#include <charconv>

namespace rqlite::command {
namespace {

constexpr std::string_view kSessionStart = "-- session ";

// Takes a number, and the blank after it, from the start of `text`.
bool take_number(std::string_view& text, std::int64_t& to) {
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, to);
  if (error != std::errc() || stop == end || *stop != ' ') return false;
  text = {stop + 1, end};
  return true;
}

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
  if (!take_number(text, session.last_insert_rowid) || !take_number(text, session.changes)) {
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
