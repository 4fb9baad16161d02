#include "services/backup/aws_credentials.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "backup/fake_server.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"
#include "fakes/sim_file_system.h"
#include "services/backup/object_names.h"
#include "services/backup/retries.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr const char* kTemporary =
    R"({"Code":"Success","AccessKeyId":"T","SecretAccessKey":"S","Token":"K",)"
    R"("Expiration":"2026-07-05T13:00:00Z"})";

class AwsCredentialsTest : public ::testing::Test {
 protected:
  AwsCredentialsTest() {
    EXPECT_TRUE(files_.make_directories("/me/.aws").ok());
    clock_.set_wall(*parse_time("2026-07-05T12:00:00Z"));
  }

  void write(const std::string& path, BytesView text) {
    EXPECT_TRUE(files_.replace_file(path, text).ok());
  }
  AwsCredentials credentials(AwsKeys fixed = {}) {
    return AwsCredentials(std::move(fixed), {files_,
                                             clock_,
                                             [this](const std::string& name) {
                                               const auto found = variables_.find(name);
                                               return found == variables_.end()
                                                          ? std::nullopt
                                                          : std::optional(found->second);
                                             },
                                             {internet_.send(), machine_.send()}});
  }
  std::string key() {
    const Result<AwsKeys> keys = credentials().get();
    return keys.ok() ? keys->access_key_id : keys.error().text();
  }

  SimFileSystem files_;
  FakeClock clock_;
  std::map<std::string, std::string> variables_{{"HOME", "/me"},
                                                {"AWS_EC2_METADATA_DISABLED", "true"}};
  Result<curl::Response> reply_ = FakeServer::response(200, kTemporary);
  FakeServer internet_{[this](const FakeServer::Seen&) { return reply_; }};
  FakeServer machine_{[this](const FakeServer::Seen& seen) -> Result<curl::Response> {
    const std::string& url = seen.request.url;
    if (url.ends_with("/latest/api/token")) return FakeServer::response(200, "token");
    if (url.ends_with("/security-credentials/")) return FakeServer::response(200, "my-role\n");
    return reply_;
  }};
};

TEST_F(AwsCredentialsTest, ConfiguredCredentialsComeFirst) {
  variables_["AWS_ACCESS_KEY_ID"] = "E";
  variables_["AWS_SECRET_ACCESS_KEY"] = "s";
  EXPECT_EQ(credentials({"F", "s", "", {}}).get()->access_key_id, "F");
  EXPECT_EQ(credentials({"F", "", "", {}}).get()->access_key_id, "E");
}

TEST_F(AwsCredentialsTest, TheSourcesHaveAnOrder) {
  EXPECT_THAT(key(), HasSubstr("there are no credentials"));
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:1/container";
  EXPECT_EQ(key(), "T");
  write("/me/.aws/config", "[default]\naws_access_key_id=C\naws_secret_access_key=s\n");
  EXPECT_EQ(key(), "C");
  write("/me/.aws/credentials",
        "# mine\n[other]\naws_access_key_id = O\naws_secret_access_key = s\n"
        "[default]\r\nAWS_Access_Key_Id = D\r\naws_secret_access_key = s=s\r\n");
  EXPECT_EQ(key(), "D");
  variables_["AWS_PROFILE"] = "other";
  EXPECT_EQ(key(), "O");
  variables_["AWS_PROFILE"] = "none";
  EXPECT_THAT(key(), HasSubstr("the profile \"none\" has no access key"));
  variables_["AWS_ACCESS_KEY_ID"] = "E";
  variables_["AWS_SECRET_ACCESS_KEY"] = "s";
  EXPECT_EQ(key(), "E");
}

