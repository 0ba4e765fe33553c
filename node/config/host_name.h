/*
 * host_name - host names in the place of IP addresses. A node resolves them when it starts, and
 * uses only numeric addresses afterwards. Shell; the lookups block.
 */
#ifndef FLY_NODE_CONFIG_HOST_NAME_H
#define FLY_NODE_CONFIG_HOST_NAME_H

#include <stddef.h>

#include "node/config/config.h"

enum { HOST_NAME_SIZE = 254, HOST_NAME_ADDRESSES_MAX = 16 };

/* [SCHEME://]NAME[:PORT] */
struct host_name {
    char scheme[16]; /* with "://", or "" */
    char name[HOST_NAME_SIZE];
    char port[8]; /* with its colon, or "" */
};

/* IPv4 before IPv6, each address once, without ports. */
struct host_addresses {
    struct config_address items[HOST_NAME_ADDRESSES_MAX];
    size_t count;
};

/* False: the host of `text` is numeric or malformed, or `text` is "off". */
bool host_name_split(const char *text, struct host_name *out);
/* Writes `parts` with the numeric `host` in the place of the name. */
void host_name_replace(const struct host_name *parts, const char *host,
                       char out[static CONFIG_TEXT_SIZE]);

/* Asks the system's resolver. UNAVAILABLE: the name has no usable address. */
enum fly_status host_name_resolve(const char *name, struct host_addresses *out,
                                  struct fly_error *error);
/* Asks DNS for IPv4 addresses, and bypasses /etc/hosts. There are none after a failure. */
void host_name_ask_dns(const char *name, struct host_addresses *out);
void host_addresses_drop_loopback(struct host_addresses *addresses);

#endif
