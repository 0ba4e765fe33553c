/*
 * hooks - plugs the app platform into the RPC cluster.
 *
 * The cluster calls the table at the end of this file, and nothing else of the platform. Each hook
 * passes the call on to the agent, the proxy and the networks, in the order that they require.
 */
#include "node/platform/hooks.h"

#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "dash/platform/hooks.h"
#include "node/platform/apps/coordinator/direct.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/backup/backups.h"
#include "node/platform/host_probe.h"
#include "node/platform/monitoring/app_metrics.h"
#include "node/platform/monitoring/usage/usage.h"
#include "node/platform/parts.h"
#include "node/platform/programs/programs.h"
#include "proto/model/note_kind.h"

/* A feature's `create` may use the cluster's features, and those above it. */
#define FEATURES(ROW)                                                                              \
    ROW(storage_feature)                                                                           \
    ROW(programs_feature)                                                                          \
    ROW(app_records_feature)                                                                       \
    ROW(apps_feature) /* its turn syncs the records, on which the next three act */                \
    ROW(app_host_feature)                                                                          \
    ROW(app_coordinator_feature)                                                                   \
    ROW(app_status_feature)                                                                        \
    ROW(jobs_feature)                                                                              \
    ROW(deploys_feature)                                                                           \
    ROW(standby_feature)                                                                           \
    ROW(domains_feature)                                                                           \
    ROW(backup_feature)                                                                            \
    ROW(credentials_feature) /* after backup_feature, whose turn lists the key holders */          \
    ROW(usage_feature)                                                                             \
    ROW(alerts_feature)                                                                            \
    ROW(platform_feature)

FEATURES(FEATURE_DECLARE)

static const struct feature *const features[] = {FEATURES(FEATURE_ADDRESS) NULL};

/* --- startup --- */

static struct owner *owner_here(void *user, uint32_t tag)
{
    const struct node *n = user;

    return router_owner(n->router, tag);
}

static enum fly_status open_platform(struct node *n, enum fly_status status,
                                     struct fly_error *error)
{
    static struct platform platform; /* a process has one node */

    n->platform = &platform;
    n->platform->registry = registry_create(&(struct registry_config){
        .streams = n->streams, .links = n->links, .owner = owner_here, .user = n});
    node_agent_open(n);
    if (status == FLY_OK) {
        status = node_open_lan(n, error);
    }
    node_make_ingress(n, node_dash_port(n));
    return status;
}

static void configure_front(struct node *n, struct front_config *config)
{
    struct platform *p = n->platform;
    const struct fetch_config fetch = {.tag = n->tag,
                                       .directory = &n->directory,
                                       .links = n->links,
                                       .ask = node_agent_ask,
                                       .user = n};

    p->fetch = p->agent.logs != NULL ? fetch_create(&fetch) : NULL;
    p->services =
        (struct platform_services){.ingress = p->ingress,
                                   .network = p->network,
                                   .ports = p->ports,
                                   .logs = p->agent.logs,
                                   .execs = p->execs,
                                   .cron_runs = &p->cron_runs,
                                   .names = registry_names(p->registry),
                                   .registry = p->registry,
                                   .upload = p->agent.logs != NULL ? node_agent_upload : NULL,
                                   .fetch = p->fetch,
                                   .host_machine = node_agent_machine,
                                   .trash_is_full = node_disk_trash_is_full,
                                   .disk_failed = &p->disk.failed,
                                   .disk_verdict_is_due = &p->disk.verdict_is_due};
    config->platform = &p->services;
    config->region = p->agent.region;
}

static void create(struct front *f)
{
    const struct node *n = f->config.agent_user;

    n->platform->proxy_waits = n->run != NULL && apps_count(f) == 0;
}

/* --- each turn --- */

static void deliver(struct node *n, unsigned kind, void *what, struct owner_now now)
{
    switch ((enum platform_mail)kind) {
    case MAIL_AGENT_REPORT:
    case MAIL_AGENT_STORED:
    case MAIL_AGENT_UPLOADED:
    case MAIL_AGENT_TOLD:
    case MAIL_AGENT_OPENED:
        node_agent_deliver(n, kind, what, now);
        break;
    case MAIL_AGENT_LINK:
        tunnels_ask(n->platform->tunnels, (int)(intptr_t)what);
        break;
    case MAIL_AGENT_PACKETS:
        private_network_take_device(n->platform->network, (int)(intptr_t)what);
        break;
    case MAIL_EXECS:
        atomic_store(&n->platform->execs_rung, false);
        execs_turn(n->platform->execs);
        tunnels_turn(n->platform->tunnels);
        private_network_move(n->platform->network);
        break;
    default:
        FLY_UNREACHABLE();
    }
}

static void take_connection(struct node *n, int fd)
{
    private_network_take_socket(n->platform->network, fd);
}

static void turn(struct node *n, struct owner_now now)
{
    node_disk_turn(n, now.boot_ms);
    registry_tick(n->platform->registry, now.boot_ms);
    node_proxy_turn(n, now.boot_ms);
    lan_tick(n->platform->lan, ingress_lan_port(n->platform->ingress), now.boot_ms);
    ports_tick(n->platform->ports, now.boot_ms);
    tunnels_tick(n->platform->tunnels, now.boot_ms);
    node_network_turn(n, now.boot_ms);
}

static void slice_turn(struct node *n, bool may_speak, struct owner_now now)
{
    node_evacuate_turn(n, now.boot_ms);
    node_agent_turn(n, may_speak, now.boot_ms);
    node_programs_turn(n, now);
}

