#pragma once

#include <map>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/json/config.h"

namespace rqlite::backup {

// The settings of one section in a shared file of the AWS tools. `section` is the profile's name,
// with "profile " before it in ~/.aws/config, unless it is "default". Indented settings below
// "s3 =" get names such as "s3.endpoint_url".
std::map<std::string, std::string> read_aws_section(BytesView text, std::string_view section);

// The settings that all AWS tools share: environment variables first, then the profile AWS_PROFILE
// in the shared files. Reads the files at each call.
class AwsSettings {
 public:
  // `files` must outlive *this.
  explicit AwsSettings(FileSystem& files, Environment environment);

  // Empty if it is not set.
  [[nodiscard]] std::string variable(const std::string& name) const;
  // The profile's settings in ~/.aws/credentials, and in ~/.aws/config.
  [[nodiscard]] std::map<std::string, std::string> credentials() const;
  [[nodiscard]] std::map<std::string, std::string> config() const;

  // us-east-1 if none is set.
  [[nodiscard]] std::string region() const;
  // The address that replaces that of AWS for a service such as "s3"; empty: none.
  [[nodiscard]] std::string endpoint(const std::string& service) const;
  // The file with the CAs that replace those of the system; empty: none.
  [[nodiscard]] std::string ca_file() const;

 private:
  // The text of the file that `variable_name` names, or else of ~/.aws/`name`.
  [[nodiscard]] Bytes text_of(const char* variable_name, const char* name) const;
  [[nodiscard]] std::map<std::string, std::string> profile_in(BytesView text) const;
  // The variable, or else the profile's setting.
  [[nodiscard]] std::string setting(const std::string& variable_name, const char* name) const;

  FileSystem& files_;
  const Environment environment_;
};

}  // namespace rqlite::backup
