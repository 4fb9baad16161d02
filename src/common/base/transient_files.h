#pragma once

#include <cstdint>
#include <functional>

namespace rqlite {

// The files without a name that reads fill while they run, as for sorting. Their space comes back
// by itself, so spare space (spare_space.h) never gives way to them.
//
// Threads: any.
enum class FileGrowth : std::uint8_t {
  kLasting,  // the file has a name
  kTransient,
  kRefused,  // the next write of the process would have to release spare space
};

// While it exists, all files that its thread grows are transient, also those with a name, and they
// leave `owed_bytes()` more of the disk free. At most one per thread.
class TransientWork {
 public:
  explicit TransientWork(std::function<std::uint64_t()> owed);
  ~TransientWork();
  TransientWork(const TransientWork&) = delete;
  TransientWork& operator=(const TransientWork&) = delete;

  // That of this thread, or null.
  static const TransientWork* current();
  [[nodiscard]] std::uint64_t owed_bytes() const { return owed_bytes_(); }

 private:
  const std::function<std::uint64_t()> owed_bytes_;
};

// Call before a write to the descriptor `file` that ends at the offset `end`.
FileGrowth note_file_growth(int file, std::uint64_t end);
// As ::close(). The file counts until its space is free.
int close_grown_file(int file);
// The size of all transient files, rounded up.
std::uint64_t transient_bytes();

}  // namespace rqlite