static int64_t deadline(const struct front *f)
{
    const struct node *n = f->config.agent_user;
    int64_t due_ms = earlier_ms(node_programs_deadline(n), node_evacuate_deadline(n));

    due_ms = earlier_ms(due_ms, registry_deadline(n->platform->registry));
    due_ms = earlier_ms(due_ms, node_proxy_deadline(n));
    due_ms = earlier_ms(due_ms, ports_deadline(n->platform->ports));
    due_ms = earlier_ms(due_ms, private_network_deadline(n->platform->network));
    due_ms = earlier_ms(due_ms, tunnels_deadline(n->platform->tunnels));
    return earlier_ms(due_ms, lan_deadline(n->platform->lan));
}

static void on_members(struct node *n)
{
    ingress_members(n->platform->ingress);
    lan_members(n->platform->lan);
}

static void on_event(struct node *n, const struct event *event)
{
    registry_event(n->platform->registry, event);
}

/* --- reports and questions --- */

static void describe_member(const struct node *n, struct gossip_meta *meta)
{
    const struct platform *p = n->platform;

    meta->runs = p->agent.agent != NULL;
    meta->runtime_obstacle = (uint8_t)p->agent.obstacle;
    meta->database_guard = agent_database_guard(p->agent.agent);
    meta->disk_failed = p->disk.failed;
    if (n->run != NULL) { /* only other nodes need the rest */
        meta->disk_full = p->disk.full;
        memcpy(meta->env_key, node_agent_env_key(n), sizeof meta->env_key);
        meta->names_port = ingress_hosts_port(p->ingress);
        meta->serves_routes = ingress_serves_routes(p->ingress);
    }
}

static const char *note(const struct node *n, unsigned *kind)
{
    const char *problem = lan_problem(n->platform->lan);

    if (problem[0] != '\0' || n->directory.member_count <= 1) {
        *kind = NOTE_KIND(OTHER);
        return problem;
    }
    *kind = NOTE_KIND(NO_TLS);
    return ingress_hosts_problem(n->platform->ingress);
}

static void locate_vm(const struct front *f, const struct vm *vm, struct vm_place *out)
{
    ingress_find(f->config.platform->ingress, vm, out);
}

static void write_metrics(struct front *f, FILE *out, struct owner_now now)
{
    app_metrics_write(f, out);
    backups_write_metrics(f, out, now);
    usage_export(f, out);
}

static bool shares_vm(const struct front *f, const struct gate_peer *user, const char *owner,
                      const char *name, const char *labels)
{
    return f->config.platform->sharing->vm(f, user, owner, name, labels);
}

static bool may_run_programs(const struct node *n)
{
    return !n->platform->agent.none;
}

static bool has_programs(const struct node *n)
{
    return n->platform->programs.count > 0;
}

/* A node without root cannot read its agent's directory, so that agent leaves a mark. */
static bool has_host_data(const struct node *n)
{
    return faccessat(n->identity.folder.fd, "vms", F_OK, 0) == 0 ||
           faccessat(n->identity.folder.fd, NODE_CACHE_FILE, F_OK, 0) == 0 ||
           (geteuid() != 0 && access(AGENT_USED_MARK, F_OK) == 0);
}

/* --- shutdown --- */

static void stop(struct front *f)
{
    const struct node *n = f->config.agent_user;

    ports_stop(n->platform->ports);
    tunnels_stop(n->platform->tunnels);
    private_network_stop(n->platform->network, n->interrupted || n->exit_code == EX_NOPERM);
}

static void close_listeners(struct node *n)
{
    ingress_destroy(n->platform->ingress,
                    n->interrupted || n->leaves_for_good || n->exit_code == EX_NOPERM);
    n->platform->ingress = NULL;
    lan_destroy(n->platform->lan);
    n->platform->lan = NULL;
}

static void close_platform(struct node *n)
{
    node_agent_fini(n);
    node_disk_fini(n);
}

static void destroy(struct node *n)
{
    registry_destroy(n->platform->registry);
}

extern const struct front_method tunnel_methods[];

const struct feature platform_feature = {
    .methods = FEATURE_METHODS(tunnel_methods),
    .create = create,
    .deadline = deadline,
    .stop = stop,
};

const struct platform_hooks app_platform = {
    .features = features,
    .dashboard = &api_app_platform,
    .control_letters_max = NODE_AGENT_JOBS_MAX,
    .runtime_obstacle = node_runtime_obstacle,
    .open = open_platform,
    .configure_front = configure_front,
    .configure_server = node_network_configure_server,
    .deliver = deliver,
    .take_connection = take_connection,
    .turn = turn,
    .slice_turn = slice_turn,
    .members_changed = on_members,
    .event = on_event,
    .own_event = node_programs_event,
    .own_slice_ready = node_agent_again,
    .lead_proved = node_programs_proved,
    .leads_for_another = node_review_leases,
    .user_signal = node_evacuate_signal,
    .describe_member = describe_member,
    .note = note,
    .describe_host = node_agent_host,
    .locate_vm = locate_vm,
    .write_metrics = write_metrics,
    .launch_program = front_run,
    .prepare_program = node_launch,
    .env_key = node_agent_env_key,
    .intercepts = direct_intercepts,
    .shares_vm = shares_vm,
    .awaits_failover = node_awaits_failover,
    .may_run_programs = may_run_programs,
    .has_programs = has_programs,
    .has_host_data = has_host_data,
    .leases = &node_lease_source,
    .abandon = node_agent_stop,
    .close_listeners = close_listeners,
    .stop_threads = node_agent_close,
    .close = close_platform,
    .destroy = destroy,
};
