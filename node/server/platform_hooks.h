/*
 * platform_hooks - the table through which the RPC cluster calls the app platform.
 *
 * The cluster includes no header of the platform and links without it, so a reader can study and
 * build the cluster alone. The platform consists of ordinary features (feature.h). This table names
 * them, and adds the moments and questions that only one extension of a node can have.
 *
 * Every member is optional. All hooks run on the loop's thread.
 */
#ifndef FLY_NODE_SERVER_PLATFORM_HOOKS_H
#define FLY_NODE_SERVER_PLATFORM_HOOKS_H

#include <stdio.h>

#include "node/slice/host.h"
#include "proto/model/runtime_obstacle.h"
#include "proto/rpc/server.h"

struct api_platform;
struct feature;
struct front;
struct front_config;
struct front_request;
struct gate_peer;
struct gossip_meta;
struct host_facts;
struct lease_source;
struct node;
struct node_config;

/* Where a browser finds a VM by its name. */
struct vm_place {
    char url[256];  /* empty: it does not */
    bool waits;     /* it will in a moment */
    char lack[256]; /* what a user can do about a missing URL */
    bool lingers;   /* the VM has ended, and its name still leads to it */
};

struct platform_hooks {
    const struct feature *const *features; /* these follow the cluster's, and end with NULL */
    const struct api_platform *dashboard;  /* the routes that follow the cluster's */
    uint32_t control_letters_max;          /* that the platform can have in the mailbox */

    /* Startup, in this order. Only `runtime_obstacle` is called before `open`. */
    enum runtime_obstacle (*runtime_obstacle)(const struct node_config *config);
    /* Runs even after a failed step, whose `status` it returns, so that there is one shutdown. */
    enum fly_status (*open)(struct node *n, enum fly_status status, struct fly_error *error);
    void (*configure_front)(struct node *n, struct front_config *config);
    void (*configure_server)(struct rpc_server_config *config);

    /* Each turn of the loop: first the letters of the kinds MAIL_PLATFORM + `kind`, then `turn`
     * before the features, and `slice_turn` once the node knows whether its slice may decide. */
    void (*deliver)(struct node *n, unsigned kind, void *what, struct owner_now now);
    void (*take_connection)(struct node *n, int fd); /* MAIL_DIVERTED */
    void (*turn)(struct node *n, struct owner_now now);
    void (*slice_turn)(struct node *n, bool may_speak, struct owner_now now);

    /* What the cluster observes. */
    void (*members_changed)(struct node *n);
    void (*event)(struct node *n, const struct event *event); /* of any slice */
    void (*own_event)(struct node *n, const struct event *event);
    void (*own_slice_ready)(struct node *n);
    void (*lead_proved)(struct node *n, const struct owner_answer *answer, struct owner_now now);
    /* This node has led another node's slice for `led_ms`. */
    void (*leads_for_another)(struct node *n, struct owner *owner, int64_t led_ms);
    void (*user_signal)(struct node *n); /* SIGUSR1 */

    /* What the platform adds to the cluster's reports. */
    void (*describe_member)(const struct node *n, struct gossip_meta *meta);
    /* Returns a fault for the member's note, or an empty text, and sets its fly.v1.NoteKind. */
    const char *(*note)(const struct node *n, unsigned *kind);
    bool (*describe_host)(void *node, struct host_facts *out);
    void (*locate_vm)(const struct front *f, const struct vm *vm, struct vm_place *out);
    void (*write_metrics)(struct front *f, FILE *out, struct owner_now now);

    /* Launches with a program: at the edge, and before the owner of this node's slice sees them. */
    void (*launch_program)(struct front *f, const struct front_request *in);
    void (*prepare_program)(void *node, const struct owner_call *call, struct owner_now now);
    /* The key for which variables of this host's programs are sealed; all zero while none run. */
    const uint8_t *(*env_key)(const struct node *n);

    /* Questions before the cluster acts. Without the hook, the answer is no. */
    bool (*intercepts)(struct front *f, const struct front_request *in);
    /* Whether the VM is a replica or a one-off run of an app that the user may change. */
    bool (*shares_vm)(const struct front *f, const struct gate_peer *user, const char *owner,
                      const char *name, const char *labels);
    bool (*awaits_failover)(const struct front *f, const struct slice_record *vm);
    bool (*may_run_programs)(const struct node *n);
    bool (*has_programs)(const struct node *n);
    bool (*has_host_data)(const struct node *n); /* its state directory shows that it was a host */
    const struct lease_source *leases;

    /* Shutdown, in this order, after the features' `stop`. node/loop/node_stop.c calls them. */
    void (*abandon)(struct node *n);         /* before the logs close */
    void (*close_listeners)(struct node *n); /* before the RPC server closes */
    void (*stop_threads)(struct node *n);    /* before the last letters are taken */
    void (*close)(struct node *n);           /* before the features are destroyed */
    void (*destroy)(struct node *n);         /* after that */
};

#define PLATFORM_CALL(hooks, name, ...)                                                            \
    ((hooks)->name != NULL ? (hooks)->name(__VA_ARGS__) : (void)0)
#define PLATFORM_ASK(hooks, name, ...) ((hooks)->name != NULL && (hooks)->name(__VA_ARGS__))

#endif
