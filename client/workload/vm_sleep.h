/*
 * vm_sleep - the option --sleep: the idle time after which a program stops until its next use.
 */
#ifndef FLY_CLIENT_WORKLOAD_VM_SLEEP_H
#define FLY_CLIENT_WORKLOAD_VM_SLEEP_H

#include "fly/v1/common.pb-c.h"

/* Calls command_usage for an invalid value. */
void vm_sleep_take(Fly__V1__Workload *workload, const char *value);
/* Prints the option on stderr, for a launch that is to be run again. */
void vm_sleep_put_option(const Fly__V1__Workload *workload);
/* Prints the line of a plan or of `apps show`, unless `sleep_ms` is 0. */
void vm_sleep_put_line(uint32_t sleep_ms);

#endif
