#include "api/auth/credentials.h"

#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

#include "auth/password_hashes.h"

namespace rqlite::auth {
namespace {

using enum Permission;
using Verdict = Credentials::Verdict;

constexpr auto kAllowed = Verdict::kAllowed;
constexpr auto kDenied = Verdict::kDenied;
constexpr auto kNeedsHashing = Verdict::kNeedsHashing;

constexpr const char* kHashOfOther = "$2b$04$CCCCCCCCCCCCCCCCCCCCC.CXzXCp9I0qxB.unboAP5AHj0lQqydAK";

const std::optional<Login> kNone;
std::optional<Login> login(std::string user, std::string password) {
  return Login{std::move(user), std::move(password)};
}

// A file with a clear-text password and a hashed one. Both users may query.
std::vector<UserEntry> clear_and_hashed() {
  return {{"bob", "in clear", {kQuery}}, {"mary", kHashOfSecret, {kQuery}}};
}

TEST(CredentialsTest, NewFileKeepsOnlyTheCredentialsOfUnchangedHashes) {
  const Credentials earlier({{"ann", kHashOfSecret, {kQuery}},
                             {"bob", kHashOfSecret, {kQuery}},
                             {"mary", kHashOfSecret, {kQuery}}});
  for (const char* user : {"ann", "bob", "mary"})
    ASSERT_EQ(earlier.verify(login(user, "secret"), {kQuery}).verdict, kAllowed);
  const Credentials later({{"ann", kHashOfSecret, {kExecute}},
                           {"bob", kHashOfOther, {kQuery}},
                           {"new", kHashOfSecret, {kQuery}}});
  later.inherit_verified(earlier);
  EXPECT_EQ(later.check(login("ann", "secret"), {kExecute}).verdict, kAllowed);
  EXPECT_EQ(later.check(login("ann", "secret"), {kQuery}).verdict, kDenied);
  for (const char* user : {"bob", "mary", "new"})
    EXPECT_EQ(later.check(login(user, "secret"), {kQuery}).verdict, kNeedsHashing) << user;
}

TEST(CredentialsTest, ALoginIsItsNameAndItsPassword) {
  const Credentials credentials({{"bob", "secret", {kQuery}}, {"mary", "other", {kQuery}}});
  EXPECT_EQ(credentials.check(login("bob", "secret"), {kQuery}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("mary", "other"), {kQuery}).verdict, kAllowed);
  for (const char* wrong : {"", "s", "secre", "secret ", "Secret", "secrets", "other", "secretx"}) {
    EXPECT_EQ(credentials.check(login("bob", wrong), {kQuery}).verdict, kDenied) << wrong;
  }
  for (const char* wrong : {"", "Bob", "bo", "bobs", "bob ", "*", "ann"}) {
    EXPECT_EQ(credentials.check(login(wrong, "secret"), {kQuery}).verdict, kDenied) << wrong;
  }
}

TEST(CredentialsTest, APasswordCountsToItsLastByte) {
  const std::string with_zero("a\0b", 3);
  const Credentials credentials({{"bob", with_zero, {kQuery}}, {"mary", "a", {kQuery}}});
  EXPECT_EQ(credentials.check(login("bob", with_zero), {kQuery}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("bob", "a"), {kQuery}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("mary", with_zero), {kQuery}).verdict, kDenied);
}

TEST(CredentialsTest, MissingLoginIsDenied) {
  const Credentials credentials({{"bob", "", Permissions::all()}});
  EXPECT_EQ(credentials.check(kNone, {kQuery}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("", ""), {kQuery}).verdict, kDenied);
  EXPECT_FALSE(credentials.verify(kNone, {kQuery}).is_allowed());
}

TEST(CredentialsTest, AUserNeedsThePermissionOrAll) {
  const Credentials credentials({{"reader", "x", {kQuery, kStatus}},
                                 {"writer", "x", {kExecute}},
                                 {"admin", "x", Permissions::all()},
                                 {"guest", "x", {}}});
  EXPECT_EQ(credentials.check(login("reader", "x"), {kQuery}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("reader", "x"), {kStatus}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("reader", "x"), {kExecute}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("writer", "x"), {kQuery}).verdict, kDenied);
  for (int i = 0; i < kPermissions; i++) {
    const Permissions needed = {static_cast<Permission>(i)};
    EXPECT_EQ(credentials.check(login("admin", "x"), needed).verdict, kAllowed) << i;
    EXPECT_EQ(credentials.check(login("guest", "x"), needed).verdict, kDenied) << i;
  }
}

TEST(CredentialsTest, ARequestMayNeedSeveralPermissions) {
  const Permissions both = {kQuery, kExecute};
  const Credentials credentials({{"reader", "x", {kQuery}},
                                 {"writer", "x", {kExecute}},
                                 {"user", "x", {kQuery, kExecute}},
                                 {"admin", "x", Permissions::all()}});
  EXPECT_EQ(credentials.check(login("reader", "x"), both).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("writer", "x"), both).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("user", "x"), both).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("admin", "x"), both).verdict, kAllowed);
}

