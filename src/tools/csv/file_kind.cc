#include "tools/csv/file_kind.h"

#include <array>
#include <string_view>

#include "common/base/text.h"

namespace rqlite::csv {
namespace {

using namespace std::string_view_literals;

constexpr std::string_view kSaveAsCsv =
    "; open it in the spreadsheet program and save the sheet as \"CSV UTF-8\"";

struct Signature {
  std::string_view start;
  std::string_view kind;
  std::string_view advice;
};
constexpr std::array kSignatures{
    Signature{"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"sv, "an Excel workbook (.xls)", kSaveAsCsv},
    Signature{"SQLite format 3\0"sv, "a SQLite database",
              "; .restore loads it, and sqlite3's .mode csv writes a table of it as CSV"},
    Signature{"%PDF-"sv, "a PDF document", "; import needs the table as CSV"},
    Signature{"PAR1"sv, "a Parquet file", "; save it as CSV"},
    Signature{"BZh"sv, "compressed with bzip2", "; unpack it with bunzip2"},
    Signature{"\xfd\x37zXZ\0"sv, "compressed with xz", "; unpack it with unxz"},
    Signature{"\x28\xb5\x2f\xfd"sv, "compressed with zstd", "; unpack it with unzstd"},
    Signature{"7z\xbc\xaf\x27\x1c"sv, "a 7z archive", "; unpack it"},
};

// Spreadsheets are ZIP archives, too.
std::string kind_of_zip(BytesView start) {
  if (start.find("application/vnd.oasis.opendocument.spreadsheet") != BytesView::npos) {
    return "this is an OpenDocument spreadsheet (.ods)" + std::string(kSaveAsCsv);
  }
  const bool is_office = start.find("[Content_Types].xml") != BytesView::npos ||
                         start.find("xl/") != BytesView::npos ||
                         start.find("docProps/") != BytesView::npos;
  if (is_office) return "this is an Excel workbook (.xlsx)" + std::string(kSaveAsCsv);
  return "this is a ZIP archive; unpack it";
}

// Whether JSON begins here: a list or object whose first token is JSON as well. A field in brackets
// is none.
bool is_json(BytesView text) {
  if (text.empty()) return false;
  const BytesView inner = trimmed(text.substr(1));
  if (text.starts_with('{')) return inner.starts_with('"') || inner.starts_with('}');
  return text.starts_with('[') && (inner.starts_with('{') || inner.starts_with('['));
}

}  // namespace

std::string other_kind(BytesView start) {
  if (start.starts_with("PK\x03\x04")) return kind_of_zip(start);
  for (const Signature& each : kSignatures) {
    if (start.starts_with(each.start)) {
      return (each.kind.starts_with("compressed") ? "the file is " : "this is ") +
             std::string(each.kind) + std::string(each.advice);
    }
  }
  if (start.starts_with("\xef\xbb\xbf")) start.remove_prefix(3);
  const BytesView text = trimmed(start);
  for (const std::string_view tag : {"<!doctype html", "<html", "<table", "<head", "<body"}) {
    if (starts_ignoring_case(text, tag)) {
      return "this is a web page (HTML). If it is a table, save it as CSV in a spreadsheet "
             "program; if "
             "it was downloaded, it may be an error page";
    }
  }
  if (text.starts_with("```")) {
    return "this is a part of a Markdown text; delete the lines that begin with ```";
  }
  if (starts_ignoring_case(text, "<?xml")) return "this is XML; import needs the table as CSV";
  if (is_json(text)) return "this is JSON; import needs the table as CSV";
  return "";
}

}  // namespace rqlite::csv
