/*
 * place - where a launch with volumes has to go: to the host that has them. Pure.
 */
#ifndef FLY_NODE_PLACEMENT_CORE_PLACE_H
#define FLY_NODE_PLACEMENT_CORE_PLACE_H

#include "fly/v1/edge.pb-c.h"
#include "proto/base/status.h"

/* *slice: of the host that has volumes of `w`; 0: nobody has any, and whoever takes the VM makes
 * them. `told`: the volumes of all hosts. FAILED_PRECONDITION: they are elsewhere, or larger than
 * stated. The caller finds out whether a volume that no host has listed may be created. */
enum fly_status volumes_place(const Fly__V1__Workload *w, const char *region,
                              const Fly__V1__VolumesReply *told, uint32_t *slice,
                              struct fly_error *error);

#endif
