set(files
  page.css page.html page.js welcome.html
  components/dialog.js components/fields.js components/form.js components/icons.js components/layout.js
  components/plot.js
  lib/api.js lib/commands.js lib/dom.js lib/format.js lib/jobs.js lib/kit.js lib/router.js lib/session.js lib/store.js
  lib/urls.js
  operations/access.js operations/applications.js operations/backups.js operations/boards.js operations/labels.js
  operations/operation_form.js operations/progress.js operations/remedies.js operations/results.js
  operations/app_control.js operations/settings.js
  pages/access/credentials.js pages/access/keys.js pages/alerts.js pages/applications/application.js
  pages/applications/deploy.js pages/applications/list.js pages/applications/pod.js pages/backups/restore.js
  pages/backups/server.js pages/backups/summary.js pages/boards/board.js pages/boards/disk.js pages/boards/list.js
  pages/boards/logs.js pages/history.js pages/login.js pages/network/addresses.js pages/network/move.js
  pages/overview.js pages/settings.js pages/setup.js pages/updates.js pages/workloads.js
  styles/base.css styles/content.css styles/forms.css styles/layout.css
  views/addresses.js views/backup_server.js views/board_tiles.js views/pauses.js views/plan.js
  views/pods.js views/problems.js
  views/shell.js views/trust.js views/verdicts.js)
foreach(name ${files})
  file(READ static/${name} content)
  string(APPEND rows "{\"/${name}\", R\"asset(${content})asset\"},\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS static/${name})
endforeach()
file(READ ${CMAKE_SOURCE_DIR}/config/examples/notes.yaml content)
string(APPEND rows "{\"/examples/notes.yaml\", R\"asset(${content})asset\"},\n")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/config/examples/notes.yaml)
configure_file(files.h.in ${CMAKE_BINARY_DIR}/generated/firmware/web/files.h @ONLY)

tripod_library(web COLD SOURCES assets.cpp DEPS tripod_http)
target_include_directories(tripod_web PRIVATE ${CMAKE_BINARY_DIR}/generated)
