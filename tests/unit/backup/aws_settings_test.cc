#include "services/backup/aws_settings.h"

#include <gtest/gtest.h>

#include <map>

#include "fakes/sim_file_system.h"
#include "services/backup/config.h"

namespace rqlite::backup {
namespace {

class AwsSettingsTest : public ::testing::Test {
 protected:
  void write(const std::string& path, BytesView text) {
    EXPECT_TRUE(files_.replace_file(path, text).ok());
  }

  SimFileSystem files_;
  std::map<std::string, std::string> variables_{{"AWS_CONFIG_FILE", "/config"}};
  const Environment environment_ = [this](const std::string& name) {
    return variables_.contains(name) ? std::optional(variables_[name]) : std::nullopt;
  };
  const AwsSettings settings_{files_, environment_};
};

TEST_F(AwsSettingsTest, EndpointComesFromTheMostSpecificSource) {
  EXPECT_EQ(settings_.endpoint("s3"), "");
  write("/config",
        "[default]\nservices = mine\nendpoint_url = profile\n"
        "[services mine]\ns3 =\n  endpoint_url = service\nsqs =\n  endpoint_url = other\n");
  EXPECT_EQ(settings_.endpoint("sts"), "profile");
  EXPECT_EQ(settings_.endpoint("s3"), "service");
  variables_["AWS_ENDPOINT_URL"] = "all";
  EXPECT_EQ(settings_.endpoint("s3"), "all");
  variables_["AWS_ENDPOINT_URL_S3"] = "s3";
  EXPECT_EQ(settings_.endpoint("s3"), "s3");
  variables_["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] = "true";
  EXPECT_EQ(settings_.endpoint("s3"), "");
}

TEST_F(AwsSettingsTest, CasComeFromTheVariableOrTheProfile) {
  write("/config", "[default]\n  region =\n  ca_bundle = /profile.pem\n");
  EXPECT_EQ(settings_.ca_file(), "/profile.pem");
  variables_["AWS_CA_BUNDLE"] = "/variable.pem";
  EXPECT_EQ(settings_.ca_file(), "/variable.pem");
}

TEST_F(AwsSettingsTest, EndpointInTheFileOfBackupsComesFirst) {
  const auto place_with = [this](const std::string& more) {
    write("/b", R"({"type":"s3","interval":"1h","sub":{"bucket":"b","path":"p")" + more + "}}");
    return text_of(read_backup_config("/b", files_, environment_)->place);
  };
  variables_["AWS_ENDPOINT_URL"] = "http://variable/";
  EXPECT_EQ(place_with(""), "http://variable/b/p");
  EXPECT_EQ(place_with(R"(,"endpoint":"file")"), "https://file/b/p");
}

}  // namespace
}  // namespace rqlite::backup
