#include "api/http/sql/statements_body.h"

#include <simdjson.h>

#include <charconv>
#include <cmath>
#include <cstdlib>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/json.h"
#include "common/net/parameters.h"

namespace rqlite::http {

namespace ondemand = simdjson::ondemand;
using ondemand::json_type;
using requests::Statements;
using requests::StatementsWriter;
using requests::Texts;

namespace {

constexpr const char* kInvalidJson = "invalid JSON body";
constexpr const char* kInvalidRequest = "invalid request";
constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

// The names that clients know for types that cannot be parameters.
constexpr const char* kTypeNames[] = {
    "[]interface {}", "map[string]interface {}", "number", "string", "bool", "<nil>"};

// A parameter's value that owns its bytes. It stays where it is parsed, because `view` may refer to
// `bytes`.
struct Value {
  sqlite::ValueView view;
  Bytes bytes;
};

// Decodes a string of the form x'hex'; false if it has another form.
bool decode_hex_literal(std::string_view text, Bytes& to) {
  if (text.size() < 3) return false;
  text = trimmed(text);
  if (text.size() < 3 || (text[0] != 'x' && text[0] != 'X') || text[1] != '\'' ||
      text.back() != '\'' || text.size() % 2 != 1) {
    return false;
  }
  const std::string_view digits = text.substr(2, text.size() - 3);
  Bytes bytes;
  for (std::size_t i = 0; i < digits.size(); i += 2) {
    const int high = net::hex_digit(digits[i]);
    const int low = net::hex_digit(digits[i + 1]);
    if (high < 0 || low < 0) return false;
    bytes += static_cast<char>(high << 4 | low);
  }
  to = std::move(bytes);
  return true;
}

// Whether `text` is a JSON number. Sets `integer` if it has neither fraction nor exponent.
bool is_json_number(std::string_view text, bool& integer) {
  std::size_t at = 0;
  auto digits = [&] {
    const std::size_t start = at;
    while (at < text.size() && text[at] >= '0' && text[at] <= '9') at++;
    return at - start;
  };
  integer = true;
  if (at < text.size() && text[at] == '-') at++;
  const std::size_t first = at;
  const std::size_t whole = digits();
  if (whole == 0 || (whole > 1 && text[first] == '0')) return false;
  if (at < text.size() && text[at] == '.') {
    integer = false;
    at++;
    if (digits() == 0) return false;
  }
  if (at < text.size() && (text[at] == 'e' || text[at] == 'E')) {
    integer = false;
    at++;
    if (at < text.size() && (text[at] == '+' || text[at] == '-')) at++;
    if (digits() == 0) return false;
  }
  return at == text.size();
}

}  // namespace

class StatementsParser::Impl {
 public:
  Result<Statements> parse(Bytes& body, command::RequestFlags flags, BytesView key);

  Texts texts_ = Texts::kToRun;
  command::UserView user_;  // valid during parse_json()
  // The last body was not valid JSON.
  bool bad_syntax_ = false;
  bool bad_utf8_ = false;  // it was not UTF-8, and may have other errors

 private:
  bool fail(std::string text) {
    error_ = std::move(text);
    return false;
  }
  bool syntax() {
    bad_syntax_ = true;
    return fail(kInvalidJson);
  }

  bool parse_top(ondemand::document& document, StatementsWriter& to);
  bool parse_statement(ondemand::value& element, StatementsWriter& to);
  bool parse_sql(ondemand::value& value, StatementsWriter& to);
  bool parse_parameter(ondemand::value& value, StatementsWriter& to);
  bool parse_object(ondemand::object object, StatementsWriter& to);
  bool parse_value(ondemand::value& value, Value& to);
  bool parse_number(std::string_view token, Value& to);
  bool parse_bytes(ondemand::array array, Value& to);
  bool parse_byte(ondemand::value value, Bytes& to);
  bool parse_string(ondemand::value& value, Bytes& to);
  bool is_scalar(ondemand::value value, json_type type);

