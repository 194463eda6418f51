#include "firmware/operations/catalog.h"

#include "firmware/migration/export/export.h"
#include "firmware/migration/import/import.h"
#include "firmware/operations/app_control/commands.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/cluster/local_ca.h"
#include "firmware/operations/deploy/deploy.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/settings/probe.h"
#include "firmware/operations/volumes/class_change/commands.h"

namespace tripod::operations {
namespace {

constexpr CatalogEntry catalog_entries[] = {
    catalog_entry<discover>(Topic::installing),
    catalog_entry<adopt>(Topic::installing, ConsoleUse::setup_job),
    catalog_entry<deploy>(Topic::installing, ConsoleUse::job),

    catalog_entry<status>(Topic::troubleshooting),
    catalog_entry<show_apps>(Topic::troubleshooting),
    catalog_entry<accept_risk>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<restart_app>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<stop_app>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<start_app>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<change_tag>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<remove_app>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<delete_claim>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<dashboard>(Topic::troubleshooting),
    catalog_entry<test_alerts>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<console_enable>(Topic::troubleshooting),
    catalog_entry<console_disable>(Topic::troubleshooting),
    catalog_entry<logs>(Topic::troubleshooting, ConsoleUse::query),
    catalog_entry<disk_usage>(Topic::troubleshooting, ConsoleUse::query),
    catalog_entry<disk_remove>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<selftest>(Topic::troubleshooting, ConsoleUse::job),
    catalog_entry<support>(Topic::troubleshooting, ConsoleUse::job, "tripod-support.tar.gz"),

    catalog_entry<config_get>(Topic::settings, ConsoleUse::query),
    catalog_entry<config_set>(Topic::settings, ConsoleUse::job),
    catalog_entry<probe_job>(Topic::settings),
    catalog_entry<config_edit>(Topic::settings),
    catalog_entry<config_apply>(Topic::settings, ConsoleUse::job),
    catalog_entry<address_show>(Topic::settings),
    catalog_entry<address_set>(Topic::settings, ConsoleUse::job),
    catalog_entry<address_remove>(Topic::settings, ConsoleUse::job),

    catalog_entry<reboot>(Topic::boards, ConsoleUse::job),
    catalog_entry<shutdown>(Topic::boards, ConsoleUse::job),
    catalog_entry<board_add>(Topic::boards, ConsoleUse::job),
    catalog_entry<board_remove>(Topic::boards, ConsoleUse::job),
    catalog_entry<board_reset>(Topic::boards, ConsoleUse::job),
    catalog_entry<board_replace>(Topic::boards, ConsoleUse::job),
    catalog_entry<board_uncordon>(Topic::boards, ConsoleUse::job),
    catalog_entry<token_create>(Topic::boards),
    catalog_entry<token_list>(Topic::boards),
    catalog_entry<token_delete>(Topic::boards),
    catalog_entry<token_new_key>(Topic::boards),
    catalog_entry<update_boards>(Topic::boards, ConsoleUse::job),
    catalog_entry<update_status>(Topic::boards),
    catalog_entry<update_file_pack>(Topic::boards),
    catalog_entry<update_file_show>(Topic::boards),

    catalog_entry<backup>(Topic::backups, ConsoleUse::job, "tripod.backup"),
    catalog_entry<backup_list>(Topic::backups, ConsoleUse::job),
    catalog_entry<backup_job>(Topic::backups),
    catalog_entry<restore_cluster_or_namespace>(Topic::backups, ConsoleUse::setup_job),
    catalog_entry<recover>(Topic::backups, ConsoleUse::job),
    catalog_entry<move_cluster>(Topic::backups, ConsoleUse::job),
    catalog_entry<volume_list>(Topic::backups),
    catalog_entry<volume_restore>(Topic::backups, ConsoleUse::job),
    catalog_entry<volume_undo>(Topic::backups, ConsoleUse::job),
    catalog_entry<volume_promote>(Topic::backups, ConsoleUse::job),
    catalog_entry<volume_repair>(Topic::backups, ConsoleUse::job, "before-repair.backup"),
    catalog_entry<volume_replicate>(Topic::backups, ConsoleUse::job),
    catalog_entry<volume_remove_old>(Topic::backups, ConsoleUse::job),
    catalog_entry<export_cluster>(Topic::backups),
    catalog_entry<import_cluster>(Topic::backups),

    catalog_entry<certs_check>(Topic::keys),
    catalog_entry<certs_renew>(Topic::keys, ConsoleUse::job),
    catalog_entry<certs_rotate>(Topic::keys, ConsoleUse::job),
    catalog_entry<certs_local_ca>(Topic::keys, ConsoleUse::job),
    catalog_entry<kubeconfig>(Topic::keys),
    catalog_entry<secrets_rewrite>(Topic::keys),
};

}  // namespace

std::span<const CatalogEntry> catalog() {
  return catalog_entries;
}

const CatalogEntry* find_operation(std::string_view command) {
  for (const CatalogEntry& entry : catalog_entries) {
    if (entry.type.command == command) return &entry;
  }
  return nullptr;
}

}  // namespace tripod::operations
