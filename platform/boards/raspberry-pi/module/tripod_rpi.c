// Two requests to the Raspberry Pi's firmware that Debian's kernels do not make:
// - reboot(2) with the argument "0 tryboot" sets the flag that boots the other slot once;
// - /sys/module/tripod_rpi/parameters/throttled has the flags of `vcgencmd get_throttled`.

#include <linux/module.h>
#include <linux/of.h>
#include <linux/reboot.h>
#include <linux/string.h>
#include <linux/sysfs.h>
#include <soc/bcm2835/raspberrypi-firmware.h>

#define TAG_SET_REBOOT_FLAGS 0x00038064
#define FLAG_TRYBOOT 1

static int exchange(u32 tag, u32* value) {
  struct device_node* node = rpi_firmware_find_node();
  struct rpi_firmware* firmware = node ? rpi_firmware_get(node) : NULL;
  int error;

  of_node_put(node);
  if (!firmware) return -ENODEV;
  error = rpi_firmware_property(firmware, tag, value, sizeof(*value));
  rpi_firmware_put(firmware);
  return error;
}

// Notifiers run before the firmware's own driver shuts down and announces the reboot.
static int on_reboot(struct notifier_block* self, unsigned long action, void* argument) {
  u32 flags = FLAG_TRYBOOT;

  if (action != SYS_RESTART || !argument || !strstr(argument, "tryboot")) return NOTIFY_DONE;
  if (exchange(TAG_SET_REBOOT_FLAGS, &flags)) pr_err("tripod_rpi: the firmware refuses tryboot\n");
  return NOTIFY_OK;
}

static struct notifier_block reboot_notifier = {.notifier_call = on_reboot};

static int get_throttled(char* buffer, const struct kernel_param* parameter) {
  u32 flags = 0;  // in the request: which of the "has occurred" flags to clear
  const int error = exchange(RPI_FIRMWARE_GET_THROTTLED, &flags);

  return error ? error : sysfs_emit(buffer, "%x\n", flags);
}

static int refuse_write(const char* value, const struct kernel_param* parameter) {
  return -EPERM;
}

static const struct kernel_param_ops throttled_ops = {.get = get_throttled, .set = refuse_write};
module_param_cb(throttled, &throttled_ops, NULL, 0444);

module_driver(reboot_notifier, register_reboot_notifier, unregister_reboot_notifier);

MODULE_DESCRIPTION("tryboot and throttling flags of the Raspberry Pi");
MODULE_LICENSE("GPL");  // the kernel exports rpi_firmware_property to no other module