TEST(CredentialsTest, RequestWithoutPermissionsIsAllowed) {
  const Credentials credentials({});
  EXPECT_EQ(credentials.check(kNone, {}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("bob", "x"), {}).verdict, kAllowed);
}

TEST(CredentialsTest, AnEmptyFileAllowsNobody) {
  const Credentials credentials({});
  EXPECT_EQ(credentials.check(kNone, {kReady}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("bob", ""), {kReady}).verdict, kDenied);
}

TEST(CredentialsTest, PermissionOfAllUsersNeedsNoValidLogin) {
  const Credentials credentials(
      {{"*", std::nullopt, {kQuery}}, {"bob", "secret", {kExecute}}, {"guest", "x", {}}});
  for (const auto& who : {kNone, login("", ""), login("bob", "wrong"), login("nobody", "x"),
                          login("bob", "secret"), login("guest", "x"), login("*", "")}) {
    EXPECT_EQ(credentials.check(who, {kQuery}).verdict, kAllowed);
    EXPECT_TRUE(credentials.verify(who, {kQuery}).is_allowed());
  }
  EXPECT_EQ(credentials.check(kNone, {kExecute}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("bob", "wrong"), {kExecute}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("bob", "secret"), {kExecute}).verdict, kAllowed);
}

TEST(CredentialsTest, AllPermissionsCanBeGivenToAllUsers) {
  const Credentials credentials({{"*", std::nullopt, Permissions::all()}});
  EXPECT_EQ(credentials.check(kNone, Permissions::all()).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("bob", "wrong"), {kRemove}).verdict, kAllowed);
}

TEST(CredentialsTest, PermissionsOfAllUsersAddToThoseOfUser) {
  const Credentials credentials({{"*", std::nullopt, {kQuery}}, {"bob", "secret", {kExecute}}});
  EXPECT_EQ(credentials.check(login("bob", "secret"), {kQuery, kExecute}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("bob", "wrong"), {kQuery, kExecute}).verdict, kDenied);
  EXPECT_EQ(credentials.check(kNone, {kQuery, kExecute}).verdict, kDenied);
}

TEST(CredentialsTest, UserWithoutPasswordCannotLogIn) {
  const Credentials credentials({{"bob", std::nullopt, Permissions::all()}});
  EXPECT_EQ(credentials.check(login("bob", ""), {kQuery}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("bob", "x"), {kQuery}).verdict, kDenied);
}

TEST(CredentialsTest, AnEmptyPasswordIsAPassword) {
  const Credentials credentials({{"bob", "", {kQuery}}});
  EXPECT_EQ(credentials.check(login("bob", ""), {kQuery}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("bob", "x"), {kQuery}).verdict, kDenied);
}

