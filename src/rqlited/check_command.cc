#include "rqlited/check_command.h"

#include <fmt/format.h>

#include <cstdio>
#include <string>

#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/secrets.h"
#include "common/json/mistakes.h"
#include "common/net/tls_context.h"
#include "rqlited/exported_metrics.h"
#include "rqlited/flags/node_options.h"
#include "rqlited/reload_states.h"
#include "rqlited/scheduled_jobs.h"
#include "rqlited/start/auth_mark.h"
#include "rqlited/start/clustering.h"
#include "rqlited/users_file.h"
#include "services/backup/config.h"
#include "services/cdc/config.h"
#include "services/restore/automatic_backups.h"
#include "storage/replica/store_options.h"

namespace rqlite::rqlited {
namespace {

// A member starts without that password, and would miss it only when it has to join again.
Status check_join_user(const Options& options) {
  const Result<net::HeaderFields> login = join_login(options);
  if (!login.ok() || !login->empty()) return login.status();
  return invalid(
      fmt::format("-join-as: {} has no user {} with a password", options.auth, options.join_as));
}

void check_access_files(const Options& options, const Clock& clock, Mistakes& mistakes) {
  FileSystem& files = posix_file_system();
  mistakes.add(check_auth_is_kept(options, files));
  if (!options.auth.empty()) {
    const Status users = check_users_file(options.auth, files, clock);
    mistakes.add("-auth", users);
    if (users.ok() && !options.join_as.empty()) mistakes.add(check_join_user(options));
  }
  if (!options.auth_jwt_key_file.empty()) {
    ReloadStates states;
    TokenKeysFile keys(options.auth_jwt_key_file, {}, files, clock, states);
    mistakes.add("-auth-jwt-key-file", keys.open().status());
  }
  // Half a pair is a mistake of the flags, which is reported already.
  if (!options.http_cert.empty() && !options.http_key.empty()) {
    mistakes.add("TLS for clients",
                 net::TlsContext::open(tls_options(options), files, clock).status());
  }
  if (!options.node_cert.empty() && !options.node_key.empty()) {
    mistakes.add("TLS between nodes", NodeTls::open(options, files, clock).status());
  }
}

void check_backup_files(const Options& options, const Clock& clock, Mistakes& mistakes) {
  const sqlite::ConnectionSettings connection;
  const restore::Context context = restore_context(options, clock, connection, {});
  mistakes.add("-auto-backup", restore::AutomaticBackups(context).prepare());
  // A node with data skips this file, so a mistake would show only when the data is lost.
  if (options.auto_restore.empty()) return;
  mistakes.add("-auto-restore",
               backup::read_restore_config(options.auto_restore, context.files, context.environment)
                   .status());
}

void check_service_files(const Options& options, const Clock& clock, Mistakes& mistakes) {
  ReloadStates states;
  mistakes.add("-jobs", ScheduledJobs(options.jobs, options.vacuum_into_dir, clock, states).open());
  if (!options.cdc_config.empty()) {
    mistakes.add("-cdc-config", cdc::read_config(options.cdc_config, posix_file_system()).status());
  }
  if (options.disco()) {
    mistakes.add("-disco-config", Discovery::open(options, {}, false, {}, clock).status());
  }
  mistakes.add(check_otlp_settings(options, clock));
}

}  // namespace

int run_check_command(const CommandLine& line, const Clock& clock) {
  const Options& options = line.options;
  for (const std::string& text : options.warnings()) warn("rqlited", "{}", text);
  Mistakes mistakes = line.mistakes;
  mistakes.add(store_options(options).status());
  check_access_files(options, clock, mistakes);
  check_backup_files(options, clock, mistakes);
  check_service_files(options, clock, mistakes);
  for (const std::string& text : mistakes.texts()) {
    fmt::print(stderr, "error: {}\n", without_secrets(text));
  }
  if (!mistakes.empty()) return 1;
  std::puts("the settings are valid");
  return 0;
}

}  // namespace rqlite::rqlited
