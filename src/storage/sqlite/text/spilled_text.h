#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite::sqlite {

// A text that grows at its end, and is cut there. Only the end is in memory, the rest in a
// temporary file.
//
// Not thread-safe.
class SpilledText {
 public:
  struct Options {
    FileSystem* files = nullptr;  // null: all stays in memory
    std::string path = {};        // of the file
    std::size_t memory_max = 1 << 20;
  };

  explicit SpilledText(Options options) : options_(std::move(options)) {}

  [[nodiscard]] std::size_t size() const { return in_file_ + end_.size(); }
  // To append to.
  [[nodiscard]] Bytes& end() { return end_; }
  // Call after appending: moves the end to the file if it is large. After an error, the text is as
  // before.
  Status spill();
  // Removes what comes after the first `size` bytes. Empty, the text needs no disk space.
  void cut(std::size_t size);
  // Precondition: the text has `size` bytes at `at`.
  Result<Bytes> read(std::size_t at, std::size_t size);

 private:
  const Options options_;
  std::unique_ptr<File> file_;  // null until it is needed
  std::size_t in_file_ = 0;     // how much of the file is part of the text
  Bytes end_;
};

}  // namespace rqlite::sqlite
