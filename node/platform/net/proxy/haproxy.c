#include "node/platform/net/proxy/haproxy.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/net/proxy/domain_proxy_hooks.h"
#include "node/platform/net/proxy/haproxy_thread.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    PAUSE_MIN_MS = 200, /* before it is started again; then twice as long */
    PAUSE_MAX_MS = 10000,
    READY_LOOK_MS = 20,
    READY_MS = 20000, /* it listens by then, or is started anew */
    SILENT_MAX = 5,   /* commands in a row that it did not do: likewise */
    GOOD_MS = 60000,  /* pauses begin anew */
    /* Each miss doubles the limit, because a starved machine would miss the same one for ever. */
    READY_MAX_MS = 16 * READY_MS,
    COUNT_EVERY_MS = 10000,
    BACKENDS_MIN = 1024, /* then four times as many with each reload */
};

_Static_assert(PLAN_NAMES_MAX == BACKENDS_MIN * 4 * 4, "the backends grow to exactly the limit");

/* --- the thread --- */

/* False: the node ends. */
static bool take_wanted(struct haproxy *h)
{
    uint64_t rung = 0;

    (void)!read(h->wake, &rung, sizeof rung);
    (void)pthread_mutex_lock(&h->mutex);
    struct plan_copy *wanted = h->wanted;
    uint32_t count = h->wanted_count;
    bool ending = h->ending;
    bool news = h->news;
    char *replicas = h->wanted_replicas;
    h->wanted_replicas = NULL;
    h->wanted = NULL;
    h->news = false;
    (void)pthread_mutex_unlock(&h->mutex);
    if (replicas != NULL) {
        h->has_replicas = h->has_replicas && strcmp(replicas, h->layout.replicas) == 0;
        free(h->layout.replicas);
        h->layout.replicas = replicas;
    }
    if (news) {
        plan_want(h->plan, wanted, count);
        h->begun = true;
        if (!atomic_exchange(&h->full, h->plan->lost > 0) && h->plan->lost > 0) {
            fly_log_warn("names.full", F_U64("names", PLAN_NAMES_MAX),
                         F_U64("vms", PLAN_COPIES_MAX),
                         F_STR("effect", "additional VMs are reachable only by address"));
        }
        free(wanted);
    }
    return !ending;
}

static void publish_listeners(struct haproxy *h, bool serves)
{
    const struct haproxy_listeners *l = &h->layout.listeners;
    const int error = serves ? l->http_error : 0;

    atomic_store(&h->lan_port, serves ? l->lan_port : 0);
    if (atomic_exchange(&h->http_error, error) != error && error != 0) {
        fly_log_warn("names.port_80_refused", F_STR("error", strerror(error)),
                     F_U64("port", h->config.names.address.port),
                     F_STR("effect", "apps are served on this port instead of port 80"));
    }
}

/* Every change of its state is one line in the log. */
static void enter(struct haproxy *h, enum haproxy_state state, const char *words)
{
    const struct config_address *at =
        h->config.names.on ? &h->config.names.address : &h->config.names.hosts_address;
    char address[CONFIG_ADDRESS_TEXT_SIZE];

    config_address_format(at->host, at->port, address);
    atomic_store(&h->hosts_port, state == HAPROXY_SERVES && h->layout.hosts.count > 0
                                     ? h->layout.hosts.addresses[0].port
                                     : 0);
    publish_listeners(h, state == HAPROXY_SERVES);
    domain_proxy_enter(h->layout.domains, state);
    if ((int)state == atomic_exchange(&h->state, (int)state) || state == HAPROXY_STARTS) {
        return;
    }
    if (state == HAPROXY_SERVES || state == HAPROXY_SHARED) {
        fly_log_info("names.serving", F_STR("address", address),
                     F_STR("by", state == HAPROXY_SHARED ? "another node" : "this node"));
    } else {
        fly_log_warn(
            "names.refused", F_STR("address", address), F_STR("error", words),
            F_STR("effect", h->config.names.on
                                ? "VMs are reachable by address, but not by name through this node"
                                : "other nodes connect to this host's VMs without TLS"));
    }
}

