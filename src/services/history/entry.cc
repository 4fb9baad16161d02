#include "services/history/entry.h"

#include <zstd.h>

#include <algorithm>
#include <array>
#include <protozero/varint.hpp>

#include "storage/command/level.h"
#include "storage/command/request.h"

namespace rqlite::history {
namespace {

// The fastest level that still codes literals.
constexpr int kCompressionLevel = 1;
constexpr std::uint64_t kPlainBytesMax = INT32_MAX;
// A block of a Zstandard frame takes at least 4 bytes for 128 KiB.
constexpr std::uint64_t kExpansionMax = 32 << 10;

template <typename... Numbers>
void append_varints(Bytes& to, Numbers... numbers) {
  std::array<char, sizeof...(Numbers) * protozero::max_varint_length> bytes{};
  char* end = bytes.data();
  ((end += protozero::add_varint_to_buffer(end, numbers)), ...);
  to.append(bytes.data(), static_cast<std::size_t>(end - bytes.data()));
}

// The flags of an entry.
constexpr std::uint64_t kHasForeignKeys = 1;
constexpr std::uint64_t kHasGrowth = 2;
constexpr std::uint64_t kCountsRewrites = 4;
constexpr std::uint64_t kCountsCopies = 8;
constexpr std::uint64_t kHasDetails = 16;
constexpr std::uint64_t kHasTimeZone = 32;

// How `is_void` is stored if it is true. Earlier releases store 1, and take all but 0 for true.
constexpr std::uint64_t kVoid = 2;

// Whether a 1 is right. Release 0.6.0 also stored it for successful requests with a session of
// their own that had changed rows. The rows of SQLite's own tables show neither in `rows` nor in
// `tables`.
bool confirms_old_mark(const execution::RequestEffect& effect, BytesView request) {
  if (effect.error != 0 || (effect.rows == 0 && !effect.tables.empty())) return true;
  const command::RequestReader reader(request);
  return effect.rows == 0 && !reader.flags().has_own_session() && !reader.user().is_limited();
}

// Differences wrap around.
std::uint64_t step_between(std::int64_t from, std::int64_t to) {
  return protozero::encode_zigzag64(
      static_cast<std::int64_t>(static_cast<std::uint64_t>(to) - static_cast<std::uint64_t>(from)));
}

// Throws protozero::exception if the bytes end early.
class EntryReader {
 public:
  explicit EntryReader(BytesView plain) : at_(plain.data()), end_(at_ + plain.size()) {}

  [[nodiscard]] bool has_next() const { return at_ != end_; }
  Entry next() {
    Entry entry;
    command::Header& header = entry.header;
    header.index = index_ += number();
    header.unix_milliseconds = step(time_);
    header.seed = load_number<std::uint64_t>(bytes(sizeof header.seed).data());
    header.level = static_cast<std::uint32_t>(number());
    const std::uint64_t flags = number();
    header.foreign_keys = (flags & kHasForeignKeys) != 0;
    if ((flags & kHasGrowth) != 0) header.growth = protozero::decode_zigzag64(number());
    const std::uint64_t rewritten_bytes = (flags & kCountsRewrites) != 0 ? number() : 0;
    const std::uint64_t database_bytes = (flags & kCountsCopies) != 0 ? number() : 0;
    header.budget = {number(), number(), number(), rewritten_bytes, database_bytes};
    if ((flags & kHasTimeZone) != 0) read_zone();
    entry.time_zone = zone_;
    for (std::uint64_t left = number(); left > 0; left--) read_request(entry, flags);
    return entry;
  }

 private:
  std::uint64_t number() { return protozero::decode_varint(&at_, end_); }
  std::int64_t step(std::uint64_t& last) {
    last += static_cast<std::uint64_t>(protozero::decode_zigzag64(number()));
    return static_cast<std::int64_t>(last);
  }
  BytesView bytes(std::uint64_t size) {
    if (size > static_cast<std::uint64_t>(end_ - at_)) throw protozero::exception();
    at_ += size;
    return {at_ - size, size};
  }
  void read_zone() {
    const BytesView encoded = bytes(number());
    const std::optional<TimeZone> zone = encoded.empty() ? TimeZone() : TimeZone::decode(encoded);
    if (!zone) throw protozero::exception();
    zone_ = *zone;
  }
  void read_request(Entry& entry, std::uint64_t flags) {
    const std::uint64_t size = number();
    entry.requests.push_back(size == 0 ? BytesView() : bytes(size - 1));
    execution::RequestEffect& effect = entry.effects.emplace_back();
    if (size == 0) return;
    effect.has_run = true;
    effect.error = static_cast<std::uint32_t>(number());
    effect.rows = number();
    effect.last_rowid = step(rowid_);
    effect.tables = bytes(number());
    if (!effect.tables.empty() && effect.tables.back() != '\0') throw protozero::exception();
    effect.ids = bytes(number());
    if ((flags & kHasDetails) == 0) return;
    effect.dropped_rows = number();
    const std::uint64_t mark = number();
    effect.is_void =
        mark == kVoid || (mark != 0 && confirms_old_mark(effect, entry.requests.back()));
    effect.message = bytes(number());
  }

