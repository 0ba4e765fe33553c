#include "node/node.h"

#include <malloc.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "node/loop/features.h"
#include "node/loop/node_parts.h"
#include "node/loop/node_restart.h"
#include "node/slice/cookie.h"
#include "node/stored_settings.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"

/* --- the host's hooks --- */

static void host_answer(void *user, const struct owner_answer *answer)
{
    struct node *n = user;
    const enum cookie_kind kind = cookie_decode(answer->cookie).kind;

    if (kind == COOKIE_LISTED || kind == COOKIE_MACHINE) {
        reconcile_answer(&n->reconcile, answer);
    } else if (kind == COOKIE_LOSS) {
        node_standing_loss(n, answer, host_now());
    } else if (kind == COOKIE_LEASE) {
        PLATFORM_CALL(n->hooks, lead_proved, n, answer, host_now());
    } else {
        router_answer(n->router, answer, host_now());
    }
}

static void host_restored(void *user, const struct slice_state *state)
{
    struct node *n = user;
    const struct slice_totals *sum = slice_totals(state);

    streams_host(n->streams, n->tag, sum->incarnation, sum->seq, sum->founded_ms);
    node_put_machines(n, state);
}

static void host_event(void *user, const struct event *event, struct fly_bytes body)
{
    struct node *n = user;

    streams_host_event(n->streams, event, body);
    PLATFORM_CALL(n->hooks, own_event, n, event);
}

static void host_ready(void *user)
{
    struct node *n = user;
    const struct slice_totals *sum = slice_totals(host_state(n->host));

    fly_log_info("slice.ready", F_U64("term", sum->term), F_U64("seq", sum->seq),
                 F_U64("vms", sum->vms_started), F_U64("machines", sum->machines));
    streams_host(n->streams, n->tag, sum->incarnation, sum->seq, sum->founded_ms);
    node_standing_ready(n, host_now());
    PLATFORM_CALL(n->hooks, own_slice_ready, n);
    node_inventory_new_owner(n);
}

static void host_lost(void *user)
{
    struct node *n = user;

    struct stream *st = streams_find(n->streams, n->tag);

    if (st != NULL) {
        stream_leave(st, host_now().boot_ms);
    }
}

static void host_fatal(void *user, const struct fly_error *error)
{
    struct node *n = user;

    fly_log_error("slice.refused", F_STR("error", error->text));
    n->exit_code = 1;
    if (n->phase < DRAINING && n->host != NULL) {
        node_begin_drain(n);
    }
}

/* --- starting --- */

static enum fly_status open_host(struct node *n, struct fly_error *error)
{
    uint64_t memory_max = 0;
    struct etcd_config etcd;
    FLY_CHECK(config_take_slice_memory(n->config, &memory_max, error) == FLY_OK &&
              config_take_etcd(n->config, &etcd, error) == FLY_OK);
    etcd.loop = &n->loop;
    if (n->run != NULL && (etcd.servers[0] != '\0' ? etcd_create(&n->etcd, &etcd, error)
                                                   : node_make_seating(n, error)) != FLY_OK) {
        return error->status;
    }
    if (n->seating != NULL) {
        etcd.servers = HOST_MEMBERS;
    }
    const struct host_config host = {.dir = n->slice_dir,
                                     .loop = &n->loop,
                                     .tag = n->tag,
                                     .root_tag = n->identity.record.root_tag,
                                     .memory_max = memory_max,
                                     .etcd = n->etcd,
                                     .stays = n->seating != NULL,
                                     .etcd_servers = etcd.servers,
                                     .cluster = n->identity.record.id,
                                     .hooks = {.answer = host_answer,
                                               .restored = host_restored,
                                               .event = host_event,
                                               .ready = host_ready,
                                               .lost = host_lost,
                                               .fatal = host_fatal},
                                     .user = n};
    enum fly_status status = node_make_slice_dir(n, error);

    if (status == FLY_OK) {
        status = host_open(&n->host, &host, error);
    }
    if (status == FLY_OK) {
        front_attach(n->front, n->host);
        if (n->seating != NULL) {
            seating_begin(n->seating);
        }
    }
    return status;
}

static enum fly_status node_open(struct node *n, struct fly_error *error)
{
    enum fly_status status = node_open_feed(n, error);

    directory_init(&n->directory);
    if (n->run != NULL) {
        directory_set_nat(&n->directory, n->run->advertise, n->run->local);
    }
    node_pass_time(n, host_now()); /* before anybody shows a token */
    if (status == FLY_OK) {
        status = accept_loss_read(&n->identity.folder, &n->loss_word, error);
    }
    node_make_catalog(n);
    node_make_gate(n);
    if (status == FLY_OK) {
        status = node_dash_open(n, error);
    }
    node_make_streams(n);
    node_make_hosts(n);
    if (n->hooks->open != NULL) {
        status = n->hooks->open(n, status, error);
    }
    node_make_front(n, node_standby_lead);
    if (status == FLY_OK && n->run != NULL) {
        status = node_open_peers(n, error);
    }
    if (status == FLY_OK && n->tag != 0) {
        status = open_host(n, error);
    }
    if (status == FLY_OK && n->run != NULL) {
        status = node_listen(n, error);
    }
    if (status == FLY_OK && n->run != NULL) {
        status = node_open_gossip(n, error);
    }
    node_keys_start(n, status == FLY_OK);
    if (status == FLY_OK && n->run != NULL) {
        status = node_open_admission(n, error);
    }
    return status;
}

