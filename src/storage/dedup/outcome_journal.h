#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/command/request.h"
#include "storage/command/result.h"
#include "storage/raft/types.h"

namespace rqlite::dedup {

// Distinguishes requests with the same idempotency key: XXH3-128 of their content.
struct Fingerprint {
  std::uint64_t low = 0;
  std::uint64_t high = 0;

  friend bool operator==(const Fingerprint&, const Fingerprint&) = default;
};
Fingerprint fingerprint_of(BytesView statements, command::RequestFlags flags);
// That of a limited user's request also depends on the name: the results of another user's request
// may have rows that this one must not read.
Fingerprint fingerprint_of(const command::RequestReader& request);

// The outcome of one request, kept for later queries: a queued request that failed, a write that a
// member forwarded, or the first request with an idempotency key. A view into a record.
struct KeptOutcome {
  enum class Kind { kQueued, kForwarded, kKeyed } kind = Kind::kKeyed;
  // Of a queued request that failed, and of a forwarded write:
  raft::RaftId member;
  std::uint64_t epoch = 0;
  std::uint64_t number = 0;
  raft::Index index;  // of the entry; from level 5 on, a key has it too
  command::RequestResult::Key key_use = command::RequestResult::Key::kFirst;
  // Of a key:
  BytesView key;
  Fingerprint fingerprint;
  // What happens to the key once it is no longer among the newest (request_keys.h).
  enum class Sparing : std::uint8_t {
    kNever,  // it is from below level 9, and is dropped then
    kLater,
    kNow,  // it was no longer among the newest when this record was written
  };
  Sparing sparing = Sparing::kNever;

  BytesView result;  // as encoded by command::encode_result()
};

// An encoded outcome (protobuf), as kept in memory and in the journal. Immutable, so that a
// snapshot can write it while more are added.
using OutcomeRecord = std::shared_ptr<const Bytes>;

OutcomeRecord make_record(const KeptOutcome& outcome);
// Returns nullopt if `bytes` is not a record. The outcome is valid as long as the bytes.
std::optional<KeptOutcome> read_record(BytesView bytes);

// A sequence of records, each preceded by its length (4 bytes, little-endian).
Bytes frames_of(const std::vector<OutcomeRecord>& records);
// Passes each record in `frames` to `take`. Returns false if `take` does, or the last one is cut
// off.
bool read_frames(BytesView frames, const std::function<bool(BytesView)>& take);

// The part of `result` to keep: all of it or, if larger than `bytes_max`, only the error, and with
// `keeps_runs` which statements failed.
Bytes kept_result(const command::RequestResult& result, std::size_t bytes_max,
                  bool keeps_runs = false);

// Stores the outcomes that a snapshot keeps, in a file beside the database.
//
// The file is appended to, so a snapshot writes only the outcomes since the last one. The snapshot
// record says how much of the file counts, so anything that a crash left after that is ignored.
// When most of the file is no longer needed, a new file replaces it. The old one is deleted once a
// complete snapshot names the new one.
//
// Layout: that of frames_of(). Not thread-safe.
class OutcomeJournal {
 public:
  // The part of the journal that counts, as stored in the snapshot record.
  struct Extent {
    std::uint64_t sequence = 0;  // in the file's name; 0: no file
    std::uint64_t bytes = 0;
    std::uint64_t checksum = 0;  // XXH3-64 of these bytes

    friend bool operator==(const Extent&, const Extent&) = default;
  };
  using Sink = std::function<void(OutcomeRecord)>;

  // Reads the records in `extent` and deletes files that no snapshot names. Returns kFailed, with
  // advice, if durable data is damaged. `files` must outlive the journal. A file with fewer than
  // `rewrite_from` bytes is never worth rewriting.
  static constexpr std::uint64_t kRewriteFrom = 1 << 20;
  static Result<std::unique_ptr<OutcomeJournal>> open(FileSystem& files, std::string directory,
                                                      const Extent& extent, const Sink& sink,
                                                      std::uint64_t rewrite_from = kRewriteFrom);
  ~OutcomeJournal();

  // Durable when it returns ok. Does nothing if there are no records.
  Status append(const std::vector<OutcomeRecord>& records);

  // Writes `records` to a new file, durably. The old file stays until drop_old().
  Status rewrite(const std::vector<OutcomeRecord>& records);
  // Whether to call rewrite(), if the records still kept take `live_bytes`.
  [[nodiscard]] bool wants_rewrite(std::size_t live_bytes) const;
  // Deletes the old file. Call once a complete snapshot names the new one.
  Status drop_old();

  // The path of the file with the records in `extent`, for sending it to another member.
  static std::string file_of(const std::string& directory, const Extent& extent);
  // Passes the records in `bytes` to `sink`. Returns false if the bytes do not match `extent`.
  static bool read_records(BytesView bytes, const Extent& extent, const Sink& sink);

  // Everything appended so far.
  [[nodiscard]] const Extent& extent() const { return extent_; }

 private:
  struct Checksum;  // of all bytes so far

  OutcomeJournal(FileSystem& files, std::string directory, const Extent& extent,
                 std::uint64_t rewrite_from);
  [[nodiscard]] std::string path(std::uint64_t sequence) const;
  Status read(const Extent& extent, const Sink& sink);
  Status remove_others();

  FileSystem& files_;
  const std::string directory_;
  const std::uint64_t rewrite_from_;
  std::unique_ptr<File> file_;
  std::unique_ptr<Checksum> checksum_;
  Extent extent_;
  std::uint64_t old_ = 0;  // sequence of the file to drop; 0: none
};

}  // namespace rqlite::dedup
