#include "api/hrana/endpoint.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::hrana {
namespace {

std::string parts_of(std::string_view path) {
  const std::optional<Endpoint> endpoint = endpoint_at(path);
  if (!endpoint) return "none";
  const bool is_off = endpoint->foreign_keys != Endpoint::ForeignKeys::kDefault;
  return std::string(endpoint->route) + " " + std::string(endpoint->level) + (is_off ? " off" : "");
}

TEST(EndpointTest, SettingsPrecedeTheRoute) {
  EXPECT_EQ(parts_of("/v2/pipeline"), "/v2/pipeline ");
  EXPECT_EQ(parts_of("/no-fk/level-none//v3/cursor"), "/v3/cursor none off");
  EXPECT_EQ(parts_of("/level-strong"), "/ strong");
  EXPECT_EQ(parts_of("/no-fk/"), "/  off");
}

TEST(EndpointTest, OtherPathsAreNotForLibsql) {
  for (const char* path : {"", "/db/query", "/no-fk/db/execute", "/level-any/v2/pipeline",
                           "/no-fks/", "//v2/pipeline", "/v2/pipeline/no-fk"}) {
    EXPECT_EQ(parts_of(path), "none") << path;
  }
}

}  // namespace
}  // namespace rqlite::hrana
