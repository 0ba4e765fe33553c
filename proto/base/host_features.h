/* host_features - what this machine's kernel and system offer. Needs no root. Shell. */
#ifndef FLY_PROTO_BASE_HOST_FEATURES_H
#define FLY_PROTO_BASE_HOST_FEATURES_H

#include <stdbool.h>

/* Whether Landlock can confine a worker. */
bool host_has_landlock(void);
/* The firewall that is turned on: "ufw", "firewalld" or "nftables". "": none of them. */
const char *host_firewall(void);

#endif
