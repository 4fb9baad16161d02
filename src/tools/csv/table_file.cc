#include "tools/csv/table_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/text_encoding.h"
#include "tools/csv/file_kind.h"
#include "tools/csv/separator.h"

namespace rqlite::csv {
namespace {

constexpr std::size_t kPieceBytes = 1 << 20;

// Reads the piece of `file` at `offset` into `piece`; it is empty at the end.
Status read_piece(File& file, std::uint64_t offset, Bytes& piece) {
  piece.resize(kPieceBytes);
  const Result<std::size_t> got = file.read(offset, piece.data(), piece.size());
  piece.resize(got.ok() ? *got : 0);
  return got.status();
}

// The shell cannot detect a legacy encoding for certain, so the user must name it.
Status check_is_utf8(File& file) {
  constexpr std::size_t kCharacterBytesMax = 4;
  std::uint64_t line = 1;  // up to the first invalid byte
  std::uint64_t invalid_bytes = 0;
  std::uint64_t long_characters = 0;
  Bytes piece;
  for (std::uint64_t offset = 0;;) {
    RETURN_IF_ERROR(read_piece(file, offset, piece));
    if (piece.empty()) break;
    // The next piece begins with a character that this one may have cut.
    const std::size_t end = std::min(piece.size(), kPieceBytes - kCharacterBytesMax);
    std::size_t at = 0;
    while (at < end) {
      const BytesView rest = BytesView(piece).substr(at);
      if (const BytesView ascii = rest.substr(0, ascii_length(rest)); !ascii.empty()) {
        if (invalid_bytes == 0) line += static_cast<std::uint64_t>(std::ranges::count(ascii, '\n'));
        at += ascii.size();
      } else if (const std::size_t length = utf8_sequence_length(rest); length > 0) {
        long_characters++;
        at += length;
      } else {
        invalid_bytes++;
        at++;
      }
    }
    offset += at;
  }
  if (invalid_bytes == 0) return {};
  // Another encoding would garble all the characters that are right.
  if (long_characters >= invalid_bytes) {
    return invalid(fmt::format(
        "line {} is not UTF-8, but other text in the file is. Correct that line", line));
  }
  return invalid(fmt::format(
      "line {} is not UTF-8. Name the file's encoding, as in --encoding Windows-1252 for "
      "Western Europe, or --encoding Windows-1250 for Central Europe",
      line));
}

// Decodes a file piece by piece.
class Text {
 public:
  Text(File& file, const Survey& survey, std::function<Status(std::uint64_t bytes)> on_read)
      : file_(file),
        offset_(survey.mark_bytes),
        decoder_(survey.encoding),
        can_fail_(survey.encoding != Encoding::kUtf8),
        on_read_(std::move(on_read)) {}

  Status append_to(Bytes& to) {
    const std::size_t before = to.size();
    while (to.size() == before) {
      RETURN_IF_ERROR(read_piece(file_, offset_, piece_));
      if (piece_.empty()) return decoder_.finish();
      offset_ += piece_.size();
      RETURN_IF_ERROR(on_read_(offset_));
      const Status status = decoder_.decode(piece_, to);
      if (can_fail_) {
        const auto begin = to.begin() + static_cast<std::ptrdiff_t>(before);
        line_ += static_cast<std::uint64_t>(std::count(begin, to.end(), '\n'));
      }
      if (status.code() == Code::kInvalid) {
        return status.with_context("line " + std::to_string(line_));
      }
      RETURN_IF_ERROR(status);
    }
    return {};
  }

