/*
 * link_names - the names of a VM's private network, and their addresses inside the VM.
 *
 * A name is NAME, PROCESS.process.APP, or any alias of a Compose service. Each name keeps its own
 * loopback address while the keeper runs. The VM's links come first and are in /etc/hosts; DNS
 * queries add the other names.
 *
 * A routed replica uses that address only for a target that is not routed, or is another user's. It
 * gets all names from DNS.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_LINK_NAMES_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_LINK_NAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"

/* In host byte order. The name server has the address of Docker's, which configurations name. */
#define LINK_FIRST_ADDRESS UINT32_C(0x7f000201)
#define LINK_NAME_SERVER UINT32_C(0x7f00000b)
#define LINK_NAME_SERVER_TEXT "127.0.0.11"

enum {
    LINK_NAMES_MAX = 8192,
    LINK_LABEL_SIZE = 64,
    LINK_NAME_SIZE = 2 * LINK_LABEL_SIZE + 16,
    LINK_VM_ID_SIZE = 16,
};

struct link_name {
    char *text;
    bool linked;                   /* the VM has a link with this name */
    uint32_t logged;               /* hash of the last failure in the log; 0: it has worked since */
    char last_vm[LINK_VM_ID_SIZE]; /* on this host, that the node chose last */
    /* For a routed replica: the node's last answer, in host byte order, and when to ask again. */
    uint32_t addresses[LINK_ADDRESSES_MAX];
    size_t address_count;
    int64_t fresh_until_ms;
    bool removed; /* the node no longer knows the name */
};

struct link_names {
    struct link_name *list;
    int count;
};

struct link_target {
    char app[LINK_LABEL_SIZE];     /* or VM; without `process` it may be a process of the own app */
    char process[LINK_LABEL_SIZE]; /* "": none was named */
};

void link_names_init(struct link_names *names, const struct vm *vm);
void link_names_fini(struct link_names *names);
/* These return an index; the name's address is LINK_FIRST_ADDRESS plus the index. -1: none. */
int link_names_find(const struct link_names *names, const char *text);
int link_names_add(struct link_names *names, const char *text);
int link_names_at(const struct link_names *names, uint32_t address);
/* Whether the VM has a link to the app or VM. */
bool link_names_linked(const struct link_names *names, const char *app);

/* False: the text is not a name of a private network. */
bool link_target_parse(const char *text, struct link_target *out);

/* Whether the VM's name means the VM itself. For a service it is the name of the project. */
bool link_name_is_hostname(const struct vm *vm);
/* The text of /etc/hosts, which the caller frees. */
char *link_hosts(const struct vm *vm);

#endif