TEST_F(AwsCredentialsTest, AWebIdentityIsExchanged) {
  write("/token", "to/ken\n");
  variables_["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
  variables_["AWS_ROLE_ARN"] = "arn:aws:iam::1:role/r";
  variables_["AWS_ENDPOINT_URL_STS"] = "http://127.0.0.1:1";
  reply_ = FakeServer::response(
      200,
      "<R><Credentials><AccessKeyId>W</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
      "<SessionToken>t</SessionToken><Expiration>2026-07-05T13:00:00Z</Expiration></Credentials>"
      "</R>");
  EXPECT_EQ(*credentials().get(), (AwsKeys{"W", "s", "t", parse_time("2026-07-05T13:00:00Z")}));
  EXPECT_THAT(internet_.lines(),
              ElementsAre("POST http://127.0.0.1:1/ Action=AssumeRoleWithWebIdentity"
                          "&Version=2011-06-15&RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole/r"
                          "&RoleSessionName=rqlite&WebIdentityToken=to/ken"));

  write("/me/.aws/credentials", "[default]\naws_access_key_id=D\naws_secret_access_key=s\n");
  EXPECT_EQ(key(), "W") << "the identity of a pod counts before the files of its image";
}

TEST(AwsEndpointTest, ChinaHasItsOwnDomain) {
  EXPECT_EQ(aws_endpoint("sts", "eu-west-1"), "https://sts.eu-west-1.amazonaws.com");
  EXPECT_EQ(aws_endpoint("sts", "cn-north-1"), "https://sts.cn-north-1.amazonaws.com.cn");
}

TEST_F(AwsCredentialsTest, ContainerEndpointGetsItsToken) {
  write("/token", "secret\n");
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:1/v1";
  variables_["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = "/token";
  EXPECT_EQ(key(), "T");
  EXPECT_EQ(header_of(machine_.seen().front().request, "Authorization"), "secret");
  EXPECT_THAT(internet_.lines(), IsEmpty()) << "a proxy would see the keys";
}

TEST_F(AwsCredentialsTest, InstanceMetadataIsReadWithSession) {
  variables_["AWS_EC2_METADATA_DISABLED"] = "false";
  variables_["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = "http://127.0.0.1:1/";
  EXPECT_EQ(key(), "T");
  EXPECT_EQ(header_of(machine_.seen().back().request, "X-aws-ec2-metadata-token"), "token");
  EXPECT_THAT(machine_.lines(),
              ElementsAre("PUT http://127.0.0.1:1/latest/api/token",
                          "GET http://127.0.0.1:1/latest/meta-data/iam/security-credentials/",
                          "GET http://127.0.0.1:1/latest/meta-data/iam/security-credentials/"
                          "my-role"));
}

TEST_F(AwsCredentialsTest, TemporaryOnesAreRenewedInTime) {
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:1/v1";
  AwsCredentials found = credentials();
  EXPECT_TRUE(found.get().ok() && found.get().ok());
  EXPECT_EQ(machine_.lines().size(), 1u);
  clock_.advance(55min);
  EXPECT_TRUE(found.get().ok());
  EXPECT_EQ(machine_.lines().size(), 1u);
}

TEST_F(AwsCredentialsTest, RefusedCredentialsAreForgotten) {
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:1/v1";
  AwsCredentials found = credentials();
  EXPECT_TRUE(found.get().ok());
  found.forget();
  EXPECT_TRUE(found.get().ok());
  EXPECT_EQ(machine_.lines().size(), 2u);
}

TEST_F(AwsCredentialsTest, EachRequestIsRetriedAfterAnyFailure) {
  variables_["AWS_EC2_METADATA_DISABLED"] = "false";
  variables_["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = "http://127.0.0.1:1/";
  FakeSleeper sleeper{clock_};
  for (const Result<curl::Response>& failure : failures_that_pass()) {
    for (int at = 1; at <= 3; at++) {
      SCOPED_TRACE("question " + std::to_string(at));
      int questions = 0;
      const Send send = [&, machine = machine_.send()](const curl::Request& request) {
        return ++questions == at ? failure : machine(request);
      };
      AwsCredentials found({}, {files_, clock_,
                                [this](const std::string& name) {
                                  const auto variable = variables_.find(name);
                                  return variable == variables_.end()
                                             ? std::nullopt
                                             : std::optional(variable->second);
                                },
                                with_retries(Network{internet_.send(), send}, clock_, sleeper)});
      const Result<AwsKeys> keys = found.get();
      ASSERT_TRUE(keys.ok()) << keys.error().text();
      EXPECT_EQ(keys->access_key_id, "T");
    }
  }
}

TEST_F(AwsCredentialsTest, AFailureNamesItsSource) {
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:1/v1";
  reply_ = FakeServer::response(500, "sorry");
  EXPECT_EQ(key(),
            "cannot get credentials from the container's host: the server answered 500: sorry");
  reply_ = FakeServer::response(200, "{}");
  EXPECT_THAT(key(), HasSubstr("the response has no access key"));
  reply_ = Status(Code::kUnavailable, "gone");
  EXPECT_THAT(key(), HasSubstr("gone"));
}

TEST_F(AwsCredentialsTest, TheRegionHasADefault) {
  EXPECT_EQ(credentials().region(), "us-east-1");
  write("/me/.aws/config", "[profile p]\nregion = eu-west-1\n");
  variables_["AWS_PROFILE"] = "p";
  EXPECT_EQ(credentials().region(), "eu-west-1");
  variables_["AWS_DEFAULT_REGION"] = "eu-west-2";
  EXPECT_EQ(credentials().region(), "eu-west-2");
  variables_["AWS_REGION"] = "eu-west-3";
  EXPECT_EQ(credentials().region(), "eu-west-3");
}

}  // namespace
}  // namespace rqlite::backup
