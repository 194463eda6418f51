#pragma once
// What a kubelet answers: logs, exec, attach and port-forward for the API server, the pods that are
// here, health and metrics.

#include "firmware/kubelet/doors/access.h"
#include "firmware/kubelet/doors/image_upload.h"
#include "firmware/kubelet/doors/streams.h"
#include "firmware/kubelet/kubelet.h"
#include "firmware/kubelet/usage/pages.h"
#include "platform/http/message.h"

namespace tripod::kubelet {

class ImageSharing;

class Door final : public http::Handler {
 public:
  /// All outlive it. `image_sharing` may be null.
  Door(Kubelet& kubelet, os::World world, os::OpenFile open_file, ImageSharing* image_sharing)
      : kubelet_(kubelet),
        world_(world),
        access_(kubelet.commons()),
        image_upload_(kubelet.commons(), std::move(open_file)),
        image_sharing_(image_sharing) {}

  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override;

 private:
  using Path = std::vector<std::string>;
  struct Place;
  Task<void> serve(http::Exchange* exchange, const Path* path);
  Task<void> serve_container(http::Exchange* exchange, const Path* path);
  Task<void> serve_log(http::Exchange* exchange, const Place* place, Query query);
  Task<void> serve_exec(http::Exchange* exchange, const Place* place, Query query);
  Task<void> serve_ports(http::Exchange* exchange, const Path* path);
  Task<void> serve_usage(http::Exchange* exchange, const Path* path);
  Task<void> serve_pod_files(http::Exchange* exchange);
  std::string pod_list() const;

  Kubelet& kubelet_;
  os::World world_;
  DoorAccess access_;
  ImageUpload image_upload_;
  ImageSharing* image_sharing_;
  Summary summary_;
};

}  // namespace tripod::kubelet
