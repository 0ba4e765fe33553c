/*
 * node_agent - the node's loop and the agent of its machine (node/platform/runtime/agent): it is
 * made, asked for things, and what it saw comes back as calls to the owner. node_programs.c tells
 * it of the log.
 *
 * There is an agent when the node brings the machine that it runs on, and programs can run there.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/apps/host/host.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/domains.h"
#include "node/platform/host_probe.h"
#include "node/platform/parts.h"
#include "node/platform/storage/storage.h"
#include "node/slice/cookie.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/vmid.h"

/* Of the connections to keepers: for a program in a VM, or a tunnel, not for a reader of its log.
 */
#define TICKET_EXEC (UINT64_C(1) << 63)

/* A connection on its way to who asked for it. */
struct opened {
    uint64_t ticket;
    int fd;
    struct fly_error error;
};

/* What the agent said of a part of a folder, or of images. */
struct told {
    uint64_t ticket;
    struct agent_told told;
    uint8_t bytes[];
};

/* --- on the agent's thread --- */

static void on_report(void *user, const struct agent_step *report)
{
    struct node *n = user;
    struct agent_step *copy = malloc(sizeof *copy);

    FLY_CHECK(copy != NULL);
    *copy = *report;
    if (!platform_post(n, MAIL_START, MAIL_AGENT_REPORT, copy)) {
        free(copy); /* it comes again */
    }
}

static void on_opened(void *user, uint64_t ticket, int fd, const struct fly_error *error)
{
    struct node *n = user;

    if (ticket == AGENT_LINK || ticket == AGENT_PACKETS) {
        const enum platform_mail kind = ticket == AGENT_LINK ? MAIL_AGENT_LINK : MAIL_AGENT_PACKETS;
        if (!platform_post(n, MAIL_START, kind, (void *)(intptr_t)fd)) {
            (void)close(fd); /* whoever wants it asks again */
        }
        return;
    }
    struct opened *opened = malloc(sizeof *opened);
    FLY_CHECK(opened != NULL);
    *opened = (struct opened){.ticket = ticket, .fd = fd, .error = *error};
    (void)platform_post(n, MAIL_CONTROL, MAIL_AGENT_OPENED, opened);
}

static void post_told(struct node *n, enum platform_mail kind, uint64_t ticket,
                      const struct agent_told *told)
{
    struct told *copy = malloc(sizeof *copy + told->bytes.size);

    FLY_CHECK(copy != NULL);
    *copy = (struct told){.ticket = ticket, .told = *told};
    copy->told.bytes.data = copy->bytes;
    struct fly_writer w = fly_writer_over(copy->bytes, told->bytes.size);
    fly_put_bytes(&w, told->bytes.data, told->bytes.size);
    (void)platform_post(n, MAIL_CONTROL, kind, copy);
}

static void on_uploaded(void *user, uint64_t ticket, uint64_t have, const struct fly_error *error)
{
    post_told(user, MAIL_AGENT_UPLOADED, ticket,
              &(struct agent_told){.have = have, .error = *error});
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    post_told(user, MAIL_AGENT_TOLD, ticket, told);
}

static void on_changed(void *user)
{
    struct node *n = user;

    FLY_CHECK(uv_async_send(&n->mailbox.wake) == 0); /* its next turn looks */
}

/* --- what the log says --- */

void node_agent_again(struct node *n)
{
    n->platform->cache.current = false;
    n->platform->agent.told = false;
}

/* --- what the agent says --- */

static void take_report(struct node *n, const struct agent_step *step, struct owner_now now)
{
    const struct owner_call call = {.kind = step->action == AGENT_DESTROY ? OWNER_DESTROY
                                                                          : OWNER_OBSERVE,
                                    .cookie = cookie_encode((struct cookie){.kind = COOKIE_AGENT}),
                                    .vm = step->vm.id,
                                    .seq = step->vm.seq,
                                    .turn = step->vm.turn,
                                    .state = step->state,
                                    .seen = step->seen};
    char id[VMID_TEXT_SIZE];

    vmid_format(step->vm.id, id);
    if (step->text[0] != '\0') {
        /* The text may quote the program's output, which belongs only in the program's log. */
        const ProtobufCEnumValue *reason = protobuf_c_enum_descriptor_get_value(
            &fly__v1__vm_reason__descriptor, step->seen.reason);
        fly_log_info("vm.observed", F_STR("vm", id), F_U64("state", step->state),
                     F_STR("reason", reason != NULL ? reason->name : "unknown"));
    }
    if (step->vm.seq == 0) {
        node_cache_report(n, step);
    } else if (n->host != NULL) {
        host_call(n->host, &call, now);
    }
}

