/*
 * host_resolver - reads the host's resolv.conf and hosts files, and applies a container's own
 * resolver settings. A NULL file counts as empty.
 * Sources: resolv.conf(5), hosts(5). Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_HOST_RESOLVER_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_HOST_RESOLVER_H

#include <stdio.h>

#include "node/platform/runtime/keeper/base/vm_container.h"
#include "node/platform/runtime/keeper/net/source.h"
#include "node/platform/runtime/keeper/private_net/dns_message.h"

#define HOST_RESOLV_CONF "/etc/resolv.conf"
#define HOST_HOSTS "/etc/hosts"

/* Precedes the host's search domains in a VM, so that they cannot hide the private network's names.
 * No query for it leaves the keeper. */
#define HOST_OWN_DOMAIN "flylight.internal"

enum { HOST_SERVERS_MAX = 8, HOST_LINE_SIZE = 1024, HOST_RECORDS_SIZE = 256 };

struct host_resolver {
    union ip_address servers[HOST_SERVERS_MAX]; /* at least one */
    int server_count;
    char search[HOST_LINE_SIZE];  /* each word follows a space */
    char options[HOST_LINE_SIZE]; /* likewise */
};

void host_resolver_read(FILE *resolv_conf, struct host_resolver *out);
/* The text of a VM's resolv.conf, from the host's. The caller frees it. */
char *host_resolver_for_vm(void);
/* Frees `text`, a resolv.conf, and returns it with the container's settings in place of its own.
 * Only a container in the host's network asks its servers directly. The caller frees the result. */
char *host_resolver_override(char *text, const struct vm_container *c);
/* The name servers to which the VM's name server forwards, if the container has its own. False: it
 * has none. */
bool host_resolver_given(const struct vm_container *c, struct host_resolver *out);

struct host_records {
    uint8_t data[HOST_RECORDS_SIZE];
    size_t size;
    size_t record_size;
};

/* Answers an A, AAAA or PTR question from a hosts file. False: the file does not have the name. */
bool host_resolver_lookup(FILE *hosts, const char *name, uint16_t type, struct host_records *out);

#endif
