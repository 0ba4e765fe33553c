#include "node/platform/net/ports/ports.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/config/config.h"
#include "node/platform/net/ports/listener.h"
#include "node/platform/net/ports/passthrough.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/base/log.h"

enum {
    RETRY_MS = 1000,    /* for ports that are taken, plus a millisecond for each */
    PATIENCE_MS = 5000, /* clients wait this long at most for the node to learn the replicas */
    HTTPS_PORT = 443,
    ADDRESSES_MS = 5000, /* between two looks at the interfaces */
};

struct ports {
    struct ports_config config;
    char host[64];
    struct listener **listeners; /* in the order of key_of */
    size_t count;
    uint64_t version; /* of the records that `listeners` follow */
    bool begun;
    bool accepts;
    bool stopped;
    int64_t accept_ms; /* it accepts from then on in any case */
    int64_t retry_ms;
    char public_address[INET6_ADDRSTRLEN];
    int64_t addresses_ms; /* when `public_address` is outdated */
    struct paths paths;
    struct sockets sockets;
    struct passthrough *passthrough; /* NULL after ports_stop */
};

struct ports *ports_create(const struct ports_config *config)
{
    struct ports *p = calloc(1, sizeof *p);
    const char *host = config->loopback ? directory_vm_host(config->address) : config->address;

    FLY_CHECK(p != NULL);
    p->config = *config;
    p->passthrough = passthrough_create(&p->config);
    p->retry_ms = INT64_MAX;
    p->paths = (struct paths){.links = config->links, .directory = config->directory};
    (void)snprintf(p->host, sizeof p->host, strchr(host, ':') != NULL ? "[%s]" : "%s", host);
    return p;
}

void ports_destroy(struct ports *p)
{
    FLY_CHECK(p == NULL || p->count == 0);
    if (p != NULL) {
        passthrough_close(p->passthrough); /* if the loop never ran */
    }
    free(p);
}

/* --- one listener --- */

static uint32_t key_of(struct app_claim claim)
{
    return (uint32_t)claim.port << 1 | claim.udp;
}

static void explain(const struct ports *p, struct app_claim claim, int error,
                    char cause[static PORTS_CAUSE_SIZE])
{
    bool own = !claim.udp && claim.port == ingress_lan_port(p->config.ingress);

    for (size_t i = 0; i < FLY_ARRAY_COUNT(p->config.proxy_ports); i++) {
        own = own || (!claim.udp && claim.port == p->config.proxy_ports[i]);
    }
    if (error == EADDRINUSE) {
        (void)snprintf(cause, PORTS_CAUSE_SIZE, "%s on node %s is using it",
                       own || listen_is_own(claim) ? "Flylight" : "another program",
                       p->config.node);
    } else if (error == EACCES) {
        (void)snprintf(cause, PORTS_CAUSE_SIZE, "node %s lacks the capability CAP_NET_BIND_SERVICE",
                       p->config.node);
    } else {
        (void)snprintf(cause, PORTS_CAUSE_SIZE, "node %s cannot listen on it: %s", p->config.node,
                       strerror(error));
    }
}

/* The nodes of a cluster on loopback share one machine, so the first of them serves for all. */
static bool is_shared(const struct ports *p, const struct listener *l)
{
    return l->error == EADDRINUSE && p->config.loopback && p->config.directory->member_count > 1;
}

static void on_ready(struct end *end)
{
    struct listener *l = FLY_CONTAINER(end->of, struct listener, ends);

    (l->service.claim.udp ? udp_receive : tcp_accept)(l, end);
    end_wait(end, l->paused ? 0 : UV_READABLE);
}

static void wait_for_clients(const struct ports *p, struct listener *l)
{
    end_wait(&l->end, p->accepts ? UV_READABLE : 0);
    end_wait(&l->floating, p->accepts ? UV_READABLE : 0);
}

