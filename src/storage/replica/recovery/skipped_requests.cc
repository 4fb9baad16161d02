#include "storage/replica/recovery/skipped_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "common/base/log.h"
#include "common/base/text.h"
#include "storage/command/request.h"

namespace rqlite::replica {
namespace {

BytesView request_that_is_skipped() {
  static const Bytes kBatch =
      command::refused_request("the request was left out when the node was recovered");
  return command::first_request(kBatch);
}

}  // namespace

Result<SkippedRequests> SkippedRequests::parse(std::string_view text) {
  constexpr std::string_view kWhitespace = " \t\r\n";
  constexpr std::size_t kShownBytesMax = 40;
  SkippedRequests skipped;
  for (std::size_t at = text.find_first_not_of(kWhitespace); at != std::string_view::npos;) {
    const std::size_t end = text.find_first_of(kWhitespace, at);
    const std::string_view name = text.substr(at, end - at);
    const std::size_t dot = std::min(name.find('.'), name.size() - 1);
    const std::optional<std::uint64_t> entry = to_number(name.substr(0, dot));
    const std::optional<std::uint64_t> request = to_number(name.substr(dot + 1));
    if (!entry || request.value_or(0) == 0) {
      return Status(Code::kInvalid, fmt::format("\"{}\" does not name a request, as 4711.3 does",
                                                name.substr(0, kShownBytesMax)));
    }
    skipped.requests_.emplace(*entry, *request);
    at = text.find_first_not_of(kWhitespace, end);
  }
  if (skipped.empty()) return Status(Code::kInvalid, "it names no request");
  return skipped;
}

std::string SkippedRequests::to_text() const {
  std::string text;
  for (const auto& [entry, request] : requests_) text += fmt::format(" {}.{}", entry, request);
  return text;
}

Status SkippedRequests::check_range(std::uint64_t applied, std::uint64_t last) const {
  for (const auto& [entry, request] : requests_) {
    if (entry > applied && entry <= last) continue;
    return {Code::kInvalid,
            fmt::format("request {}.{} cannot be left out: {}", entry, request,
                        entry > last ? fmt::format("the log ends with entry {}", last)
                                     : "this node has applied it")};
  }
  return {};
}

Status SkippedRequests::leave_out(std::uint64_t index, command::Command& command) const {
  for (auto each = requests_.lower_bound({index, 0});
       each != requests_.end() && each->first == index; ++each) {
    if (each->second > command.requests.size()) {
      return {Code::kInvalid,
              fmt::format("request {}.{} cannot be left out: the entry has {} requests", index,
                          each->second, command.requests.size())};
    }
    command.requests[each->second - 1] = request_that_is_skipped();
    log("store", "skipping request {}.{}", index, each->second);
  }
  return {};
}

}  // namespace rqlite::replica
