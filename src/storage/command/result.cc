#include "storage/command/result.h"

#include <algorithm>
#include <new>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "common/base/check.h"
#include "common/base/protobuf_fields.h"

namespace rqlite::command {
namespace {

using protobuf::read_fields;
using protobuf::text;
using protobuf::varint;

// Field numbers are never reused, because snapshots contain them.
struct ResultField {
  enum : protozero::pbf_tag_type {
    kError = 1,
    kStatement = 2,
    kConflict = 3,
    kSession = 4,
    kRuns = 5,
    kRefused = 6,
    kPartialStatement = 7,
    kRolledBack = 8,
  };
};
struct ResultStatementField {
  enum : protozero::pbf_tag_type {
    kLastInsertId = 1,
    kRowsAffected = 2,
    kStatementError = 3,
    kRows = 4,
    kExtendedCode = 5,
    kSystemErrno = 6,
  };
};
struct RowsField {
  enum : protozero::pbf_tag_type { kColumn = 1, kType = 2, kValues = 3, kCount = 4 };
};

void encode_statement(protozero::pbf_writer& to, const StatementResult& statement,
                      bool local_errors) {
  // Always written, because an empty submessage would be omitted.
  to.add_sint64(ResultStatementField::kLastInsertId, statement.last_insert_id);
  if (statement.rows_affected != 0)
    to.add_sint64(ResultStatementField::kRowsAffected, statement.rows_affected);
  if (!statement.error.empty() && (local_errors || !statement.is_local)) {
    to.add_string(ResultStatementField::kStatementError, statement.error);
    if (const int code = statement.codes.extended; code != 0) {
      to.add_sint32(ResultStatementField::kExtendedCode, code);
    }
    if (const int error = statement.codes.system_errno; error != 0 && local_errors) {
      to.add_sint32(ResultStatementField::kSystemErrno, error);
    }
  }
  if (!statement.rows) return;
  protozero::pbf_writer rows(to, ResultStatementField::kRows);
  rows.add_uint64(RowsField::kCount, statement.rows->count);
  for (const std::string& name : statement.rows->columns) rows.add_string(RowsField::kColumn, name);
  for (const std::string& type : statement.rows->types) rows.add_string(RowsField::kType, type);
  rows.add_bytes(RowsField::kValues, statement.rows->values);
}

std::unique_ptr<Rows> decode_rows(protozero::pbf_reader reader) {
  auto rows = std::make_unique<Rows>();
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case text(RowsField::kColumn):
        rows->columns.push_back(reader.get_string());
        break;
      case text(RowsField::kType):
        rows->types.push_back(reader.get_string());
        break;
      case text(RowsField::kValues):
        rows->values = reader.get_bytes();
        break;
      case varint(RowsField::kCount):
        rows->count = reader.get_uint64();
        break;
      default:
        throw protozero::exception();
    }
  }
  return rows;
}

StatementResult decode_statement(protozero::pbf_reader reader) {
  StatementResult statement;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case varint(ResultStatementField::kLastInsertId):
        statement.last_insert_id = reader.get_sint64();
        break;
      case varint(ResultStatementField::kRowsAffected):
        statement.rows_affected = reader.get_sint64();
        break;
      case text(ResultStatementField::kStatementError):
        statement.error = reader.get_string();
        break;
      case text(ResultStatementField::kRows):
        statement.rows = decode_rows(reader.get_message());
        break;
      case varint(ResultStatementField::kExtendedCode):
        statement.codes.extended = reader.get_sint32();
        break;
      case varint(ResultStatementField::kSystemErrno):
        statement.codes.system_errno = reader.get_sint32();
        break;
      default:
        throw protozero::exception();
    }
  }
  return statement;
}

}  // namespace

using sqlite::ValueType;
using sqlite::ValueView;

bool Rows::add(const ValueView& value) {
  try {
    if (const std::size_t capacity = allocation_for(value); capacity > 0) values.reserve(capacity);
  } catch (const std::bad_alloc&) {
    return false;
  }
  values.push_back(static_cast<char>(value.type));
  switch (value.type) {
    case ValueType::kNull:
      break;
    case ValueType::kInteger:
      append_number(values, value.integer);
      break;
    case ValueType::kReal:
      append_number(values, std::bit_cast<std::uint64_t>(value.real));
      break;
    case ValueType::kText:
    case ValueType::kBlob:
      append_number(values, static_cast<std::uint32_t>(value.bytes.size()));
      values.append(value.bytes);
      break;
  }
  return true;
}

