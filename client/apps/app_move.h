/* app_move - moves a replica off its host, for `flyrpc drain`. */
#ifndef FLY_CLIENT_APPS_APP_MOVE_H
#define FLY_CLIENT_APPS_APP_MOVE_H

#include "client/cli/command.h"

/* Moves a volume off the host of `slice`, and reports as app_move does. */
typedef int volume_mover(struct command *command, const char *owner, const char *volume,
                         uint32_t slice, char why[static RPC_TEXT_SIZE]);

/* Asks the cluster to move the app's replicas off the VM's host, and waits until this VM has been
 * replaced and has stopped. `why` is empty then, and otherwise says why the VM stays. Returns an
 * exit code, which is an error only if the drain cannot go on. `keeps_trash`: the host stays in the
 * cluster, so the user learns how to restore the replica's files. */
int app_move(struct command *command, const Fly__V1__Vm *vm, volume_mover *move_volume,
             bool keeps_trash, char why[static RPC_TEXT_SIZE]);

#endif
