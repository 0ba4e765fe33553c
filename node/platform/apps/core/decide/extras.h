/*
 * Exactly one replica of a database server must have its anonymous volumes. This module divides a
 * host's slots between that replica and the extra ones. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_EXTRAS_H
#define FLY_NODE_APPS_CORE_DECIDE_EXTRAS_H

#include "node/platform/apps/core/decide/host.h"

/* Whether each replica after the first is an extra one (proto/model/app/extra_server.h). */
bool extras_are_needed(const struct app_share *s, const Fly__V1__AppProcess *p);
/* How many of the host's slots for `p` its extra replicas may fill, or its other replicas. */
uint32_t extras_slots(const struct app_share *s, const Fly__V1__AppProcess *p, bool is_extra,
                      uint32_t slots);

#endif
