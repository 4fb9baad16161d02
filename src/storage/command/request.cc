#include "storage/command/request.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <iterator>
#include <protozero/varint.hpp>
#include <utility>

#include "common/base/check.h"
#include "storage/command/level.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::command {
namespace {

constexpr std::size_t kPrefetchedBytes = 1024;
// These save a small request several allocations.
constexpr std::size_t kUsualParameters = 8;
constexpr std::size_t kUsualRequestBytes = 120;

struct RequestField {
  enum : protozero::pbf_tag_type {
    kFlags = 1,
    kStatement = 2,
    kKey = 3,
    kRefusal = 4,
    kRunsMax = 5,
    kTime = 6,
    kSeed = 7,
    kIndex = 8,
    kForeignKeys = 9,
    kLastInsertRowid = 10,
    kChanges = 11,
    kBranchSteps = 12,
    kSetup = 13,
    kUser = 14,
    kUserLimits = 15,
    kUserTimeLimit = 16,
  };
};
struct RequestStatementField {
  enum : protozero::pbf_tag_type {
    kSql = 1,
    kNull = 2,
    kInteger = 3,
    kReal = 4,
    kText = 5,
    kBlob = 6,
    kName = 7,
    kDigest = 8,
    kTraceBits = 9,
    kRowids = 10,
  };
};
enum TraceBits : std::uint32_t { kTraceQualifies = 1, kTraceOnlyReads = 2 };
struct RowidRunField {
  enum : protozero::pbf_tag_type { kTable = 1, kFirst = 2, kCount = 3 };
};

// Where the statements of a transaction get a flag from, while they run on its branch.
enum class OnBranch : std::uint8_t { kUnset, kOfCall, kOfTransaction };

// All that the server knows of a flag, apart from what it means. Logs and snapshots have the bits.
struct FlagInfo {
  bool RequestFlags::* member;
  std::uint32_t bit;
  std::uint32_t level;  // from which an entry may have it
  // Zero if a repetition of a request may differ in this flag, because its effect and its result
  // stay the same, or because its route decides the flag.
  std::uint32_t fingerprint_bit;
  OnBranch on_branch;
};
constexpr FlagInfo kFlags[] = {
    // clang-format off
    {&RequestFlags::transaction,       1,    kFirstLevel,  1,  OnBranch::kUnset},
    {&RequestFlags::timings,           2,    kFirstLevel,  0,  OnBranch::kOfCall},
    {&RequestFlags::unified,           4,    kFirstLevel,  2,  OnBranch::kOfTransaction},
    {&RequestFlags::qualify_columns,   8,    kFirstLevel,  4,  OnBranch::kOfCall},
    {&RequestFlags::native,            16,   kThirdLevel,  0,  OnBranch::kOfTransaction},
    {&RequestFlags::replayed,          32,   kThirdLevel,  0,  OnBranch::kUnset},
    {&RequestFlags::describes,         64,   kFirstLevel,  0,  OnBranch::kOfCall},
    {&RequestFlags::script,            128,  kFourthLevel, 0,  OnBranch::kOfTransaction},
    {&RequestFlags::bails,             256,  kFourthLevel, 8,  OnBranch::kUnset},
    {&RequestFlags::keeps_session,     512,  kFourthLevel, 0,  OnBranch::kUnset},
    {&RequestFlags::is_all_or_nothing, 1024, kFourthLevel, 16, OnBranch::kUnset},
    {&RequestFlags::spreads_keys,      2048, kFifthLevel,  32, OnBranch::kUnset},
    {&RequestFlags::is_of_tool,        4096, kSixthLevel,  0,  OnBranch::kUnset},
    {&RequestFlags::fills_shadow_tables, 8192, kNinthLevel, 0, OnBranch::kUnset},
    // clang-format on
};
static_assert(std::size(kFlags) == sizeof(RequestFlags), "each flag needs its row");

std::uint32_t sum_of(RequestFlags flags, std::uint32_t FlagInfo::* column) {
  std::uint32_t bits = 0;
  for (const FlagInfo& each : kFlags) bits |= flags.*each.member ? each.*column : 0;
  return bits;
}

BytesView bytes_of(protozero::data_view view) { return {view.data(), view.size()}; }

// Throws if a flag is unknown to this release, because the request then asks for something else.
RequestFlags read_flags(protozero::pbf_reader& reader) {
  std::uint32_t bits = reader.get_uint32();
  RequestFlags flags;
  for (const FlagInfo& each : kFlags) {
    flags.*each.member = (bits & each.bit) != 0;
    bits &= ~each.bit;
  }
  if (bits != 0) throw protozero::exception();
  return flags;
}

// Whether the field is ignored if it follows a statement, as in earlier releases.
bool is_ignored(protozero::pbf_tag_type tag) {
  return tag != RequestField::kStatement && tag <= RequestField::kRunsMax;
}

// Reads the fields of statements. A bulk request has thousands, and is read several times. Unlike
// protozero's reader, this one stays in registers, and leaves the check of a key to its caller.
// Throws protozero::exception at the end of the bytes.
class FieldCursor {
 public:
  explicit FieldCursor(BytesView bytes) : at_(bytes.data()), end_(at_ + bytes.size()) {}

