/*
 * audience - decides who can use each way into an app. Edges enforce this result, and commands,
 * summaries and the dashboard show it. Pure.
 */
#ifndef FLY_PROTO_MODEL_PORTS_AUDIENCE_H
#define FLY_PROTO_MODEL_PORTS_AUDIENCE_H

#include <stdbool.h>

enum audience {
    AUDIENCE_MACHINE, /* each of the first three includes the previous one */
    AUDIENCE_LAN,
    AUDIENCE_EVERYONE,
    AUDIENCE_NOBODY,
    AUDIENCE_APP,   /* one other app or VM */
    AUDIENCE_USERS, /* the apps and VMs of all users of the cluster */
};

enum entrance_kind {
    ENTRANCE_NAME, /* ends in .local or .localhost */
    ENTRANCE_DOMAIN,
    ENTRANCE_STABLE_PORT,
    ENTRANCE_HOST_PORT,
    ENTRANCE_PUBLISHED_PORT,
    ENTRANCE_HOST_NETWORK, /* the program opens ports on its host's interfaces itself */
    ENTRANCE_LINK,
    ENTRANCE_NETWORK, /* a Compose network that another app has too */
    ENTRANCE_OPEN,
};

/* One way into an app. */
struct entrance {
    enum entrance_kind kind;
    bool loopback;  /* a published port on 127.0.0.1 */
    bool lan_only;  /* the cluster limits automatic ports, which are the stable and host ports */
    bool is_public; /* the app is exempt from that limit */
    bool guarded;   /* a domain's password has closed the name or the automatic port */
    bool inbound;   /* the other end of a link or network reaches the app */
};

enum audience audience_of(struct entrance entrance);
/* As in JSON: "machine", "lan", "everyone" and so on. */
const char *audience_name(enum audience audience);
/* ENTRANCE_NAME or ENTRANCE_DOMAIN, for a name in lower case. */
enum entrance_kind entrance_kind_of_host(const char *host);

#endif