static void pause_first(struct haproxy *h, int64_t now_ms)
{
    if (now_ms - h->since_ms > GOOD_MS) {
        h->pause_ms = PAUSE_MIN_MS;
    }
    h->start_ms = now_ms + h->pause_ms;
    h->pause_ms = 2 * h->pause_ms < PAUSE_MAX_MS ? 2 * h->pause_ms : PAUSE_MAX_MS;
}

/* Whether it may begin: what the one before had, it takes over. */
static bool has_address(struct haproxy *h, pid_t old)
{
    const struct config_names *names = &h->config.names;

    haproxy_choose_hosts(&h->config, h->dir, old != 0, &h->layout.hosts);
    return names->on ? old != 0 || haproxy_can_bind(&names->address) : h->layout.hosts.count > 0;
}

static void start(struct haproxy *h, int64_t now_ms)
{
    struct fly_error error;

    haproxy_adopt_unconfirmed(h->dir);
    const pid_t old = haproxy_find(h->dir);
    h->since_ms = now_ms;
    h->ready = false;
    if (!has_address(h, old)) {
        bool ours =
            h->config.names.on && haproxy_is_ours(&h->config.names.address, h->config.cluster);
        enter(h, ours ? HAPROXY_SHARED : HAPROXY_TAKEN, "another process is using this address");
        pause_first(h, now_ms);
        return;
    }
    plan_begin(h->plan);
    h->layout.takes_over = old != 0;
    h->has_replicas = h->layout.replicas != NULL;
    (void)snprintf(h->layout.socket, sizeof h->layout.socket, "%lld.sock", (long long)now_ms);
    while (h->layout.backends < h->plan->backend_count) {
        h->layout.backends *= 4;
    }
    enum fly_status status = FLY_OK;
    if (h->config.names.on) {
        haproxy_choose_listeners(&h->config, h->dir, old != 0, &h->layout.listeners);
        if (h->layout.listeners.overlaps) {
            haproxy_end_previous(old);
            pause_first(h, now_ms);
            return;
        }
        status =
            domain_proxy_write(h->layout.domains, h->dir, h->plan, &h->layout.listeners, &error);
    }
    if (status == FLY_OK) {
        status = haproxy_write(&h->config, h->dir, h->plan, &h->layout, &error);
    }
    if (status == FLY_OK) {
        status = haproxy_start(&h->process, h->dir, old, &error);
    }
    if (status != FLY_OK) {
        enter(h, status == FLY_UNIMPLEMENTED ? HAPROXY_MISSING : HAPROXY_FAILED, error.text);
        pause_first(h, now_ms);
    }
}

/* Another one was faster by a moment: the next start looks who. */
static bool has_lost_race(const struct haproxy *h)
{
    return !h->ready && h->config.names.on && haproxy_find(h->dir) == 0 &&
           !haproxy_can_bind(&h->config.names.address);
}

static void look_after(struct haproxy *h, int64_t now_ms)
{
    char words[256];

    if (haproxy_ended(&h->process)) {
        (void)unlinkat(h->dir, h->layout.socket, 0);
        haproxy_first_alert(h->dir, words, sizeof words);
        if (!has_lost_race(h)) {
            enter(h, HAPROXY_FAILED, !h->ready && words[0] != '\0' ? words : "HAProxy exited");
        }
        pause_first(h, now_ms);
    } else if (!h->ready && haproxy_is_ready(h->dir, h->layout.socket)) {
        h->ready = true;
        enter(h, HAPROXY_SERVES, "");
    } else if (!h->ready && now_ms - h->since_ms > h->ready_ms) {
        fly_log_warn("names.not_ready", F_U64("waited_s", (uint64_t)h->ready_ms / 1000),
                     F_STR("effect", "the node starts HAProxy again"));
        h->ready_ms = 2 * h->ready_ms < READY_MAX_MS ? 2 * h->ready_ms : READY_MAX_MS;
        haproxy_end(&h->process);
        pause_first(h, now_ms);
    }
}