  [[nodiscard]] bool has_more() const { return at_ != end_; }
  [[nodiscard]] BytesView rest() const { return {at_, end_}; }

  [[gnu::always_inline]] std::uint64_t varint() {
    if (has_more() && static_cast<unsigned char>(*at_) < 0x80) [[likely]] {
      return static_cast<unsigned char>(*at_++);
    }
    const char* next = at_;
    const std::uint64_t value = protozero::decode_varint(&next, end_);
    at_ = next;
    return value;
  }
  // As protozero::tag_and_type() makes it.
  [[gnu::always_inline]] std::uint32_t key() { return static_cast<std::uint32_t>(varint()); }
  [[gnu::always_inline]] BytesView bytes() { return take(static_cast<std::uint32_t>(varint())); }
  [[gnu::always_inline]] std::uint64_t fixed64() {
    static_assert(std::endian::native == std::endian::little);
    std::uint64_t value = 0;
    std::memcpy(&value, take(sizeof value).data(), sizeof value);
    return value;
  }

 private:
  [[gnu::always_inline]] BytesView take(std::size_t count) {
    if (count > rest().size()) throw protozero::exception();
    return {std::exchange(at_, at_ + count), count};
  }

  const char* at_;
  const char* end_;
};

[[gnu::noinline]] BytesView after_ignored_field(BytesView fields) {
  protozero::pbf_reader reader(fields.data(), fields.size());
  if (!reader.next() || !is_ignored(reader.tag())) throw protozero::exception();
  reader.skip();
  return bytes_of(reader.data());
}

// Returns the next encoded statement of a request.
[[gnu::always_inline]] inline std::optional<BytesView> take_statement(FieldCursor& fields) {
  while (fields.has_more()) {
    const BytesView rest = fields.rest();
    if (fields.key() == protozero::tag_and_type(RequestField::kStatement,
                                                protozero::pbf_wire_type::length_delimited))
        [[likely]] {
      return fields.bytes();
    }
    fields = FieldCursor(after_ignored_field(rest));
  }
  return std::nullopt;
}

// The text, if there is one, is the first field.
[[gnu::always_inline]] inline std::optional<BytesView> own_sql_of(BytesView statement) {
  FieldCursor fields(statement);
  if (!fields.has_more() ||
      fields.key() != protozero::tag_and_type(RequestStatementField::kSql,
                                              protozero::pbf_wire_type::length_delimited)) {
    return std::nullopt;
  }
  return fields.bytes();
}

void read_trace_bits(std::uint32_t bits, Trace& to) {
  if ((bits & ~(kTraceQualifies | kTraceOnlyReads)) != 0) throw protozero::exception();
  to.qualify_columns = (bits & kTraceQualifies) != 0;
  to.only_reads = (bits & kTraceOnlyReads) != 0;
}

[[gnu::noinline]] RowidRun read_rowid_run(BytesView encoded) {
  using protozero::pbf_wire_type;
  using protozero::tag_and_type;
  protozero::pbf_reader reader(encoded.data(), encoded.size());
  RowidRun run;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case tag_and_type(RowidRunField::kTable, pbf_wire_type::length_delimited):
        run.table = reader.get_string();
        break;
      case tag_and_type(RowidRunField::kFirst, pbf_wire_type::varint):
        run.first = reader.get_sint64();
        break;
      case tag_and_type(RowidRunField::kCount, pbf_wire_type::varint):
        run.count = reader.get_uint64();
        break;
      default:
        throw protozero::exception();
    }
  }
  return run;
}

}  // namespace

