#pragma once
// create, update, patch, delete and deletecollection of resources, and their status.

#include "firmware/apiserver/resources/decide.h"

namespace tripod::apiserver {

Task<kube::Outcome<Reply>> create(const Backend* backend, const Call* call);
/// Of kinds that answer: nothing is stored.
Task<kube::Outcome<Reply>> answer(const Backend* backend, const Call* call);
Task<kube::Outcome<Reply>> update(const Backend* backend, const Call* call);
Task<kube::Outcome<Reply>> patch(const Backend* backend, const Call* call);
/// Server-side apply, of the object or of its scale.
Task<kube::Outcome<Reply>> apply(const Backend* backend, const Call* call);
Task<kube::Outcome<Reply>> apply_scale(const Backend* backend, const Call* call);
Task<kube::Outcome<Reply>> remove(const Backend* backend, const Call* call);
Task<kube::Outcome<Reply>> remove_collection(const Backend* backend, const Call* call);

/// Creates, through admission, what `manager` owns then. What is to be said to the client is added
/// to `warnings`; `call`: whose request it is, if it is one's.
Task<kube::Outcome<Stored>> create_object(const Backend* backend, const Resource* row,
                                          json::Value object, Identity user, std::string manager,
                                          bool dry_run,
                                          std::vector<std::string>* warnings = nullptr,
                                          const Call* call = nullptr);

/// Creates all at once, as the server itself and without admission: what a new cluster begins with.
/// Objects keep the status that they have. Fails with `exists` when one of them is there.
Task<Result<>> create_together(const Backend* backend, std::vector<json::Value> objects);

/// Updates and patches of the object that the call names, or of any of its subresources.
Task<kube::Outcome<Changed>> transform(const Backend* backend, const Call* call,
                                       Transform transform, bool dry_run,
                                       std::vector<std::string>* warnings = nullptr,
                                       Store::Form form = Store::Form::document);

/// Deletes one object as the call asks for, whatever it names.
Task<kube::Outcome<Changed>> remove_one(const Backend* backend, const Call* call,
                                        std::string name_space, std::string name,
                                        const DeleteOptions* options);

/// The patch of the request's body and content type, applied. 415 for types that are not served.
kube::Outcome<json::Value> apply_patch(const kube::schema::Type& type,
                                       std::string_view content_type, const json::Value& patch,
                                       const json::Value& current);
/// What a patch made must fit `type`. `unknown` gets the fields to warn of.
kube::Outcome<> conform_patched(const Call& call, const kube::schema::Type& type,
                                kube::FieldValidation validation, json::Value& patched,
                                std::vector<std::string>& unknown);
/// Reads the body's patch document, unless it is one to apply.
kube::Outcome<json::Value> parse_patch(const Call& call);
bool is_apply(const Call& call);

/// What writes have in common: options, the object's place, the answer.
kube::Outcome<bool> dry_run_of(const Call& call, std::string_view options_kind);
/// The namespace of the path holds; one in the body must be the same.
kube::Outcome<> settle_namespace(const Resource& row, json::Value& object,
                                 std::string_view name_space);
/// The object must have the name of the path.
kube::Outcome<> check_name(const Call& call, const json::Value& object);
/// 403 when the kind takes no new objects.
kube::Outcome<> check_open(const Call& call);
/// 403 unless the caller may do that as well.
Task<kube::Outcome<>> check_right(const Backend* backend, const Call* call, std::string verb);
Reply with_warnings(Reply reply, const std::vector<std::string>& warnings);

}  // namespace tripod::apiserver