/* Connections come and go on the pollers' threads with buffers of many sizes: with a heap for each
 * thread they leave holes that only grow. So one heap, and what is large goes back to the kernel at
 * once.
 */
static void tune_heap(void)
{
    (void)mallopt(M_ARENA_MAX, 1);
    (void)mallopt(M_MMAP_THRESHOLD, 32 * 1024);
    (void)mallopt(M_TRIM_THRESHOLD, 512 * 1024);
}

/* Runs the loop to its end; the identity is open. */
static int run_node(struct node *n)
{
    struct fly_error error;

    n->began_ms = fly_clock_boot_ms();
    clock_watch_open(n->config->state);
    node_share_descriptors(n);
    node_open_loop(n);
    if (node_open(n, &error) != FLY_OK) {
        fly_log_error("node.refused", F_STR("error", error.text));
        n->exit_code = 1;
        node_begin_close(n);
    } else if (n->exit_code != 0) {
        node_begin_drain(n);
    }
    node_run_loop(n);
    clock_watch_close();
    node_free(n);
    fly_log_info("node.stopped", F_I64("exit_code", n->exit_code));
    if (n->keys.restart && n->exit_code == 0) {
        node_restart();
        return 1;
    }
    return n->exit_code;
}

static int refused(struct node *n, const struct fly_error *error)
{
    fly_log_error("node.refused", F_STR("error", error->text));
    inventory_fini(&n->inventory);
    return n->exit_code != 0 ? n->exit_code : 1;
}

static struct node *node_begin(const struct node_config *config)
{
    static struct node node; /* a megabyte of tables: not the stack's */

    node.config = config;
    node.hooks = node_platform_hooks();
    node_catch_hangup();
    tune_heap();
    FLY_CHECK(sodium_init() >= 0);
    return &node;
}

int node_run_dev(const struct node_config *config, const struct config_http *http)
{
    struct node *n = node_begin(config);
    struct fly_error error;

    (void)fly_copy_string(n->name, sizeof n->name, "dev");
    if (node_load_inventory(n, &error) != FLY_OK ||
        identity_open(config->state, fly_clock_wall_ms(), &n->identity, &error) != FLY_OK) {
        return refused(n, &error);
    }
    n->http = http;
    n->roles = NODE_ROLE_PEER | NODE_ROLE_EDGE | NODE_ROLE_DASH;
    n->tag = n->identity.record.root_tag;
    if (n->identity.credential.slice_tag != n->tag) {
        (void)fly_error_set(&error, FLY_FAILED_PRECONDITION,
                            "%s: this node joined a cluster: start it with `flynode run`",
                            config->state);
        identity_close(&n->identity);
        return refused(n, &error);
    }
    if (node_keys_open(n, &error) != FLY_OK) {
        identity_close(&n->identity);
        return refused(n, &error);
    }
    atomic_store(&n->settled, true);
    return run_node(n);
}

/* What was told beats what the folder says. */
static enum fly_status who_we_are(struct node *n, const struct node_config *config,
                                  const struct config_run *run, struct fly_error *error)
{
    const struct node_settings *kept = &n->identity.settings;
    const struct credential *c = &n->identity.credential;
    uint32_t roles = run->roles != 0 ? run->roles : c->roles;
    char text[NODE_ROLES_TEXT_SIZE];

    if ((roles & ~c->roles) != 0) {
        node_roles_format(roles & ~c->roles, ',', text);
        return fly_error_set(error, FLY_PERMISSION_DENIED,
                             "--roles: this node was not admitted as %s", text);
    }
    n->roles = roles;
    n->tag = (roles & NODE_ROLE_PEER) != 0 ? c->slice_tag : 0;
    (void)fly_copy_string(n->name, sizeof n->name, c->name);
    (void)fly_copy_string(n->region, sizeof n->region,
                          run->region[0] != '\0' ? run->region : kept->region);
    return config_check_roles(config, roles, error);
}

/* `init --host` and `join --host` hold for every start that does not say otherwise. */
static void take_kept_host(const struct node *n, const struct node_config *config,
                           struct config_run *run)
{
    run->host = run->host || (config->host[0] == '\0' && n->identity.settings.host &&
                              (n->roles & NODE_ROLE_PEER) != 0);
}

int node_run(const struct node_config *config, struct config_run *run)
{
    struct node *n = node_begin(config);
    struct fly_error error;

    n->run = run;
    n->http = &run->http;
    if (renewing_open(config->state, &n->identity, &error) != FLY_OK) {
        return refused(n, &error);
    }
    if (stored_settings_apply(n, run, &error) != FLY_OK ||
        who_we_are(n, config, run, &error) != FLY_OK ||
        stored_settings_find_address(n, run, &error) != FLY_OK ||
        node_keys_open(n, &error) != FLY_OK ||
        who_we_are(n, config, run, &error) != FLY_OK) { /* a promotion adds roles */
        node_keys_close(n);
        identity_close(&n->identity);
        return refused(n, &error);
    }
    take_kept_host(n, config, run);
    if (node_load_inventory(n, &error) != FLY_OK) {
        node_keys_close(n);
        identity_close(&n->identity);
        return refused(n, &error);
    }
    stored_settings_save_inventory(n);
    return run_node(n);
}