static bool is_ending(struct haproxy *h)
{
    (void)pthread_mutex_lock(&h->mutex);
    bool ending = h->ending;
    (void)pthread_mutex_unlock(&h->mutex);
    return ending;
}

/* Tells it all that is missing. When to go on; -1: after news. */
static int64_t tell(struct haproxy *h)
{
    struct plan_step step;
    int64_t due_ms = -1;
    int silent = 0;

    while (!is_ending(h) && silent < SILENT_MAX &&
           plan_next(h->plan, fly_clock_boot_ms(), &step, &due_ms)) {
        bool done = haproxy_tell(h->dir, &step);
        plan_did(h->plan, &step, done, fly_clock_boot_ms());
        silent = done || step.action == PLAN_REMOVE ? 0 : silent + 1;
    }
    if (silent == SILENT_MAX) { /* whatever it has: from a file again */
        haproxy_end(&h->process);
        return 0;
    }
    return due_ms;
}

/* Says which VMs are reached by their names now. */
static void publish(struct haproxy *h)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(h->plan, &count);

    (void)pthread_mutex_lock(&h->mutex);
    h->served_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (entries[i].told == PLAN_SERVES && h->plan->backends[entries[i].backend].mapped &&
            !proxy_target_has_name(entries[i].copy.name)) {
            h->served[h->served_count++] = entries[i].copy.vm;
        }
    }
    (void)pthread_mutex_unlock(&h->mutex);
}

/* Runs at multiples of the interval by the wall clock, which are the steps of stored metrics. */
static void read_counters(struct haproxy *h, int64_t now_ms)
{
    if (now_ms < h->count_ms) {
        return;
    }
    h->count_ms = fly_clock_boot_ms() + COUNT_EVERY_MS - fly_clock_wall_ms() % COUNT_EVERY_MS + 5;
    const uint64_t refused = haproxy_read_traffic(h->dir, h->plan, &h->traffic);
    if (refused > 0) {
        fly_log_warn("names.connection_limit", F_U64("limit", haproxy_connections_max()),
                     F_U64("refused", refused));
    }
}

static bool needs_reload(const struct haproxy *h)
{
    return h->process.pid != 0 && h->ready &&
           (h->plan->backend_count > h->layout.backends ||
            domain_proxy_needs_reload(h->layout.domains) ||
            haproxy_can_improve_hosts(&h->config, &h->layout.hosts));
}

/* What is due now, and when to go on; -1: after news. */
static int64_t step(struct haproxy *h)
{
    int64_t now_ms = fly_clock_boot_ms();

    haproxy_reap(&h->retired);
    if (needs_reload(h)) { /* the next start takes over the sockets, so no request fails */
        haproxy_retire(&h->retired, &h->process);
        h->start_ms = 0;
    }
    if (h->process.pid == 0 && h->begun && now_ms >= h->start_ms) {
        start(h, now_ms);
    }
    if (h->process.pid != 0) {
        look_after(h, now_ms);
    }
    if (h->process.pid == 0) {
        return h->begun ? h->start_ms : -1;
    }
    if (!h->ready) {
        return now_ms + READY_LOOK_MS;
    }
    if (needs_reload(h)) { /* the plan grew while the process started */
        return now_ms;
    }
    haproxy_trim_log(h->dir);
    if (h->layout.replicas != NULL && !h->has_replicas) {
        h->has_replicas = haproxy_tell_hosts(h->dir, &h->layout);
    }
    domain_proxy_tell(h->layout.domains, h->dir, h->plan);
    int64_t due_ms = tell(h);
    domain_proxy_tell(h->layout.domains, h->dir, h->plan);
    publish(h);
    read_counters(h, now_ms);
    const int64_t probe_ms = haproxy_watch_silent(&h->silent, h->plan, h->dir, fly_clock_boot_ms());
    due_ms = due_ms >= 0 && due_ms < h->count_ms ? due_ms : h->count_ms;
    const int64_t checks_ms = haproxy_read_checks(h->dir, h->plan, &h->blocked, now_ms);
    due_ms = checks_ms < due_ms ? checks_ms : due_ms;
    return probe_ms < due_ms ? probe_ms : due_ms;
}

