#include "common/age/stream.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/age/keys.h"

namespace rqlite::age {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr std::size_t kSealed = kChunkBytes + 16;
constexpr std::size_t kFirstChunk = 168 + 16;  // after a header with one recipient, and the salt

Identity identity(char seed) { return *Identity::from_key(Bytes(32, seed)); }

Bytes data_of(std::size_t size) {
  Bytes data(size, '\0');
  for (std::size_t i = 0; i < size; i++) data[i] = static_cast<char>(i % 251);
  return data;
}

Bytes encrypted(BytesView plain,
                const std::vector<Recipient>& recipients = {identity('a').recipient},
                std::size_t piece = 50000) {
  Bytes file;
  Result<Encryptor> encryptor = Encryptor::begin(recipients, file);
  for (std::size_t at = 0; at < plain.size(); at += piece) {
    EXPECT_TRUE(encryptor->add(plain.substr(at, piece), file).ok());
  }
  EXPECT_TRUE(encryptor->finish(file).ok());
  return file;
}

Result<Bytes> decrypted(BytesView file, std::vector<Identity> identities = {identity('a')},
                        std::size_t piece = 50000) {
  Bytes plain;
  Decryptor decryptor(std::move(identities), [&](BytesView chunk) {
    plain += chunk;
    return Status();
  });
  for (std::size_t at = 0; at < file.size(); at += piece) {
    RETURN_IF_ERROR(decryptor.add(file.substr(at, piece)));
  }
  RETURN_IF_ERROR(decryptor.finish());
  return plain;
}

std::string error_of(BytesView file) { return decrypted(file).status().text(); }

TEST(StreamTest, SizesAroundChunksSurviveInPiecesOfAnySize) {
  for (const std::size_t size : {std::size_t{0}, std::size_t{1}, kChunkBytes - 1, kChunkBytes,
                                 kChunkBytes + 1, 2 * kChunkBytes, 2 * kChunkBytes + 1}) {
    const Bytes plain = data_of(size);
    const std::size_t chunks = size == 0 ? 1 : (size + kChunkBytes - 1) / kChunkBytes;
    for (const std::size_t piece : {std::size_t{7}, kChunkBytes, kSealed, 3 * kSealed}) {
      const Bytes file = encrypted(plain, {identity('a').recipient}, piece);
      EXPECT_EQ(file.size(), kFirstChunk + size + 16 * chunks);
      EXPECT_TRUE(*decrypted(file, {identity('a')}, piece) == plain) << size << " " << piece;
    }
  }
}

TEST(StreamTest, EachFileHasItsOwnKey) {
  EXPECT_NE(encrypted("same").substr(kFirstChunk), encrypted("same").substr(kFirstChunk));
}

TEST(StreamTest, EachRecipientDecryptsAndNobodyElse) {
  const Bytes file = encrypted("text", {identity('a').recipient, identity('b').recipient});
  EXPECT_EQ(*decrypted(file, {identity('a')}), "text");
  EXPECT_EQ(*decrypted(file, {identity('c'), identity('b')}), "text");
  EXPECT_EQ(decrypted(file, {identity('c')}).status(),
            invalid("wrong key: the file is not encrypted to " + identity('c').recipient.text()));
}

TEST(StreamTest, FileThatIsCutAnywhereIsTruncated) {
  const Bytes file = encrypted("some text");
  for (std::size_t size = 0; size < file.size(); size++) {
    EXPECT_THAT(error_of(file.substr(0, size)), StartsWith("the encrypted file is truncated"))
        << size;
  }
}

TEST(StreamTest, FileThatIsCutAtTheEndOfAChunkIsTruncated) {
  const Bytes file = encrypted(data_of(3 * kChunkBytes));
  for (std::size_t chunks = 0; chunks < 3; chunks++) {
    EXPECT_EQ(error_of(file.substr(0, kFirstChunk + chunks * kSealed)),
              "the encrypted file is truncated");
  }
}

TEST(StreamTest, EachAlteredByteIsNoticed) {
  const Bytes file = encrypted("some text");
  for (std::size_t at = 0; at < file.size(); at++) {
    Bytes altered = file;
    altered[at] ^= 1;
    EXPECT_EQ(decrypted(altered).status().code(), Code::kInvalid) << at;
  }
}

TEST(StreamTest, ChunksCannotBeRemovedOrAdded) {
  const Bytes file = encrypted(data_of(3 * kChunkBytes));
  EXPECT_EQ(error_of(Bytes(file).erase(kFirstChunk, kSealed)),
            "the encrypted file is altered: chunk 1 is not authentic");
  EXPECT_EQ(error_of(file + "\n"), "the encrypted file has data after its end");
}

TEST(StreamTest, AddedRecipientBreaksTheMac) {
  EXPECT_THAT(error_of(encrypted("text").insert(22, "-> other\n\n")),
              HasSubstr("MAC does not match"));
}

TEST(StreamTest, UnsupportedFilesAreNamed) {
  EXPECT_THAT(error_of("-----BEGIN AGE ENCRYPTED FILE-----\n"), HasSubstr("ASCII-armored"));
  EXPECT_THAT(error_of("age-encryption.org/v1\n-> scrypt AA 18\nAA\n--- AA\n"),
              HasSubstr("passphrase"));
  EXPECT_THAT(error_of("age-encryption.org/v2\n"), HasSubstr("version 1"));
  EXPECT_THAT(error_of("age-encryption.org/v1\r\n"), HasSubstr("CRLF"));
  EXPECT_THAT(error_of("age-encryption.org/v1\n" + Bytes(kHeaderBytesMax, 'A')),
              HasSubstr("larger than 1 MiB"));
}

TEST(StreamTest, ErrorOfTheTakerEndsTheCall) {
  const Status full(Code::kDiskFull, "full");
  Decryptor decryptor({identity('a')}, [&](BytesView) { return Status(full); });
  EXPECT_EQ(decryptor.add(encrypted(data_of(kChunkBytes + 1))), full);
}

}  // namespace
}  // namespace rqlite::age
