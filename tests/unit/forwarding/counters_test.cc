#include "cluster/forwarding/counters.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace rqlite::forwarding {
namespace {

TEST(RequestKindTest, TheBeginningOfThePathTellsTheKind) {
  using enum RequestKind;
  const std::pair<std::string, RequestKind> kinds[] = {
      {"/db/execute", kExecute},
      {"/db/execute/", kExecute},
      {"/db/query", kQuery},
      {"/db/request", kRequest},
      {"/db/backup", kBackup},
      {"/db/load", kLoad},
      {"/remove", kRemoveNode},
      {"/leader", kStepdown},
      {"", kOther},
      {"/", kOther},
      {"/db", kOther},
      {"/db/exec", kOther},
      {"/status", kOther},
      {"db/execute", kOther},
  };
  for (const auto& [path, kind] : kinds) EXPECT_EQ(kind_of(path), kind) << path;
}

TEST(CountByKindTest, TheSumIsThatOfAllKinds) {
  CountByKind counts;
  counts[RequestKind::kExecute] += 2;
  counts[RequestKind::kOther]++;
  EXPECT_EQ(counts.sum(), 3u);
}

}  // namespace
}  // namespace rqlite::forwarding
