/* host - what the other subjects of the node ask of the host's role. The loop's thread only. */
#ifndef FLY_NODE_APPS_HOST_HOST_H
#define FLY_NODE_APPS_HOST_HOST_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/apps.pb-c.h"

struct front;

/* A program in this node's slice has changed, or the agent has become ready. */
void reconciler_wake(struct front *f);
/* Whether the agent may start this slice's programs: the surplus replicas of a host that was away
 * have been told to stop. True after a few seconds in any case. */
bool reconciler_has_checked(struct front *f, int64_t now_ms);

/* Whether this host could start the process without a download. The node must have the record. */
bool apps_host_stores(const struct front *f, const Fly__V1__App *app,
                      const Fly__V1__AppProcess *process);

/* Asks the cluster to move this host's replaceable replicas to other hosts, before a shutdown. */
void apps_evacuate(struct front *f);
/* The host takes replicas again. */
void apps_evacuate_end(struct front *f);
/* Whether every replica that can move has been replaced and has stopped. */
bool apps_evacuated(const struct front *f);

#endif
