/*
 * running - what runs in a VM, for people and for programs: how it is, and its url.
 *
 * A VM without a workload is an allocation of cores and memory, in which nothing runs: of it there
 * is nothing to say here.
 */
#ifndef FLY_CLIENT_RUNNING_H
#define FLY_CLIENT_RUNNING_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"

struct running {
    Fly__V1__VmWant want; /* NONE: an allocation */
    Fly__V1__VmState state;
    uint64_t memory_bytes;
    uint32_t port; /* on its machine; 0: none */
    bool healthy;
    uint32_t exit_code; /* of its last end */
    uint32_t signal;    /* that ended it; 0: none */
    Fly__V1__VmReason reason;
    uint32_t restarts;
};

struct running running_of_vm(const Fly__V1__Vm *vm);
struct running running_of_event(const Fly__V1__Event *event);

/* Why it ended, does not start or is not well, and how often it was started again: "exit code 3, 2
 * restarts". "": there is nothing to say. */
enum { RUNNING_WHY_SIZE = 128 };
void running_why(const struct running *r, char out[static RUNNING_WHY_SIZE]);
/* "http://10.0.0.5:20001"; false, "": it has none, or not now. */
enum { RUNNING_URL_SIZE = 96 };
bool running_url(const Fly__V1__Vm *vm, char out[static RUNNING_URL_SIZE]);

/* Adds want, port, health, exit_code, signal, reason and restarts; to an allocation nothing. False:
 * no memory. */
bool running_put_json(const struct running *r, json_t *object);
/* The same of a VM, with its url and node. */
bool running_put_vm_json(const Fly__V1__Vm *vm, json_t *object);

#endif
