#include "services/backup/packing.h"

#include <gtest/gtest.h>

namespace rqlite::backup {
namespace {

age::Identity packing_key() { return *age::Identity::from_key(Bytes(32, 'a')); }

Bytes packed(BytesView database, bool compress, bool encrypt) {
  Bytes backup;
  Packer packer(compress, backup);
  EXPECT_TRUE(packer.begin(std::vector(encrypt ? 1 : 0, packing_key().recipient)).ok());
  EXPECT_TRUE(packer.add(database).ok());
  const Result<std::string> checksum = packer.finish();
  Sha256 expected;
  expected.add(backup);
  EXPECT_EQ(*checksum, encrypt ? expected.finish() : "");
  return backup;
}

// The database, or the error. The backup arrives byte by byte.
std::string unpacked(BytesView backup, const GetIdentities& identities) {
  Bytes database;
  Unpacker unpacker(identities, [&](BytesView piece) {
    database += piece;
    return Status();
  });
  for (const char c : backup) {
    if (const Status status = unpacker.add({&c, 1}); !status.ok()) return status.text();
  }
  const Status status = unpacker.finish();
  return status.ok() ? database : status.text();
}

TEST(PackingTest, EachKindOfBackupIsRecognized) {
  for (const Bytes& database : {Bytes(), Bytes("x"), Bytes(70000, 'x')}) {
    for (const bool compress : {false, true}) {
      EXPECT_EQ(unpacked(packed(database, compress, false), no_identity), database);
      EXPECT_EQ(
          unpacked(packed(database, compress, true), [] { return std::vector{packing_key()}; }),
          database);
    }
  }
}

TEST(PackingTest, CompressesBeforeItEncrypts) {
  EXPECT_LT(packed(Bytes(70000, 'x'), true, true).size(), 1000u);
}

TEST(PackingTest, EncryptedBackupNeedsAKey) {
  EXPECT_EQ(unpacked(packed("content", true, true), no_identity), no_identity().text());
}

}  // namespace
}  // namespace rqlite::backup
