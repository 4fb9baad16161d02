#include "storage/replica/propose/deferred_write.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "storage/command/request.h"

namespace rqlite::replica {
namespace {

using RequestResults = std::vector<command::RequestResult>;

// The callback for the rest of a batch, whose first requests have run at `index`.
class RestOfBatch final : public WriteCallback {
 public:
  // A batch may take thousands of entries, so their callbacks must not nest.
  static std::unique_ptr<WriteCallback> after(std::uint64_t index, RequestResults earlier,
                                              std::unique_ptr<WriteCallback> callback) {
    for (command::RequestResult& each : earlier) {
      if (each.index == 0) each.index = index;
    }
    if (dynamic_cast<RestOfBatch*>(callback.get()) == nullptr)
      callback = std::make_unique<RestOfBatch>(std::move(callback));
    static_cast<RestOfBatch&>(*callback).add(std::move(earlier));
    return callback;
  }

  explicit RestOfBatch(std::unique_ptr<WriteCallback> whole) : whole_(std::move(whole)) {}
  void applied(raft::Index index, RequestResults results) override {
    add(std::move(results));
    whole_->applied(index, std::move(results_));
  }
  // Any other code would say that nothing of the batch is applied.
  void failed(const Status& why) override { whole_->failed({Code::kUnknown, why.text()}); }

 private:
  void add(RequestResults more) { std::ranges::move(more, std::back_inserter(results_)); }

  const std::unique_ptr<WriteCallback> whole_;
  RequestResults results_;
};

DeferredWrite part_of(const command::Command& entry, std::size_t begin, std::size_t end) {
  DeferredWrite part{{}, entry.place, entry.origin, nullptr};
  for (std::size_t i = begin; i < end; i++) command::append_request(part.batch, entry.requests[i]);
  if (part.place) part.place->first += begin;
  return part;
}

// The callback for the first part of a batch. `rest` may be empty.
std::unique_ptr<WriteCallback> followed_by(DeferredWrite rest, std::unique_ptr<WriteCallback> whole,
                                           ProposeAgain again) {
  rest.callback = std::move(whole);
  return on_outcome(
      [rest = std::move(rest), again = std::move(again)](Result<Applied> first) mutable {
        if (!first.ok()) return rest.callback->failed(first.error());
        rest.callback = RestOfBatch::after(first->index.value(), std::move(first->results),
                                           std::move(rest.callback));
        if (rest.batch.empty()) return rest.callback->applied(first->index, {});
        again(std::move(rest));
      });
}

class TentativeEntry final : public WriteCallback {
 public:
  TentativeEntry(std::unique_ptr<WriteCallback> callback, int deferrals, ProposeAgain again)
      : callback_(std::move(callback)), deferrals_(deferrals), again_(std::move(again)) {}

  void applied(raft::Index index, RequestResults results) override {
    callback_->applied(index, std::move(results));
  }
  void failed(const Status& why) override { callback_->failed(why); }
  [[nodiscard]] bool is_tentative() const override { return true; }
  void deferred(const command::Command& entry, RequestResults results) override {
    const std::size_t count = entry.requests.size();
    if (!results.empty()) {
      DeferredWrite rest = part_of(entry, results.size(), count);
      rest.callback =
          RestOfBatch::after(entry.header.index, std::move(results), std::move(callback_));
      return again_(std::move(rest));
    }
    DeferredWrite first = part_of(entry, 0, 1);
    first.deferrals = deferrals_ + 1;
    // A queue also hears of the deferral of a batch's only request.
    first.callback = count == 1 && !entry.place
                         ? std::move(callback_)
                         : followed_by(part_of(entry, 1, count), std::move(callback_), again_);
    again_(std::move(first));
  }

 private:
  std::unique_ptr<WriteCallback> callback_;
  const int deferrals_;
  const ProposeAgain again_;
};

}  // namespace

std::unique_ptr<WriteCallback> continue_if_deferred(std::unique_ptr<WriteCallback> callback,
                                                    int deferrals, ProposeAgain again) {
  return std::make_unique<TentativeEntry>(std::move(callback), deferrals, std::move(again));
}

void defer_beyond(std::uint64_t bytes_max, DeferredWrite& write, ProposeAgain again) {
  std::optional<command::Command> whole = command::decode_command(write.batch);
  CHECK(whole && whole->requests.size() > 1 && !write.origin);
  whole->place = write.place;
  const std::size_t count = whole->requests.size();
  constexpr std::size_t kFramingBytesMax = 6;
  std::size_t end = 1;
  for (std::uint64_t bytes = whole->requests.front().size() + kFramingBytesMax; end + 1 < count;
       end++) {
    bytes += whole->requests[end].size() + kFramingBytesMax;
    if (bytes > bytes_max) break;
  }
  DeferredWrite first = part_of(*whole, 0, end);
  first.callback =
      followed_by(part_of(*whole, end, count), std::move(write.callback), std::move(again));
  write = std::move(first);
}

}  // namespace rqlite::replica
