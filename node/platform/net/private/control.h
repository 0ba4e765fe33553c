/*
 * control - the messages between a node and its carrier (daemon.h), one in each packet of a Unix
 * socket.
 *
 * A node may find the carrier of another version. The greeting therefore never changes, and any
 * change of the other messages needs a new CARRIER_PROTOCOL.
 */
#ifndef FLY_NODE_NET_PRIVATE_CONTROL_H
#define FLY_NODE_NET_PRIVATE_CONTROL_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "proto/auth/credential.h"

#define CARRIER_COMMAND "carry-packets" /* of flynode */
#define CARRIER_PROCESS "flylight-carry"
#define CARRIER_SOCKET "carrier.sock" /* in the state directory */
/* A carrier sends this to another node's RPC port, and that node hands the socket to its carrier.
 */
#define CARRIER_MARKER "flylight carrier 1\n"

enum {
    CARRIER_PROTOCOL = 1,
    CARRIER_KEY_SIZE = 32,
    CARRIER_HOSTS_MAX = 1024,
    /* Without its node, a carrier hears of no revocation, and its router of no new rule. */
    CARRIER_ALONE_MS = 60000,
};

/* To a node that has connected, with the router's device if the carrier has it. A report follows.
 */
struct carrier_greeting {
    uint64_t protocol;
    uint64_t program_device; /* of the carrier's executable */
    uint64_t program_inode;
};

enum carrier_order_kind {
    CARRIER_PING,
    CARRIER_DEVICE,      /* with the router's device */
    CARRIER_ALL_ROUTES,  /* with a file of struct carrier_route */
    CARRIER_SOME_ROUTES, /* the same, but other addresses keep their routes */
    CARRIER_SOCKET_CAME, /* with a socket that has sent CARRIER_MARKER */
    /* These concern the host of `slice`. */
    CARRIER_EXPECT,  /* it will connect with `key` */
    CARRIER_DIAL,    /* connect to it at `address` and `port`, with `key` */
    CARRIER_CUT = 8, /* close its connection, and forget its key */
    CARRIER_LOST, /* the same; also drop its packets, and reset the replicas' connections to it */
    CARRIER_BACK, /* it is no longer lost */
};

struct carrier_order {
    enum carrier_order_kind kind;
    uint32_t own_slice;
    uint32_t slice;
    struct node_id node; /* that has `key` */
    uint8_t key[CARRIER_KEY_SIZE];
    struct in6_addr address; /* IPv4 is mapped */
    uint16_t port;
};

struct carrier_route {
    uint32_t address;
    uint32_t slice;
    bool lingers; /* the replica has left, so any host may have a new one with this address */
};

enum carrier_link { CARRIER_UNLINKED, CARRIER_DIALLING, CARRIER_LINKED };

struct carrier_host_report {
    uint32_t slice;
    struct node_id node;
    enum carrier_link link;
    int error; /* the errno with which the last connection failed or ended; 0: none */
};

/* Follows each order and each change. It lists the hosts that have had a key, and ends after them.
 */
struct carrier_report {
    uint64_t orders; /* that the carrier has taken from this node */
    uint32_t count;
    struct carrier_host_report hosts[CARRIER_HOSTS_MAX];
};

#endif
