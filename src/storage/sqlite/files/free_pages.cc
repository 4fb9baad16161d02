#include "storage/sqlite/files/free_pages.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace rqlite::sqlite {
namespace {

// The list is a chain of trunk pages ("Database File Format", 1.5). A trunk has the number of the
// next trunk, the count of its leaf pages, and their numbers, each in four bytes.
class FreePages {
 public:
  static Result<FreePages> of(const FileView& file);

  [[nodiscard]] std::uint64_t page_bytes() const { return page_bytes_; }
  [[nodiscard]] std::uint64_t pages() const { return is_free_.size(); }

  // How many bytes at the start of a page count. `index` is the page's number minus one.
  [[nodiscard]] std::uint64_t used_bytes(std::uint64_t index) const {
    if (index >= pages() || !is_free_[index]) return page_bytes_;
    const auto trunk = trunk_bytes_.find(index);
    return trunk == trunk_bytes_.end() ? 0 : trunk->second;
  }

  // `bytes` were read at `offset`.
  void clear(std::uint64_t offset, char* bytes, std::size_t size) const {
    const std::uint64_t end = offset + size;
    for (std::uint64_t index = offset / page_bytes_; index * page_bytes_ < end; index++) {
      const std::uint64_t from = std::max(offset, index * page_bytes_ + used_bytes(index));
      const std::uint64_t to = std::min(end, (index + 1) * page_bytes_);
      if (from < to) std::fill(bytes + (from - offset), bytes + (to - offset), '\0');
    }
  }

 private:
  static constexpr std::uint64_t kPageBytesMin = 512;

  static std::uint64_t number_at(BytesView bytes, std::size_t at, std::size_t size = 4) {
    std::uint64_t number = 0;
    for (const char c : bytes.substr(at, size)) number = number << 8 | static_cast<std::uint8_t>(c);
    return number;
  }

  // Returns false if the page cannot be free, or is in the list already.
  bool add(std::uint64_t number) {
    if (number < 2 || number > pages() || is_free_[number - 1]) return false;
    is_free_[number - 1] = true;
    return true;
  }

  std::uint64_t page_bytes_ = kPageBytesMin;
  std::vector<bool> is_free_;
  std::map<std::uint64_t, std::uint64_t> trunk_bytes_;  // by index
};

Result<FreePages> FreePages::of(const FileView& file) {
  constexpr std::size_t kPageSizeAt = 16, kFirstTrunkAt = 32, kCountAt = 36, kLeavesAt = 8;
  Bytes page(kPageBytesMin, '\0');
  RETURN_IF_ERROR(file.read(0, page.data(), page.size()).status());
  FreePages free;
  const std::uint64_t page_size = number_at(page, kPageSizeAt, 2);
  free.page_bytes_ = page_size == 1 ? 65536 : page_size;
  if (free.page_bytes_ < kPageBytesMin || !std::has_single_bit(free.page_bytes_)) {
    return FreePages();
  }
  free.is_free_.resize(file.size / free.page_bytes_);
  const std::uint64_t expected = number_at(page, kCountAt);
  std::uint64_t found = 0;
  page.resize(free.page_bytes_);
  for (std::uint64_t trunk = number_at(page, kFirstTrunkAt); trunk != 0;
       trunk = number_at(page, 0)) {
    if (!free.add(trunk)) return FreePages();
    RETURN_IF_ERROR(file.read((trunk - 1) * page.size(), page.data(), page.size()).status());
    const std::uint64_t leaves = number_at(page, 4);
    const std::uint64_t end = kLeavesAt + 4 * leaves;
    if (end > page.size()) return FreePages();
    for (std::size_t at = kLeavesAt; at < end; at += 4) {
      if (!free.add(number_at(page, at))) return FreePages();
    }
    free.trunk_bytes_[trunk - 1] = end;
    found += 1 + leaves;
  }
  if (found != expected) return FreePages();
  return free;
}

}  // namespace

Result<FileView> without_free_content(FileView file) {
  Result<FreePages> found = FreePages::of(file);
  if (!found.ok()) return found.error();
  file.read = [read = std::move(file.read), free = std::make_shared<FreePages>(std::move(*found))](
                  std::uint64_t offset, char* to, std::size_t size) {
    Result<std::size_t> got = read(offset, to, size);
    if (got.ok()) free->clear(offset, to, *got);
    return got;
  };
  return file;
}

Status clear_free_content(File& file) {
  const Result<std::uint64_t> size = file.size();
  if (!size.ok()) return size.error();
  const Result<FreePages> free = FreePages::of({std::bind_front(&File::read, &file), *size});
  if (!free.ok()) return free.error();
  const Bytes zeros(free->page_bytes(), '\0');
  for (std::uint64_t index = 0; index < free->pages(); index++) {
    const std::uint64_t used = free->used_bytes(index);
    if (used == zeros.size()) continue;
    RETURN_IF_ERROR(file.write(index * zeros.size() + used, BytesView(zeros).substr(used)));
  }
  return {};
}

}  // namespace rqlite::sqlite
