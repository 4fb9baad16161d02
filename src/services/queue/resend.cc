#include "services/queue/resend.h"

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/mutex.h"

namespace rqlite::queue {
namespace {

// The outcomes of the letters of one segment. Thread-safe.
class ResentGroup {
 public:
  // The executed letters by number, each with whether it has succeeded.
  using Executed = std::map<std::uint64_t, bool>;

  void note(std::uint64_t letter, const Result<bool>& outcome) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (outcome.ok()) {
      executed_[letter] = *outcome;
    } else {
      status_ = outcome.error();
    }
    if (++answered_ == expected_) finished_.notify_all();
  }

  std::pair<Executed, Status> await(std::size_t letters, TimePoint deadline, const Clock& clock)
      EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    expected_ = letters;
    while (answered_ < letters && clock.now() < deadline)
      clock.wait_until(finished_, mutex_, deadline);
    return {executed_,
            answered_ < letters ? Status(Code::kDeadline, "queue wait timeout") : status_};
  }

 private:
  Mutex mutex_;
  CondVar finished_;
  std::size_t expected_ GUARDED_BY(mutex_) = 0;
  std::size_t answered_ GUARDED_BY(mutex_) = 0;
  Executed executed_ GUARDED_BY(mutex_);
  Status status_ GUARDED_BY(mutex_);
};

class LetterWaiter final : public AdmissionWaiter, public Waiter {
 public:
  LetterWaiter(std::shared_ptr<ResentGroup> group, std::uint64_t letter)
      : group_(std::move(group)), letter_(letter) {}

  std::unique_ptr<Waiter> accepted(std::uint64_t) override {
    return std::make_unique<LetterWaiter>(group_, letter_);
  }
  void refused(const Status& why) override { group_->note(letter_, why); }
  void applied(std::uint64_t, raft::Index, command::RequestResult result) override {
    group_->note(letter_, !result.failed_everywhere());
  }
  void failed(std::uint64_t, const Status& why) override { group_->note(letter_, why); }
  bool takes_failure() override { return false; }

 private:
  const std::shared_ptr<ResentGroup> group_;
  const std::uint64_t letter_;
};

Status resend_group(WriteQueue& queue, std::vector<DeadLetter> letters, TimePoint deadline,
                    const Clock& clock, Resent& counts) {
  const auto group = std::make_shared<ResentGroup>();
  for (DeadLetter& each : letters) {
    queue.push_when_room(std::move(each.encoded),
                         std::make_unique<LetterWaiter>(group, each.number), deadline,
                         each.accepted_ms);
  }
  const auto [executed, status] = group->await(letters.size(), deadline, clock);
  if (executed.empty()) return status;
  for (const auto& [number, has_succeeded] : executed)
    (has_succeeded ? counts.stored : counts.failed)++;
  // The letters of those that have failed again take the place of the old ones.
  RETURN_IF_ERROR(queue.dead_letters().write());
  const Result<std::uint64_t> removed = queue.dead_letters().remove(
      {executed.begin()->first, executed.rbegin()->first},
      [&all = executed](std::uint64_t number) { return all.contains(number); });
  return removed.ok() ? status : removed.error();
}

}  // namespace

Resent resend(WriteQueue& queue, const ResendOptions& options, const Clock& clock) {
  Resent resent;
  const Status read =
      queue.dead_letters().read(options.range, [&](std::vector<DeadLetter> letters) {
        resent.skipped += std::erase_if(letters, [&](const DeadLetter& each) {
          return each.may_have_been_stored && !options.forces;
        });
        resent.status = resend_group(queue, std::move(letters), later(clock.now(), options.timeout),
                                     clock, resent);
        return resent.status.ok();
      });
  if (!read.ok()) resent.status = read;
  return resent;
}

}  // namespace rqlite::queue
