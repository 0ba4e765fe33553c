/*
 * ports - this edge's listeners for the stable and published ports of all apps.
 *
 * The app records say which ports there are (node/platform/apps/core/ports.h). Each client goes to
 * a healthy replica on any host, through node/platform/net/tunnel. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PORTS_PORTS_H
#define FLY_NODE_NET_PORTS_PORTS_H

#include <uv.h>

#include "node/cluster/peers/directory.h"
#include "node/platform/apps/core/app_source.h"
#include "node/platform/apps/core/ports.h"
#include "node/platform/net/ports/paths.h"
#include "node/platform/net/proxy/ingress.h"
#include "node/platform/net/proxy/registry.h"

struct ports;
struct tunnels;

enum { PORTS_CAUSE_SIZE = 256 };

/* Pointers are borrowed for its life. */
struct ports_config {
    uv_loop_t *loop;
    struct tunnels *tunnels;
    struct links *links; /* may be NULL */
    const struct registry *registry;
    const struct directory *directory;
    const struct ingress *ingress; /* may be NULL */
    struct app_source apps;
    const char *node;         /* its name */
    const char *address;      /* its advertised address */
    const char *local;        /* the same, except behind NAT */
    const char *floating;     /* the floating address; "": none */
    const char *lan_networks; /* the node setting */
    bool loopback;            /* that is a loopback address, and nothing listens elsewhere */
    bool stable;              /* it also serves stable ports */
    bool reserves_https;      /* the proxy opens port 443 or 7443 once a domain needs it */
    uint16_t proxy_ports[3];  /* to name Flylight in a conflict; 0: none */
};

struct ports *ports_create(const struct ports_config *config);
/* The functions below accept NULL, for a node that is not an edge. */

/* Closes the listeners, whose handles close in the loop's next turns. Call it before tunnels_stop.
 */
void ports_stop(struct ports *p);
void ports_destroy(struct ports *p);

void ports_tick(struct ports *p, int64_t now_ms);
int64_t ports_deadline(const struct ports *p);

/* Whether this node could listen on the port. Otherwise `cause` says why not. */
bool ports_probe(const struct ports *p, uint16_t port, bool udp,
                 char cause[static PORTS_CAUSE_SIZE]);
/* Whether clients reach the app at this port of the edge. Otherwise `cause` says why not, or is
 * empty if the edge is not meant to serve the port. */
bool ports_serves(struct ports *p, const Fly__V1__App *app, struct app_claim claim,
                  char cause[static PORTS_CAUSE_SIZE]);
/* The checks of the paths to other hosts. NULL for a node that is not an edge. */
const struct paths *ports_paths(const struct ports *p);
/* Reports the TCP connections of each port that had any since the last call. */
void ports_take_connections(struct ports *p,
                            void (*each)(void *user, const char *app, const char *owner,
                                         uint32_t count),
                            void *user);
/* The address at which the stable ports are, as it stands in a URL. */
const char *ports_host(const struct ports *p);
/* An address of this machine outside the private ranges at which stable ports listen; "": none. */
const char *ports_public_address(struct ports *p);

#endif
