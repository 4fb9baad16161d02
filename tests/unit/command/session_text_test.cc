#include <gtest/gtest.h>

#include "storage/command/session.h"

namespace rqlite::command {
namespace {

TEST(SessionTextTest, ASessionSurvivesAsText) {
  for (const Session& session :
       {Session(), Session{INT64_MIN, 3, false}, Session{7, 0, true, "PRAGMA a=1;\nPRAGMA b=2;"}}) {
    EXPECT_EQ(session_in(to_text(session)), session);
  }
  EXPECT_EQ(session_in(""), Session());
}

TEST(SessionTextTest, OtherTextsAreNoSession) {
  for (const char* text : {"SELECT 1", "-- session ", "-- session 1 2", "-- session 1 x on",
                           "-- session 1 2 maybe", "-- session 99999999999999999999 2 on"}) {
    EXPECT_EQ(session_in(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace rqlite::command
