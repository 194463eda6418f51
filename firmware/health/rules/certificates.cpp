// The certificates of boards, authorities and the user.

#include <algorithm>
#include <set>

#include "firmware/health/diagnose.h"
#include "firmware/health/rules/rules.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

using protocol::CertificateStatus;

/// A renewal begins with a third of the lifetime left, so half of that means that it has failed.
constexpr int certificate_lifetime_parts = 6;

void keep_first_to_end(std::optional<CertificateStatus>& first, const CertificateStatus& other) {
  if (!first || other.not_after < first->not_after) first = other;
}

Remedy remedy_for_end(const CertificateStatus& certificate) {
  if (certificate.name == protocol::local_ca_name) return remedy::replace_local_ca();
  if (certificate.name == protocol::foreign_etcd_client_name)
    return remedy::choose_setting("apiserver.etcd-certfile", "@FILE", "upload the certificate")
        .after("have etcd's CA issue a new one, then");
  return certificate.authority ? remedy::rotate_authorities() : remedy::renew_certificates();
}

void check_end(const std::optional<CertificateStatus>& certificate, CheckId id, Subject subject,
               WallTime now, Problems& found) {
  if (!certificate) return;
  const WallTime end = parse_rfc3339(certificate->not_after).value_or(now);
  WallTime::duration left_min = certificate_left_min;
  if (const auto begin = parse_rfc3339(certificate->not_before);
      begin && id == CheckId::certificate_ends)
    left_min = std::min(left_min, (end - *begin) / certificate_lifetime_parts);
  if (end - now >= left_min) return;
  found.push_back({id,
                   std::move(subject),
                   std::format("the certificate {} {} on {}", certificate->name,
                               end < now ? "expired" : "expires", certificate->not_after),
                   {remedy_for_end(*certificate)},
                   error_if(end < now)});
}

void check_local_ca(const ClusterFacts& facts, Problems& found) {
  std::set<std::string> ids;
  std::vector<std::string> lacking;
  bool is_needed = false;
  for (const BoardFacts& board : facts.boards) {
    const auto& local = board.status.local_ca;
    if (board.is_removed || !local || !local->is_holder()) continue;
    if (local->is_needed || (board.status.console && board.status.console->uses_local_ca))
      is_needed = true;
    if (local->id.empty()) lacking.push_back(board.name);
    ids.insert(local->id);
  }
  if (!is_needed || (lacking.empty() && ids.size() == 1)) return;
  found.push_back({CheckId::local_ca_missing,
                   {},
                   lacking.empty() ? "the boards do not have the same local CA"
                                   : "the local CA is missing or damaged on " + join(lacking, ", "),
                   {remedy::repair_local_ca()}});
}

/// The new CAs are only where the rotation began: on the boards, or in the owner's folder.
Remedy remedy_for_rotation(const ClusterFacts& facts) {
  if (std::ranges::any_of(facts.boards, has_next_authority))
    return remedy::advice("finish it in the console, on the page Access");
  const auto has_one_authority = [](const BoardFacts& board) {
    return board.answers() && !board.is_worker() && !board.is_removed && !board.status.is_rotating;
  };
  // The console cannot run this command, because it lacks the new CAs.
  return remedy::external(remedy::finish_rotation().text(),
                          "finish it on the computer where you began it")
      .after(std::ranges::any_of(facts.boards, has_one_authority)
                 ? "repeat the interrupted command; the last step is"
                 : "restart the pods that use the Kubernetes API, then");
}

void check_rotation(const ClusterFacts& facts, Problems& found) {
  if (!is_rotation_open(facts)) return;
  found.push_back({CheckId::rotation_unfinished,
                   {},
                   "a rotation of the CAs is not finished: the old ones still work, and no board "
                   "can join by a token",
                   {remedy_for_rotation(facts)}});
}

}  // namespace

bool has_next_authority(const BoardFacts& board) {
  return !board.is_worker() && !board.is_removed &&
         std::ranges::contains(board.status.certificates, "next-ca", &CertificateStatus::name);
}

bool is_rotation_open(const ClusterFacts& facts) {
  return std::ranges::any_of(facts.boards, [](const BoardFacts& board) {
    return !board.is_removed && board.status.is_rotating;
  });
}

void check_certificates(const ClusterFacts& facts, WallTime now, Problems& found) {
  std::optional<CertificateStatus> authority;
  for (const BoardFacts& board : facts.boards) {
    if (board.is_removed) continue;
    std::optional<CertificateStatus> own;
    for (const CertificateStatus& each : board.status.certificates) {
      if (!each.authority || !board.is_worker())
        keep_first_to_end(each.authority ? authority : own, each);
    }
    check_end(own, CheckId::certificate_ends, {board.name}, now, found);
  }
  check_end(authority, CheckId::authority_ends, {}, now, found);
  check_rotation(facts, found);
  check_local_ca(facts, found);
  if (facts.kubeconfig)
    check_end(facts.kubeconfig->certificate, CheckId::kubeconfig_ends, {"kubeconfig"}, now, found);
}

}  // namespace tripod::health
