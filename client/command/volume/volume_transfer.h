/*
 * volume_transfer - `flyrpc volume export` and `flyrpc volume import`.
 */
#ifndef FLY_CLIENT_COMMAND_VOLUME_VOLUME_TRANSFER_H
#define FLY_CLIENT_COMMAND_VOLUME_VOLUME_TRANSFER_H

#include "client/cli/dispatch.h"

command_main command_volume_export;
command_main command_volume_import;

#endif