  ondemand::parser parser_;
  std::string error_;
  Bytes text_;
  Value value_;
};

Result<Statements> StatementsParser::Impl::parse(Bytes& body, command::RequestFlags flags,
                                                 BytesView key) {
  bad_syntax_ = false;
  const std::size_t size = body.size();
  body.resize(size + simdjson::SIMDJSON_PADDING, '\0');
  ondemand::document document;
  const simdjson::error_code error = parser_.iterate(body.data(), size, body.size()).get(document);
  bad_utf8_ = error == simdjson::UTF8_ERROR;
  StatementsWriter writer(flags, key, texts_);
  writer.set_user(user_);
  // Newer versions of simdjson skip a byte order mark.
  const bool done = error == simdjson::SUCCESS && !body.starts_with(kByteOrderMark)
                        ? parse_top(document, writer)
                        : syntax();
  body.resize(size);
  if (!done) return Status(Code::kInvalid, error_);
  return writer.finish();
}

bool StatementsParser::Impl::parse_top(ondemand::document& document, StatementsWriter& to) {
  json_type type;
  if (document.type().get(type) != simdjson::SUCCESS) return syntax();
  if (type != json_type::array) {
    // A scalar is checked to its end, the contents of an object are not.
    std::string_view token;
    bool boolean = false;
    bool integer = false;
    switch (type) {
      case json_type::number:
        if (document.raw_json_token().get(token) != simdjson::SUCCESS) return syntax();
        return is_json_number(trimmed(token), integer) ? fail(kInvalidRequest) : syntax();
      case json_type::boolean:
        return document.get_bool().get(boolean) == simdjson::SUCCESS ? fail(kInvalidRequest)
                                                                     : syntax();
      case json_type::null:
        return document.raw_json_token().get(token) == simdjson::SUCCESS && trimmed(token) == "null"
                   ? fail(kInvalidRequest)
                   : syntax();
      default:
        return fail(kInvalidRequest);
    }
  }
  ondemand::array list;
  if (document.get_array().get(list) != simdjson::SUCCESS) return syntax();
  for (auto element : list) {
    ondemand::value value;
    if (element.get(value) != simdjson::SUCCESS) return syntax();
    if (!parse_statement(value, to)) return false;
  }
  const bool is_at_end = document.current_location().error() == simdjson::OUT_OF_BOUNDS;
  return is_at_end || syntax();
}

bool StatementsParser::Impl::parse_statement(ondemand::value& element, StatementsWriter& to) {
  json_type type;
  if (element.type().get(type) != simdjson::SUCCESS) return syntax();
  if (type == json_type::string) return parse_sql(element, to);
  if (type != json_type::array) {
    return is_scalar(element, type) ? fail(kInvalidRequest) : syntax();
  }
  ondemand::array list;
  if (element.get_array().get(list) != simdjson::SUCCESS) return syntax();
  bool first = true;
  for (auto item : list) {
    ondemand::value value;
    if (item.get(value) != simdjson::SUCCESS) return syntax();
    if (std::exchange(first, false)) {
      if (value.type().get(type) != simdjson::SUCCESS) return syntax();
      if (type != json_type::string) {
        return is_scalar(value, type) ? fail(kInvalidRequest) : syntax();
      }
      if (!parse_sql(value, to)) return false;
    } else if (!parse_parameter(value, to)) {
      return false;
    }
  }
  return first ? fail(kInvalidRequest) : true;
}

bool StatementsParser::Impl::parse_sql(ondemand::value& value, StatementsWriter& to) {
  if (!parse_string(value, text_)) return false;
  to.begin_statement(text_);
  return true;
}

bool StatementsParser::Impl::parse_parameter(ondemand::value& value, StatementsWriter& to) {
  json_type type;
  if (value.type().get(type) != simdjson::SUCCESS) return syntax();
  if (type == json_type::object) {
    ondemand::object object;
    if (value.get_object().get(object) != simdjson::SUCCESS) return syntax();
    return parse_object(object, to);
  }
  if (!parse_value(value, value_)) return false;
  to.add_value(value_.view);
  return true;
}

bool StatementsParser::Impl::parse_object(ondemand::object object, StatementsWriter& to) {
  // Collect all members first: a repeated name replaces the earlier value.
  std::map<Bytes, Value> named;
  for (auto member : object) {
    ondemand::field field;
    if (std::move(member).get(field) != simdjson::SUCCESS) return syntax();
    Bytes name;
    if (!decode_json_string(field.key().raw(), name)) return syntax();
    json_type type;
    if (field.value().type().get(type) != simdjson::SUCCESS) return syntax();
    if (type == json_type::object) return fail("unsupported type map[string]interface {}");
    if (!parse_value(field.value(), named[std::move(name)])) return false;
  }
  for (const auto& [name, value] : named) {
    if (!name.empty()) to.add_name(name);
    to.add_value(value.view);
  }
  return true;
}

bool StatementsParser::Impl::parse_value(ondemand::value& value, Value& to) {
  json_type type;
  if (value.type().get(type) != simdjson::SUCCESS) return syntax();
  switch (type) {
    case json_type::null:
      if (!is_scalar(value, type)) return syntax();
      to.view = sqlite::ValueView::null();
      return true;
    case json_type::boolean: {
      bool boolean = false;
      if (value.get_bool().get(boolean) != simdjson::SUCCESS) return syntax();
      to.view = sqlite::ValueView::of_integer(boolean ? 1 : 0);
      return true;
    }
    case json_type::number: {
      return parse_number(trimmed(value.raw_json_token()), to);
    }
    case json_type::string:
      if (!parse_string(value, to.bytes)) return false;
      to.view = decode_hex_literal(to.bytes, to.bytes) ? sqlite::ValueView::of_blob(to.bytes)
                                                       : sqlite::ValueView::of_text(to.bytes);
      return true;
    case json_type::array: {
      ondemand::array array;
      if (value.get_array().get(array) != simdjson::SUCCESS) return syntax();
      return parse_bytes(array, to);
    }
    case json_type::object:
      break;  // handled by the callers
  }
  return syntax();
}

bool StatementsParser::Impl::parse_number(std::string_view token, Value& to) {
  bool integer = false;
  if (!is_json_number(token, integer)) return syntax();
  const char* end = token.data() + token.size();
  if (integer) {
    std::int64_t number = 0;
    const auto [stop, error] = std::from_chars(token.data(), end, number);
    if (error == std::errc()) {
      to.view = sqlite::ValueView::of_integer(number);
      return true;
    }
  }
  double number = 0;
  const auto [stop, error] = std::from_chars(token.data(), end, number);
  if (error == std::errc::result_out_of_range) {
    // strtod() tells a number that is too large from one that is too small to matter.
    number = std::strtod(std::string(token).c_str(), nullptr);
    if (std::isinf(number)) return fail("invalid number " + std::string(token));
  }
  to.view = sqlite::ValueView::of_real(number);
  return true;
}

bool StatementsParser::Impl::parse_bytes(ondemand::array array, Value& to) {
  to.bytes.clear();
  for (auto element : array) {
    ondemand::value value;
    if (element.get(value) != simdjson::SUCCESS) return syntax();
    if (!parse_byte(value, to.bytes)) return false;
  }
  to.view = sqlite::ValueView::of_blob(to.bytes);
  return true;
}

bool StatementsParser::Impl::parse_byte(ondemand::value value, Bytes& to) {
  json_type type;
  if (value.type().get(type) != simdjson::SUCCESS) return syntax();
  if (type != json_type::number) {
    if (!is_scalar(value, type)) return syntax();
    return fail(std::string("unsupported type ") + kTypeNames[static_cast<int>(type) - 1]);
  }
  const std::string_view token = trimmed(value.raw_json_token());
  bool integer = false;
  if (!is_json_number(token, integer)) return syntax();
  unsigned byte = 256;
  if (integer) std::from_chars(token.data(), token.data() + token.size(), byte);
  if (byte > 255 || token.front() == '-') {
    return fail("unsupported type " + std::string(token));
  }
  to += static_cast<char>(byte);
  return true;
}

bool StatementsParser::Impl::parse_string(ondemand::value& value, Bytes& to) {
  ondemand::raw_json_string raw;
  if (value.get_raw_json_string().get(raw) != simdjson::SUCCESS) return syntax();
  return decode_json_string(raw.raw(), to) ? true : syntax();
}

// Whether a value that begins like a number, a boolean or null is one to its end. Always true for
// other types: they are refused anyway, so their contents do not matter.
bool StatementsParser::Impl::is_scalar(ondemand::value value, json_type type) {
  bool integer = false;
  switch (type) {
    case json_type::number:
      return is_json_number(trimmed(value.raw_json_token()), integer);
    case json_type::boolean:
      return trimmed(value.raw_json_token()) == "true" ||
             trimmed(value.raw_json_token()) == "false";
    case json_type::null:
      return trimmed(value.raw_json_token()) == "null";
    default:
      return true;
  }
}

StatementsParser::StatementsParser() : impl_(std::make_unique<Impl>()) {}
StatementsParser::~StatementsParser() = default;

Result<Statements> StatementsParser::parse_json(Bytes& body, command::RequestFlags flags,
                                                BytesView key, Texts texts,
                                                command::UserView user) {
  impl_->texts_ = texts;
  impl_->user_ = user;
  if (may_have_mark(body)) {
    if (const Status status = decode_text(body); !status.ok()) {
      return status.with_context(kInvalidJson);
    }
  }
  Result<Statements> parsed = impl_->parse(body, flags, key);
  if (impl_->bad_utf8_) {
    // Replace bytes that are not UTF-8, as clients expect.
    body = replace_invalid_utf8(body);
    parsed = impl_->parse(body, flags, key);
  }
  if (!parsed.ok() && impl_->bad_syntax_) {
    // simdjson refuses a truncated body before it looks for other errors, but clients expect the
    // first one. So complete the body, with an invalid token where it was cut, and parse again.
    const std::size_t size = body.size();
    if (const std::string end = missing_end(body, " x "); !end.empty()) {
      body += end;
      parsed = impl_->parse(body, flags, key);
      body.resize(size);
    }
  }
  const BytesView text = trimmed(body, kJsonBlanks);
  if (parsed.ok() || !impl_->bad_syntax_ || !text.starts_with('[')) return parsed;
  // Programs send one line, and know the short error from rqlite. People write several lines, and
  // need the place of the error. So does a client with text after the list, which rqlite ignores.
  const bool is_one_line = text.find_first_of("\r\n") == BytesView::npos;
  if (is_one_line && !check_json(text, {.only_first = true, .any_text = true}).ok()) return parsed;
  const Status found = check_json(body, {.any_text = true});
  return found.ok() ? parsed : found.with_context(kInvalidJson);
}

Statements StatementsParser::of_text(BytesView sql, command::RequestFlags flags, BytesView key,
                                     Texts texts, command::UserView user) {
  StatementsWriter writer(flags, key, texts);
  writer.set_user(user);
  writer.begin_statement(sql);
  return writer.finish();
}

}  // namespace rqlite::http