static void close_sockets(int fd, int floating)
{
    if (fd >= 0) {
        (void)close(fd);
    }
    if (floating >= 0) {
        (void)close(floating);
    }
}

/* Returns 0 or an errno value. */
static int start_listening(int fd, struct app_claim claim)
{
    return !descriptors_spare(fd) ? EMFILE : !claim.udp && listen(fd, SOMAXCONN) != 0 ? errno : 0;
}

static void on_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct listener, ends));
}

static void try_to_listen(struct ports *p, struct listener *l)
{
    const struct app_claim claim = l->service.claim;
    const int before = l->error;
    int floating = -1;
    const int fd = listen_bind(&p->config, claim, &floating);
    char cause[PORTS_CAUSE_SIZE];

    l->error = fd < 0 ? errno : start_listening(fd, claim);
    if (l->error == 0 && floating >= 0) {
        l->error = start_listening(floating, claim);
    }
    if (l->error == 0) {
        end_open(&l->end, fd);
        end_open(&l->floating, floating);
        wait_for_clients(p, l);
        return;
    }
    close_sockets(fd, floating);
    if (l->error != before && !is_shared(p, l)) {
        explain(p, claim, l->error, cause);
        fly_log_warn("ports.refused", F_STR("app", l->service.name), F_U64("port", claim.port),
                     F_STR("protocol", published_protocol(claim.udp)), F_STR("error", cause));
    }
}

static struct listener *open_listener(struct ports *p, const Fly__V1__App *app,
                                      struct app_claim claim)
{
    struct listener *l = calloc(1, sizeof *l);

    FLY_CHECK(l != NULL);
    l->service = (struct service){.config = &p->config, .claim = claim};
    (void)fly_copy_string(l->service.name, sizeof l->service.name, app->name);
    (void)fly_copy_string(l->service.owner, sizeof l->service.owner, app->owner);
    l->ends = (struct ends){.loop = p->config.loop, .gone = on_gone};
    l->end = (struct end){.of = &l->ends, .ready = on_ready, .fd = -1};
    l->floating = l->end;
    l->retry_ms = &p->retry_ms;
    fly_list_init(&l->channels);
    try_to_listen(p, l);
    if (l->error != 0 && p->retry_ms == INT64_MAX) {
        p->retry_ms = fly_clock_boot_ms() + RETRY_MS;
    }
    return l;
}

static void close_listener(struct listener *l)
{
    udp_close_channels(l);
    end_close(&l->end);
    end_close(&l->floating);
    ends_leave(&l->ends);
}

static bool is_for(const struct listener *l, const Fly__V1__App *app, struct app_claim claim)
{
    return key_of(l->service.claim) == key_of(claim) && l->service.claim.stable == claim.stable &&
           l->service.claim.loopback == claim.loopback && strcmp(l->service.name, app->name) == 0 &&
           strcmp(l->service.owner, app->owner) == 0;
}

/* --- the set of listeners --- */

struct wanted {
    struct app_claim claim;
    size_t app; /* its index. After a partition two apps may claim a port, and the first gets it. */
};

static int by_port(const void *a, const void *b)
{
    const struct wanted *x = a;
    const struct wanted *y = b;

    if (key_of(x->claim) != key_of(y->claim)) {
        return key_of(x->claim) < key_of(y->claim) ? -1 : 1;
    }
    return (x->app > y->app) - (x->app < y->app);
}

/* Sorted, from malloc. */
static struct wanted *collect(const struct ports *p, size_t *count)
{
    const struct app_source *apps = &p->config.apps;
    struct app_claim claims[APP_CLAIMS_MAX];
    size_t capacity = APP_CLAIMS_MAX;
    struct wanted *all = malloc(capacity * sizeof *all);