ValueView ValuesReader::next() {
  CHECK(!values_.empty());
  const auto type = static_cast<ValueType>(values_.front());
  values_.remove_prefix(1);
  switch (type) {
    case ValueType::kNull:
      return ValueView::null();
    case ValueType::kInteger: {
      const auto integer = load_number<std::int64_t>(values_.data());
      values_.remove_prefix(8);
      return ValueView::of_integer(integer);
    }
    case ValueType::kReal: {
      const double real = std::bit_cast<double>(load_number<std::uint64_t>(values_.data()));
      values_.remove_prefix(8);
      return ValueView::of_real(real);
    }
    case ValueType::kText:
    case ValueType::kBlob:
      break;
  }
  const auto size = load_number<std::uint32_t>(values_.data());
  const BytesView bytes = values_.substr(4, size);
  values_.remove_prefix(4 + size);
  return type == ValueType::kText ? ValueView::of_text(bytes) : ValueView::of_blob(bytes);
}

BytesView RequestResult::first_error() const {
  BytesView first = error;
  for (std::size_t i = 0; first.empty() && i < statements.size(); i++) first = statements[i].error;
  return first;
}

bool RequestResult::has_lost_results() const { return error == kResultsNotKept; }

bool RequestResult::ok() const { return first_error().empty(); }

std::uint64_t Rows::bytes() const {
  constexpr std::size_t kBytesPerName = 32;
  std::uint64_t all = values.size();
  for (const std::string& name : columns) all += kBytesPerName + name.size();
  for (const std::string& type : types) all += kBytesPerName + type.size();
  return all;
}

bool RequestResult::is_large() const {
  constexpr std::size_t kLargeBytes = 256 << 10;
  constexpr std::size_t kStatementBytes = 32;
  std::size_t bytes = kStatementBytes * statements.size() + session.size();
  for (auto each = statements.begin(); each != statements.end() && bytes <= kLargeBytes; ++each) {
    if (each->rows) bytes += each->rows->bytes();
  }
  return bytes > kLargeBytes;
}

bool RequestResult::failed_everywhere() const {
  return !error.empty() ||
         std::any_of(statements.begin(), statements.end(), [](const StatementResult& each) {
           return !each.error.empty() && !each.is_local;
         });
}

Bytes encode_result(const RequestResult& result, bool local_errors) {
  Bytes encoded;
  protozero::pbf_writer writer(encoded);
  if (!result.error.empty()) writer.add_string(ResultField::kError, result.error);
  if (result.conflict) writer.add_uint64(ResultField::kConflict, *result.conflict);
  if (!result.session.empty()) writer.add_string(ResultField::kSession, result.session);
  writer.add_packed_uint64(ResultField::kRuns, result.runs.begin(), result.runs.end());
  if (result.is_refused) writer.add_bool(ResultField::kRefused, true);
  if (result.is_rolled_back) writer.add_bool(ResultField::kRolledBack, true);
  if (result.has_partial_statement) writer.add_bool(ResultField::kPartialStatement, true);
  for (const StatementResult& each : result.statements) {
    protozero::pbf_writer statement(writer, ResultField::kStatement);
    encode_statement(statement, each, local_errors);
  }
  return encoded;
}

std::optional<RequestResult> decode_result(BytesView encoded) {
  RequestResult result;
  const bool is_valid = read_fields(encoded, [&](protozero::pbf_reader& reader) {
    switch (reader.tag_and_type()) {
      case text(ResultField::kError):
        result.error = reader.get_string();
        return true;
      case varint(ResultField::kConflict):
        result.conflict = reader.get_uint64();
        return true;
      case text(ResultField::kSession):
        result.session = reader.get_string();
        return true;
      case text(ResultField::kRuns):
        for (const std::uint64_t each : reader.get_packed_uint64()) result.runs.push_back(each);
        return true;
      case varint(ResultField::kRefused):
        result.is_refused = reader.get_uint64() != 0;
        return true;
      case varint(ResultField::kRolledBack):
        result.is_rolled_back = reader.get_uint64() != 0;
        return true;
      case varint(ResultField::kPartialStatement):
        result.has_partial_statement = reader.get_uint64() != 0;
        return true;
      case text(ResultField::kStatement):
        result.statements.push_back(decode_statement(reader.get_message()));
        return true;
      default:
        return false;
    }
  });
  if (!is_valid) return std::nullopt;
  return result;
}

}  // namespace rqlite::command
