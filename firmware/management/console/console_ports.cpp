#include "firmware/management/console/console_ports.h"

#include "firmware/management/console/activated_service.h"
#include "firmware/management/console/console_state.h"

namespace tripod::management {
namespace {

class LinuxConsolePorts final : public ConsolePorts {
 public:
  LinuxConsolePorts(linux_os::Loop& loop, os::World world, boards::Launcher& launcher,
                    Options options)
      : options_(std::move(options)),
        loop_(loop),
        world_(world),
        https_(loop, launcher, service_options(console_port)),
        http_(loop, launcher, service_options(http_port)),
        redirect_(loop, launcher, service_options(0)) {}

  Result<> open(bool has_http_port) override {
    has_http_port_ = has_http_port;
    if (!has_http_port) http_.close();
    TRY(https_.open());
    return has_http_port ? http_.open() : Result<>();
  }

  void start_child() override { https_.start_child(); }

  void claim_name(std::optional<LocalName::Claim> claim) override {
    if (!claim || https_.port() == 0 || !options_.listen_ip.empty()) return name_.reset();
    if (has_http_port_) {
      redirect_.close();
    } else if (redirect_.open()) {
      claim->redirect_port = redirect_.port();
    }
    if (!name_)
      name_.emplace(loop_, world_.entropy, Logger(world_.log, "console"), options_.on_rename);
    name_->claim(std::move(*claim));
  }

  std::optional<std::string> held_name() const override {
    return name_.transform(&LocalName::held);
  }

  void close() override {
    https_.close();
    http_.close();
    name_.reset();
    redirect_.close();
  }

 private:
  ActivatedService::Options service_options(std::uint16_t port) const {
    ActivatedService::Options service{{options_.listen_ip, port}, options_.child, options_.on_line};
    if (port != console_port) service.child.arguments.emplace_back("--plain");
    return service;
  }

  Options options_;
  linux_os::Loop& loop_;
  os::World world_;
  ActivatedService https_;
  ActivatedService http_;
  ActivatedService redirect_;  // without port 80: the same at any port, for LocalName
  std::optional<LocalName> name_;
  bool has_http_port_ = false;
};

}  // namespace

std::unique_ptr<ConsolePorts> make_linux_console_ports(linux_os::Loop& loop, os::World world,
                                                       boards::Launcher& launcher,
                                                       ConsolePorts::Options options) {
  return std::make_unique<LinuxConsolePorts>(loop, world, launcher, std::move(options));
}

}  // namespace tripod::management