std::uint32_t level_needed(RequestFlags flags) {
  std::uint32_t level = kFirstLevel;
  for (const FlagInfo& each : kFlags) level = std::max(level, flags.*each.member ? each.level : 0);
  return level;
}

std::uint32_t fingerprint_bits(RequestFlags flags) {
  return sum_of(flags, &FlagInfo::fingerprint_bit);
}

RequestFlags flags_on_branch(RequestFlags of_call, RequestFlags of_transaction) {
  RequestFlags flags;
  for (const FlagInfo& each : kFlags) {
    if (each.on_branch == OnBranch::kOfCall) flags.*each.member = of_call.*each.member;
    if (each.on_branch == OnBranch::kOfTransaction)
      flags.*each.member = of_transaction.*each.member;
  }
  return flags;
}

RequestBuilder::RequestBuilder(Bytes& to, RequestFlags flags, BytesView key)
    : batch_(to), request_(batch_, kRequestField) {
  to.reserve(kUsualRequestBytes);
  if (!key.empty()) request_.add_bytes(RequestField::kKey, key.data(), key.size());
  const std::uint32_t bits = sum_of(flags, &FlagInfo::bit);
  if (bits != 0) request_.add_uint32(RequestField::kFlags, bits);
}

RequestBuilder::~RequestBuilder() { end_statement(); }

void RequestBuilder::set_session(const Session& session) {
  CHECK(statements_ == 0);
  if (session.foreign_keys) request_.add_bool(RequestField::kForeignKeys, *session.foreign_keys);
  if (session.last_insert_rowid != 0) {
    request_.add_sint64(RequestField::kLastInsertRowid, session.last_insert_rowid);
  }
  if (session.changes != 0) request_.add_sint64(RequestField::kChanges, session.changes);
  if (!session.setup.empty()) request_.add_string(RequestField::kSetup, session.setup);
}

void RequestBuilder::set_user(UserView user) {
  CHECK(statements_ == 0);
  if (!user.name.empty())
    request_.add_bytes(RequestField::kUser, user.name.data(), user.name.size());
  if (user.is_limited()) {
    request_.add_bytes(RequestField::kUserLimits, user.limits.data(), user.limits.size());
  }
  if (user.time_limit.count() > 0) {
    request_.add_uint32(RequestField::kUserTimeLimit,
                        static_cast<std::uint32_t>(user.time_limit.count()));
  }
}

void RequestBuilder::set_moment(const Moment& moment) {
  CHECK(statements_ == 0);
  request_.add_sint64(RequestField::kTime, moment.unix_milliseconds);
  request_.add_fixed64(RequestField::kSeed, moment.seed);
  request_.add_uint64(RequestField::kIndex, moment.index);
}

void RequestBuilder::set_branch_steps(std::uint64_t steps) {
  CHECK(statements_ == 0);
  request_.add_uint64(RequestField::kBranchSteps, steps);
}

void RequestBuilder::begin_statement(BytesView sql) {
  end_statement();
  statement_.emplace(request_, RequestField::kStatement);
  sql = sql.substr(0, sql.find('\0'));
  statement_is_empty_ = statements_++ > 0 && sql == last_sql_;
  if (!statement_is_empty_) {
    statement_->add_bytes(RequestStatementField::kSql, sql.data(), sql.size());
    last_sql_ = sql;
  }
}

