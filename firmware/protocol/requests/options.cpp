#include "firmware/protocol/requests/options.h"

#include "platform/base/text.h"

namespace tripod::protocol {

void CommonOptions::fields(CommonOptions& self, FieldVisitor visit, unsigned offered) {
  const auto has = [offered](unsigned option) { return (offered & option) != 0; };
  if (has(with::dir))
    visit.flag("dir", "DIR", &self.dir,
               "Use the cluster's keys in this folder of `tripod adopt` or `tripod init`. The "
               "default is the kubeconfig's folder.",
               trait::common | trait::file);
  if (has(with::yes))
    visit.flag("yes", &self.yes, "Do not ask for confirmation.", trait::common | trait::short_form);
  if (has(with::timeout))
    visit.flag("timeout", "5m", &self.timeout,
               "Wait this long for each step, such as a board's restart. It may be 5s to 1h.",
               trait::common);
  if (has(with::output))
    visit.flag("output", "json", &self.output, "Print the result as JSON.",
               trait::common | trait::short_form);
  if (has(with::boards))
    visit.flag("boards", "IP,...", &self.boards,
               "Look for the boards at these addresses, if they are not found otherwise.",
               trait::common);
  if (has(with::kubeconfig))
    visit.flag("kubeconfig", "FILE", &self.kubeconfig,
               "Use this kubeconfig. The default is the files that KUBECONFIG lists, else "
               "admin.conf, else ~/.kube/config.",
               trait::common | trait::file);
  visit.flag("context", "NAME", &self.context, "Use this context of the kubeconfig.",
             has(with::kubeconfig) ? trait::common : trait::hidden);
}

void ChangeOptions::fields(ChangeOptions& self, FieldVisitor visit, unsigned traits) {
  visit.flag("dry-run", &self.dry_run, "Let the boards validate the change, but do not apply it.",
             traits);
  visit.flag("no-rollback", &self.no_rollback,
             "Keep the change even if a board does not work with it.", traits);
  visit.flag("force", &self.overrides.force,
             "Go on even if a restart costs the quorum, or the change locks you out or breaks the "
             "cluster.",
             traits);
}

void NetworkOptions::fields(NetworkOptions& self, FieldVisitor visit, unsigned traits) {
  visit.flag("virtual-ip", "IP", &self.virtual_ip,
             "Serve the API at this address, which moves to another board when one fails.", traits);
  visit.flag("gateway", "IP", &self.gateway, "Use this router as the default gateway.", traits);
  visit.flag("nameservers", "IP,...", &self.nameservers, "Use these DNS servers.", traits);
  visit.flag("ntp-servers", "NAME,...", &self.ntp_servers, "Use these time servers.", traits);
  visit.flag("load-balancer-pool", "FIRST-LAST,...", &self.load_balancer_pool,
             "Give Services of the type LoadBalancer their addresses from these ranges.", traits);
}

void TopologyOptions::fields(TopologyOptions& self, FieldVisitor visit) {
  visit.flag(
      "topology", "stacked|external", &self.topology,
      "Run etcd on the boards of the API servers, which is the default, or apart from them.");
  visit.flag("etcd-boards", "N", &self.etcd_boards,
             "In the external topology, let the last N boards of the control plane run only etcd. "
             "The default is 3.");
  visit.flag("etcd-servers", "URL,...", &self.etcd_servers,
             "Use this etcd cluster, which you run yourself. No board runs etcd then.");
  visit.flag("etcd-cafile", "FILE", &self.etcd_cafile,
             "Verify those servers by the CA in this file.", trait::file);
  visit.flag("etcd-certfile", "FILE", &self.etcd_certfile,
             "Show those servers this client certificate.", trait::file);
  visit.flag("etcd-keyfile", "FILE", &self.etcd_keyfile,
             "Read the key of that certificate from this file.", trait::file);
}

void TargetOptions::fields(TargetOptions& self, FieldVisitor visit, unsigned traits) {
  const unsigned file = traits | trait::file;
  visit.flag("passphrase-file", "FILE", &self.passphrase_file,
             "Decrypt the backup or the restic repository with the passphrase in this file.", file);
  visit.flag("s3-endpoint", "URL", &self.s3_endpoint, "Reach an s3:// target at this server.",
             traits);
  visit.flag("s3-credentials-file", "FILE", &self.s3_credentials_file,
             "Log in to S3 with the access key in this file.", file);
  visit.flag("s3-region", "NAME", &self.s3_region, "Sign requests to S3 for this region.", traits);
  visit.flag("s3-ca-file", "FILE", &self.s3_ca_file,
             "Verify the S3 server with the CA certificate in this file.", file);
  visit.flag("rest-credentials-file", "FILE", &self.rest_credentials_file,
             "Log in to restic's REST server with the user and password in this file.", file);
  visit.flag("rest-ca-file", "FILE", &self.rest_ca_file,
             "Verify restic's REST server with the CA certificate in this file.", file);
  visit.flag("smb-credentials-file", "FILE", &self.smb_credentials_file,
             "Log in to the SMB server with the username and password in this file.", file);
}

void EtcdClientOptions::fields(EtcdClientOptions& self, FieldVisitor visit) {
  visit.flag("cacert", "FILE", &self.cacert, "Verify etcd with the CA certificate in this file.",
             trait::file);
  visit.flag("cert", "FILE", &self.cert, "Log in with the client certificate in this file.",
             trait::file);
  visit.flag("key", "FILE", &self.key, "Read the key of the client certificate from this file.",
             trait::file);
}

std::string comma_separated(const std::optional<TextList>& list) {
  return list ? join(*list, ",") : "";
}

}  // namespace tripod::protocol
