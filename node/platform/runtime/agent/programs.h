/* programs - the language runtimes that a workload needs, and those that this host lacks. */
#ifndef FLY_NODE_RUNTIME_AGENT_PROGRAMS_H
#define FLY_NODE_RUNTIME_AGENT_PROGRAMS_H

#include "proto/model/host/runtimes.h"

struct agent;

/* The workload's directory must be on this host. */
uint32_t programs_needed_runtimes(struct agent *a, const Fly__V1__Workload *w);
/* The runtimes that a VM would not find now. It needs no root. */
uint32_t programs_missing_runtimes(void);

#endif
