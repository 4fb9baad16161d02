#include "api/results/results_csv.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "common/base/json_text.h"

namespace rqlite::results {
namespace {

bool looks_like_formula(std::string_view text) {
  if (text.starts_with('\t') || text.starts_with('\r')) return true;
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && std::string_view("=+-@").contains(text[first]);
}

// Spreadsheets also split a line at semicolons and tabs, depending on their language.
bool needs_quotes(std::string_view text) {
  return text.empty() || std::ranges::any_of(text, [](char c) {
           return c == ',' || c == '"' || c == '\n' || c == '\r' || c == ';' || c == '\t';
         });
}

void append_csv_real(Bytes& to, double value) {
  if (std::isinf(value)) {
    to += value > 0 ? "Inf" : "-Inf";
    return;
  }
  append_json_real(to, value);
  // From 1e21 on, it has an exponent.
  constexpr double kPlainMax = 1e21;
  if (value == std::trunc(value) && std::fabs(value) < kPlainMax) to += ".0";
}

void append_csv_blob(Bytes& to, BytesView bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  to += "\\x";
  for (const char each : bytes) {
    const auto byte = static_cast<unsigned char>(each);
    to += kDigits[byte / 16];
    to += kDigits[byte % 16];
  }
}

}  // namespace

void ResultsCsv::add_header(std::span<const std::string> names) {
  if (names.empty()) return;
  for (const std::string& name : names) {
    add_text(name);
    csv_ += ',';
  }
  csv_.back() = '\n';
}

void ResultsCsv::add_row(std::span<const sqlite::ValueView> values) {
  if (values.empty()) return;
  // Readers skip an empty line, and would lose the row.
  if (values.size() == 1 && values.front().type == sqlite::ValueType::kNull) csv_ += R"("")";
  for (const sqlite::ValueView& value : values) {
    switch (value.type) {
      case sqlite::ValueType::kNull:
        break;
      case sqlite::ValueType::kInteger:
        append_json_integer(csv_, value.integer);
        break;
      case sqlite::ValueType::kReal:
        append_csv_real(csv_, value.real);
        break;
      case sqlite::ValueType::kText:
        add_text(value.bytes);
        break;
      case sqlite::ValueType::kBlob:
        append_csv_blob(csv_, value.bytes);
        break;
    }
    csv_ += ',';
  }
  csv_.back() = '\n';
}

void ResultsCsv::add_text(std::string_view text) {
  const bool is_quoted = needs_quotes(text) || text.front() == ' ';
  if (is_quoted) csv_ += '"';
  if (formulas_ == Formulas::kGetApostrophe && looks_like_formula(text)) csv_ += '\'';
  for (std::size_t quote = 0; is_quoted && (quote = text.find('"')) != std::string_view::npos;) {
    csv_.append(text.substr(0, quote + 1)) += '"';
    text.remove_prefix(quote + 1);
  }
  csv_ += text;
  if (is_quoted) csv_ += '"';
}

Bytes ResultsCsv::take() { return std::exchange(csv_, {}); }

}  // namespace rqlite::results
