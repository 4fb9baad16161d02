#include "common/base/gzip.h"

#include <gtest/gtest.h>

#include <string>

#include "common/base/result.h"

namespace rqlite {
namespace {

Bytes pack(BytesView plain) {
  Gzip gzip;
  Bytes packed;
  gzip.add(plain, packed);
  gzip.finish(packed);
  return packed;
}

// Passes `packed` on in pieces of `step` bytes.
Result<Bytes> unpack(BytesView packed, std::size_t step = 7) {
  Bytes plain;
  Gunzip gunzip([&](BytesView piece) {
    plain += piece;
    return Status();
  });
  for (std::size_t at = 0; at < packed.size(); at += step) {
    if (Status status = gunzip.add(packed.substr(at, step)); !status.ok()) return status;
  }
  if (Status status = gunzip.finish(); !status.ok()) return status;
  return plain;
}

TEST(GzipTest, RoundTripIsUnchanged) {
  Bytes text;
  for (int i = 0; i < 50'000; i++) text += std::to_string(i * 7919);
  EXPECT_EQ(*unpack(pack(text)), text);
  EXPECT_EQ(*unpack(pack(text), 1 << 20), text);
  EXPECT_EQ(*unpack(pack("")), "");
}

TEST(GzipTest, SeveralPartsAreOneText) {
  EXPECT_EQ(*unpack(pack("one ") + pack("two")), "one two");
}

TEST(GzipTest, TruncatedOrDamagedDataIsRefused) {
  Bytes packed = pack("some text that is long enough");
  EXPECT_EQ(unpack(packed.substr(0, packed.size() - 1)).error().text(), "unexpected EOF");
  EXPECT_EQ(unpack("").error().text(), "unexpected EOF");
  EXPECT_EQ(unpack(packed + "x").error().text(), "unexpected EOF");
  packed[packed.size() - 6] ^= 1;  // its checksum
  EXPECT_EQ(unpack(packed).error().text(), "damaged gzip data: incorrect data check");
}

TEST(GzipTest, AFailureOfTheReceiverEndsIt) {
  Gunzip gunzip([](BytesView) { return Status(Code::kDiskFull, "full"); });
  EXPECT_EQ(gunzip.add(pack("text")), Status(Code::kDiskFull, "full"));
}

}  // namespace
}  // namespace rqlite
