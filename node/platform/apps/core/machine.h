/*
 * machine - processes that their setting `machine` ties to one host. Pure.
 *
 * The cluster never puts a process on another host than its machine. Only a user who promotes or
 * restores its volumes elsewhere does, and the app's health then says so.
 */
#ifndef FLY_NODE_APPS_CORE_MACHINE_H
#define FLY_NODE_APPS_CORE_MACHINE_H

#include "node/platform/apps/core/view.h"

/* The name may be that of the machine, or of its node. */
bool machine_has_name(const struct app_host *host, const char *name);
/* Whether several hosts have this name, not counting those that have left. */
bool machine_is_ambiguous(const struct app_view *v, const char *name);
/* NULL: no host that may return has the name. */
const struct app_host *machine_find(const struct app_view *v, const char *name);
/* Whether the process has no machine, or the host is that machine. */
bool machine_allows(const Fly__V1__AppProcess *p, const struct app_host *host);
/* A host that answers and has a slot of the process, but is not its machine; NULL: none does. */
const struct app_host *machine_find_other(const Fly__V1__App *app, const struct app_view *v,
                                          const Fly__V1__AppProcess *p);

#endif
