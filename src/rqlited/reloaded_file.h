#pragma once

#include <cstdint>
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
#include "common/base/text.h"
#include "common/base/watched_files.h"
#include "rqlited/reload_states.h"

namespace rqlite::rqlited {

// What tells one such file from the others. The texts are constants.
struct ReloadedKind {
  std::string_view name;  // for the log
  std::string_view flag;  // for ReloadStates
  std::uint64_t bytes_max = WatchedFiles::kUsualBytesMax;
};

// A file of settings that may be replaced at any time.
template <typename Content>
class ReloadedFile {
 public:
  using Shared = std::shared_ptr<const Content>;
  using Parse = std::function<Result<Shared>(const std::string& path, const Bytes& text)>;

  // `files`, `clock` and `states` must outlive this object.
  ReloadedFile(ReloadedKind kind, Parse parse, const std::string& path, FileSystem& files,
               const Clock& clock, ReloadStates& states)
      : kind_(kind),
        parse_(std::move(parse)),
        path_(path),
        files_(files),
        states_(states),
        file_(files, clock, {path}, kind.bytes_max) {}

  // Reads the file at the start. Fails if it is invalid.
  Result<Shared> open() {
    // This gives the usual message for a file that cannot be opened; read_if_new() words it
    // differently.
    if (const Result<Bytes> text = files_.read_file(path_); !text.ok()) return text.error();
    const Result<std::optional<WatchedFiles::Texts>> texts = file_.read_if_new();
    if (!texts.ok()) return texts.error();
    CHECK(texts->has_value());
    return parse((*texts)->front());
  }

  // After open(): returns the new content if the file has changed and is valid, else null. Logs
  // each change and each failure once; with `is_asked`, logs the file's state in any case.
  Shared look(bool is_asked) {
    const Result<std::optional<WatchedFiles::Texts>> texts = file_.read_if_new();
    const bool is_new = texts.ok() && texts->has_value();
    Shared content;
    if (is_new) {
      Result<Shared> parsed = parse((*texts)->front());
      text_ = parsed.status();
      if (parsed.ok()) content = *std::move(parsed);
    }
    const Status status = texts.ok() ? text_ : texts.error();
    if (!is_asked && !is_new && status == told_) return content;
    told_ = status;
    states_.note_outcome(kind_.flag, status);
    if (status.ok()) {
      log("rqlited", "reloaded {} from {}", kind_.name, path_);
    } else {
      for (const std::string_view mistake : split_trimmed(status.text(), '\n')) {
        log("rqlited", "failed to reload {}, keeping the current one: {}", kind_.name, mistake);
      }
    }
    return content;
  }

 private:
  Result<Shared> parse(const Bytes& text) {
    Result<Shared> content = parse_(path_, text);
    if (content.ok()) states_.note_in_force(kind_.flag, text);
    return content;
  }

  const ReloadedKind kind_;
  const Parse parse_;
  const std::string path_;
  FileSystem& files_;
  ReloadStates& states_;
  WatchedFiles file_;
  Status text_;  // whether the text read last is valid
  Status told_;  // the status logged last
};

}  // namespace rqlite::rqlited
