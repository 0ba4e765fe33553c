/* inspect - gathers the facts (facts.h) of the machine that this process runs on, as root. */
#ifndef FLY_CLIENT_MACHINES_INSPECT_H
#define FLY_CLIENT_MACHINES_INSPECT_H

#include <jansson.h>

/* `peer` is the numeric address for the fact `source`, or "". */
json_t *inspect_machine(const char *peer);

#endif
