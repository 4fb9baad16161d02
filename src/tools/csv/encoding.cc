#include "tools/csv/encoding.h"

#include <fmt/format.h>
#include <iconv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "common/base/text.h"
#include "common/base/text_encoding.h"

namespace rqlite::csv {
namespace {

struct EncodingName {
  Encoding encoding;
  std::string_view name;
  const char* system_name;         // for iconv_open(); null: not needed
  std::string_view other_names{};  // as simplified() returns them, separated by blanks
};

constexpr std::array kEncodings{
    EncodingName{Encoding::kUtf8, "UTF-8", nullptr},
    EncodingName{Encoding::kUtf16Little, "UTF-16LE", nullptr},
    EncodingName{Encoding::kUtf16Big, "UTF-16BE", nullptr},
    EncodingName{Encoding::kWindows1250, "Windows-1250", "CP1250", "cp1250"},
    EncodingName{Encoding::kWindows1251, "Windows-1251", "CP1251", "cp1251"},
    EncodingName{Encoding::kWindows1252, "Windows-1252", nullptr,
                 "cp1252 latin1 iso88591 ansi ascii usascii"},
    EncodingName{Encoding::kWindows1253, "Windows-1253", "CP1253", "cp1253"},
    EncodingName{Encoding::kWindows1254, "Windows-1254", "CP1254", "cp1254 latin5 iso88599"},
    EncodingName{Encoding::kWindows1255, "Windows-1255", "CP1255", "cp1255"},
    EncodingName{Encoding::kWindows1256, "Windows-1256", "CP1256", "cp1256"},
    EncodingName{Encoding::kWindows1257, "Windows-1257", "CP1257", "cp1257"},
    EncodingName{Encoding::kWindows1258, "Windows-1258", "CP1258", "cp1258"},
    EncodingName{Encoding::kIso2, "ISO-8859-2", "ISO-8859-2", "latin2"},
    EncodingName{Encoding::kIso5, "ISO-8859-5", "ISO-8859-5"},
    EncodingName{Encoding::kIso7, "ISO-8859-7", "ISO-8859-7"},
    EncodingName{Encoding::kIso15, "ISO-8859-15", "ISO-8859-15", "latin9"},
    EncodingName{Encoding::kKoi8R, "KOI8-R", "KOI8-R"},
    EncodingName{Encoding::kKoi8U, "KOI8-U", "KOI8-U"},
    EncodingName{Encoding::kIbm437, "IBM437", "IBM437", "cp437"},
    EncodingName{Encoding::kIbm850, "IBM850", "IBM850", "cp850"},
    EncodingName{Encoding::kIbm852, "IBM852", "IBM852", "cp852"},
    EncodingName{Encoding::kIbm866, "IBM866", "IBM866", "cp866"},
    EncodingName{Encoding::kMacintosh, "Macintosh", "MACINTOSH", "macroman mac"},
    EncodingName{Encoding::kShiftJis, "Shift_JIS", "CP932", "sjis cp932 windows31j ms932"},
    EncodingName{Encoding::kEucJp, "EUC-JP", "EUC-JP"},
    EncodingName{Encoding::kGb18030, "GB18030", "GB18030", "gbk gb2312 cp936"},
    EncodingName{Encoding::kBig5, "Big5", "BIG5-HKSCS", "cp950 big5hkscs"},
    EncodingName{Encoding::kEucKr, "EUC-KR", "CP949", "cp949 uhc"},
};

// The characters of the bytes 0x80 to 0x9f in Windows-1252; 0: undefined. All others are as in
// Unicode.
constexpr std::array<char16_t, 32> kWindowsCharacters{
    0x20ac, 0,      0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
    0x2039, 0x0152, 0,      0x017d, 0,      0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
    0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0,      0x017e, 0x0178};

const EncodingName& entry_of(Encoding encoding) {
  return *std::ranges::find(kEncodings, encoding, &EncodingName::encoding);
}

// `name` without its case, hyphens and underscores.
std::string simplified(std::string_view name) {
  std::string simple = to_lower(name);
  std::erase_if(simple, [](char c) { return c == '-' || c == '_' || c == ' '; });
  return simple;
}

std::unique_ptr<void, int (*)(void*)> open_converter(Encoding encoding) {
  const char* const name = entry_of(encoding).system_name;
  void* const converter = name == nullptr ? nullptr : iconv_open("UTF-8", name);
  const bool has_failed = reinterpret_cast<std::intptr_t>(converter) == -1;
  return {has_failed ? nullptr : converter, &iconv_close};
}

}  // namespace

std::string_view name_of(Encoding encoding) { return entry_of(encoding).name; }

std::optional<Encoding> encoding_named(std::string_view name) {
  const std::string wanted = simplified(name);
  if (wanted.empty()) return std::nullopt;
  for (const EncodingName& each : kEncodings) {
    const bool is_other_name = std::ranges::count(split_trimmed(each.other_names, ' '), wanted) > 0;
    if (wanted == simplified(each.name) || is_other_name) return each.encoding;
  }
  return std::nullopt;
}

std::string encoding_names() {
  std::string names;
  for (const EncodingName& each : kEncodings) {
    names += (names.empty() ? "" : ", ") + std::string(each.name);
  }
  return names;
}

Result<EncodingMark> read_mark(BytesView start) {
  if (start.starts_with("\xef\xbb\xbf")) return EncodingMark{Encoding::kUtf8, 3};
  if (start.starts_with(BytesView("\xff\xfe\0\0", 4))) {
    return invalid("the file is UTF-32; save it as UTF-8");
  }
  if (start.starts_with("\xff\xfe")) return EncodingMark{Encoding::kUtf16Little, 2};
  if (start.starts_with("\xfe\xff")) return EncodingMark{Encoding::kUtf16Big, 2};
  // No table begins with a NUL character, but the first character of UTF-16 is usually ASCII.
  if (start.size() < 2 || (start[0] == '\0') == (start[1] == '\0')) return EncodingMark();
  return EncodingMark{start[0] == '\0' ? Encoding::kUtf16Big : Encoding::kUtf16Little, 0};
}

TextDecoder::TextDecoder(Encoding encoding)
    : encoding_(encoding), converter_(open_converter(encoding)) {}

Status TextDecoder::decode(BytesView piece, Bytes& to) {
  if (encoding_ == Encoding::kUtf8) {
    to += piece;
    return {};
  }
  if (encoding_ == Encoding::kWindows1252) return decode_windows1252(piece, to);
  const Bytes joined = rest_.empty() ? Bytes() : std::exchange(rest_, {}) + Bytes(piece);
  const BytesView text = joined.empty() ? piece : BytesView(joined);
  const bool is_utf16 = encoding_ == Encoding::kUtf16Little || encoding_ == Encoding::kUtf16Big;
  return is_utf16 ? decode_utf16(text, to) : decode_with_system(text, to);
}

Status TextDecoder::finish() const {
  return rest_.empty() ? Status() : invalid("the text ends in the middle of a character");
}

Status TextDecoder::decode_utf16(BytesView piece, Bytes& to) {
  const Result<std::size_t> length = append_utf16(to, piece, encoding_ == Encoding::kUtf16Little);
  if (!length.ok()) return length.error();
  rest_ = piece.substr(*length);
  return {};
}

Status TextDecoder::decode_windows1252(BytesView piece, Bytes& to) {
  for (const char c : piece) {
    const auto byte = static_cast<unsigned char>(c);
    const char32_t code = byte < 0x80 || byte >= 0xa0 ? byte : kWindowsCharacters.at(byte - 0x80);
    if (code == 0 && byte != 0) {
      return invalid(fmt::format("Windows-1252 does not define the byte 0x{:02x}", byte));
    }
    append_utf8(to, code);
  }
  return {};
}

Status TextDecoder::decode_with_system(BytesView piece, Bytes& to) {
  if (!converter_) {
    return {Code::kFailed,
            fmt::format("the table of {} cannot be loaded. Save the file as UTF-8. Or use a shell "
                        "that is not static, on Fedora and Red Hat with the package "
                        "glibc-gconv-extra",
                        name_of(encoding_))};
  }
  char* from = const_cast<char*>(piece.data());  // iconv() only reads it
  std::size_t left = piece.size();
  while (left > 0) {
    const std::size_t before = to.size();
    to.resize(before + 2 * left + 16);
    char* end = to.data() + before;
    std::size_t room = to.size() - before;
    const std::size_t result = iconv(converter_.get(), &from, &left, &end, &room);
    const int error = result == static_cast<std::size_t>(-1) ? errno : 0;
    to.resize(to.size() - room);
    if (error == EINVAL) {  // the last character is not complete
      rest_.assign(from, left);
      return {};
    }
    if (error == EILSEQ) {
      return invalid(fmt::format("{} does not define the byte 0x{:02x} here", name_of(encoding_),
                                 static_cast<unsigned char>(*from)));
    }
    if (error != 0 && error != E2BIG) return status_from_errno("convert the text", error);
  }
  return {};
}

}  // namespace rqlite::csv
