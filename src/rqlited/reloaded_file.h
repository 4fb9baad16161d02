#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/result.h"
#include "common/base/watched_files.h"

namespace rqlite::rqlited {

// A file of settings that may be replaced at any time.
template <typename Content>
class ReloadedFile {
 public:
  using Shared = std::shared_ptr<const Content>;
  using Parse = std::function<Result<Shared>(const std::string& path, const Bytes& text)>;

  // `name` is a constant, for the log. `files` and `clock` must outlive this object.
  ReloadedFile(std::string_view name, Parse parse, const std::string& path, FileSystem& files,
               const Clock& clock)
      : name_(name),
        parse_(std::move(parse)),
        path_(path),
        files_(files),
        file_(files, clock, {path}) {}

  // Reads the file at the start. Fails if it is invalid.
  Result<Shared> open() {
    // This gives the usual message for a file that cannot be opened; read_if_new() words it
    // differently.
    if (const Result<Bytes> text = files_.read_file(path_); !text.ok()) return text.error();
    const Result<std::optional<WatchedFiles::Texts>> texts = file_.read_if_new();
    if (!texts.ok()) return texts.error();
    CHECK(texts->has_value());
    return parse_(path_, (*texts)->front());
  }

  // After open(): returns the new content if the file has changed and is valid, else null. Logs
  // each change and each failure once; with `is_asked`, logs the file's state in any case.
  Shared look(bool is_asked) {
    const Result<std::optional<WatchedFiles::Texts>> texts = file_.read_if_new();
    const bool is_new = texts.ok() && texts->has_value();
    Shared content;
    if (is_new) {
      Result<Shared> parsed = parse_(path_, (*texts)->front());
      text_ = parsed.status();
      if (parsed.ok()) content = *std::move(parsed);
    }
    const Status status = texts.ok() ? text_ : texts.error();
    if (!is_asked && !is_new && status == told_) return content;
    told_ = status;
    if (status.ok()) {
      log("rqlited", "reloaded {} from {}", name_, path_);
    } else {
      log("rqlited", "failed to reload {}, keeping the current one: {}", name_, status.text());
    }
    return content;
  }

 private:
  const std::string_view name_;
  const Parse parse_;
  const std::string path_;
  FileSystem& files_;
  WatchedFiles file_;
  Status text_;  // whether the text read last is valid
  Status told_;  // the status logged last
};

}  // namespace rqlite::rqlited
