/*
 * vm_stop - how a program is stopped: --stop-timeout and --stop-signal.
 */
#ifndef FLY_CLIENT_WORKLOAD_VM_STOP_H
#define FLY_CLIENT_WORKLOAD_VM_STOP_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"

/* Parses "SIGINT", "int" or "2". False: there is no such signal. */
bool vm_stop_parse_signal(const char *text, uint32_t *out);

/* These take an option's value, and call command_usage if it is invalid. */
void vm_stop_take_timeout(Fly__V1__Workload *workload, const char *value);
void vm_stop_take_signal(Fly__V1__Workload *workload, const char *value);
/* Prints the options on stderr, as part of a command that repeats a launch. */
void vm_stop_put_options(const Fly__V1__Workload *workload);

#endif