  const char* at_;
  const char* const end_;
  std::uint64_t index_ = 0;
  std::uint64_t time_ = 0;
  std::uint64_t rowid_ = 0;
  TimeZone zone_;
};

}  // namespace

std::vector<std::string> tables_of(const execution::RequestEffect& effect) {
  std::vector<std::string> names;
  for (std::size_t at = 0; at < effect.tables.size(); at += names.back().size() + 1) {
    names.emplace_back(&effect.tables[at]);
  }
  return names;
}

void WritesBlock::add(const command::Header& header, std::span<const BytesView> requests,
                      std::span<const execution::RequestEffect> effects, const TimeZone& zone) {
  CHECK(requests.size() == effects.size());
  // Growing would copy the block, and the bytes behind a large request would double its memory.
  constexpr std::size_t kNumbersBytes = 32;
  std::size_t bytes = 4 * kNumbersBytes;
  bool has_details = false;
  for (std::size_t i = 0; i < requests.size(); i++) {
    bytes += requests[i].size() + effects[i].tables.size() + effects[i].ids.size() +
             effects[i].message.size() + kNumbersBytes;
    has_details =
        has_details || effects[i].error != 0 || effects[i].dropped_rows != 0 || effects[i].is_void;
  }
  // Until then, the member may return to a release that cannot read them.
  has_details = has_details && command::has_detailed_history(header.level);
  if (plain_.size() + bytes > plain_.capacity())
    plain_.reserve(std::max(plain_.size(), kFullBytes) + bytes);

  append_varints(plain_, header.index - index_, step_between(time_, header.unix_milliseconds));
  append_number(plain_, header.seed);
  const std::uint64_t rewritten_bytes = header.budget.rewritten_bytes;
  const std::uint64_t database_bytes = header.budget.database_bytes;
  const bool has_new_zone = zone != zone_ && !(zone.is_utc() && zone_.is_utc());
  zone_ = zone;
  append_varints(plain_, header.level,
                 (header.foreign_keys ? kHasForeignKeys : 0) | (header.growth ? kHasGrowth : 0) |
                     (rewritten_bytes != 0 ? kCountsRewrites : 0) |
                     (database_bytes != 0 ? kCountsCopies : 0) | (has_details ? kHasDetails : 0) |
                     (has_new_zone ? kHasTimeZone : 0));
  if (header.growth) append_varints(plain_, protozero::encode_zigzag64(*header.growth));
  if (rewritten_bytes != 0) append_varints(plain_, rewritten_bytes);
  if (database_bytes != 0) append_varints(plain_, database_bytes);
  append_varints(plain_, header.budget.steps, header.budget.disk_bytes, header.budget.memory_bytes);
  if (has_new_zone) {
    const Bytes encoded = zone.is_utc() ? Bytes() : zone.encode();
    append_varints(plain_, encoded.size());
    plain_ += encoded;
  }
  append_varints(plain_, requests.size());
  index_ = header.index;
  time_ = header.unix_milliseconds;
  latest_time_ = std::max(latest_time_, time_);
  for (std::size_t i = 0; i < requests.size(); i++) {
    const execution::RequestEffect& effect = effects[i];
    append_varints(plain_, effect.has_run ? requests[i].size() + 1 : 0);
    if (!effect.has_run) continue;
    plain_ += requests[i];
    append_varints(plain_, effect.error, effect.rows, step_between(rowid_, effect.last_rowid),
                   effect.tables.size());
    plain_ += effect.tables;
    append_varints(plain_, effect.ids.size());
    plain_ += effect.ids;
    rowid_ = effect.last_rowid;
    if (!has_details) continue;
    append_varints(plain_, effect.dropped_rows, effect.is_void ? kVoid : 0, effect.message.size());
    plain_ += effect.message;
  }
}

Result<Bytes> WritesBlock::encode() const {
  if (plain_.size() > kPlainBytesMax) return Status(Code::kTooLarge, "a write exceeds 2 GiB");
  Bytes block(kBlockHeaderBytes + ZSTD_compressBound(plain_.size()), '\0');
  const std::size_t size =
      ZSTD_compress(&block[kBlockHeaderBytes], block.size() - kBlockHeaderBytes, plain_.data(),
                    plain_.size(), kCompressionLevel);
  if (ZSTD_isError(size) != 0) {
    return Status(Code::kFailed, ZSTD_getErrorName(size)).with_context("compressing writes");
  }
  block.resize(kBlockHeaderBytes + size);
  const BytesView body = BytesView(block).substr(kBlockHeaderBytes);
  block.replace(0, kBlockHeaderBytes,
                encode_header({BlockKind::kWrites, index_, latest_time_, body}));
  return block;
}

Result<std::vector<Entry>> decode_writes(const Block& block, Bytes& plain) {
  const Status malformed(Code::kFailed, "a block of writes is malformed");
  const BytesView body = block.body;
  const std::uint64_t size = ZSTD_getFrameContentSize(body.data(), body.size());
  if (block.kind != BlockKind::kWrites ||
      size > std::min(kPlainBytesMax, body.size() * kExpansionMax)) {
    return malformed;
  }
  plain.resize(size);
  if (ZSTD_decompress(plain.data(), size, body.data(), body.size()) != size) return malformed;
  std::vector<Entry> entries;
  try {
    for (EntryReader reader(plain); reader.has_next();) entries.push_back(reader.next());
  } catch (const protozero::exception&) {
    return malformed;
  }
  if (entries.empty() || entries.back().header.index != block.index) return malformed;
  return entries;
}

}  // namespace rqlite::history
