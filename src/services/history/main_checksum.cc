#include "services/history/main_checksum.h"

#include <xxhash.h>

#include <algorithm>
#include <chrono>
#include <numeric>

#include "common/base/check.h"

namespace rqlite::history {
namespace {

constexpr std::size_t kChecksumFieldsBytes = 5 * sizeof(std::uint64_t);
constexpr std::uint64_t kSummedAtOnceBytes = 256 << 10;

}  // namespace

Bytes MainChecksum::encode() const {
  Bytes bytes;
  for (const std::uint64_t number : {index, file_bytes, page_bytes, sum}) {
    append_number(bytes, number);
  }
  append_number(bytes, modified_nanoseconds);
  append_number(bytes, std::uint64_t{XXH3_64bits(bytes.data(), bytes.size())});
  return bytes;
}

std::optional<MainChecksum> MainChecksum::decode(BytesView bytes) {
  const auto number = [&](std::size_t place) {
    return load_number<std::uint64_t>(&bytes[place * sizeof(std::uint64_t)]);
  };
  if (bytes.size() != kChecksumFieldsBytes + sizeof(std::uint64_t) ||
      number(5) != XXH3_64bits(bytes.data(), kChecksumFieldsBytes) || number(2) == 0) {
    return std::nullopt;
  }
  return MainChecksum{number(0), number(1), number(2), number(3),
                      static_cast<std::int64_t>(number(4))};
}

Result<bool> MainChecksum::matches(File& main, const FileStamp& stamp) const {
  if (stamp.size != file_bytes) return false;
  if (modified_nanoseconds_of(stamp) == modified_nanoseconds) return true;
  constexpr std::size_t kPagesAtOnce = 1 << 16;
  PageSum found;
  found.restart(file_bytes / page_bytes, std::nullopt);
  while (found.missing() > 0) {
    const PageSum::Piece piece = found.next(kPagesAtOnce);
    const Result<std::uint64_t> part = sum_pages(main, page_bytes, piece.numbers);
    if (!part.ok()) return part.error();
    found.add(piece, *part);
  }
  return found.sum() == sum;
}

std::int64_t modified_nanoseconds_of(const FileStamp& stamp) {
  return std::chrono::nanoseconds(stamp.modified.time_since_epoch()).count();
}

Result<std::uint64_t> sum_pages(File& main, std::uint64_t page_bytes,
                                std::span<const std::uint32_t> numbers) {
  std::uint64_t sum = 0;
  Bytes pages;
  while (!numbers.empty()) {
    std::size_t run = 1;  // of consecutive pages
    while (run < numbers.size() && numbers[run] == numbers[0] + run &&
           run * page_bytes < kSummedAtOnceBytes) {
      run++;
    }
    pages.resize(run * page_bytes);
    const Result<std::size_t> got =
        main.read((numbers[0] - 1) * page_bytes, pages.data(), pages.size());
    if (!got.ok()) return got.error();
    if (*got != pages.size()) return Status(Code::kFailed, "the database has shrunk unexpectedly");
    for (std::size_t i = 0; i < run; i++) {
      sum += XXH3_64bits_withSeed(&pages[i * page_bytes], page_bytes, numbers[i]);
    }
    numbers = numbers.subspan(run);
  }
  return sum;
}

void PageSum::restart(std::uint64_t pages, std::optional<std::uint64_t> sum) {
  sum_ = sum.value_or(0);
  summed_ = sum ? pages : 0;
  removed_.clear();
  is_removed_.clear();
  settle(pages);
}

Status PageSum::remove(const sqlite::WalPages& changes, File& main, std::uint64_t page_bytes) {
  version_++;
  is_changing_ = true;
  std::vector<std::uint32_t> leaving;
  const std::uint64_t kept = std::min<std::uint64_t>(summed_, changes.last_kept);
  is_removed_.resize(summed_ + 1);
  for (const std::uint32_t number : changes.numbers) {
    if (number > kept || is_removed_[number]) continue;
    is_removed_[number] = true;
    leaving.push_back(number);
  }
  std::ranges::sort(leaving);
  removed_.insert(removed_.end(), leaving.begin(), leaving.end());
  if (summed_ > kept) {
    for (std::uint64_t number = kept + 1; number <= summed_; number++) {
      if (!is_removed_[number]) leaving.push_back(static_cast<std::uint32_t>(number));
    }
    std::erase_if(removed_, [kept](std::uint32_t number) { return number > kept; });
    summed_ = kept;
    is_removed_.resize(summed_ + 1);
  }
  const Result<std::uint64_t> part = sum_pages(main, page_bytes, leaving);
  if (part.ok()) sum_ -= *part;
  return part.status();
}

void PageSum::settle(std::uint64_t pages) {
  version_++;
  is_changing_ = false;
  pages_ = pages;
  // No snapshot cuts off pages that it has not announced. If one did, the sum would be wrong.
  if (summed_ > pages) restart(pages, std::nullopt);
}

std::uint64_t PageSum::missing() const {
  return is_changing_ ? 0 : removed_.size() + (pages_ - summed_);
}

std::optional<std::uint64_t> PageSum::sum() const {
  return is_changing_ || missing() > 0 ? std::nullopt : std::optional(sum_);
}

PageSum::Piece PageSum::next(std::size_t pages_max) const {
  Piece piece{std::vector<std::uint32_t>(std::min<std::uint64_t>(pages_max, missing())), version_};
  const auto rest = std::copy_n(removed_.begin(), std::min(removed_.size(), piece.numbers.size()),
                                piece.numbers.begin());
  std::iota(rest, piece.numbers.end(), static_cast<std::uint32_t>(summed_ + 1));
  std::ranges::sort(piece.numbers);
  return piece;
}

void PageSum::add(const Piece& piece, std::uint64_t sum) {
  CHECK(wants(piece));
  version_++;
  sum_ += sum;
  for (const std::uint32_t number : piece.numbers) {
    if (number > summed_) {
      summed_ = number;
    } else {
      is_removed_[number] = false;
      removed_.pop_front();  // the piece has the first ones, in another order
    }
  }
}

}  // namespace rqlite::history
