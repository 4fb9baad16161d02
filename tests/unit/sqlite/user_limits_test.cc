#include "storage/sqlite/rights/user_limits.h"

#include <gtest/gtest.h>

namespace rqlite::sqlite {
namespace {

TEST(UserLimitsTest, AllowsOnlyTheGrantedRightsOfATableInAnyCase) {
  const Bytes encoded = UserLimits::encode({{"Orders", {Right::kRead, Right::kDelete}}});
  const UserLimits limits(encoded);
  EXPECT_TRUE(limits.allows(Right::kRead, "orders"));
  EXPECT_TRUE(limits.allows(Right::kDelete, "ORDERS"));
  EXPECT_FALSE(limits.allows(Right::kInsert, "orders"));
  EXPECT_FALSE(limits.allows(Right::kRead, "order"));
}

TEST(UserLimitsTest, RightsOfAllTablesAddToThoseOfEach) {
  const Bytes encoded = UserLimits::encode({{"*", {Right::kRead}}, {"t", {Right::kInsert}}});
  const UserLimits limits(encoded);
  EXPECT_TRUE(limits.allows(Right::kRead, "t"));
  EXPECT_TRUE(limits.allows(Right::kInsert, "t"));
  EXPECT_FALSE(limits.allows(Right::kInsert, "u"));
  EXPECT_FALSE(limits.allows_by_name(Right::kRead, "t"));
}

TEST(UserLimitsTest, ZeroRowsDifferFromNoLimit) {
  EXPECT_EQ(UserLimits(UserLimits::encode({})).max_rows(), std::nullopt);
  EXPECT_EQ(UserLimits(UserLimits::encode({}, 0)).max_rows(), 0u);
  EXPECT_EQ(UserLimits(UserLimits::encode({}, UINT64_MAX - 1)).max_rows(), UINT64_MAX - 1);
}

// An empty encoding would mean a user without limits.
TEST(UserLimitsTest, EncodingOfNoRightsIsNotEmpty) { EXPECT_NE(UserLimits::encode({}), ""); }

TEST(UserLimitsTest, EncodingIsStable) {
  EXPECT_EQ(UserLimits::encode({{"t", {Right::kRead, Right::kUpdate}}}, 100),
            "\x08\x65\x12\x05\x0a\x01t\x10\x05");
}

TEST(UserLimitsTest, MalformedBytesAllowNothing) {
  const Bytes whole = UserLimits::encode({{"t", {Right::kRead}}}, 5);
  Bytes unknown_right = whole;
  unknown_right.back() = 0x11;
  for (const Bytes& encoded :
       {whole.substr(0, whole.size() - 1), whole.substr(2), whole + "\x18\x01", unknown_right}) {
    EXPECT_FALSE(UserLimits(encoded).is_well_formed());
    EXPECT_FALSE(UserLimits(encoded).allows(Right::kRead, "t"));
  }
  EXPECT_EQ(UserLimits("\x08").max_rows(), 0u);
}

}  // namespace
}  // namespace rqlite::sqlite
