/*
 * entries - the member "volumes" of vm.json (node/keeper/fs/volume_mounts.h).
 */
#ifndef FLY_AGENT_VOLUME_ENTRIES_H
#define FLY_AGENT_VOLUME_ENTRIES_H

#include <jansson.h>

#include "fly/v1/common.pb-c.h"

/* The workload's volumes, and then its file mounts. `dir` is the state directory. */
json_t *volumes_encode(const char *dir, const Fly__V1__Workload *w);

#endif
