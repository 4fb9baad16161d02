#include "simulation/sim_receiver.h"

#include <fmt/format.h>

#include "storage/sqlite/changes/change_capture.h"

namespace rqlite::simulation {
namespace {

constexpr std::string_view kEntry = "{\"index\":";
constexpr std::string_view kFirst = "\"first_event\":";
constexpr std::string_view kContinues = "\"continues\":true";
constexpr std::string_view kEvents = ",\"events\":[";
constexpr std::string_view kInsert = "{\"op\":\"INSERT\",\"table\":\"w\",";
constexpr std::string_view kSeq = "\"seq\":";
constexpr std::string_view kCommitRow = "{\"op\":\"INSERT\",\"table\":\"commits\",";
constexpr std::string_view kNumber = "\"number\":";

std::uint64_t number_at(BytesView text, std::size_t at) {
  return std::stoull(std::string(text.substr(at, 20)));
}

}  // namespace

std::string SimReceiver::take(BytesView body) {
  for (std::size_t at = body.find(kEntry); at != BytesView::npos;) {
    const std::size_t next = body.find(kEntry, at + 1);
    const std::size_t begin = body.find(kEvents, at);
    // Behind the rows is "]}," or "]}]}".
    const std::size_t end = next == BytesView::npos ? body.size() - 4 : next - 3;
    const BytesView head = body.substr(at, begin - at);
    const std::size_t first = head.find(kFirst);
    const std::size_t rows = begin + kEvents.size();
    std::string wrong = take(number_at(head, kEntry.size()),
                             first == BytesView::npos ? 0 : number_at(head, first + kFirst.size()),
                             body.substr(rows, end - rows), head.find(kContinues) != head.npos);
    if (!wrong.empty()) return wrong;
    at = next;
  }
  return {};
}

std::string SimReceiver::take(std::uint64_t index, std::uint64_t from, BytesView rows,
                              bool continues) {
  if (!entries_.contains(index) && !entries_.empty()) {
    const auto& [last, entry] = *entries_.rbegin();
    if (index < last) return fmt::format("the receiver gets entry {} after later ones", index);
    if (!entry.is_whole) return fmt::format("the receiver misses the end of entry {}", last);
  }
  Entry& entry = entries_[index];
  if (from > entry.rows.size()) return fmt::format("the receiver misses rows of entry {}", index);
  for (; !rows.empty(); from++) {
    const std::string row(rows.substr(0, sqlite::whole_rows(rows, 0)));
    rows = sqlite::skip_rows(rows, 1);
    if (from < entry.rows.size()) {
      if (entry.rows[from] == row) continue;
      return fmt::format("the receiver got {} in entry {}, and then {}", entry.rows[from], index,
                         row);
    }
    if (entry.is_whole) return fmt::format("entry {} has more rows than before", index);
    entry.rows.push_back(row);
    if (row.starts_with(kInsert)) inserts_[number_at(row, row.find(kSeq) + kSeq.size())]++;
    if (row.starts_with(kCommitRow)) commits_[number_at(row, row.find(kNumber) + kNumber.size())]++;
  }
  if (!continues && from != entry.rows.size()) {
    return fmt::format("entry {} has fewer rows than before", index);
  }
  entry.is_whole = entry.is_whole || !continues;
  return {};
}

int SimReceiver::inserts(std::uint64_t seq) const {
  const auto found = inserts_.find(seq);
  return found == inserts_.end() ? 0 : found->second;
}

int SimReceiver::commits(std::uint64_t number) const {
  const auto found = commits_.find(number);
  return found == commits_.end() ? 0 : found->second;
}

}  // namespace rqlite::simulation
