/*
 * machine_filter - all that a launch asks of a machine besides room, as one filter for a search
 * (proto/base/rooms_search.h). An owner's book and an edge's catalog share it. Pure.
 *
 * The text is the launch's `where`. If the launch has terms that select machines, " *" for a whole
 * machine or " +" for a part of one follows, and then the devices.
 */
#ifndef FLY_PROTO_MODEL_MACHINE_FILTER_H
#define FLY_PROTO_MODEL_MACHINE_FILTER_H

#include "proto/base/rooms_search.h"
#include "proto/model/devices.h"

struct filtered_machine {
    const char *labels;
    bool empty;
    const struct devices *devices;
    const char *name;
};

/* Returns `out`. `terms` may be NULL. */
const char *machine_filter_format(const char *where, const struct vm_terms *terms,
                                  char out[static ROOMS_FILTER_SIZE]);
/* How many such VMs the machine takes, whatever its cores and memory: 0 to ROOMS_UNLIMITED. */
uint8_t machine_filter_limit(const char *filter, const struct filtered_machine *machine);

#endif
