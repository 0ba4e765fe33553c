/*
 * app_mounts - the mounts that keep an app's code apart from its volumes. Shell.
 *
 * The uploaded directory is read-only and shared between VMs, so an overlay adds the mount points
 * that it lacks. The start script's copy of it (proto/base/start_script.h) is on the VM's own
 * disk, even if a volume is at /data. All functions run in the keeper's directory.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_APP_MOUNTS_H
#define FLY_NODE_RUNTIME_KEEPER_FS_APP_MOUNTS_H

#include "node/platform/runtime/keeper/base/vm.h"

/* Below `bundle`. */
#define APP_MOUNTS_SOURCE "mounts/source"
#define APP_MOUNTS_HOME "mounts/home"

/* Decides whether the VM gets APP_MOUNTS_HOME and records the answer; call it before the VM's disk
 * is created. A VM that first ran before 0.13.0 keeps its layout, because new mounts would hide
 * files that it wrote. False: errno. */
bool app_mounts_choose(const struct vm *vm, bool *private_home);
/* Mounts both directories, for a VM with an uploaded directory and volumes. */
enum fly_status app_mounts_open(const struct vm *vm, struct fly_error *error);

#endif
