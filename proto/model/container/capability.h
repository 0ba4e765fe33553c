/* capability - sets of Linux capabilities, and Docker's rules for cap_add and cap_drop. Pure. */
#ifndef FLY_PROTO_MODEL_CONTAINER_CAPABILITY_H
#define FLY_PROTO_MODEL_CONTAINER_CAPABILITY_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"

enum { CAPABILITY_COUNT = 41 };

/* In a set, bit N stands for the capability that has the number N in the kernel. */
#define CAPABILITY_ALL ((UINT64_C(1) << CAPABILITY_COUNT) - 1)

/* Without "CAP_". */
const char *capability_name(unsigned number);
/* The set for a name or "ALL", in any case, with or without "CAP_". 0: unknown. */
uint64_t capability_parse(const char *name);
/* What Docker gives a container by default. */
uint64_t capability_defaults(void);
/* What the container gets. `c` may be NULL. */
uint64_t capability_set(const Fly__V1__Container *c);

#endif