const uint8_t *node_agent_env_key(const struct node *n)
{
    memset(n->platform->agent.env_key, 0, sizeof n->platform->agent.env_key);
    if (n->platform->agent.agent != NULL && agent_phase(n->platform->agent.agent) == AGENT_READY) {
        agent_env_key(n->platform->agent.agent, n->platform->agent.env_key);
    }
    return n->platform->agent.env_key;
}

const char *node_agent_machine(void *user, const char **arch)
{
    const struct node *n = user;

    *arch = n->platform->facts.fixed.arch;
    return n->platform->agent.told && !n->platform->disk.failed ? n->reconcile.host_name : NULL;
}

static bool may_ask(const struct node *n)
{
    return n->platform->agent.agent != NULL && n->platform->agent.jobs < AGENT_JOBS_MAX;
}

static bool count_job(struct node *n, bool taken)
{
    n->platform->agent.jobs += taken;
    return taken;
}

bool node_agent_upload(void *user, const struct agent_upload *part, uint64_t ticket)
{
    struct node *n = user;

    return count_job(n, may_ask(n) && agent_upload(n->platform->agent.agent, part, ticket));
}

/* Leases depend on two kinds of questions, so the jobs that wait for a busy agent must not crowd
 * those out. Other questions leave room for launches. */
static uint32_t job_limit(enum agent_question question)
{
    if (question == AGENT_EXPECT_VOLUMES) { /* it is part of a launch */
        return AGENT_JOBS_MAX;
    }
    return question == AGENT_STANDBY || question == AGENT_DISK_ERROR ? NODE_AGENT_JOBS_MAX
                                                                     : AGENT_JOBS_MAX / 2;
}

bool node_agent_ask(void *user, enum agent_question question, const struct agent_upload *about,
                    uint64_t ticket)
{
    struct node *n = user;
    const bool room = n->platform->agent.jobs < job_limit(question);

    /* A failed disk lists volumes that have left it, and omits those that it cannot read. */
    if ((question == AGENT_VOLUMES || question == AGENT_VANISHED_VOLUMES) &&
        n->platform->disk.failed) {
        return false;
    }
    return count_job(n, room && n->platform->agent.agent != NULL &&
                            agent_ask(n->platform->agent.agent, question, about, ticket));
}

static bool open_log(void *user, uint64_t vm, uint64_t ticket)
{
    struct node *n = user;

    return count_job(n, may_ask(n) && agent_log(n->platform->agent.agent, vm, ticket));
}

static bool open_exec(void *user, uint64_t vm, uint64_t ticket)
{
    return open_log(user, vm, ticket | TICKET_EXEC);
}

static bool open_tunnel(void *user, uint64_t vm, uint64_t ticket)
{
    const struct node *n = user;

    /* programs ask for them as often as they like; launches need the rest */
    return n->platform->agent.jobs < AGENT_JOBS_MAX / 2 && open_exec(user, vm, ticket);
}

static bool has_route(void *user, const Fly__V1__App *app, uint32_t key, uint32_t port)
{
    return domains_lead_to(((struct node *)user)->front, app, key, port);
}

static const Fly__V1__App *find_app(void *user, const char *owner, const char *name)
{
    const struct node *n = user;

    return n->front != NULL ? apps_find(n->front, owner, name) : NULL;
}

static const Fly__V1__App *app_at(void *user, size_t index)
{
    const struct node *n = user;

    return n->front != NULL && index < apps_count(n->front) ? apps_at(n->front, index) : NULL;
}

/* Any thread. */
static void ring_execs(void *user)
{
    struct node *n = user;

    if (!atomic_exchange(&n->platform->execs_rung, true)) {
        (void)platform_post(n, MAIL_CONTROL, MAIL_EXECS, NULL);
    }
}

