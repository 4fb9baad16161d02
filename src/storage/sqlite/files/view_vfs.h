#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "common/base/result.h"

namespace rqlite::sqlite {

// The bytes of a database file that has no path, or whose path may come to name other bytes.
struct FileView {
  // As File::read().
  std::function<Result<std::size_t>(std::uint64_t offset, char* to, std::size_t size)> read;
  std::uint64_t size = 0;
};

// A VFS in which every main database is one FileView. Open it read-only, with `immutable=1`.
// Temporary files are those of the operating system. Must outlive its connections.
class ViewVfs {
 public:
  // `view` must outlive *this.
  explicit ViewVfs(const FileView& view);
  ~ViewVfs();
  ViewVfs(const ViewVfs&) = delete;
  ViewVfs& operator=(const ViewVfs&) = delete;

  [[nodiscard]] const char* name() const;
  // The first error of the view. SQLite's checks report a page that cannot be read as damage.
  [[nodiscard]] const Status& failure() const;

 private:
  struct State;

  const std::unique_ptr<State> state_;
};

}  // namespace rqlite::sqlite
