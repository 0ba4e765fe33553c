/*
 * shared_network - lets services of one project run in one network namespace, as Compose's
 * `network_mode: service:` does. Shell.
 *
 * The owner's keeper sets the namespace up, and serves its names and ports. While the owner's
 * program runs, that keeper hands the namespace to other keepers through a socket in its directory.
 * It also hands over a pipe, which it closes when the program ends. The other programs then restart
 * in the owner's next namespace.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_SHARED_NETWORK_H
#define FLY_NODE_RUNTIME_KEEPER_NET_SHARED_NETWORK_H

#include <sys/types.h>

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/vm.h"

struct shared_network {
    const struct vm *vm;
    struct loop *loop;
    void (*lost)(struct shared_network *shared); /* the namespace that the VM joined has ended */

    int network; /* namespaces; -1: none */
    int users;
    struct loop_watch listener; /* of the owner */
    int alive[2];               /* the owner's pipe */
    struct loop_watch owner;    /* its reading end, at the others */
};

/* The members before `network` are set. */
void shared_network_init(struct shared_network *shared);
/* Offers the namespace of this process, if the VM is an owner. False: errno. */
bool shared_network_offer(struct shared_network *shared, pid_t pid);
/* Fetches the owner's namespace. ABORTED: try again later. */
enum fly_status shared_network_join(struct shared_network *shared, struct fly_error *error);
/* A new object with the paths of the namespaces to join, by their OCI type. */
json_t *shared_network_paths(const struct shared_network *shared);
/* The VM's program has ended. */
void shared_network_leave(struct shared_network *shared);

#endif
