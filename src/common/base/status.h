#pragma once

#include <string>
#include <string_view>
#include <utility>

namespace rqlite {

// Tells the caller what to do next. Compare codes, never texts.
enum class Code {
  kOk,
  kInvalid,      // fix the request
  kTooLarge,     // send less at once
  kNotLeader,    // ask the leader
  kNoLeader,     // retry later: there is no leader
  kUnavailable,  // retry later: this node cannot serve now
  kFull,         // retry later: a limit was reached
  kDiskFull,     // retry when there is room on the disk
  kDeadline,     // the timeout has passed
  kUnknown,      // the outcome is unknown: only with this code may a write be stored
  kFailed,       // give up: storage failed or is corrupt
  kSuperseded,   // start the newer release: this one does not support the cluster's level
  kDenied,       // grant the permission: another service has refused this node
};

// The outcome of an operation that can fail for external reasons: a code to act on and a text to
// show. For our own bugs there is CHECK; a client's errors are data in a reply.
class [[nodiscard]] Status {
 public:
  Status() = default;
  Status(Code code, std::string text) : code_(code), text_(std::move(text)) {}

  [[nodiscard]] bool ok() const noexcept { return code_ == Code::kOk; }
  [[nodiscard]] Code code() const noexcept { return code_; }
  [[nodiscard]] const std::string& text() const noexcept { return text_; }

  // The same code, with "`what`: " before the text.
  [[nodiscard]] Status with_context(std::string_view what) const;

  friend bool operator==(const Status&, const Status&) = default;

 private:
  Code code_ = Code::kOk;
  std::string text_;
};

// The error for invalid input.
inline Status invalid(std::string text) { return {Code::kInvalid, std::move(text)}; }

// Whether `error`, an errno value, means that a file has no room: ENOSPC, EDQUOT or EFBIG.
bool is_no_room(int error);
// A failed Status for `error` (an errno value): "`what`: no space left on device". kDiskFull if
// is_no_room(), else kFailed.
Status status_from_errno(std::string_view what, int error);
// The same for a sync, but always kFailed: the kernel may have dropped the data that it could not
// write, so a second sync may succeed without writing it.
Status failed_sync(std::string_view what, int error);

}  // namespace rqlite
