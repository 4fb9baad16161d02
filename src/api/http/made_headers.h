#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/net/message.h"

namespace rqlite::http {

// The header fields of a request that this node makes for a client.
class MadeHeaders final : public net::Headers {
 public:
  // Empty: the client has no Authorization field.
  explicit MadeHeaders(std::string_view authorization) { add("Authorization", authorization); }

  // `name` is a constant. An empty value adds nothing.
  void add(std::string_view name, std::string_view value) {
    if (!value.empty()) fields_.emplace_back(name, value);
  }
  // Adds the fields of the client's request by which OriginPolicy knows the web page behind it.
  void add_page_of(const net::Headers& client) {
    if (client.values("Origin").empty()) return;
    for (const char* name : {"Origin", "Host", "X-Forwarded-Host", "Sec-Fetch-Site"}) {
      for (const std::string_view value : client.values(name)) add(name, value);
    }
  }

  [[nodiscard]] std::vector<std::string_view> values(std::string_view name) const override {
    std::vector<std::string_view> found;
    for (const auto& [key, value] : fields_) {
      if (equal_ignoring_case(key, name)) found.emplace_back(value);
    }
    return found;
  }
  [[nodiscard]] std::shared_ptr<const net::Headers> keep() const override {
    return std::make_shared<MadeHeaders>(*this);
  }

 private:
  std::vector<std::pair<std::string_view, std::string>> fields_;
};

// The Authorization field of a request. With several it has none: a proxy may have checked another
// one.
inline std::string_view authorization_of(const net::Request& request) {
  const std::vector<std::string_view> values = request.headers->values("Authorization");
  return values.size() == 1 ? values.front() : std::string_view();
}

}  // namespace rqlite::http
