/*
 * workload_software - finds the first version that can read a workload. A node refuses a workload
 * with a field that it does not know, so launches and placement must keep it from older hosts.
 */
#ifndef FLY_PROTO_MODEL_WORKLOAD_SOFTWARE_H
#define FLY_PROTO_MODEL_WORKLOAD_SOFTWARE_H

#include "fly/v1/common.pb-c.h"

/* A gate of software.h; 0: every member can read the workload. */
uint32_t workload_software(const Fly__V1__Workload *w);

#endif