static void take_opened(struct node *n, struct opened *opened)
{
    if ((opened->ticket & CRON_TICKET) != 0) {
        cron_runs_opened(&n->platform->cron_runs, opened->ticket, opened->fd, &opened->error);
    } else if ((opened->ticket & TUNNEL_TICKET) != 0) {
        tunnels_opened(n->platform->tunnels, opened->ticket & ~TICKET_EXEC, opened->fd,
                       &opened->error);
    } else if ((opened->ticket & TICKET_EXEC) != 0) {
        execs_opened(n->platform->execs, opened->ticket & ~TICKET_EXEC, opened->fd, &opened->error);
    } else {
        log_pages_opened(n->platform->agent.logs, opened->ticket, opened->fd, &opened->error);
    }
    free(opened);
}

void node_agent_deliver(struct node *n, enum platform_mail kind, void *what, struct owner_now now)
{
    n->platform->agent.jobs -= kind != MAIL_AGENT_REPORT;
    if (kind == MAIL_AGENT_REPORT) {
        take_report(n, what, now);
        free(what);
    } else if (kind == MAIL_AGENT_STORED) {
        node_launch_deliver(n, what);
    } else if (kind == MAIL_AGENT_OPENED) {
        take_opened(n, what);
    } else {
        const struct told *told = what;
        if (kind == MAIL_AGENT_UPLOADED) {
            front_uploaded(n->front, told->ticket, &told->told);
        } else {
            fetch_told(n->platform->fetch, told->ticket, &told->told);
        }
        free(what);
    }
}

/* --- the machine itself --- */

static uint32_t count_free_millicores(struct node *n)
{
    struct owner *owner = n->host != NULL ? host_owner(n->host) : NULL;
    const uint32_t slot =
        owner != NULL ? slice_machine_find(owner_state(owner), n->reconcile.host_name) : SLICE_NONE;

    if (slot == SLICE_NONE) {
        return 0;
    }
    const struct slice_machine *machine = slice_machine_at(owner_state(owner), slot);
    return machine->cores * MILLICORES - machine->millicores_used;
}

bool node_agent_host(void *user, struct host_facts *out)
{
    struct node *n = user;

    if (n->inventory.host == 0 || !n->inventory_applied || n->reconcile.host_name[0] == '\0') {
        return false;
    }
    facts_read(&n->platform->facts, out);
    out->millicores_free = count_free_millicores(n);
    node_disk_describe(n, out);
    private_network_describe(n->platform->network, &out->network);
    if (n->platform->facts.child == 0) {
        (void)fly_copy_string(out->builder, sizeof out->builder, n->config->builder);
    }
    out->slice = n->tag;
    (void)fly_copy_string(out->machine, sizeof out->machine, n->reconcile.host_name);
    return true;
}

/* --- its life --- */

static void tell_none(struct node *n, const char *reason)
{
    n->platform->agent.none = true;
    fly_log_info("agent.none",
                 F_STR("effect", "this machine accepts VM allocations, but cannot run programs"),
                 F_STR("reason", reason));
}

void node_agent_open(struct node *n)
{
    const struct log_pages_config logs = {.loop = &n->loop, .open = open_log, .user = n};
    struct node_agent *a = &n->platform->agent;
    struct config_agent config;
    struct fly_error error;

    const struct execs_config execs = {
        .loop = &n->loop, .links = n->links, .ring = ring_execs, .open = open_exec, .user = n};

    const struct tunnels_config tunnels = {.loop = &n->loop,
                                           .links = n->links,
                                           .directory = &n->directory,
                                           .registry = n->platform->registry,
                                           .host = &n->host,
                                           .tag = n->tag,
                                           .ring = ring_execs,
                                           .open = open_tunnel,
                                           .app = find_app,
                                           .app_at = app_at,
                                           .has_route = has_route,
                                           .packets = node_network_serve,
                                           .user = n};

    n->platform->execs = execs_create(&execs);
    n->platform->cron_runs = (struct cron_runs){.loop = &n->loop, .open = open_log, .user = n};
    fly_list_init(&n->platform->cron_runs.live);
    n->platform->tunnels = tunnels_create(&tunnels);
    fly_list_init(&a->runs);
    FLY_CHECK(config_take_agent(n->config, &config, &error) == FLY_OK);
    if ((n->roles & NODE_ROLE_PEER) != 0) {
        a->obstacle = node_runtime_obstacle(n->config);
    }
    a->none = n->inventory.host == 0;
    if (a->none) {
        return;
    }
    facts_open(&n->platform->facts);
    const char *missing =
        a->obstacle != RUNTIME_NO_OBSTACLE ? runtime_obstacle_text(a->obstacle) : NULL;
    if (missing == NULL && n->http->on && !n->http->https && !n->http->address.loopback) {
        missing = "with `flynode run --http-insecure`, programs would receive dashboard session "
                  "cookies: use https";
    }
    if (missing != NULL) {
        tell_none(n, missing);
        return;
    }
    a->region = n->reload.host.region;
    a->logs = log_pages_create(&logs);
    node_network_open(n, &tunnels, config.nat);
    node_cache_open(n);
}