TEST(CredentialsTest, LastEntryOfDuplicateNameCounts) {
  const Credentials credentials({{"bob", "old", {kExecute}},
                                 {"*", std::nullopt, {kStatus}},
                                 {"bob", "new", {kQuery}},
                                 {"*", std::nullopt, {kReady}}});
  EXPECT_EQ(credentials.check(login("bob", "old"), {kExecute}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("bob", "new"), {kExecute}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("bob", "new"), {kQuery}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(kNone, {kStatus}).verdict, kDenied);
  EXPECT_EQ(credentials.check(kNone, {kReady}).verdict, kAllowed);
}

TEST(CredentialsTest, ReplacedHashIsNotChecked) {
  const Credentials credentials({{"bob", kHashOfSecret, {kQuery}}, {"bob", "new", {kQuery}}});
  EXPECT_EQ(credentials.check(login("bob", "secret"), {kQuery}).verdict, kDenied);
}

TEST(CredentialsTest, VerifyAgreesWithCheckWhereNothingIsHashed) {
  const Credentials credentials({{"bob", "secret", {kQuery}}});
  EXPECT_TRUE(credentials.verify(login("bob", "secret"), {kQuery}).is_allowed());
  EXPECT_FALSE(credentials.verify(login("bob", "secret"), {kExecute}).is_allowed());
  EXPECT_FALSE(credentials.verify(login("bob", "wrong"), {kQuery}).is_allowed());
  EXPECT_FALSE(credentials.verify(login("ann", "secret"), {kQuery}).is_allowed());
}

// Hashes.

TEST(CredentialsTest, AHashedPasswordIsVerifiedOnce) {
  const Credentials credentials(clear_and_hashed());
  const auto mary = login("mary", "secret");
  EXPECT_EQ(credentials.check(mary, {kQuery}).verdict, kNeedsHashing);
  EXPECT_EQ(credentials.check(mary, {kQuery}).verdict, kNeedsHashing);
  EXPECT_TRUE(credentials.verify(mary, {kQuery}).is_allowed());
  EXPECT_EQ(credentials.check(mary, {kQuery}).verdict, kAllowed);
  EXPECT_TRUE(credentials.verify(mary, {kQuery}).is_allowed());
}

TEST(CredentialsTest, AWrongPasswordIsVerifiedOnceToo) {
  const Credentials credentials(clear_and_hashed());
  const auto mary = login("mary", "wrong");
  EXPECT_EQ(credentials.check(mary, {kQuery}).verdict, kNeedsHashing);
  EXPECT_FALSE(credentials.verify(mary, {kQuery}).is_allowed());
  EXPECT_EQ(credentials.check(mary, {kQuery}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("mary", "wrong too"), {kQuery}).verdict, kNeedsHashing);
}

TEST(CredentialsTest, KnownPasswordDoesNotGrantPermissions) {
  const Credentials credentials(clear_and_hashed());
  const auto mary = login("mary", "secret");
  EXPECT_FALSE(credentials.verify(mary, {kExecute}).is_allowed());
  EXPECT_EQ(credentials.check(mary, {kExecute}).verdict, kDenied);
  EXPECT_EQ(credentials.check(mary, {kQuery}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(mary, {kQuery, kExecute}).verdict, kDenied);
}

TEST(CredentialsTest, AHashIsNoPassword) {
  const Credentials credentials(clear_and_hashed());
  EXPECT_FALSE(credentials.verify(login("mary", kHashOfSecret), {kQuery}).is_allowed());
}

TEST(CredentialsTest, APasswordThatIsKnownIsItsOwnUsersOnly) {
  const Credentials credentials(
      {{"mary", kHashOfSecret, {kQuery}}, {"ann", kHashOfOther, {kQuery}}});
  EXPECT_TRUE(credentials.verify(login("mary", "secret"), {kQuery}).is_allowed());
  EXPECT_EQ(credentials.check(login("ann", "secret"), {kQuery}).verdict, kNeedsHashing);
  EXPECT_FALSE(credentials.verify(login("ann", "secret"), {kQuery}).is_allowed());
  EXPECT_TRUE(credentials.verify(login("ann", "other"), {kQuery}).is_allowed());
  EXPECT_EQ(credentials.check(login("mary", "secret"), {kQuery}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("ann", "other"), {kQuery}).verdict, kAllowed);
}

TEST(CredentialsTest, UnknownUserTakesSameTimeAsKnownOne) {
  std::vector<UserEntry> entries = clear_and_hashed();
  entries.push_back({"mute", std::nullopt, {kQuery}});
  const Credentials credentials(entries);
  for (const char* user : {"nobody", "mute", "bob", "mary", "*"}) {
    const auto wrong = login(user, "wrong");
    EXPECT_EQ(credentials.check(wrong, {kQuery}).verdict, kNeedsHashing) << user;
    EXPECT_FALSE(credentials.verify(wrong, {kQuery}).is_allowed()) << user;
    EXPECT_EQ(credentials.check(wrong, {kQuery}).verdict, kDenied) << user;
  }
  // Users without the permission, and unknown users, are not refused any faster.
  EXPECT_EQ(credentials.check(login("mary", "wrong one"), {kExecute}).verdict, kNeedsHashing);
  EXPECT_EQ(credentials.check(login("nobody", "wrong one"), {kExecute}).verdict, kNeedsHashing);
}

TEST(CredentialsTest, APasswordInClearNeedsNoHashingBesideHashes) {
  const Credentials credentials(clear_and_hashed());
  EXPECT_EQ(credentials.check(login("bob", "in clear"), {kQuery}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("bob", "in clear"), {kExecute}).verdict, kDenied);
}

TEST(CredentialsTest, MissingLoginIsNotHashed) {
  const Credentials credentials(clear_and_hashed());
  EXPECT_EQ(credentials.check(kNone, {kQuery}).verdict, kDenied);
  EXPECT_EQ(credentials.check(login("", "secret"), {kQuery}).verdict, kDenied);
}

TEST(CredentialsTest, PermissionOfAllUsersNeedsNoHashing) {
  const Credentials credentials({{"*", std::nullopt, {kReady}}, {"mary", kHashOfSecret, {}}});
  EXPECT_EQ(credentials.check(login("mary", "wrong"), {kReady}).verdict, kAllowed);
  EXPECT_EQ(credentials.check(login("mary", "wrong"), {kQuery}).verdict, kNeedsHashing);
}

TEST(CredentialsTest, ManyWrongLoginsDoNotEvictValidOne) {
  const Credentials credentials(clear_and_hashed());
  EXPECT_TRUE(credentials.verify(login("mary", "secret"), {kQuery}).is_allowed());
  for (std::size_t i = 0; i < 2 * Credentials::kRejectedMax; i++) {
    const auto wrong = login("mary", "wrong " + std::to_string(i));
    EXPECT_FALSE(credentials.verify(wrong, {kQuery}).is_allowed());
    EXPECT_EQ(credentials.check(wrong, {kQuery}).verdict, kDenied);
  }
  EXPECT_EQ(credentials.check(login("mary", "secret"), {kQuery}).verdict, kAllowed);
}

TEST(CredentialsTest, WrongLoginsThatAreRememberedAreBounded) {
  const Credentials credentials(clear_and_hashed());
  const std::size_t logins = 3 * Credentials::kRejectedMax;
  auto wrong = [](std::size_t i) { return login("user " + std::to_string(i), "wrong"); };
  for (std::size_t i = 0; i < logins; i++)
    EXPECT_FALSE(credentials.verify(wrong(i), {kQuery}).is_allowed());
  std::size_t remembered = 0;
  for (std::size_t i = 0; i < logins; i++) {
    if (credentials.check(wrong(i), {kQuery}).verdict == kDenied) remembered++;
  }
  EXPECT_GT(remembered, 0u);
  EXPECT_LE(remembered, Credentials::kRejectedMax);
}

TEST(CredentialsTest, NewFileForgetsVerifiedLogins) {
  auto credentials = std::make_unique<const Credentials>(clear_and_hashed());
  EXPECT_TRUE(credentials->verify(login("mary", "secret"), {kQuery}).is_allowed());
  EXPECT_FALSE(credentials->verify(login("mary", "other"), {kQuery}).is_allowed());

  credentials =
      std::make_unique<const Credentials>(std::vector<UserEntry>{{"mary", kHashOfOther, {kQuery}}});
  EXPECT_EQ(credentials->check(login("mary", "secret"), {kQuery}).verdict, kNeedsHashing);
  EXPECT_EQ(credentials->check(login("mary", "other"), {kQuery}).verdict, kNeedsHashing);
  EXPECT_FALSE(credentials->verify(login("mary", "secret"), {kQuery}).is_allowed());
  EXPECT_TRUE(credentials->verify(login("mary", "other"), {kQuery}).is_allowed());
}

TEST(CredentialsTest, ManyThreadsMayAskAtOnce) {
  const Credentials credentials(clear_and_hashed());
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; t++) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < 50; i++) {
        const auto wrong = login("mary", std::to_string(t) + " " + std::to_string(i % 10));
        EXPECT_NE(credentials.check(wrong, {kQuery}).verdict, kAllowed);
        EXPECT_FALSE(credentials.verify(wrong, {kQuery}).is_allowed());
        EXPECT_NE(credentials.check(login("mary", "secret"), {kQuery}).verdict, kDenied);
        EXPECT_TRUE(credentials.verify(login("mary", "secret"), {kQuery}).is_allowed());
        EXPECT_EQ(credentials.check(login("bob", "in clear"), {kQuery}).verdict, kAllowed);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace
}  // namespace rqlite::auth
