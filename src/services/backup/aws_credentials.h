#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/json/config.h"
#include "services/backup/aws_settings.h"
#include "services/backup/network.h"

namespace rqlite::backup {

// The address of a service of AWS, such as "s3", in this region.
std::string aws_endpoint(std::string_view service, std::string_view region);

struct AwsKeys {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;
  std::optional<WallTime> expires;

  friend bool operator==(const AwsKeys&, const AwsKeys&) = default;
};

// Finds keys for S3 where the AWS tools look for them, in this order:
//
//   1. the environment: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN
//   2. a web identity, as Kubernetes gives it to pods: AWS_WEB_IDENTITY_TOKEN_FILE, AWS_ROLE_ARN
//   3. the shared files ~/.aws/credentials and ~/.aws/config, with the profile AWS_PROFILE
//   4. the container's host: AWS_CONTAINER_CREDENTIALS_FULL_URI or _RELATIVE_URI
//   5. the instance metadata of EC2, unless AWS_EC2_METADATA_DISABLED is true
//
// Keys that expire are renewed some minutes before. Used by one thread; blocks.
class AwsCredentials {
 public:
  struct Dependencies {
    FileSystem& files;
    const Clock& clock;
    Environment environment;
    Network network;
  };
  // `fixed` come from the configuration, and count before everything else if both are set.
  AwsCredentials(AwsKeys fixed, Dependencies dependencies);

  Result<AwsKeys> get();
  // The service has refused the keys: look for new ones next time.
  void forget() { known_.reset(); }

  [[nodiscard]] std::string region() const { return settings_.region(); }

 private:
  [[nodiscard]] std::string variable(const std::string& name) const;
  // Each returns nullopt if its source is not configured.
  using Found = Result<std::optional<AwsKeys>>;
  Result<AwsKeys> find();
  Found from_environment();
  Found from_files();
  Found from_web_identity();
  Found from_container();
  Found from_instance();

  const AwsKeys fixed_;
  const Dependencies deps_;
  const AwsSettings settings_;
  std::optional<AwsKeys> known_;
};

}  // namespace rqlite::backup
