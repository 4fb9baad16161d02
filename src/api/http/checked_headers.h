#pragma once

#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "api/auth/identity.h"
#include "common/net/message.h"

namespace rqlite::http {

// The header fields of a request that was allowed, with the identity that they have proved.
// Whatever keeps a request keeps its headers, and so the identity.
class CheckedHeaders final : public net::Headers {
 public:
  // `fields` must outlive *this.
  CheckedHeaders(const net::Headers& fields, std::shared_ptr<const auth::Identity> identity)
      : fields_(fields), identity_(std::move(identity)) {}

  // Null if the request's permissions were not checked.
  static const auth::Identity* identity_of(const net::Request& request) {
    const auto* checked = dynamic_cast<const CheckedHeaders*>(request.headers);
    return checked == nullptr ? nullptr : checked->identity_.get();
  }

  [[nodiscard]] std::vector<std::string_view> values(std::string_view name) const override {
    return fields_.values(name);
  }
  [[nodiscard]] std::shared_ptr<const net::Headers> keep() const override {
    std::shared_ptr<const net::Headers> fields = fields_.keep();
    auto kept = std::make_shared<CheckedHeaders>(*fields, identity_);
    kept->owned_ = std::move(fields);
    return kept;
  }

 private:
  const net::Headers& fields_;
  const std::shared_ptr<const auth::Identity> identity_;
  std::shared_ptr<const net::Headers> owned_;  // `fields_`, in the result of keep()
};

}  // namespace rqlite::http