void RequestBuilder::end_statement() {
  // Protozero omits an empty submessage, which would lose the statement.
  if (statement_ && statement_is_empty_) {
    statement_->add_bytes(RequestStatementField::kSql, last_sql_.data(), last_sql_.size());
  }
  statement_.reset();  // the writer's destructor completes the submessage
}

void RequestBuilder::add_value(const sqlite::ValueView& value) {
  statement_is_empty_ = false;
  switch (value.type) {
    case sqlite::ValueType::kNull:
      statement_->add_uint32(RequestStatementField::kNull, 0);
      break;
    case sqlite::ValueType::kInteger:
      statement_->add_sint64(RequestStatementField::kInteger, value.integer);
      break;
    case sqlite::ValueType::kReal:
      statement_->add_double(RequestStatementField::kReal, value.real);
      break;
    case sqlite::ValueType::kText:
      statement_->add_bytes(RequestStatementField::kText, value.bytes.data(), value.bytes.size());
      break;
    case sqlite::ValueType::kBlob:
      statement_->add_bytes(RequestStatementField::kBlob, value.bytes.data(), value.bytes.size());
      break;
  }
}

void RequestBuilder::add_name(BytesView name) {
  statement_is_empty_ = false;
  statement_->add_bytes(RequestStatementField::kName, name.data(), name.size());
}

void RequestBuilder::add_trace(const Trace& trace) {
  statement_is_empty_ = false;
  statement_->add_uint32(
      RequestStatementField::kTraceBits,
      (trace.qualify_columns ? kTraceQualifies : 0u) | (trace.only_reads ? kTraceOnlyReads : 0u));
  if (trace.digest) statement_->add_fixed64(RequestStatementField::kDigest, *trace.digest);
  for (const RowidRun& run : trace.rowids) {
    protozero::pbf_writer to(*statement_, RequestStatementField::kRowids);
    to.add_string(RowidRunField::kTable, run.table);
    to.add_sint64(RowidRunField::kFirst, run.first);
    to.add_uint64(RowidRunField::kCount, run.count);
  }
}

void append_empty_request(Bytes& to) {
  protozero::pbf_writer batch(to);
  batch.add_bytes(kRequestField, "", 0);
}

Bytes refused_request(BytesView why) {
  Bytes request;
  protozero::pbf_writer(request).add_bytes(RequestField::kRefusal, why.data(), why.size());
  Bytes batch;
  append_request(batch, request);
  return batch;
}

void append_request(Bytes& to, BytesView request, const std::optional<std::uint64_t>& runs_max) {
  protozero::pbf_writer batch(to);
  if (!runs_max) return batch.add_bytes(kRequestField, request.data(), request.size());
  Bytes limited;
  protozero::pbf_writer front(limited);
  front.add_uint64(RequestField::kRunsMax, *runs_max);
  limited += request;
  batch.add_bytes(kRequestField, limited);
}

Bytes limited_to(BytesView batch, std::size_t runs_max) {
  Bytes limited;
  any_request(batch, [&](BytesView request) {
    append_request(limited, request, runs_max);
    return true;
  });
  CHECK(!limited.empty());
  return limited;
}

void append_with_time(Bytes& to, BytesView batch, std::int64_t unix_milliseconds) {
  Bytes time;
  protozero::pbf_writer(time).add_sint64(RequestField::kTime, unix_milliseconds);
  protozero::pbf_writer(to).add_bytes_vectored(kRequestField, time, first_request(batch));
}

BytesView first_request(BytesView batch) {
  BytesView first;
  any_request(batch, [&first](BytesView request) {
    first = request;
    return true;
  });
  return first;
}

std::size_t statements_in(BytesView batch) {
  std::size_t statements = 0;
  any_request(batch, [&statements](BytesView content) {
    statements += RequestReader(content).count_up_to(SIZE_MAX);
    return false;
  });
  return statements;
}

