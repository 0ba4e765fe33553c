/*
 * inside - `flyrpc reserve --in NAME`: finds the caller's own reservations or next bookings of that
 * name, and waits until all of them have started.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_INSIDE_H
#define FLY_CLIENT_COMMAND_RESERVE_INSIDE_H

#include "client/command/reserve/leases.h"

/* Start with {0}. */
struct inside {
    struct leases leases; /* follows the members */
    struct member {
        Fly__V1__Vm vm; /* only its id */
        char id[VMID_TEXT_SIZE];
    } * members;
    size_t count;
    bool is_named; /* the word was a name */
};

/* Resolves the command's first word. Returns EXIT_DONE once each VM of `leases` is running, and
 * else the exit code of a failure that it has shown. */
int inside_await(struct inside *in, struct command *command, int64_t wait_ms);
void inside_fini(struct inside *in);

#endif
