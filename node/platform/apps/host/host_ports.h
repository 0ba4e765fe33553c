/*
 * host_ports - tells this host's agent who may use the host ports of its VMs, and reports what the
 * agent has confirmed. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_HOST_HOST_PORTS_H
#define FLY_NODE_APPS_HOST_HOST_PORTS_H

#include "fly/v1/app_nodes.pb-c.h"

struct front;

void host_ports_create(struct front *f);
void host_ports_destroy(struct front *f);
void host_ports_turn(struct front *f, int64_t now_ms);
/* Sets `ignores_guard` in the replica that should restart next, because its keeper is too old to
 * close its port for the app's password. They take turns, so that the others serve meanwhile. */
void host_ports_mark_unguarded(const struct front *f, const Fly__V1__App *app,
                               Fly__V1__AppReplica *const *replicas, size_t count, int64_t now_ms);
void host_ports_note_restart(struct front *f, uint64_t vm, int64_t now_ms);
/* Sets `lan_only`, `guarded` and `ignores_guard` in the report's replicas. */
void host_ports_report(const struct front *f, Fly__V1__AppReport *report);

#endif
