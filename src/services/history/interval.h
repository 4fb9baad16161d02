#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/history/base.h"
#include "services/history/block.h"
#include "storage/snapshot/observer.h"

namespace rqlite::history {

struct Tail;

// Says that an interval's file is complete for the snapshot at `index`.
struct Seal {
  std::uint64_t index = 0;
  std::int64_t unix_milliseconds = 0;
  snapshot::Lineage lineage = snapshot::Lineage::kApplied;
  std::uint64_t last = 0;  // the last entry applied to the interval's database

  static constexpr std::size_t kBytes = kBlockHeaderBytes + 9;
  [[nodiscard]] Bytes encode() const;
  static Result<Seal> decode(const Block& block);
};

// A part of a node's history, in one file: a base, the writes after it, and the base's content of
// each page that they have changed. A closed interval ends with the seal of the snapshot at which
// the next one begins.
struct Interval {
  std::string path;
  Base base;
  std::uint64_t bytes = 0;  // of the file that count
  std::uint64_t last = 0;   // it has the writes up to this entry; later ones do not count
  std::optional<Seal> end = std::nullopt;  // nullopt: it is still open
  // If another database has replaced its own: the main file at that time, now at old_main_path().
  std::shared_ptr<File> old_main = nullptr;
  std::uint64_t old_main_bytes = 0;
  // Only for readers, in the newest interval: has the writes after the entry `tail_after`.
  std::shared_ptr<const Tail> tail = nullptr;
  std::uint64_t tail_after = 0;

  // Adds the writes of `later` that it lacks. Precondition: `later` begins at `last` or earlier.
  void extend_by(std::shared_ptr<const Tail> later);
  [[nodiscard]] bool ends_with(snapshot::Lineage lineage) const {
    return end && end->lineage == lineage;
  }
  [[nodiscard]] bool was_replaced() const {
    return end && end->lineage != snapshot::Lineage::kApplied;
  }
  [[nodiscard]] std::string old_main_path() const { return path + ".sqlite"; }
};

// The file's name is the index of its base, so that names sort by age.
std::string interval_name(std::uint64_t index);
// The other files: the MainChecksum; the Tail; and a line for each id that recoveries with other
// members have taken from or given to this history's cluster.
inline constexpr std::string_view kChecksumName = "checksum";
inline constexpr std::string_view kTailName = "tail";
inline constexpr std::string_view kClustersName = "clusters";
// The names of history's own files in `folder`, which need not exist.
Result<std::vector<std::string>> list_history(FileSystem& files, const std::string& folder);

// The error of a reader whose interval is gone.
inline Status dropped() { return invalid("this part of history has just been dropped"); }

// Reads the blocks of an interval's file. Its errors name the file.
class BlockReader {
 public:
  static Result<BlockReader> open(FileSystem& files, const std::string& path);

  struct Place {
    BlockHeader header;
    std::uint64_t offset = 0;

    [[nodiscard]] std::uint64_t end() const {
      return offset + kBlockHeaderBytes + header.body_bytes;
    }
  };
  Result<Place> at(std::uint64_t offset);
  // The blocks of one kind in the file's first `bytes`.
  Result<std::vector<Place>> find(BlockKind kind, std::uint64_t bytes);
  // The body lasts until the next call.
  Result<Block> read(const Place& place);
  Result<std::uint64_t> size() { return file_->size(); }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  BlockReader(FileSystem& files, std::string path, std::unique_ptr<File> file)
      : files_(&files), path_(std::move(path)), file_(std::move(file)) {}
  [[nodiscard]] Status failure_at(std::uint64_t offset, const Status& why) const;

  FileSystem* files_;
  std::string path_;
  std::shared_ptr<File> file_;
  Bytes body_;
};

}  // namespace rqlite::history
