#include "rqlited/users_file.h"

#include <optional>
#include <vector>

#include "api/auth/credentials.h"
#include "common/base/check.h"
#include "common/base/log.h"

namespace rqlite::rqlited {

Result<std::shared_ptr<const auth::Credentials>> UsersFile::open() {
  // This gives the usual message for a file that cannot be opened; read_if_new() words it
  // differently.
  if (const Result<Bytes> text = files_.read_file(path_); !text.ok()) return text.error();
  const Result<std::optional<WatchedFiles::Texts>> texts = file_.read_if_new();
  if (!texts.ok()) return texts.error();
  CHECK(texts->has_value());
  return parse((*texts)->front());
}

std::shared_ptr<const auth::Credentials> UsersFile::look(bool is_asked) {
  const Result<std::optional<WatchedFiles::Texts>> texts = file_.read_if_new();
  const bool is_new = texts.ok() && texts->has_value();
  std::shared_ptr<const auth::Credentials> credentials;
  if (is_new) {
    Result<std::shared_ptr<const auth::Credentials>> parsed = parse((*texts)->front());
    text_ = parsed.status();
    if (parsed.ok()) credentials = *std::move(parsed);
  }
  const Status status = texts.ok() ? text_ : texts.error();
  if (!is_asked && !is_new && status == told_) return credentials;
  told_ = status;
  if (status.ok()) {
    log("rqlited", "reloaded credential store from {}", path_);
  } else {
    log("rqlited", "failed to reload credential store, keeping the current one: {}", status.text());
  }
  return credentials;
}

Result<std::shared_ptr<const auth::Credentials>> UsersFile::parse(const Bytes& text) {
  const Result<std::vector<auth::UserEntry>> entries = auth::parse_credentials_file(text);
  if (!entries.ok()) return entries.error();
  for (const auth::UserEntry& entry : *entries) {
    for (const std::string& name : entry.unknown_permissions) {
      warn("rqlited", "{} gives \"{}\" the unknown permission \"{}\", which is ignored", path_,
           entry.user, name);
    }
    for (const std::string& warning : entry.warnings) {
      warn("rqlited", "{}, user \"{}\": {}", path_, entry.user, warning);
    }
  }
  return std::make_shared<const auth::Credentials>(*entries);
}

}  // namespace rqlite::rqlited
