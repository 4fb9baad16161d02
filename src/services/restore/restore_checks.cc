#include "services/restore/restore_checks.h"

#include "common/base/result.h"
#include "services/archive/replay.h"
#include "services/archive/takeover.h"
#include "services/backup/encryption.h"
#include "services/history/progress.h"
#include "services/history/replayer.h"
#include "storage/command/release.h"

namespace rqlite::restore {

Status check_level(const Context& context, const archive::Reader& reader,
                   const archive::Plan& plan) {
  if (context.level_held == 0 || !plan.base) return {};
  const Result<archive::BaseContent> base = read_base_content(reader, plan);
  if (!base.ok() || base->start.level <= context.level_held) return base.status();
  return invalid(command::needs_later_release("the archive", base->start.level, ""));
}

Status check_settings(const Context& context, const backup::RestoreConfig& config,
                      const archive::Reader& reader, const archive::Plan& plan) {
  if (!plan.base) return {};
  RETURN_IF_ERROR(check_level(context, reader, plan));
  const Result<archive::BaseContent> base = read_base_content(reader, plan);
  if (!base.ok() || config.inexact) return base.status();
  // Even without archived writes, because the cluster before may still add some.
  const Result<history::Engine> engine =
      history::Engine::of(context.release, context.connection, context.files);
  if (!engine.ok()) return invalid(engine.error().text());
  const history::Replayer::Options options{context.connection, *engine};
  const Status can =
      options.without_added_extensions(base->start.engine).engine.can_replay(base->start.engine);
  return can.ok() ? can : invalid(can.text());
}

Status check_restores_all(const Context& context, const backup::Place& place,
                          backup::StoragePool& storages, const archive::NodeNames& names) {
  if (context.restore_file.empty()) return invalid("it runs without -auto-restore");
  const Result<backup::RestoreConfig> config =
      backup::read_restore_config(context.restore_file, context.files, context.environment);
  if (!config.ok()) return invalid(config.error().text());
  if (text_of(config->place) != text_of(place) || !config->takes_all() ||
      config->continue_on_failure) {
    return invalid("its file of -auto-restore may restore another state");
  }
  history::Progress progress;
  const archive::Reader reader{
      storages.all(), name_of(place),
      [&] { return backup::read_identities(context.files, context.identity_file); }, progress};
  RETURN_IF_ERROR(archive::Takeover(reader.bucket(), names, context.clock).check_database());
  const Result<archive::Plan> plan =
      plan_restore(reader.bucket(), *config, archive::Goal::of(*config), "");
  return plan.ok() ? check_settings(context, *config, reader, *plan) : plan.error();
}

}  // namespace rqlite::restore