static void *run(void *user)
{
    struct haproxy *h = user;

    while (take_wanted(h)) {
        int64_t due_ms = step(h);
        if (h->begun) {
            due_ms = haproxy_check(&h->config, h->dir, haproxy_state(h), &h->blocked, due_ms);
        }
        int64_t wait_ms = due_ms < 0 ? -1 : due_ms - fly_clock_boot_ms();
        struct pollfd both[] = {{.fd = h->wake, .events = POLLIN},
                                {.fd = h->process.pid != 0 ? h->process.fd : -1, .events = POLLIN}};
        (void)poll(both, FLY_ARRAY_COUNT(both), due_ms >= 0 && wait_ms < 0 ? 0 : (int)wait_ms);
    }
    return NULL;
}

/* --- its life --- */

static void drop(struct haproxy *h)
{
    if (h->dir >= 0) {
        (void)close(h->dir);
    }
    if (h->wake >= 0) {
        (void)close(h->wake);
    }
    (void)pthread_mutex_destroy(&h->mutex);
    haproxy_forget_silent(&h->silent);
    domain_proxy_destroy(h->layout.domains);
    free(h->wanted);
    traffic_log_fini(&h->traffic);
    free(h->wanted_replicas);
    free(h->layout.replicas);
    blocked_fini(&h->blocked);
    free(h->plan);
    free(h);
}

enum fly_status haproxy_create(struct haproxy **out, const struct haproxy_config *config,
                               struct fly_error *error)
{
    struct haproxy *h = calloc(1, sizeof *h);
    sigset_t all;
    sigset_t old;

    FLY_CHECK(h != NULL);
    h->config = *config;
    traffic_log_init(&h->traffic);
    blocked_init(&h->blocked);
    h->layout.backends = BACKENDS_MIN;
    h->plan = calloc(1, sizeof *h->plan);
    FLY_CHECK(h->plan != NULL);
    h->pause_ms = PAUSE_MIN_MS;
    h->ready_ms = READY_MS;
    FLY_CHECK(pthread_mutex_init(&h->mutex, NULL) == 0);
    h->dir = haproxy_open_directory(config->dir);
    h->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    h->layout.domains = domain_proxy_create(&h->config, h->wake);
    if (h->dir < 0 || h->wake < 0) {
        int wrong = errno;
        drop(h);
        return fly_error_set(error, FLY_INTERNAL, "%s/names: %s", config->dir, strerror(wrong));
    }
    (void)sigfillset(&all); /* signals are the loop's */
    FLY_CHECK(pthread_sigmask(SIG_BLOCK, &all, &old) == 0);
    FLY_CHECK(pthread_create(&h->thread, NULL, run, h) == 0);
    FLY_CHECK(pthread_sigmask(SIG_SETMASK, &old, NULL) == 0);
    *out = h;
    return FLY_OK;
}

void haproxy_destroy(struct haproxy *h, bool for_good)
{
    if (h == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&h->mutex);
    h->ending = true;
    (void)pthread_mutex_unlock(&h->mutex);
    haproxy_ring(h);
    (void)pthread_join(h->thread, NULL);
    void (*const release)(struct haproxy_process *) = for_good ? haproxy_end : haproxy_leave;
    release(&h->process);
    for (size_t i = 0; i < HAPROXY_RETIRED_MAX; i++) {
        release(&h->retired.processes[i]);
    }
    drop(h);
}
