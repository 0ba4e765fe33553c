/*
 * parts - the app platform's state in a node, and what the files of this directory offer each
 * other.
 */
#ifndef FLY_NODE_PLATFORM_PARTS_H
#define FLY_NODE_PLATFORM_PARTS_H

#include "node/loop/node_parts.h"
#include "node/platform/apps/trash/gauge.h"
#include "node/platform/images/fetch.h"
#include "node/platform/jobs/cron_runs.h"
#include "node/platform/net/lan/lan.h"
#include "node/platform/net/ports/ports.h"
#include "node/platform/net/private/private_network.h"
#include "node/platform/net/proxy/ingress.h"
#include "node/platform/net/tunnel/tunnel.h"
#include "node/platform/node_cache.h"
#include "node/platform/node_disk.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/programs/exec/exec.h"
#include "node/platform/runtime/agent/agent.h"
#include "node/slice/facts.h"

enum platform_mail {
    MAIL_AGENT_REPORT,
    MAIL_AGENT_STORED,
    MAIL_AGENT_UPLOADED,
    MAIL_AGENT_TOLD,
    MAIL_AGENT_OPENED,
    MAIL_AGENT_LINK,
    MAIL_AGENT_PACKETS, /* a descriptor, like the one above */
    MAIL_EXECS,
};

/* More than the agent's queue holds, because renewals bypass that queue. */
enum { NODE_AGENT_JOBS_MAX = 2 * AGENT_JOBS_MAX };

/* The agent of the machine that this node runs on, which has a thread of its own. */
struct node_agent {
    struct agent *agent;            /* NULL: not yet, or … */
    bool none;                      /* … there will be none */
    enum runtime_obstacle obstacle; /* of a peer, even if it is no host */
    const char *region;
    struct log_pages *logs;
    struct fly_list runs; /* calls whose workload is being stored */
    uint32_t jobs;        /* under way at the agent */
    bool told;            /* it knows all of the log, and is told of each change */

    enum { RECORDS_NONE, RECORDS_CACHE, RECORDS_LOG } source; /* of the records that it has */

    uint8_t env_key[ENV_KEY_SIZE]; /* as it was asked for last */
    struct trash_gauge trash;
};

/* The VMs that the agent knows of. Times are of the boot clock. */
struct node_programs {
    uint32_t count;
    int64_t renew_ms;  /* leases are due then; 0: there are none */
    int64_t asked_ms;  /* the owner was asked then; 0: no question is open */
    int64_t proved_ms; /* this node led its slice then, or later; 0: not known */
    int64_t clock_ms;  /* the next look at whether the wall clock has settled */
    int64_t hurry_ms;  /* the next look at the VMs that restart; 0: none does */
    bool clock_unsettled;
    uint64_t vms[AGENT_VMS_MAX];
};

struct platform {
    struct platform_services services;
    int64_t evacuate_until_ms; /* 0: the node is not waiting for replicas to move */
    int64_t evacuate_look_ms;
    struct node_programs programs;
    struct node_cache cache;
    struct node_agent agent;
    struct node_disk disk;
    struct fetch *fetch; /* NULL: nothing runs here */
    struct facts facts;  /* of the machine, if the node brings it */
    struct cron_runs cron_runs;
    struct execs *execs;
    struct tunnels *tunnels;
    struct private_network *network; /* NULL: this node runs no programs */
    atomic_bool execs_rung;          /* a letter for both is on its way */
    struct registry *registry;       /* of the cluster's VMs by name */
    struct lan *lan;                 /* NULL: no mDNS and no floating address */
    struct ingress *ingress;         /* NULL: they are not reached by name here */
    struct ports *ports;             /* NULL: this node is not an edge */
    bool proxy_waits; /* the node has started without app records, and is still reading them */
    struct leases_held leases;
    uint64_t leases_version; /* that of the app records, plus 1 */
};

/* Any thread. False: the lane is full. */
static inline bool platform_post(struct node *n, enum mail_lane lane, enum platform_mail kind,
                                 void *what)
{
    return mailbox_post(&n->mailbox, lane, (enum mail_kind)(MAIL_PLATFORM + (unsigned)kind), what);
}

/* node_lan.c */
enum fly_status node_open_lan(struct node *n, struct fly_error *error);

/* node_proxy.c */
void node_make_ingress(struct node *n, uint16_t dashboard_port);
void node_proxy_turn(struct node *n, int64_t now_ms);
int64_t node_proxy_deadline(const struct node *n);

/* node_leases.c */
extern const struct lease_source node_lease_source;
bool node_awaits_failover(const struct front *f, const struct slice_record *vm);
/* Gives up the replicas of a slice that was taken over, once their leases have ended. */
void node_review_leases(struct node *n, struct owner *owner, int64_t led_ms);

/* node_ports.c */
struct app_source node_app_source(const struct node *n);
void node_make_ports(struct node *n, const struct config_names *names);

/* node_network.c */
void node_network_open(struct node *n, const struct tunnels_config *tunnels, bool nat);
/* For tunnels_config.packets. */
void node_network_serve(void *user, struct rpc_call *call, struct fly_bytes key);
void node_network_configure_server(struct rpc_server_config *config);
void node_network_turn(struct node *n, int64_t now_ms);

/* node_agent.c */
/* Says in one line why there will be none, if programs cannot run. After the inventory, before the
 * front. */
void node_agent_open(struct node *n);
/* Ends what reads logs, and tells it nothing any more. */
void node_agent_stop(struct node *n);
/* Waits for its disk, so the slice's log is closed before. Its VMs run on. */
void node_agent_close(struct node *n);
/* After the last letter. */
void node_agent_fini(struct node *n);
/* Makes it, and tells it all, once the slice may speak and has its machines: before, VMs that the
 * log does not know yet would end. Without a quorum it gets the cached records. */
void node_agent_turn(struct node *n, bool may_speak, int64_t now_ms);
/* The log was read again. */
void node_agent_again(struct node *n);
/* hosts_config.own */
bool node_agent_host(void *user, struct host_facts *out);
/* For the hooks and for platform_services. */
const uint8_t *node_agent_env_key(const struct node *n);
const char *node_agent_machine(void *user, const char **arch);
bool node_agent_upload(void *user, const struct agent_upload *part, uint64_t ticket);
/* fetch_config.ask */
bool node_agent_ask(void *user, enum agent_question question, const struct agent_upload *about,
                    uint64_t ticket);
/* Its letters. */
void node_agent_deliver(struct node *n, enum platform_mail kind, void *what, struct owner_now now);

/* node_programs.c. All of the log, to an agent that is ready. */
void node_programs_tell(struct node *n, const struct slice_state *s);
/* An event of the slice here. */
void node_programs_event(struct node *n, const struct event *event);
void node_programs_turn(struct node *n, struct owner_now now);
int64_t node_programs_deadline(const struct node *n);
/* The answer to a COOKIE_LEASE. */
void node_programs_proved(struct node *n, const struct owner_answer *answer, struct owner_now now);

/* node_launch.c. router_config.run */
void node_launch(void *user, const struct owner_call *call, struct owner_now now);
/* agent_hooks.stored; its letter is then for … */
void node_launch_stored(void *user, uint64_t ticket, const struct fly_error *error);
/* … this. */
void node_launch_deliver(struct node *n, void *letter);
void node_launch_fini(struct node *n);

/* node_evacuate.c */
void node_evacuate_signal(struct node *n);
void node_evacuate_turn(struct node *n, int64_t now_ms);
int64_t node_evacuate_deadline(const struct node *n);

#endif
