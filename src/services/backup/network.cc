#include "services/backup/network.h"

#include <cstdint>
#include <ctime>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "common/base/text_encoding.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

// Of what "&...;" stands for; nullopt if it is no reference of XML.
std::optional<char32_t> referred(std::string_view name) {
  if (name == "amp") return U'&';
  if (name == "lt") return U'<';
  if (name == "gt") return U'>';
  if (name == "quot") return U'"';
  if (name == "apos") return U'\'';
  if (!name.starts_with('#')) return std::nullopt;
  const bool is_hex = name.starts_with("#x");
  name.remove_prefix(is_hex ? 2 : 1);
  const std::optional<std::uint32_t> code = to_number<std::uint32_t>(name, is_hex ? 16 : 10);
  if (!code || *code > 0x10ffff) return std::nullopt;
  return *code;
}

std::string without_references(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    const std::size_t start = text.find('&');
    plain += text.substr(0, start);
    if (start == std::string_view::npos) break;
    text.remove_prefix(start);
    const std::size_t end = text.find(';');
    const auto code =
        end == std::string_view::npos ? std::nullopt : referred(text.substr(1, end - 1));
    if (code) {
      append_utf8(plain, *code);
      text.remove_prefix(end + 1);
    } else {
      plain += '&';
      text.remove_prefix(1);
    }
  }
  return plain;
}

}  // namespace

Connections::Connections(const std::string& ca_file)
    : internet_({.ca_file = ca_file}), machine_({.uses_proxies = false, .connect_timeout = 1s}) {}

Network Connections::network() {
  return {[this](const curl::Request& request) { return internet_.send(request); },
          [this](const curl::Request& request) { return machine_.send(request); }};
}

void Connections::cancel() {
  internet_.cancel();
  machine_.cancel();
}

std::string encode_segment(std::string_view text) {
  std::string encoded;
  for (const char c : percent_encode(text)) {
    if (c == '/') {
      encoded += "%2F";
    } else {
      encoded += c;
    }
  }
  return encoded;
}

Status check_status(const curl::Response& response, std::string_view text) {
  if (response.status >= 200 && response.status <= 299) return {};
  std::string what = "the server answered " + std::to_string(response.status);
  if (!text.empty()) what.append(": ").append(text);
  return {is_temporary_status(response.status) ? Code::kUnavailable : Code::kFailed,
          std::move(what)};
}

std::vector<std::string> xml_texts(BytesView xml, std::string_view name) {
  const std::string start = "<" + std::string(name) + ">";
  const std::string end = "</" + std::string(name) + ">";
  std::vector<std::string> texts;
  for (std::size_t at = 0; (at = xml.find(start, at)) != BytesView::npos;) {
    at += start.size();
    const std::size_t stop = xml.find(end, at);
    if (stop == BytesView::npos) break;
    texts.push_back(without_references(xml.substr(at, stop - at)));
    at = stop;
  }
  return texts;
}

std::string xml_text(BytesView xml, std::string_view name) {
  const std::vector<std::string> texts = xml_texts(xml, name);
  return texts.empty() ? "" : texts.front();
}

}  // namespace rqlite::backup
