/* pins - the stored workloads that entries of the trash keep, with their secrets and files. */
#ifndef FLY_NODE_RUNTIME_AGENT_TRASH_PINS_H
#define FLY_NODE_RUNTIME_AGENT_TRASH_PINS_H

#include "node/platform/runtime/agent/agent_parts.h"

#define PINS_RELEASE "release" /* in an automatic snapshot's entry: "NUMBER APP" */

/* Appends those of one entry. False: they cannot be read. The caller frees out->digests. */
bool pins_read(int trash, const char *id, struct workload_pins *out);
void pins_add(struct workload_pins *pins, const struct fly_workload *digest);

#endif
