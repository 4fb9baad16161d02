#include "common/curl/aws_signature.h"

#include <gtest/gtest.h>

#include <chrono>

namespace rqlite::curl {
namespace {

// botocore has computed the signature.
TEST(AwsSignatureTest, SortsHeadersByNameAndAgreesWithBotocore) {
  const Headers headers = sign_for_s3({"POST",
                                       "b.example.com:9000",
                                       "/a%20b/db.gz",
                                       "uploads=",
                                       {{"x-amz-server-side-encryption-aws-kms-key-id", "my  key"},
                                        {"x-amz-server-side-encryption", "aws:kms"}}},
                                      {"id", "secret", "token", "eu-west-1"},
                                      WallTime(std::chrono::seconds(1'800'000'000)));
  EXPECT_EQ(headers.back().first, "Authorization");
  EXPECT_EQ(headers.back().second,
            "AWS4-HMAC-SHA256 Credential=id/20270115/eu-west-1/s3/aws4_request, SignedHeaders=host;"
            "x-amz-content-sha256;x-amz-date;x-amz-security-token;x-amz-server-side-encryption;"
            "x-amz-server-side-encryption-aws-kms-key-id, "
            "Signature=d2078b165aa75487e7a4f80e7fd534abd1b62c78416c34de80aeedff7418ac12");
}

}  // namespace
}  // namespace rqlite::curl
