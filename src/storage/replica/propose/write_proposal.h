#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

// A write in consensus: the command for the log, and the callback that waits for it.
class WriteProposal final : public raft::Proposal {
 public:
  WriteProposal(Bytes command, std::unique_ptr<WriteCallback> callback)
      : command_(std::move(command)), write_(std::move(callback)) {}

  [[nodiscard]] BytesView data() const override { return command_; }
  // The callback gets only the first outcome.
  void failed(const Status& why) override {
    if (write_) std::exchange(write_, nullptr)->failed(why);
  }
  void not_applied_yet(const std::string& why) override {
    if (!write_) return;
    // Only this node would propose a deferred write again, and it forgets the write now.
    const char* const fate =
        write_->is_tentative() ? "the outcome is unknown"
                               : "the write is stored in the log and is applied when this is over";
    failed({Code::kUnknown,
            why + ": " + fate + ". Do not send it again, unless it had an Idempotency-Key"});
  }
  void applied(raft::Index index, std::vector<command::RequestResult> results) {
    if (write_) std::exchange(write_, nullptr)->applied(index, std::move(results));
  }
  void deferred(const command::Command& entry, std::vector<command::RequestResult> results) {
    if (write_) std::exchange(write_, nullptr)->deferred(entry, std::move(results));
  }
  void committed() override {
    if (write_) write_->committed();
  }
  [[nodiscard]] OpenWrite* as_open() { return write_ ? write_->as_open() : nullptr; }
  // Whether the callback has not been called yet.
  [[nodiscard]] bool waits() const { return write_ != nullptr; }

 private:
  const Bytes command_;
  std::unique_ptr<WriteCallback> write_;
};

}  // namespace rqlite::replica
