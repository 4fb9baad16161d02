#include "services/archive/content.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/age/signature.h"
#include "common/age/stream.h"
#include "common/base/base64.h"
#include "common/base/gzip.h"
#include "common/base/json_text.h"
#include "common/json/config.h"
#include "services/backup/packing.h"
#include "services/history/entry.h"

namespace rqlite::archive {
namespace {

Result<history::Base> take_start(BytesView& bytes) {
  const Result<history::Block> block = history::take_block(bytes);
  if (!block.ok()) return block.error();
  if (block->kind != history::BlockKind::kStart) return invalid("the start block is missing");
  return history::decode_base(*block);
}

Result<Bytes> packed(BytesView plain, bool compress,
                     const std::vector<age::Recipient>& recipients) {
  Bytes stored;
  backup::Packer packer(compress, stored);
  RETURN_IF_ERROR(packer.begin(recipients));
  RETURN_IF_ERROR(packer.add(plain));
  RETURN_IF_ERROR(packer.finish().status());
  return stored;
}

Status read_base_keys(const ConfigObject& base, Bytes& keys) {
  std::string text;
  RETURN_IF_ERROR(base.read("keys", text));
  if (text.empty()) return {};
  const std::optional<Bytes> compressed = decode_base64(text);
  if (!compressed) return invalid("the idempotency keys are malformed");
  return gunzip(*compressed, [&keys](BytesView piece) {
    keys += piece;
    return Status();
  });
}

}  // namespace

Result<Bytes> BaseContent::encode() const {
  JsonMembers members;
  members.add("backup", backup);
  members.add("sha256", sha256);
  members.add("start", encode_base64(history::encode_base(start)));
  if (!keys.empty()) {
    const Result<Bytes> compressed = packed(keys, /*compress=*/true, {});
    if (!compressed.ok()) return compressed;
    members.add("keys", encode_base64(*compressed));
  }
  return members.to_json();
}

Result<BaseContent> BaseContent::decode(BytesView json) {
  const Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return object.error();
  BaseContent content;
  std::string text;
  RETURN_IF_ERROR(object->read("backup", content.backup));
  RETURN_IF_ERROR(object->read("sha256", content.sha256));
  RETURN_IF_ERROR(object->read("start", text));
  const Bytes block = decode_base64(text).value_or("");
  BytesView rest = block;
  Result<history::Base> first = take_start(rest);
  if (!first.ok()) return first.error();
  content.start = std::move(*first);
  RETURN_IF_ERROR(read_base_keys(*object, content.keys));
  return content;
}

Result<WritesContent> WritesContent::decode(BytesView bytes) {
  Result<history::Base> first = take_start(bytes);
  if (!first.ok()) return first.error();
  WritesContent content{std::move(*first), {}};
  while (!bytes.empty()) {
    const Result<history::Block> block = history::take_block(bytes);
    if (!block.ok()) return block.error();
    if (block->kind != history::BlockKind::kWrites) return invalid("unexpected kind of block");
    content.blocks.push_back(*block);
  }
  return content;
}

std::optional<std::int64_t> WritesContent::last_change(BytesView bytes) {
  const Result<WritesContent> content = decode(bytes);
  if (!content.ok()) return std::nullopt;
  std::int64_t time = 0;
  Bytes plain;
  for (const history::Block& block : content->blocks) {
    const Result<std::vector<history::Entry>> entries = history::decode_writes(block, plain);
    if (!entries.ok()) return std::nullopt;
    for (const history::Entry& entry : *entries) {
      if (std::ranges::any_of(entry.effects, &execution::RequestEffect::may_have_changed))
        time = std::max(time, entry.header.unix_milliseconds);
    }
  }
  return time;
}

Result<Bytes> encrypted(BytesView plain, const std::vector<age::Recipient>& recipients) {
  return packed(plain, /*compress=*/false, recipients);
}

// Not with backup::Unpacker: a block's checksum may look like the beginning of a gzip file.
Result<Bytes> decrypted(Bytes stored, const backup::GetIdentities& identities) {
  if (!age::is_encrypted(stored)) return stored;
  if (!identities) return invalid("it is encrypted");
  Result<std::vector<age::Identity>> keys = identities();
  if (!keys.ok()) return keys.error();
  Bytes plain;
  age::Decryptor decryptor(std::move(*keys), [&](BytesView piece) {
    plain += piece;
    return Status();
  });
  RETURN_IF_ERROR(decryptor.add(stored));
  RETURN_IF_ERROR(decryptor.finish());
  return plain;
}

}  // namespace rqlite::archive
