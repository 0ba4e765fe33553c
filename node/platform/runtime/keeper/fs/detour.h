/*
 * detour - a layer may have files in a folder that is a link in lower layers, such as /bin/app
 * above a /bin that leads to usr/bin. They belong where the link leads, and overlayfs would show
 * them in a folder instead of the link, with nothing else in it.
 *
 * Such a layer gets another one on top: it has the link, and the folder at the right place. That is
 * an overlayfs too, whose redirect finds the folder's files where the layer has them.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_DETOUR_H
#define FLY_NODE_RUNTIME_KEEPER_FS_DETOUR_H

#include <stdbool.h>
#include <stddef.h>

#include "node/platform/runtime/keeper/base/vm.h"

/* For one layer after the other, the lowest first, once each is mounted as UPPER_LAYER. False: its
 * errno. */
bool detour_make(const struct vm *vm, size_t layer);
/* The lowest `count` layers with what is above them, as overlayfs wants them named. False: they are
 * too many. */
bool detour_name_layers(size_t count, char *out, size_t max);

#endif
