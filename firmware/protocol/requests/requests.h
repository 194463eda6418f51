#pragma once
// The requests of all commands.

#include "firmware/protocol/requests/apps.h"
#include "firmware/protocol/requests/backups.h"
#include "firmware/protocol/requests/boards.h"
#include "firmware/protocol/requests/class_change.h"
#include "firmware/protocol/requests/command_line.h"
#include "firmware/protocol/requests/images.h"
#include "firmware/protocol/requests/keys.h"
#include "firmware/protocol/requests/programs.h"
#include "firmware/protocol/requests/settings.h"
#include "firmware/protocol/requests/setup.h"
#include "firmware/protocol/requests/snapshots.h"
#include "firmware/protocol/requests/troubleshooting.h"
#include "firmware/protocol/requests/updates.h"
