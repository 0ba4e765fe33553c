/*
 * runtime_needs - remembers which language runtimes and which version of Flylight the workloads on
 * this host need, and observes which runtimes the host lacks. Placement compares the two across
 * hosts. The loop's thread only.
 */
#ifndef FLY_NODE_STORAGE_RUNTIME_NEEDS_H
#define FLY_NODE_STORAGE_RUNTIME_NEEDS_H

#include "fly/v1/app_nodes.pb-c.h"
#include "node/platform/storage/release_store.h"
#include "node/server/pool.h"

struct runtime_needs;

/* Whether an app's record has a process with this digest. */
typedef bool runtime_needs_in_use(const struct front *f, const char *owner, const char *app,
                                  const char *digest);

struct runtime_needs *runtime_needs_create(const struct front *f, runtime_needs_in_use *in_use);
/* NULL is allowed. */
void runtime_needs_destroy(struct runtime_needs *needs);
/* Call it when this host has stored a workload. */
void runtime_needs_note(struct runtime_needs *needs, const struct release_result *stored);
/* The owner of the next workload of an app with this name, from `*cursor` on, which begins at 0.
 * NULL: there is no further one. */
const char *runtime_needs_next_owner(const struct runtime_needs *needs, const char *name,
                                     size_t *cursor);
void runtime_needs_report(const struct runtime_needs *needs, struct pool *pool,
                          Fly__V1__AppReport *report);
void runtime_needs_report_host(struct runtime_needs *needs, struct pool *pool,
                               Fly__V1__AppHostReport *host);

#endif