    *count = 0;
    for (size_t i = 0; all != NULL && i < apps->count(*apps->front); i++) {
        const Fly__V1__App *app = apps->at(*apps->front, i);
        const size_t found = app_claims(app, claims);
        for (size_t k = 0; k < found; k++) {
            if (!claims[k].stable || (p->config.stable && app_is_public(app))) {
                all[(*count)++] = (struct wanted){claims[k], i};
            }
        }
        if (*count + APP_CLAIMS_MAX > capacity) {
            capacity *= 2;
            struct wanted *larger = realloc(all, capacity * sizeof *all);
            FLY_CHECK(larger != NULL);
            all = larger;
        }
    }
    FLY_CHECK(all != NULL);
    qsort(all, *count, sizeof *all, by_port);
    return all;
}

static void follow_records(struct ports *p)
{
    const struct app_source *apps = &p->config.apps;
    size_t wanted_count = 0;
    size_t count = 0;
    size_t old = 0;

    if (p->stopped || (p->begun && p->version == apps->version(*apps->front))) {
        return;
    }
    p->begun = true;
    p->version = apps->version(*apps->front);
    struct wanted *wanted = collect(p, &wanted_count);
    struct listener **next = (struct listener **)calloc(wanted_count + 1, sizeof(void *));
    FLY_CHECK(next != NULL);
    for (size_t i = 0; i < wanted_count; i++) {
        const struct app_claim claim = wanted[i].claim;
        const Fly__V1__App *app = apps->at(*apps->front, wanted[i].app);
        if (i > 0 && key_of(wanted[i - 1].claim) == key_of(claim)) {
            continue;
        }
        while (old < p->count && key_of(p->listeners[old]->service.claim) <= key_of(claim) &&
               !is_for(p->listeners[old], app, claim)) {
            close_listener(p->listeners[old++]);
        }
        const bool stays = old < p->count && is_for(p->listeners[old], app, claim);
        next[count++] = stays ? p->listeners[old++] : open_listener(p, app, claim);
    }
    while (old < p->count) {
        close_listener(p->listeners[old++]);
    }
    free(wanted);
    free((void *)p->listeners);
    p->listeners = next;
    p->count = count;
}

static void retry(struct ports *p, int64_t now_ms)
{
    int64_t failed = 0;

    for (size_t i = 0; i < p->count; i++) {
        struct listener *l = p->listeners[i];
        if (l->error != 0) {
            try_to_listen(p, l);
        }
        l->paused = false;
        wait_for_clients(p, l);
        failed += l->error != 0;
    }
    p->retry_ms = failed > 0 ? now_ms + RETRY_MS + failed : INT64_MAX;
}

void ports_tick(struct ports *p, int64_t now_ms)
{
    if (p == NULL || p->stopped) {
        return;
    }
    p->accept_ms = p->accept_ms != 0 ? p->accept_ms : now_ms + PATIENCE_MS;
    follow_records(p);
    if (!p->accepts && (registry_complete(p->config.registry) || now_ms >= p->accept_ms)) {
        p->accepts = true;
        p->retry_ms = now_ms;
    }
    if (now_ms >= p->retry_ms) {
        retry(p, now_ms);
    }
    sockets_tick(&p->sockets, &p->config, p->accepts, now_ms);
    passthrough_tick(p->passthrough, p->accepts, now_ms);
    if (p->count > 0) {
        paths_tick(&p->paths, now_ms);
    } else {
        paths_clear(&p->paths);
    }
}

int64_t ports_deadline(const struct ports *p)
{
    if (p == NULL || p->stopped) {
        return INT64_MAX;
    }
    if (p->version != p->config.apps.version(*p->config.apps.front)) {
        return 0;
    }
    const int64_t sockets_ms = sockets_deadline(&p->sockets, &p->config);
    const int64_t passthrough_ms = passthrough_deadline(p->passthrough);
    const int64_t proxy_ms = sockets_ms < passthrough_ms ? sockets_ms : passthrough_ms;
    const int64_t retry_ms = proxy_ms < p->retry_ms ? proxy_ms : p->retry_ms;
    const int64_t due_ms = !p->accepts && p->accept_ms < retry_ms ? p->accept_ms : retry_ms;
    return p->count > 0 && p->paths.due_ms < due_ms ? p->paths.due_ms : due_ms;
}

