/*
 * handler - what the method handlers of the app platform have in addition to node/server/handler.h.
 *
 * node/platform creates the agent, the proxy and the networks, and the features below it use them.
 * They find them in `f->config.platform`, whose type the RPC cluster does not know.
 */
#ifndef FLY_NODE_PLATFORM_BASE_HANDLER_H
#define FLY_NODE_PLATFORM_BASE_HANDLER_H

#include "node/cluster/peers/log_page.h"
#include "node/platform/images/fetch.h"
#include "node/platform/net/proxy/ingress.h"
#include "node/platform/runtime/agent/agent.h"
#include "node/server/handler.h"

struct app_records;
struct pool;

/* What the records of apps share with collaborators (node/platform/apps/records/app_access.h). */
struct front_sharing {
    /* Whether the VM is a replica or a one-off run of an app that the user may change. */
    bool (*vm)(const struct front *f, const struct gate_peer *user, const char *owner,
               const char *name, const char *labels);
    /* Whether such an app of `owner` has the volume. `name` NULL: whether there is such an app. */
    bool (*volume)(const struct front *f, const struct gate_peer *user, const char *owner,
                   const char *name);
    /* All records, for the checks that protect volumes. The list is in the pool. */
    void (*records)(const struct front *f, struct pool *pool, struct app_records *out);
};

struct platform_services {
    const struct ingress *ingress;   /* NULL: VMs are not reached by name here */
    struct private_network *network; /* NULL: this node runs no programs */
    struct ports *ports;             /* NULL: this node is not an edge */
    struct log_pages *logs;          /* of what runs here; NULL: nothing does */
    struct execs *execs;
    struct cron_runs *cron_runs;
    const struct names *names;       /* of all VMs in which something runs */
    const struct registry *registry; /* that fills `names` */
    /* Takes a part of a folder for this machine, to be told to front_uploaded. False: not now.
     * NULL: nothing runs here. */
    bool (*upload)(void *user, const struct agent_upload *part, uint64_t ticket);
    struct fetch *fetch; /* layers of images for this machine; NULL: nothing runs here */
    /* The machine that runs programs here, and its architecture; NULL: the agent is not ready, or
     * the disk has failed. */
    const char *(*host_machine)(void *user, const char **arch);
    const bool *disk_failed; /* the node's verdict, which changes */
    const bool *disk_verdict_is_due;
    /* Whether the host would evict a new entry of its trash at once. */
    bool (*trash_is_full)(void *user);

    /* Questions to features of a higher layer, which set these hooks. */
    const struct front_sharing *sharing;
};

#endif
