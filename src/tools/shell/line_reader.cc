#include "tools/shell/line_reader.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/sql/scanner.h"

namespace rqlite::shell {
namespace {

// Whether `text` has a return outside of strings and quoted names.
bool has_unquoted_return(std::string_view text) {
  auto returns = std::ranges::count(text, '\r');
  // Quotes in a comment line or a command end with their line.
  if (text.starts_with('#') || text.starts_with('.')) return returns > 0;
  sql::Scanner scanner(text);
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    returns -= std::ranges::count(token, '\r');
  }
  return returns > 0;
}

}  // namespace

Result<std::optional<std::string>> LineReader::next() {
  while (true) {
    const std::size_t end = text_.find('\n', searched_);
    if (end != Bytes::npos || (is_complete_ && has_text())) {
      std::string line = text_.substr(begin_, end - begin_);
      begin_ = searched_ = end == Bytes::npos ? text_.size() : end + 1;
      return std::optional(std::move(line));
    }
    if (is_complete_) return std::optional<std::string>();
    RETURN_IF_ERROR(failure_);
    searched_ = text_.size();
    RETURN_IF_ERROR(read_more());
  }
}

BytesView LineReader::peek(std::size_t bytes, const std::function<bool()>& may_read) {
  while (text_.size() - begin_ < bytes && !is_complete_ && failure_.ok() && may_read()) {
    failure_ = read_more();
  }
  return BytesView(text_).substr(begin_, bytes);
}

Status LineReader::read_more() {
  text_.erase(0, begin_);
  searched_ -= std::exchange(begin_, 0);
  std::array<char, 64 << 10> buffer;
  const Result<std::size_t> got = source_(buffer.data(), buffer.size());
  if (!got.ok()) return got.error();
  is_complete_ = *got == 0;
  const BytesView piece(buffer.data(), *got);
  if (decoder_) return decode(piece);

  // A byte-order mark has up to three bytes, of which the first one is never ASCII.
  start_ += piece;
  const bool may_be_mark = !start_.empty() && static_cast<unsigned char>(start_.front()) >= 0xef;
  if (may_be_mark && start_.size() < 3 && !is_complete_) return {};
  const bool is_little = start_.starts_with("\xff\xfe");
  const bool is_big = start_.starts_with("\xfe\xff");
  decoder_.emplace(is_little ? csv::Encoding::kUtf16Little
                   : is_big  ? csv::Encoding::kUtf16Big
                             : csv::Encoding::kUtf8);
  const std::size_t mark = is_little || is_big ? 2 : start_.starts_with("\xef\xbb\xbf") ? 3 : 0;
  const Bytes start = std::exchange(start_, {});
  return decode(BytesView(start).substr(mark));
}

Status LineReader::decode(BytesView piece) {
  const std::size_t decoded = text_.size();
  RETURN_IF_ERROR(decoder_->decode(piece, text_));
  const auto added = text_.begin() + static_cast<std::ptrdiff_t>(decoded);
  if (!has_returns_only_ && text_.find('\n', decoded) != Bytes::npos) has_returns_only_ = false;
  if (!has_returns_only_) {
    // A return at the end may get its line feed with the next piece.
    const std::size_t end = text_.find('\r', decoded);
    if (end == Bytes::npos || end + 1 == text_.size()) return {};
    has_returns_only_ = has_unquoted_return(BytesView(text_).substr(0, text_.size() - 1));
  }
  if (*has_returns_only_) std::replace(added, text_.end(), '\r', '\n');
  return {};
}

}  // namespace rqlite::shell