void ports_stop(struct ports *p)
{
    if (p == NULL) {
        return;
    }
    p->stopped = true;
    sockets_stop(&p->sockets);
    passthrough_close(p->passthrough);
    p->passthrough = NULL;
    paths_clear(&p->paths);
    while (p->count > 0) {
        close_listener(p->listeners[--p->count]);
    }
    free((void *)p->listeners);
    p->listeners = NULL;
}

/* --- what users are told --- */

static const struct listener *find(const struct ports *p, struct app_claim claim)
{
    size_t low = 0;
    size_t high = p->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const uint32_t key = key_of(p->listeners[middle]->service.claim);
        if (key == key_of(claim)) {
            return p->listeners[middle];
        }
        low = key < key_of(claim) ? middle + 1 : low;
        high = key < key_of(claim) ? high : middle;
    }
    return NULL;
}

bool ports_probe(const struct ports *p, uint16_t port, bool udp,
                 char cause[static PORTS_CAUSE_SIZE])
{
    const struct app_claim claim = {.port = port, .udp = udp};
    const struct listener *own = p != NULL ? find(p, claim) : NULL;

    if (p == NULL || (own != NULL && own->error == 0)) {
        return true; /* the records say whose port that is */
    }
    if (p->config.reserves_https && !udp && (port == HTTPS_PORT || port == CONFIG_NAMES_TLS_PORT)) {
        (void)snprintf(cause, PORTS_CAUSE_SIZE,
                       "node %s reserves it for domains (see 'flyrpc domains')", p->config.node);
        return false;
    }
    if (udp && listen_is_own(claim)) { /* mDNS binds only its group, so a bind would succeed */
        explain(p, claim, EADDRINUSE, cause);
        return false;
    }
    int floating = -1;
    const int fd = listen_bind(&p->config, claim, &floating);
    if (fd < 0) {
        explain(p, claim, errno, cause);
        return false;
    }
    close_sockets(fd, floating);
    return true;
}

bool ports_serves(struct ports *p, const Fly__V1__App *app, struct app_claim claim,
                  char cause[static PORTS_CAUSE_SIZE])
{
    cause[0] = '\0';
    if (p == NULL) {
        return false;
    }
    follow_records(p);
    const struct listener *l = find(p, claim);
    if (l == NULL) {
        return false;
    }
    if (!is_for(l, app, claim)) {
        (void)snprintf(
            cause, PORTS_CAUSE_SIZE,
            "the app %s got it during a network partition; deploy again with another port",
            l->service.name);
    } else if (l->error != 0 && !is_shared(p, l)) {
        explain(p, claim, l->error, cause);
    }
    return cause[0] == '\0';
}

const struct paths *ports_paths(const struct ports *p)
{
    return p != NULL ? &p->paths : NULL;
}

const char *ports_host(const struct ports *p)
{
    return p != NULL ? p->host : "";
}

const char *ports_public_address(struct ports *p)
{
    if (p == NULL || !p->config.stable || p->config.loopback) {
        return "";
    }
    if (fly_clock_boot_ms() >= p->addresses_ms) {
        p->addresses_ms = fly_clock_boot_ms() + ADDRESSES_MS;
        listen_public_address(&p->config, p->public_address);
    }
    return p->public_address;
}

void ports_take_connections(struct ports *p,
                            void (*each)(void *user, const char *app, const char *owner,
                                         uint32_t count),
                            void *user)
{
    if (p == NULL || p->stopped) {
        return;
    }
    passthrough_take_connections(p->passthrough, each, user);
    for (size_t i = 0; i < p->count; i++) {
        struct listener *l = p->listeners[i];
        if (l->turn != l->reported) {
            each(user, l->service.name, l->service.owner, l->turn - l->reported);
            l->reported = l->turn;
        }
    }
}
