/*
 * audience - decides who can use each way into an app. Edges enforce this result, and commands,
 * summaries and the dashboard show it. Pure.
 */
#ifndef FLY_PROTO_MODEL_PORTS_AUDIENCE_H
#define FLY_PROTO_MODEL_PORTS_AUDIENCE_H

#include <stdbool.h>

/* Each includes the previous one. */
enum audience { AUDIENCE_MACHINE, AUDIENCE_LAN, AUDIENCE_EVERYONE };

enum entrance_kind {
    ENTRANCE_NAME, /* ends in .local or .localhost */
    ENTRANCE_DOMAIN,
    ENTRANCE_STABLE_PORT,
    ENTRANCE_HOST_PORT,
    ENTRANCE_PUBLISHED_PORT,
    ENTRANCE_HOST_NETWORK, /* the program opens ports on its host's interfaces itself */
};

/* One way into an app. */
struct entrance {
    enum entrance_kind kind;
    bool loopback;  /* a published port on 127.0.0.1 */
    bool lan_only;  /* the cluster limits automatic ports, which are the stable and host ports */
    bool is_public; /* the app is exempt from that limit */
};

enum audience audience_of(struct entrance entrance);
/* "machine", "lan" or "everyone" */
const char *audience_name(enum audience audience);
/* ENTRANCE_NAME or ENTRANCE_DOMAIN, for a name in lower case. */
enum entrance_kind entrance_kind_of_host(const char *host);

#endif
