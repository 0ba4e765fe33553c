/*
 * ethernet - gives a routed replica its eth0, which leads to the host's router. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_ETHERNET_H
#define FLY_NODE_RUNTIME_KEEPER_NET_ETHERNET_H

#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/net/arrivals.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/net/wake.h"

#define ETHERNET_DEVICE "eth0"

struct ethernet {
    const struct vm *vm;
    struct inside *inside;
    struct host_router router;
    int claim;       /* a socket whose name reserves the address on this host; -1: none yet */
    uint32_t device; /* the index of the other end of eth0 */
    struct arrivals arrivals;
    struct wake wake;
    bool wakes;
    bool refuses_proxy;
};

void ethernet_init(struct ethernet *e, const struct vm *vm, struct inside *inside,
                   struct loop *loop);
/* Reserves the VM's address, if it has one. ABORTED: another keeper has it; try again later. */
enum fly_status ethernet_claim(struct ethernet *e, struct fly_error *error);
/* After inside_enter. The device ends with the VM's namespace. False: errno. */
bool ethernet_attach(struct ethernet *e);
/* After vm->bind has changed, because the proxy calls from that address. False: errno. */
bool ethernet_follow_host(struct ethernet *e);
/* Lets packets pass, once the rest of the VM's network is ready for them. False: errno. */
bool ethernet_connect(struct ethernet *e);
/* Whether the router refuses new connections of the host's proxy, which then tries another replica.
 * A refusal lasts for the present eth0, even if it is taken back. */
void ethernet_refuse_proxy(struct ethernet *e, bool refuses);
/* Whether any packet has reached the VM's present namespace through eth0. */
bool ethernet_has_received(const struct inside *inside);
/* The VM has ended. */
void ethernet_detach(struct ethernet *e);
void ethernet_close(struct ethernet *e);

#endif