bool is_batch(BytesView bytes) {
  std::size_t requests = 0;
  try {
    protozero::pbf_reader reader(bytes.data(), bytes.size());
    for (; reader.next(); requests++) {
      if (reader.tag() != kRequestField ||
          reader.wire_type() != protozero::pbf_wire_type::length_delimited) {
        return false;
      }
      RequestReader request(bytes_of(reader.get_view()));
      while (request.ok() && request.next()) {
      }
      if (!request.ok()) return false;
      const UserView user = request.user();
      if (user.is_limited() && !sqlite::UserLimits(user.limits).is_well_formed()) return false;
    }
  } catch (const protozero::exception&) {
    return false;
  }
  return requests > 0;
}

bool is_one_request(BytesView bytes) {
  std::size_t requests = 0;
  return is_batch(bytes) && !any_request(bytes, [&requests](BytesView) { return ++requests > 1; });
}

RequestReader::RequestReader(BytesView request) {
  using protozero::pbf_wire_type;
  using protozero::tag_and_type;
  // Read all fields before the statements first.
  try {
    protozero::pbf_reader at(request.data(), request.size());
    for (std::size_t left = at.length(); at.next(); left = at.length()) {
      switch (at.tag_and_type()) {
        case tag_and_type(RequestField::kKey, pbf_wire_type::length_delimited):
          key_ = bytes_of(at.get_view());
          break;
        case tag_and_type(RequestField::kFlags, pbf_wire_type::varint):
          flags_ = read_flags(at);
          break;
        case tag_and_type(RequestField::kRunsMax, pbf_wire_type::varint):
          runs_max_ = at.get_uint64();
          break;
        case tag_and_type(RequestField::kRefusal, pbf_wire_type::length_delimited):
          refusal_ = bytes_of(at.get_view());
          break;
        case tag_and_type(RequestField::kTime, pbf_wire_type::varint):
          moment_.unix_milliseconds = at.get_sint64();
          break;
        case tag_and_type(RequestField::kSeed, pbf_wire_type::fixed64):
          moment_.seed = at.get_fixed64();
          break;
        case tag_and_type(RequestField::kIndex, pbf_wire_type::varint):
          moment_.index = at.get_uint64();
          break;
        case tag_and_type(RequestField::kForeignKeys, pbf_wire_type::varint):
          session_.foreign_keys = at.get_uint64() != 0;
          break;
        case tag_and_type(RequestField::kLastInsertRowid, pbf_wire_type::varint):
          session_.last_insert_rowid = at.get_sint64();
          break;
        case tag_and_type(RequestField::kChanges, pbf_wire_type::varint):
          session_.changes = at.get_sint64();
          break;
        case tag_and_type(RequestField::kSetup, pbf_wire_type::length_delimited):
          session_.setup = at.get_string();
          break;
        case tag_and_type(RequestField::kUser, pbf_wire_type::length_delimited):
          user_.name = bytes_of(at.get_view());
          break;
        case tag_and_type(RequestField::kUserLimits, pbf_wire_type::length_delimited):
          user_.limits = bytes_of(at.get_view());
          break;
        case tag_and_type(RequestField::kUserTimeLimit, pbf_wire_type::varint):
          user_.time_limit = std::chrono::milliseconds(at.get_uint32());
          break;
        case tag_and_type(RequestField::kBranchSteps, pbf_wire_type::varint):
          branch_steps_ = at.get_uint64();
          break;
        case tag_and_type(RequestField::kStatement, pbf_wire_type::length_delimited):
          statements_ = request.substr(request.size() - left);
          rest_ = statements_;
          return;
        default:
          throw protozero::exception();
      }
    }
  } catch (const protozero::exception&) {
    ok_ = false;
  }
}

std::size_t RequestReader::count_up_to(std::size_t limit) const {
  std::size_t count = 0;
  try {
    for (FieldCursor fields(rest_); count < limit && take_statement(fields);) count++;
  } catch (const protozero::exception&) {
    return count;
  }
  return count;
}

