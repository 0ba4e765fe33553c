/*
 * app_share - gives a deployed app its writable working directory without a copy. Shell.
 *
 * overlayfs joins the uploaded directory, which all replicas share, with a layer on the VM's disk.
 * The disk of such a VM contains:
 *
 *   home/         the VM's /data
 *   flylight/     the start script's own files (proto/base/start_script.h)
 *   upper/ work/  for overlayfs; the VM cannot reach them
 *
 * All functions run in the keeper's directory.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_APP_SHARE_H
#define FLY_NODE_RUNTIME_KEEPER_FS_APP_SHARE_H

#include "node/platform/runtime/keeper/base/vm.h"

/* Below the keeper's directory. */
#define APP_SHARE_DATA "data/home"
#define APP_SHARE_HOME "data/flylight"
#define APP_SHARE_APP "bundle/mounts/app"
#define APP_SHARE_RELEASE "bundle/mounts/release"

/* Decides whether the VM shares its files and records the answer; call it before the VM's disk is
 * created. A VM that already has a disk keeps its copy, and a host without ID-mapped overlays makes
 * one. */
bool app_share_choose(const struct vm *vm);
bool app_share_is_chosen(const struct vm *vm);
/* A command without the start script's copy step. The caller owns the reference. */
json_t *app_share_command(const json_t *given);
/* Once, in the empty `bundle/mounts`. `ids` is from idmap_open. False: errno. */
bool app_share_open(const struct vm *vm, int ids);
/* Before each start. Discards what an unfinished install has left. False: errno. */
bool app_share_mount(const struct vm *vm);

#endif
