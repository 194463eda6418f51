#pragma once
// The Lease kube-system/tripod-backup, whose holder makes the scheduled backup. Loop thread only.

#include "firmware/admin/api/session.h"

namespace tripod::operations {

class BackupLease {
 public:
  BackupLease(Session session, std::string holder)
      : session_(std::move(session)), holder_(std::move(holder)) {}

  /// Fails with `conflict` while another board holds it.
  Task<Result<>> acquire();
  /// To be called often. Fails only if another board has taken over.
  Task<Result<>> renew_when_due();
  /// The same outcome, but it always asks the cluster. To be called before data are deleted.
  Task<Result<>> confirm();
  Task<void> release();

 private:
  /// Null if there is none. Fails with `conflict` while another board holds it.
  Task<Result<json::Value>> read();
  Task<Result<>> write(std::string holder);

  Session session_;
  std::string holder_;
  MonotonicTime renewed_ = {};
  Result<> held_;  // fails while another board has taken over
};

}  // namespace tripod::operations
