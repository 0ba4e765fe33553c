/*
 * vm_search - visits the VMs that match a filter, for commands that act on them or mention them.
 */
#ifndef FLY_CLIENT_CLI_VM_SEARCH_H
#define FLY_CLIENT_CLI_VM_SEARCH_H

#include "client/cli/absent_peer.h"
#include "client/cli/command.h"
#include "fly/v1/edge.pb-c.h"

struct vm_search {
    void (*visit)(void *user, const Fly__V1__Vm *vm); /* borrows the VM */
    void *user;
    bool is_partial;                    /* some VMs were not listed */
    char absent[ABSENT_PEER_TEXT_SIZE]; /* a peer that did not list its VMs; or empty */
};

/* Returns FLY_OK, or why the edge does not answer. `failure` may be NULL. A search can run several
 * times, and then stays partial. */
enum fly_status vm_search_run(struct command *command, struct vm_search *search,
                              Fly__V1__ListRequest filter, struct failure *failure);

#endif
