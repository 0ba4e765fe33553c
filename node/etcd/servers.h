/* servers - parses the addresses of an external etcd. */
#ifndef FLY_NODE_ETCD_SERVERS_H
#define FLY_NODE_ETCD_SERVERS_H

#include "node/etcd/etcd.h"
#include "node/etcd/h2.h"

struct etcd_server {
    struct h2_address address;
    bool tls;
};

/* Commas separate the URLs in `text`. `out` has room for ETCD_SERVERS_MAX servers. */
enum fly_status etcd_servers_parse(const char *text, struct etcd_server *out, unsigned *count,
                                   struct fly_error *error);

#endif
