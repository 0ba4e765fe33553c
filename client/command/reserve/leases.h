/*
 * leases - renews and releases the VMs of one held command, which stand or fall together. Shell.
 *
 * A command inside its user's own reservations has no lease, and only follows their ends.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_LEASES_H
#define FLY_CLIENT_COMMAND_RESERVE_LEASES_H

#include "client/cli/command.h"
#include "client/command/reserve/hold_timer.h"
#include "client/lib/launching.h"

struct lease {
    const Fly__V1__Vm *vm; /* of the last answer: a repeated launch may not know the machine */
    struct rpc_reply reply;
    struct hold_grant grant; /* zero before the first renewal */
    int64_t due_ms;          /* of its next call; INT64_MAX: it needs none */
    bool has_ended;
};

/* Caller's memory; fields may be read. Times are of the boot clock. */
struct leases {
    struct command *command;
    struct lease *all;
    size_t count;
    uint32_t lease_s; /* 0: the VMs are only followed */
    bool releases;
    bool time_is_up;       /* the command was stopped for that reason */
    uint32_t keep_s;       /* with `releases`; not 0: the VMs stay for so long, without a lease */
    enum hold_cause cause; /* why an owner wants the command stopped */
    char revoked_by[FLY_SUBJECT_SIZE]; /* HOLD_DESTROYED, and maybe HOLD_ENDED */
    char end_reason[FLY_NOTE_SIZE];    /* likewise; may be empty */
    struct failure failure;            /* of the last pass; FLY_OK: all its calls succeeded */
};

/* Borrows both. Every renewal is due at once. */
void leases_init(struct leases *leases, struct command *command,
                 const struct launching_result *result, uint32_t lease_s);
/* Likewise, but the caller then gives each entry a `vm` with an id. */
void leases_init_followed(struct leases *leases, struct command *command, size_t count);
/* The time between two questions about followed VMs. */
int64_t leases_follow_ms(const struct leases *leases);
void leases_fini(struct leases *leases);
/* From now on, the calls release the VMs, and each is due at once. */
void leases_begin_release(struct leases *leases, uint32_t keep_s);
/* Makes each call that is due, once. A call that fails is due again soon. */
void leases_pass(struct leases *leases);
int64_t leases_due_ms(const struct leases *leases);
/* The grant that ends first. */
struct hold_grant leases_grant(const struct leases *leases);

#endif
