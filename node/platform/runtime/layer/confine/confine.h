/*
 * confine - a process gives up what it does not need to fill a folder. Shell.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_CONFINE_CONFINE_H
#define FLY_NODE_RUNTIME_LAYER_CONFINE_CONFINE_H

#include <stdbool.h>

/* From here on the folder where the process stands is all that it reaches, beside the files that it
 * has open. As root it still sets what files have: owners, modes, attributes, rights. It mounts and
 * starts nothing. False: errno. */
bool confine(void);

#endif
