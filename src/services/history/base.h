#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/history/block.h"
#include "storage/command/command.h"
#include "storage/execution/writer.h"
#include "storage/sqlite/connection.h"

namespace rqlite::history {

// Tells the states of two copies of a cluster apart: a SHA-256 of the index, time and seed of the
// last recorded entry, cut to 63 bits. It is equal on all members. Where history begins from
// nothing, or after a load, it is random until the next entry, and a difference proves no fork.
struct Digest {
  std::uint64_t value = 0;

  static Digest of(const command::Header& entry);
  static Digest random(std::uint64_t random_number) { return {random_number | 1U}; }
  [[nodiscard]] bool is_random() const { return (value & 1U) != 0; }

  friend bool operator==(const Digest&, const Digest&) = default;
};

// The code that runs statements. Other code may compute other data from the same statements.
struct Engine {
  std::string release;                  // only for messages
  std::string sqlite;                   // its source id
  std::vector<std::string> extensions;  // "<SHA-256> <file name>", in loading order
  bool foreign_keys = false;            // the flag -fk, which decides for entries of level 1

  // That of this process. Reads the extensions' files.
  static Result<Engine> of(std::string release, const sqlite::ConnectionSettings& settings,
                           FileSystem& files);
  // Ok if it computes the same as `recorded`. Otherwise kInvalid, and what to use instead.
  [[nodiscard]] Status can_replay(const Engine& recorded) const;

  friend bool operator==(const Engine&, const Engine&) = default;
};

// Describes a database file on which recorded writes can be replayed. It is a block of the kind
// kStart, whose body is in protobuf encoding; base.cc has the field numbers.
struct Base {
  std::string cluster_id;
  std::uint64_t index = 0;  // the file has all entries up to here
  std::int64_t unix_milliseconds = 0;
  Digest digest;
  std::uint64_t file_bytes = 0;
  std::uint64_t page_bytes = 0;
  execution::SessionState session;
  std::uint32_t level = 0;
  Engine engine;  // that has applied the writes after it
  // A recovery has applied them. They count only once it has a snapshot of them.
  bool may_be_uncommitted = false;

  friend bool operator==(const Base&, const Base&) = default;
};

// The block with its header.
Bytes encode_base(const Base& base);
Result<Base> decode_base(const Block& block);

}  // namespace rqlite::history
