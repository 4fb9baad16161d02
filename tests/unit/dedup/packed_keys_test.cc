#include "storage/dedup/packed_keys.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "storage/dedup/client_sessions.h"

namespace rqlite::dedup {
namespace {

class PackedKeysTest : public ::testing::Test {
 protected:
  void add(const std::string& key, std::size_t result_bytes) {
    command::RequestResult result;
    result.statements.emplace_back().last_insert_id = 7;
    result.session = std::string(result_bytes, 'x');
    old_.add(key, {}, result, raft::Index(9000));
    old_.commit();
  }
  command::RequestResult restored(const std::string& key) {
    return restored_.keys().find(key, {}).value();
  }

  RequestKeys old_;
  ClientSessions restored_;
};

TEST_F(PackedKeysTest, KeyKeepsItsResultAndGetsAnIndexOfTheNewLog) {
  add("k", 0);
  ASSERT_TRUE(restored_.replace_keys(pack_keys(old_.records()), raft::Index(3)));
  EXPECT_EQ(restored("k").statements.at(0).last_insert_id, 7);
  EXPECT_EQ(restored("k").index, 3U);
}

TEST_F(PackedKeysTest, OnlyOldAndLargeResultsAreLeftOut) {
  add("old and small", 10);
  add("old and large", 1000);
  add("new and large", 1000);
  ASSERT_TRUE(restored_.replace_keys(pack_keys(old_.records(), 1500), {}));
  EXPECT_TRUE(restored("old and small").ok());
  EXPECT_TRUE(restored("old and large").has_lost_results());
  EXPECT_TRUE(restored("new and large").ok());
}

TEST_F(PackedKeysTest, KeysOfABackupHaveNoRows) {
  add("counts", 0);
  add("session", 10);
  command::RequestResult returning;
  auto& rows = returning.statements.emplace_back().rows = std::make_unique<command::Rows>();
  rows->columns = rows->types = {"text"};
  rows->count = 1;
  ASSERT_TRUE(rows->add({.type = sqlite::ValueType::kText, .bytes = "erased"}));
  old_.add("rows", {}, returning, raft::Index(9001));
  old_.commit();
  EXPECT_TRUE(pack_keys(old_.records()).contains("erased"));
  const Bytes packed = pack_keys(without_rows(old_.records()));
  EXPECT_FALSE(packed.contains("erased"));
  ASSERT_TRUE(restored_.replace_keys(packed, {}));
  EXPECT_EQ(restored("counts").statements.at(0).last_insert_id, 7);
  EXPECT_TRUE(restored("session").has_lost_results());
  EXPECT_TRUE(restored("rows").has_lost_results());
}

TEST_F(PackedKeysTest, TruncatedKeysAreRefused) {
  add("k", 0);
  const Bytes packed = pack_keys(old_.records());
  for (std::size_t size = 1; size < packed.size(); size++)
    EXPECT_FALSE(unpack_keys(packed.substr(0, size))) << size;
}

}  // namespace
}  // namespace rqlite::dedup
