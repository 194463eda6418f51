#include "firmware/migration/folder/object_edits.h"

#include <format>

#include "firmware/claims/objects/manifest.h"
#include "firmware/claims/objects/plan.h"
#include "firmware/migration/folder/object_files.h"

namespace tripod::operations {
namespace {

/// Does to `target` what has turned `before` into `after`. A list is replaced as a whole.
void apply_difference(json::Value& target, const json::Value& before, const json::Value& after) {
  if (!target.is_object() || !before.is_object() || !after.is_object()) {
    target = after;
    return;
  }
  for (const auto& [key, value] : before.get_object()) {
    if (json::find(after, key) == nullptr) json::erase(target, {key});
  }
  for (const auto& [key, value] : after.get_object()) {
    const json::Value* old = json::find(before, key);
    if (old == nullptr) {
      target.get_object()[key] = value;
    } else if (!json::equal(*old, value)) {
      apply_difference(target.get_object()[key], *old, value);
    }
  }
}

Result<std::map<std::string, ObjectFile>> read_edited_objects(const ObjectEdits& edits) {
  std::map<std::string, ObjectFile> edited;
  for (const auto& [path, text] : edits.texts) {
    const auto read = read_manifest(text);
    if (!read) return wrap(path, read.error());
    for (const json::Value& object : *read) {
      const auto [other, is_new] = edited.try_emplace(objects::identity_of(object), path, object);
      if (!is_new)
        return fail(ErrorCode::invalid, std::format("{} and {} both have {}", other->second.path,
                                                    path, objects::label_of(object)));
    }
  }
  return edited;
}

}  // namespace

Result<EditedObjects> apply_object_edits(std::vector<json::Value> saved, const ObjectEdits& edits) {
  std::map<std::string, ObjectFile> edited = TRY(read_edited_objects(edits));
  std::map<std::string, ObjectFile> written = plan_object_files(saved);
  EditedObjects result;
  for (const auto& [identity, file] : edited) result.identities.insert(identity);
  for (json::Value& object : saved) {
    const std::string identity = objects::identity_of(object);
    const bool is_outdated = edits.outdated.contains(identity);
    const auto edit = edited.extract(identity);
    if (edit && !is_outdated)
      return fail(ErrorCode::invalid,
                  std::format("{} has {}, which the export has already; edit its own file in "
                              "objects/, or apply this one with kubectl after the import",
                              edit.mapped().path, objects::label_of(object)));
    if (edit) apply_difference(object, written[identity].object, edit.mapped().object);
    if (edit || !is_outdated) result.all.push_back(std::move(object));
  }
  for (auto& [identity, added] : edited) result.all.push_back(std::move(added.object));
  return result;
}

}  // namespace tripod::operations