bool RequestReader::next() {
  try {
    FieldCursor fields(rest_);
    if (const std::optional<BytesView> statement = ok_ ? take_statement(fields) : std::nullopt) {
      rest_ = fields.rest();
      read_statement(*statement);
      return true;
    }
  } catch (const protozero::exception&) {
    ok_ = false;
  }
  return false;
}

bool RequestReader::next_sql() {
  try {
    FieldCursor fields(rest_);
    if (const std::optional<BytesView> statement = ok_ ? take_statement(fields) : std::nullopt) {
      rest_ = fields.rest();
      sql_ = own_sql_of(*statement).value_or(sql_);
      return true;
    }
  } catch (const protozero::exception&) {
    ok_ = false;
  }
  return false;
}

bool RequestReader::next_text() {
  if (sql_.empty()) return next_sql();
  try {
    FieldCursor fields(rest_);
    BytesView rest = rest_;
    while (const std::optional<BytesView> statement = take_statement(fields)) {
      if (own_sql_of(*statement)) break;
      rest = fields.rest();
      // The request comes from another processor's cache, and each step depends on the one before.
      __builtin_prefetch(rest.data() + std::min(rest.size(), kPrefetchedBytes));
    }
    rest_ = rest;
  } catch (const protozero::exception&) {
    ok_ = false;
  }
  return next_sql();
}

[[gnu::always_inline]] inline void RequestReader::read_statement(BytesView statement) {
  parameters_.clear();
  if (flags_.replayed) trace_ = {};
  BytesView name;
  // In place: copying a value that was written a moment ago makes the processor wait.
  auto add = [&](sqlite::ValueType type) -> sqlite::ValueView& {
    parameters_.reserve(kUsualParameters);
    Parameter& added = parameters_.emplace_back();
    added.name = std::exchange(name, {});
    added.value.type = type;
    return added.value;
  };
  using protozero::pbf_wire_type;
  using protozero::tag_and_type;
  FieldCursor fields(statement);
  for (bool is_first = true; fields.has_more(); is_first = false) {
    switch (fields.key()) {
      case tag_and_type(RequestStatementField::kSql, pbf_wire_type::length_delimited):
        if (!is_first) throw protozero::exception();  // next_sql() would miss it
        sql_ = fields.bytes();
        break;
      case tag_and_type(RequestStatementField::kNull, pbf_wire_type::varint):
        fields.varint();
        add(sqlite::ValueType::kNull);
        break;
      case tag_and_type(RequestStatementField::kInteger, pbf_wire_type::varint):
        add(sqlite::ValueType::kInteger).integer = protozero::decode_zigzag64(fields.varint());
        break;
      case tag_and_type(RequestStatementField::kReal, pbf_wire_type::fixed64):
        add(sqlite::ValueType::kReal).real = std::bit_cast<double>(fields.fixed64());
        break;
      case tag_and_type(RequestStatementField::kText, pbf_wire_type::length_delimited):
        add(sqlite::ValueType::kText).bytes = fields.bytes();
        break;
      case tag_and_type(RequestStatementField::kBlob, pbf_wire_type::length_delimited):
        add(sqlite::ValueType::kBlob).bytes = fields.bytes();
        break;
      case tag_and_type(RequestStatementField::kName, pbf_wire_type::length_delimited):
        name = fields.bytes();
        break;
      case tag_and_type(RequestStatementField::kDigest, pbf_wire_type::fixed64):
        trace_.digest = fields.fixed64();
        break;
      case tag_and_type(RequestStatementField::kTraceBits, pbf_wire_type::varint):
        read_trace_bits(static_cast<std::uint32_t>(fields.varint()), trace_);
        break;
      case tag_and_type(RequestStatementField::kRowids, pbf_wire_type::length_delimited):
        trace_.rowids.push_back(read_rowid_run(fields.bytes()));
        break;
      default:
        throw protozero::exception();
    }
  }
}

void copy_statement(const RequestReader& from, RequestBuilder& to) {
  to.begin_statement(from.sql());
  for (const Parameter& each : from.parameters()) {
    if (!each.name.empty()) to.add_name(each.name);
    to.add_value(each.value);
  }
}

}  // namespace rqlite::command
