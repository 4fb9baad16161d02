#include "api/http/request_memory.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <new>
#include <optional>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/json_text.h"
#include "common/base/log.h"
#include "common/net/wrapped_reply.h"

namespace rqlite::http {
namespace {

// A request that takes less holds only the share of its body.
constexpr std::uint64_t kUncountedBytes = RequestMemory::kCopies * MemoryBudget::kSmallBodyBytesMax;
// A body's share may include so much of what follows the body.
constexpr std::size_t kReadAheadBytes = 64 << 10;

Status too_large(std::uint64_t bytes, std::uint64_t bytes_max) {
  return {Code::kTooLarge,
          fmt::format("the request needs {} of memory or more, and the limit is {}: send fewer "
                      "statements, parameters or bytes at once, or raise -request-memory",
                      format_bytes(bytes), format_bytes(bytes_max))};
}

Status others_have_it() {
  return {Code::kFull, "other requests have the memory that this one needs (-request-memory)"};
}

// Makes a response, and then releases the share of its request.
class HoldingMaker final : public net::ResponseMaker {
 public:
  HoldingMaker(std::unique_ptr<net::ResponseMaker> maker,
               std::unique_ptr<MemoryBudget::Share> share)
      : share_(std::move(share)), maker_(std::move(maker)) {}

  net::Response make() override {
    net::Response response = maker_->make();
    share_.reset();
    return response;
  }

 private:
  std::unique_ptr<MemoryBudget::Share> share_;
  const std::unique_ptr<net::ResponseMaker> maker_;
};

// Releases a share before the client sees the response, so that it is not in the way of the
// client's next request. A client that disconnects releases nothing, because its request runs on.
class HoldingReply final : public net::WrappedReply {
 public:
  HoldingReply(std::shared_ptr<net::Reply> reply, std::unique_ptr<MemoryBudget::Share> share)
      : WrappedReply(std::move(reply)), share_(std::move(share)) {}

  void send(net::Response response) override {
    take_share().reset();
    WrappedReply::send(std::move(response));
  }
  void send(std::unique_ptr<net::ResponseMaker> maker) override {
    WrappedReply::send(std::make_unique<HoldingMaker>(std::move(maker), take_share()));
  }
  std::unique_ptr<net::BodyStream> begin(net::Response head) override {
    take_share().reset();
    return WrappedReply::begin(std::move(head));
  }

 private:
  std::unique_ptr<MemoryBudget::Share> take_share() {
    return is_taken_.exchange(true) ? nullptr : std::move(share_);
  }

  std::atomic<bool> is_taken_{false};
  std::unique_ptr<MemoryBudget::Share> share_;  // belongs to the thread that sets is_taken_
};

std::uint64_t bytes_of(const command::RequestResult& result) {
  std::uint64_t bytes = result.statements.capacity() * sizeof(command::StatementResult);
  for (const command::StatementResult& each : result.statements) {
    bytes += each.bytes();
  }
  return bytes;
}

std::optional<Bytes> indent_within(std::size_t bytes_max, BytesView compact) {
  constexpr std::size_t kPieceBytes = 64 << 10;
  JsonIndenter indenter;
  Bytes text;
  for (std::size_t at = 0; at < compact.size(); at += kPieceBytes) {
    indenter.append(text, compact.substr(at, kPieceBytes));
    if (text.size() > bytes_max) return std::nullopt;
  }
  return text;
}

}  // namespace

std::string why_no_results(const command::RequestResult& result) {
  constexpr std::size_t kErrorBytesMax = 1000;
  const auto has_failed = [](const command::StatementResult& each) { return !each.error.empty(); };
  const auto failed = std::ranges::find_if(result.statements, has_failed);
  return "the request was executed, but its results do not fit into this node's memory "
         "(-request-memory). " +
         (failed == result.statements.end() ? "No statement has failed"
                                            : fmt::format("Statement {} was the first to fail: {}",
                                                          failed - result.statements.begin() + 1,
                                                          failed->error.substr(0, kErrorBytesMax)));
}

std::uint64_t RequestMemory::bytes_left() const {
  if (options_.budget == nullptr) return options_.bytes_max;
  const std::uint64_t held =
      std::min<std::uint64_t>(kCopies * options_.budget->report().bytes, options_.bytes_max);
  return std::max(options_.bytes_max - held, kCopies * kUncountedBytes);
}

Status RequestMemory::check(std::uint64_t bytes) const {
  return bytes <= options_.bytes_max ? Status() : too_large(bytes, options_.bytes_max);
}

Status RequestMemory::admit(std::uint64_t bytes, std::size_t counted,
                            std::shared_ptr<net::Reply>& reply) const {
  RETURN_IF_ERROR(check(bytes));
  if (options_.budget == nullptr || bytes < kUncountedBytes || bytes / kCopies <= counted)
    return {};
  const std::size_t own = counted + kReadAheadBytes;
  if (options_.allocatable_bytes != nullptr) {
    // The body is allocated already.
    if (const std::uint64_t left = options_.allocatable_bytes(); bytes - counted > left) {
      const MemoryBudget::Report held = options_.budget->report();
      if (held.bytes + held.small_bytes > own) return others_have_it();
      return too_large(bytes, left + counted).with_context("ulimit leaves this node little memory");
    }
  }
  auto share = std::make_unique<MemoryBudget::Share>(*options_.budget);
  if (!share->try_hold(bytes / kCopies - counted, own)) return others_have_it();
  reply = std::make_shared<HoldingReply>(std::move(reply), std::move(share));
  return {};
}

Status RequestMemory::admit_small_body(std::size_t bytes,
                                       std::shared_ptr<net::Reply>& reply) const {
  if (options_.budget == nullptr || bytes < MemoryBudget::kCountedBodyBytes ||
      bytes >= MemoryBudget::kSmallBodyBytesMax) {
    return {};
  }
  auto share = std::make_unique<MemoryBudget::Share>(*options_.budget);
  // The server may count the compressed body.
  if (!share->try_hold_body(bytes, /*own_bytes=*/bytes + kReadAheadBytes)) return others_have_it();
  reply = std::make_shared<HoldingReply>(std::move(reply), std::move(share));
  return {};
}

std::optional<Bytes> format_if_it_fits(std::uint64_t bytes_max, results::ResultFormat format,
                                       const command::RequestResult& result,
                                       const results::ResultsJson::Envelope& envelope,
                                       bool keeps_results) {
  // A text that grows has two buffers for a moment, the new one twice as large as the old.
  const std::size_t text_max = (bytes_max - std::min(bytes_max, bytes_of(result))) / 3;
  try {
    results::ResultFormat compact = format;
    compact.pretty = false;
    results::ResultsJson json(compact);
    if (keeps_results) json.keep_results();
    const auto add = [&](const command::StatementResult& each) { return json.add(each, text_max); };
    if (std::ranges::all_of(result.statements, add)) {
      Bytes text = std::move(json).finish(envelope);
      if (!format.pretty) return text;
      const std::size_t left = text_max - std::min(text_max, text.size() / 3);
      return indent_within(left, text);
    }
  } catch (const std::bad_alloc&) {
    // Only this response fails: nothing else is half done.
    log("http", "there is no memory for the text of a write's results");
  }
  return std::nullopt;
}

Bytes format_within(std::uint64_t bytes_max, results::ResultFormat format,
                    const command::RequestResult& result, results::ResultsJson::Envelope envelope) {
  if (auto text = format_if_it_fits(bytes_max, format, result, envelope)) return *std::move(text);
  envelope.error = why_no_results(result);
  return results::ResultsJson(format).finish(envelope);
}

}  // namespace rqlite::http
