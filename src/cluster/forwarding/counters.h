#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace rqlite::forwarding {

// The kind of a client request that one node forwards to another.
enum class RequestKind : std::uint8_t {
  kExecute,
  kQuery,
  kRequest,
  kBackup,
  kLoad,
  kRemoveNode,
  kStepdown,
  kPromote,
  kDemote,
  kOther,
};
inline constexpr std::size_t kRequestKinds = static_cast<std::size_t>(RequestKind::kOther) + 1;

// `path` is one of the client API.
[[nodiscard]] RequestKind kind_of(std::string_view path);

// One count for each kind of request. Thread-safe.
class CountByKind {
 public:
  std::atomic<std::uint64_t>& operator[](RequestKind kind) {
    return counts_[static_cast<std::size_t>(kind)];
  }
  std::uint64_t operator[](RequestKind kind) const {
    return counts_[static_cast<std::size_t>(kind)];
  }
  [[nodiscard]] std::uint64_t sum() const;

 private:
  std::array<std::atomic<std::uint64_t>, kRequestKinds> counts_{};
};

// Client requests that this node forwarded since its start. Thread-safe.
struct Counters {
  CountByKind forwarded;
  CountByKind failed;   // of these: the other node was not reached, or did not answer
  CountByKind retries;  // of these: sent again
};

}  // namespace rqlite::forwarding
