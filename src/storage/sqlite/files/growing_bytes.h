#pragma once

#include <cstddef>
#include <cstdlib>

namespace rqlite::sqlite {

// Memory for the content of a file. Unlike a string, it grows without copying and without
// doubling, and never throws, so SQLite's callbacks can use it. Not thread-safe.
class GrowingBytes {
 public:
  GrowingBytes() = default;
  ~GrowingBytes() { clear(); }
  GrowingBytes(const GrowingBytes&) = delete;
  GrowingBytes& operator=(const GrowingBytes&) = delete;

  // Makes the capacity at least `bytes`, which may move data(). False: there is no memory, and
  // nothing has changed.
  [[nodiscard]] bool grow_to(std::size_t bytes) {
    if (bytes <= capacity_) return true;
    const std::size_t capacity = (bytes + kStepBytes - 1) / kStepBytes * kStepBytes;
    void* const grown = std::realloc(data_, capacity);  // remaps a large block
    if (grown == nullptr) return false;
    data_ = static_cast<char*>(grown);
    capacity_ = capacity;
    return true;
  }
  void clear() {
    std::free(data_);
    data_ = nullptr;
    capacity_ = 0;
  }

  [[nodiscard]] char* data() const { return data_; }
  [[nodiscard]] std::size_t capacity() const { return capacity_; }

 private:
  static constexpr std::size_t kStepBytes = 256 << 10;

  char* data_ = nullptr;
  std::size_t capacity_ = 0;
};

}  // namespace rqlite::sqlite
