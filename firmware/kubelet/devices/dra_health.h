#pragma once
// What DRA drivers report about the health of their devices
// (k8s.io/kubelet/pkg/apis/dra-health/v1alpha1). Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

class DraHealth {
 public:
  static constexpr std::string_view service = "v1alpha1.DRAResourceHealth";

  struct Report {
    std::string_view health = "Unknown";  // or "Healthy", "Unhealthy"
    std::string message = {};

    friend bool operator==(const Report&, const Report&) = default;
  };

  /// `on_change`: of() may say something else.
  DraHealth(Commons& commons, std::function<void()> on_change)
      : commons_(commons), on_change_(std::move(on_change)) {}

  /// Opens the driver's stream, unless it is open or has just ended.
  void watch(Scope& scope, const std::string& driver, const std::string& endpoint);
  /// Forgets the reports that their drivers have not repeated in time.
  void expire();
  Report of(std::string_view driver, std::string_view pool, std::string_view device) const;

 private:
  struct Entry {
    Report report;
    MonotonicTime expires_at{};
  };
  struct Driver {
    MonotonicTime reopen_at{};             // the largest time while its stream is open
    std::map<std::string, Entry> devices;  // by "pool/device"
  };

  Task<void> read_stream(std::string driver, std::string endpoint);
  Result<> on_message(Driver& driver, BytesView bytes);

  Commons& commons_;
  std::function<void()> on_change_;
  std::map<std::string, Driver, std::less<>> drivers_;  // none is ever removed
};

}  // namespace tripod::kubelet
