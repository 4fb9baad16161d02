#pragma once

#include <optional>
#include <string_view>

#include "api/hrana/request.h"

namespace rqlite::hrana {

// A path of libSQL's clients. Their users can only configure a URL, so the settings of a stream
// are segments before the route: /no-fk/level-none/v2/pipeline.
struct Endpoint {
  enum class ForeignKeys {
    kDefault,
    kOff,         // no-fk: each request begins with foreign keys off
    kRedirected,  // fk-off: each stream does, after this server's answer to a PRAGMA
  };
  // The segment for kRedirected.
  static constexpr std::string_view kRedirect = "/fk-off";

  std::string_view route;  // "/v2/pipeline", or "/"
  ForeignKeys foreign_keys = ForeignKeys::kDefault;
  std::string_view level = {};  // of reads, as in the parameter `level`; empty: the default

  // The form of the bodies that are posted there; nullopt if it takes none.
  [[nodiscard]] std::optional<Form> form() const;
};

// Nullopt if `path` is not for libSQL's clients. The result refers to `path`.
std::optional<Endpoint> endpoint_at(std::string_view path);

}  // namespace rqlite::hrana
