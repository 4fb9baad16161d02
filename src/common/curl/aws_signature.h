#pragma once

#include <string>

#include "common/base/clock.h"
#include "common/curl/client.h"

namespace rqlite::curl {

// A request as it is sent. The path and the query are encoded, and the query is sorted by name.
struct SignedRequest {
  std::string method;
  std::string host;  // with its port, unless that is the default
  std::string path;
  std::string query;
  Headers headers;  // no name occurs twice
};

// Returns the request's headers, with Host and those of AWS Signature Version 4 for S3. The body is
// not signed: TLS protects it.
//
// libcurl can sign, too. But before 8.10 it misorders a header whose name begins with that of
// another, as the two for encryption with a KMS key do, and S3 refuses the signature.
Headers sign_for_s3(SignedRequest request, const AwsLogin& login, WallTime now);

}  // namespace rqlite::curl
