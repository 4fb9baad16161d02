#include "storage/replica/write.h"

#include <functional>

namespace rqlite::replica {
namespace {

class OutcomeCallback final : public WriteCallback {
 public:
  explicit OutcomeCallback(std::move_only_function<void(Result<Applied>)> then)
      : then_(std::move(then)) {}
  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    then_(Applied{index, std::move(results)});
  }
  void failed(const Status& why) override { then_(why); }

 private:
  std::move_only_function<void(Result<Applied>)> then_;
};

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): overrides keep the results
void WriteCallback::deferred(const command::Command&, std::vector<command::RequestResult> results) {
  failed({results.empty() ? Code::kDiskFull : Code::kUnknown, "disk is full"});
}

std::unique_ptr<WriteCallback> on_outcome(std::move_only_function<void(Result<Applied>)> then) {
  return std::make_unique<OutcomeCallback>(std::move(then));
}

std::unique_ptr<WriteCallback> on_done(std::move_only_function<void(const Status&)> then) {
  return on_outcome(
      [then = std::move(then)](const Result<Applied>& outcome) mutable { then(outcome.status()); });
}

}  // namespace rqlite::replica