 private:
  File& file_;
  std::uint64_t offset_;
  TextDecoder decoder_;
  const bool can_fail_;     // UTF-8 was checked before
  std::uint64_t line_ = 1;  // where the decoded text ends, if it can fail
  Bytes piece_;
  const std::function<Status(std::uint64_t bytes)> on_read_;
};

std::size_t most_frequent_size(const std::vector<std::vector<std::string>>& rows) {
  std::map<std::size_t, std::size_t> counts;
  for (const auto& row : rows) {
    const bool is_blank = std::ranges::all_of(row, &std::string::empty);
    if (!is_blank) counts[row.size()]++;
  }
  const auto most =
      std::ranges::max_element(counts, {}, &std::pair<const std::size_t, std::size_t>::second);
  return most == counts.end() ? 0 : most->first;
}

}  // namespace

Result<TableFile> TableFile::open(std::unique_ptr<File> file, Known known,
                                  const std::function<Status(std::uint64_t bytes)>& on_read) {
  TableFile table(std::move(file));
  const Result<std::uint64_t> size = table.file_->size();
  if (!size.ok()) return size.error();
  table.bytes_ = *size;
  RETURN_IF_ERROR(table.find_encoding(known.encoding));
  RETURN_IF_ERROR(table.find_separator(known.separator));
  RETURN_IF_ERROR(table.look_at_rows(known.nulls, on_read));
  return table;
}

Status TableFile::find_encoding(std::optional<Encoding> known) {
  Bytes start;
  RETURN_IF_ERROR(read_piece(*file_, 0, start));
  if (const std::string kind = other_kind(start); !kind.empty()) return invalid(kind);
  const Result<EncodingMark> mark = read_mark(start);
  if (!mark.ok()) return mark.error();
  survey_.encoding = known.value_or(mark->encoding);
  // A mark of another encoding than the given one is text.
  if (mark->encoding == survey_.encoding) survey_.mark_bytes = mark->bytes;
  return survey_.encoding == Encoding::kUtf8 ? check_is_utf8(*file_) : Status();
}

Status TableFile::find_separator(std::optional<char> known) {
  Bytes start;
  RETURN_IF_ERROR(Text(*file_, survey_, [](std::uint64_t) { return Status(); }).append_to(start));
  const std::optional<char> declared = declared_separator(start);
  survey_.declares_separator = declared.has_value();
  survey_.separator = known ? *known : declared ? *declared : detect_separator(start);
  const std::optional<char> other =
      known || declared ? std::nullopt : separator_behind_padding(start);
  if (!other) return {};
  // Neither is right: with the other one, the padding would become a part of the last field.
  const std::string name = *other == '\t' ? "tabs" : std::string{'\'', *other, '\''};
  return invalid("the fields seem to be separated by " + name +
                 ", but lines end with commas. Remove those commas, or use --separator X");
}

Status TableFile::look_at_rows(const std::vector<std::string>& nulls,
                               const std::function<Status(std::uint64_t bytes)>& on_read) {
  RowReader reader = rows(on_read);
  Row row;
  // Of the first rows: fields after a separator.
  std::size_t fields_after_blank = 0;
  std::size_t fields_without_blank = 0;
  while (true) {
    const Result<bool> has_row = reader.next(row);
    if (!has_row.ok()) return has_row.error();
    if (!*has_row) break;
    if (survey_.first_rows.size() < kFirstRows) {
      survey_.first_rows.emplace_back(row.fields.begin(), row.fields.end());
      for (std::size_t i = 1; i < row.fields.size(); i++) {
        if (row.fields[i].empty() || row.are_quoted[i]) continue;
        (row.fields[i].front() == ' ' ? fields_after_blank : fields_without_blank)++;
      }
    }
    for (std::size_t i = 0; !nulls.empty() && i < row.fields.size(); i++) {
      survey_.has_plain_null |= !row.are_quoted[i] && std::ranges::count(nulls, row.fields[i]) > 0;
    }
  }
  survey_.has_blanks_after_separators = fields_after_blank > 1 && fields_without_blank == 0;
  survey_.usual_fields = most_frequent_size(survey_.first_rows);
  survey_.undoubled_quote_line = reader.undoubled_quote_line();
  return {};
}

RowReader TableFile::rows(std::function<Status(std::uint64_t bytes)> on_read) const {
  const auto text = std::make_shared<Text>(*file_, survey_, std::move(on_read));
  return {[text](Bytes& to) { return text->append_to(to); }, survey_.separator};
}

}  // namespace rqlite::csv
