/* lifetime - the longest time to live. A slice's core needs it, and may use no generated code. */
#ifndef FLY_PROTO_MODEL_LIFETIME_H
#define FLY_PROTO_MODEL_LIFETIME_H

enum { WORKLOAD_TTL_MAX_S = 366 * 86400 };

#endif
