#include "services/queue/letters/letter_summary.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "services/queue/letters/letter_filter.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

LetterSummary::Group other_errors() { return {"other errors", ""}; }

void add_count(LetterSummary::Count& sum, const LetterSummary::Count& count) {
  sum.letters += count.letters;
  sum.rows += count.rows;
}

std::map<std::string, std::uint64_t> rows_by_table(const DeadLetter& letter) {
  std::map<std::string, std::uint64_t> rows;
  auto current = rows.end();
  command::RequestReader reader(command::first_request(letter.encoded));
  for (BytesView previous; reader.next_sql(); previous = reader.sql()) {
    if (rows.empty() || reader.sql().data() != previous.data()) {
      current = rows.try_emplace(written_table(reader.sql()).substr(0, kGroupTextBytesMax)).first;
    }
    current->second++;
  }
  return rows;
}

}  // namespace

void LetterSummary::add(const DeadLetter& letter) {
  const std::string user(letter.user().name);
  for (const auto& [table, rows] : rows_by_table(letter)) {
    Group cause{.error = std::string(group_text(letter.error)),
                .table = table,
                .other_error = std::string(group_text(letter.other_error))};
    if (counts_.size() >= kGroupsMax && !counts_.contains(cause)) cause = other_errors();
    add_count(counts_[std::move(cause)][user], {1, rows});
  }
  const std::size_t bytes = letter.error.size() + letter.encoded.size();
  bytes_by_user_[user] += bytes;
  bytes_ += bytes;
}

void LetterSummary::add(const LetterSummary& part) {
  for (const auto& [cause, users] : part.counts_) {
    auto& sums = counts_[cause];
    for (const auto& [user, count] : users) add_count(sums[user], count);
  }
  for (const auto& [user, bytes] : part.bytes_by_user_) bytes_by_user_[user] += bytes;
  bytes_ += part.bytes_;
}

void LetterSummary::remove(const LetterSummary& part) {
  for (const auto& [cause, users] : part.counts_) {
    auto& sums = counts_[cause];
    for (const auto& [user, count] : users) {
      Count& sum = sums[user];
      sum.rows -= count.rows;
      sum.letters -= count.letters;
      if (sum.letters == 0) sums.erase(user);
    }
    if (sums.empty()) counts_.erase(cause);
  }
  for (const auto& [user, bytes] : part.bytes_by_user_) {
    bytes_by_user_[user] -= bytes;
    if (bytes_by_user_[user] == 0) bytes_by_user_.erase(user);
  }
  bytes_ -= part.bytes_;
}

LetterSummary::Groups LetterSummary::groups() const {
  // The rows of the smallest group that stays apart, and how many of that size do.
  std::vector<std::uint64_t> largest;
  for (const auto& [cause, users] : counts_) {
    for (const auto& [user, count] : users) largest.push_back(count.rows);
  }
  if (largest.empty()) return {};
  const std::size_t apart = std::min(largest.size(), kGroupsMax);
  std::ranges::partial_sort(largest, largest.begin() + static_cast<std::ptrdiff_t>(apart),
                            std::greater<>());
  largest.resize(apart);
  const std::uint64_t rows_min = largest.back();
  auto ties_left = std::ranges::count(largest, rows_min);

  Groups groups;
  std::size_t shared_groups = 0;
  for (const auto& [cause, users] : counts_) {
    Count rest;
    for (const auto& [user, count] : users) {
      const bool is_apart = count.rows > rows_min || (count.rows == rows_min && ties_left-- > 0);
      add_count(is_apart ? groups[{cause.error, cause.table, user, cause.other_error}] : rest,
                count);
    }
    if (rest.letters == 0) continue;
    add_count(groups[shared_groups++ < kGroupsMax ? cause : other_errors()], rest);
  }
  return groups;
}

bool LetterSummary::holds_share(std::string_view user, std::uint64_t bytes_max) const {
  const auto own = bytes_by_user_.find(user);
  if (own == bytes_by_user_.end()) return false;
  return own->second >= std::min(bytes_, bytes_max) / bytes_by_user_.size();
}

}  // namespace rqlite::queue
