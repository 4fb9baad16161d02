#include "storage/execution/running_request.h"

#include <fmt/format.h>

#include "storage/command/request.h"
#include "storage/execution/slow_log.h"

namespace rqlite::execution {

std::string RunningRequest::Report::name() const {
  return entry == 0 ? "in a dry run" : fmt::format("{}.{}", entry, request);
}

void RunningRequest::begin(std::uint64_t entry, std::size_t request, BytesView encoded,
                           bool is_open) {
  MutexLock lock(mutex_);
  current_ = {entry, request, encoded, clock_.now(), is_open};
  reach(0);
}

void RunningRequest::end() {
  MutexLock lock(mutex_);
  current_.reset();
}

std::optional<RunningRequest::Report> RunningRequest::report() {
  constexpr std::size_t kSqlBytesMax = 300;
  MutexLock lock(mutex_);
  if (!current_) return std::nullopt;
  command::RequestReader reader(current_->encoded);
  const std::size_t statement = statement_.load(std::memory_order_relaxed);
  const BytesView first = reader.next_sql() ? reader.sql().substr(0, kSqlBytesMax) : BytesView();
  for (std::size_t i = 0; i < statement && reader.next_sql(); i++) continue;
  return Report{current_->entry,
                current_->request,
                one_line(reader.sql(), kSqlBytesMax),
                clock_.now() - current_->began,
                current_->is_open,
                std::string(first),
                std::string(reader.user().name)};
}

}  // namespace rqlite::execution