/* Programs are told the machine's name. */
static void begin(struct node *n, const char *machine)
{
    const struct agent_hooks hooks = {.user = n,
                                      .report = on_report,
                                      .stored = node_launch_stored,
                                      .uploaded = on_uploaded,
                                      .told = on_told,
                                      .opened = on_opened,
                                      .changed = on_changed};
    struct config_agent config;
    struct fly_error error;

    FLY_CHECK(config_take_agent(n->config, &config, &error) == FLY_OK);
    const struct agent_config agent = {
        .dir = n->config->state,
        .runtime = config.runtime[0] != '\0' ? config.runtime : NULL,
        .host_access = n->config->host_access,
        .bind = directory_vm_host(n->run != NULL ? n->run->local : "127.0.0.1"),
        .region = n->platform->agent.region,
        .machine = machine,
        .port_min = config.port_min,
        .port_max = config.port_max};
    if (machine[0] == '\0') {
        tell_none(n, "this host is also listed in the machines file");
    } else if (agent_create(&n->platform->agent.agent, &agent, &hooks, &error) != FLY_OK) {
        tell_none(n, error.text);
    }
}

/* Whether there is one that listens. Without it, no program comes to this machine. */
static bool is_ready(struct node *n, const char *machine)
{
    struct owner *owner = host_ready_owner(n->host);
    struct node_agent *a = &n->platform->agent;

    if (a->agent != NULL && agent_phase(a->agent) == AGENT_LOST) {
        agent_destroy(a->agent);
        a->agent = NULL;
        private_network_again(n->platform->network);
        a->told = false;
        a->source = RECORDS_NONE;
        if (owner != NULL) {
            owner_set_host(owner, "");
        }
    }
    if (a->agent == NULL) {
        begin(n, machine);
    }
    if (a->agent != NULL) {
        a->obstacle = agent_reported_obstacle(a->agent);
    }
    return a->agent != NULL && agent_phase(a->agent) == AGENT_READY;
}

void node_agent_turn(struct node *n, bool may_speak, int64_t now_ms)
{
    struct owner *owner = n->host != NULL ? host_owner(n->host) : NULL;
    const bool log_available = may_speak && owner != NULL && n->inventory_applied;
    const char *cached_machine = node_cache_turn(n, log_available, now_ms);

    if (n->platform->agent.none) {
        return;
    }
    if (cached_machine != NULL && is_ready(n, cached_machine) &&
        n->platform->agent.source == RECORDS_NONE) {
        node_cache_tell(n);
        n->platform->agent.source = RECORDS_CACHE;
    }
    if (!log_available || !is_ready(n, n->reconcile.host_name) || n->platform->agent.told ||
        !reconciler_has_checked(n->front, now_ms)) {
        return;
    }
    reconciler_wake(n->front);
    owner_set_host(owner, n->reconcile.host_name);
    node_programs_tell(n, owner_state(owner));
    n->platform->agent.told = true;
    n->platform->agent.source = RECORDS_LOG;
}

void node_agent_stop(struct node *n)
{
    n->platform->agent.none = true;
    n->platform->agent.told = false;
    if (n->platform->agent.logs != NULL) {
        log_pages_close(n->platform->agent.logs);
    }
}

void node_agent_close(struct node *n)
{
    agent_destroy(n->platform->agent.agent);
    n->platform->agent.agent = NULL;
}

void node_agent_fini(struct node *n)
{
    struct node_agent *a = &n->platform->agent;

    node_cache_close(n);
    node_launch_fini(n);
    fetch_destroy(n->platform->fetch);
    n->platform->fetch = NULL;
    log_pages_destroy(a->logs);
    facts_close(&n->platform->facts);
    execs_destroy(n->platform->execs);
    tunnels_destroy(n->platform->tunnels);
    private_network_destroy(n->platform->network);
    n->platform->network = NULL;
    ports_destroy(n->platform->ports);
    n->platform->ports = NULL;
}
