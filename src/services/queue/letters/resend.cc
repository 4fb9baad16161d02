#include "services/queue/letters/resend.h"

#include <memory>
#include <utility>
#include <vector>

#include "common/base/mutex.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

// Counts the outcomes of resent letters. Thread-safe.
class ResendTally {
 public:
  // `outcome`: whether the executed letter has succeeded.
  void note(const Result<bool>& outcome) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (outcome.ok()) {
      (*outcome ? resent_.stored : resent_.failed)++;
    } else {
      resent_.status = outcome.error();
    }
    if (++answered_ == expected_) finished_.notify_all();
  }

  // Waits for so many more letters, and returns the counts of all.
  Resent await(std::size_t letters, TimePoint deadline, const Clock& clock) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    expected_ += letters;
    while (answered_ < expected_ && clock.now() < deadline) {
      clock.wait_until(finished_, mutex_, deadline);
    }
    if (answered_ < expected_) resent_.status = {Code::kDeadline, "queue wait timeout"};
    return resent_;
  }

 private:
  Mutex mutex_;
  CondVar finished_;
  std::size_t expected_ GUARDED_BY(mutex_) = 0;
  std::size_t answered_ GUARDED_BY(mutex_) = 0;
  Resent resent_ GUARDED_BY(mutex_);
};

class LetterWaiter final : public Waiter {
 public:
  explicit LetterWaiter(std::shared_ptr<ResendTally> tally) : tally_(std::move(tally)) {}

  void applied(std::uint64_t, raft::Index, command::RequestResult result) override {
    tally_->note(!result.failed_everywhere());
  }
  void failed(std::uint64_t, const Status& why) override { tally_->note(why); }
  bool takes_failure(BytesView, const command::RequestResult&) override { return false; }

 private:
  const std::shared_ptr<ResendTally> tally_;
};

void renew_limits(DeadLetter& letter, const ResendOptions& options) {
  const command::UserView user = letter.user();
  if (!user.is_limited() || !options.present_user) return;
  const command::User present = options.present_user(user.name);
  if (present.is_limited() && present.view() != user) replace_limits(letter, present.view());
}

bool is_skipped(const DeadLetter& letter, const ResendOptions& options, std::size_t bytes_max) {
  if ((letter.may_have_been_stored || letter.depends_on_stored) && !options.forces) return true;
  const command::RequestReader request(command::first_request(letter.encoded));
  return letter.encoded.size() > bytes_max ||
         command::level_needed(request.flags()) > options.level;
}

}  // namespace

Resent resend(WriteQueue& queue, const ResendOptions& options, const Clock& clock) {
  const auto tally = std::make_shared<ResendTally>();
  Resent resent;
  std::uint64_t skipped = 0;
  const auto note_refusal = [tally](const Result<std::uint64_t>& number) {
    if (!number.ok()) tally->note(number.error());
  };
  const auto resend_group = [&](std::vector<DeadLetter> letters) {
    std::erase_if(letters,
                  [&](const DeadLetter& each) { return !options.filter.selects_part_of(each); });
    for (DeadLetter& each : letters) renew_limits(each, options);
    skipped += std::erase_if(letters, [&](const DeadLetter& each) {
      return is_skipped(each, options, queue.limits().bytes_max);
    });
    const TimePoint deadline = later(clock.now(), options.timeout);
    for (DeadLetter& each : letters) {
      queue.push({std::move(each.encoded),
                  std::make_unique<LetterWaiter>(tally),
                  deadline,
                  note_refusal,
                  {each.number, each.accepted_ms}});
    }
    resent = tally->await(letters.size(), deadline, clock);
    if (resent.status.ok()) resent.status = queue.dead_letters().write();
    return resent.status.ok();
  };
  if (const Status read = queue.dead_letters().read(options.range, resend_group); !read.ok())
    resent.status = read;
  resent.skipped = skipped;
  return resent;
}

}  // namespace rqlite::queue
