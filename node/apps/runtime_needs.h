/*
 * runtime_needs - remembers which language runtimes the workloads on this host need, and observes
 * which ones the host lacks. Placement compares the two across hosts. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_RUNTIME_NEEDS_H
#define FLY_NODE_APPS_RUNTIME_NEEDS_H

#include "fly/v1/app_nodes.pb-c.h"
#include "node/server/pool.h"
#include "node/storage/release_store.h"

void runtime_needs_create(struct front *f);
void runtime_needs_destroy(struct front *f);
/* Call it when this host has stored a workload. */
void runtime_needs_note(struct front *f, const struct release_result *stored);
/* The owner of the next workload of an app with this name, from `*cursor` on, which begins at 0.
 * NULL: there is no further one. */
const char *runtime_needs_next_owner(const struct front *f, const char *name, size_t *cursor);
void runtime_needs_report(const struct front *f, struct pool *pool, Fly__V1__AppReport *report);
void runtime_needs_report_host(const struct front *f, struct pool *pool,
                               Fly__V1__AppHostReport *host);

#endif
