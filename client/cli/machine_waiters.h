/* machine_waiters - tells the holder of reservations who waits for their machines. */
#ifndef FLY_CLIENT_CLI_MACHINE_WAITERS_H
#define FLY_CLIENT_CLI_MACHINE_WAITERS_H

#include "client/cli/command.h"

/* All zero: nobody waits. */
struct machine_waiters {
    struct rpc_reply *pages;
    size_t page_count;
};

/* Asks about the running reservations among the VMs. The command can do without the answer, so a
 * failure only leaves the waiters out. */
void machine_waiters_fetch(struct machine_waiters *out, struct command *command,
                           const Fly__V1__Vm *const *vms, size_t count);
/* Adds `waiters` to the VM's object if it has any, and returns the object. */
json_t *machine_waiters_shape(const struct machine_waiters *all, const Fly__V1__Vm *vm,
                              json_t *object);
/* As the lines `waiter` of a status. */
void machine_waiters_put(const struct machine_waiters *all, struct command *command);
/* As notes on standard error. */
void machine_waiters_say(const struct machine_waiters *all, struct command *command);
void machine_waiters_fini(struct machine_waiters *all);

#endif
