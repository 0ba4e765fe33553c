#include "node/cluster/peers/directory.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/note_kind.h"

void directory_init(struct directory *d)
{
    *d = (struct directory){.member_count = 0};
    d->members = calloc(DIRECTORY_MEMBERS_MAX, sizeof *d->members);
    FLY_CHECK(d->members != NULL);
}

void directory_fini(struct directory *d)
{
    free(d->members);
    d->members = NULL;
}

static bool names(const struct gossip_member *m, uint32_t tag)
{
    return (m->credential.roles & NODE_ROLE_PEER) != 0 && m->credential.slice_tag == tag;
}

bool directory_shares_slice(const struct gossip_member *m)
{
    return m->meta.shares && (m->meta.logs_together || !m->meta.log_at_home);
}

static bool may_lead(const struct directory *d, const struct gossip_member *m, uint32_t tag)
{
    const struct gossip_member *host = names(m, tag) ? m : directory_host(d, tag);

    return host == m || (m->meta.shares && (host == NULL || directory_shares_slice(host)));
}

/* Somebody was believed while the slice's host was not known, or shared it. */
static bool may_not_any_more(const struct directory *d, const struct gossip_member *host,
                             const struct directory_slice *at)
{
    const struct gossip_member *owner = NULL;

    return names(host, at->tag) && !directory_shares_slice(host) &&
           !node_id_equal(&at->owner, &host->credential.id) &&
           (owner = directory_member(d, &at->owner)) != NULL && !names(owner, at->tag);
}

static void claim(struct directory *d, const struct gossip_member *m, const struct gossip_slice *s)
{
    struct directory_slice *at = NULL;

    for (uint32_t i = 0; i < d->slice_count && at == NULL; i++) {
        at = d->slices[i].tag == s->tag ? &d->slices[i] : NULL;
    }
    if (at == NULL && d->slice_count == DIRECTORY_SLICES_MAX) {
        d->slices_lost++;
        return;
    }
    if (at == NULL) {
        at = &d->slices[d->slice_count++];
        *at = (struct directory_slice){.tag = s->tag};
    } else if (may_not_any_more(d, m, at)) {
        at->epoch = 0;
    } else if (at->epoch > s->epoch ||
               (at->epoch == s->epoch && node_id_equal(&at->owner, &m->credential.id))) {
        return;
    }
    d->moves += !node_id_equal(&at->owner, &m->credential.id);
    at->epoch = s->epoch;
    at->owner = m->credential.id;
}

static int by_size(const void *x, const void *y)
{
    const int64_t *a = x;
    const int64_t *b = y;

    return (*a > *b) - (*a < *b);
}

bool directory_compares_clock(const struct gossip_member *m)
{
    return m->self || (m->told_clock && m->state == GOSSIP_ALIVE);
}

static int64_t clock_of(const struct directory *d, const struct gossip_member *m)
{
    return m->self ? d->own_clock_ms : m->clock_ms;
}

/* Fewer than half of the clocks may be wrong in any way, and all members find the same middle. Of
 * two nobody can tell which is wrong. */
static void compare_clocks(struct directory *d)
{
    int64_t clocks[DIRECTORY_MEMBERS_MAX];

    d->clocks = 0;
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (directory_compares_clock(m)) {
            clocks[d->clocks++] = clock_of(d, m);
        }
    }
    qsort(clocks, d->clocks, sizeof clocks[0], by_size);
    d->clock_ms = d->clocks >= 3 ? clocks[(d->clocks - 1) / 2] : d->own_clock_ms;
}

void directory_pass_time(struct directory *d, int64_t boot_ms, int64_t wall_ms)
{
    int64_t moved_ms = wall_ms - boot_ms - d->own_clock_ms;

    if (moved_ms >= GOSSIP_CLOCK_STEP_MS || moved_ms <= -GOSSIP_CLOCK_STEP_MS) {
        d->own_clock_ms += moved_ms;
        compare_clocks(d);
    }
}

int64_t directory_clock_ahead_ms(const struct directory *d, const struct gossip_member *m)
{
    int64_t ahead_ms = clock_of(d, m) - d->clock_ms;

    return ahead_ms >= GOSSIP_CLOCK_STEP_MS || ahead_ms <= -GOSSIP_CLOCK_STEP_MS ? ahead_ms : 0;
}

static void span_text(int64_t s, char out[static 24])
{
    static const struct {
        int64_t s;
        const char *name;
    } units[] = {{86400, "d"}, {3600, "h"}, {60, "min"}, {1, "s"}};
    size_t i = 0;

    while (s < 2 * units[i].s && units[i].s > 1) {
        i++;
    }
    (void)snprintf(out, 24, "%lld %s", (long long)((s + units[i].s / 2) / units[i].s),
                   units[i].name);
}

void directory_clock_text(const struct directory *d, const struct gossip_member *m,
                          char out[static DIRECTORY_CLOCK_SIZE])
{
    int64_t ahead_ms = directory_clock_ahead_ms(d, m);
    int64_t apart_s = ((ahead_ms < 0 ? -ahead_ms : ahead_ms) + 500) / 1000;
    char span[24];

    out[0] = '\0';
    if (apart_s >= DIRECTORY_CLOCK_APART_S && directory_compares_clock(m)) {
        span_text(apart_s, span);
        (void)snprintf(out, DIRECTORY_CLOCK_SIZE, "its clock is %s %s %s", span,
                       ahead_ms < 0 ? "behind" : "ahead of",
                       d->clocks >= 3 ? "the other nodes" : "the responding node");
    }
}

int64_t directory_distance_ms(const struct gossip_member *m)
{
    enum { NEAR_MS = 20, DISTANCE_MAX_MS = 1000 };
    const int64_t rtt_ms = (int64_t)(m->rtt_us / 1000);

    if (m->self || (m->state != GOSSIP_ALIVE && m->state != GOSSIP_SUSPECT) || rtt_ms < NEAR_MS) {
        return 0;
    }
    return rtt_ms < DISTANCE_MAX_MS ? rtt_ms : DISTANCE_MAX_MS;
}

int64_t directory_allowance_ms(const struct directory *d, int64_t distance_ms)
{
    /* An entry takes up to three round trips, and may wait for the one before it. */
    enum { CALL_TRIPS = 4, STORE_TRIPS = 4 };

    return CALL_TRIPS * distance_ms + STORE_TRIPS * d->store_distance_ms;
}

int64_t directory_peer_allowance_ms(const struct directory *d)
{
    return directory_allowance_ms(d, d->peer_distance_ms);
}

static void measure_distances(struct directory *d)
{
    d->store_distance_ms = d->peer_distance_ms = 0;
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const int64_t distance_ms = directory_distance_ms(m);
        if (m->meta.seat != 0 && distance_ms > d->store_distance_ms) {
            d->store_distance_ms = distance_ms;
        }
        if ((m->credential.roles & NODE_ROLE_PEER) != 0 && distance_ms > d->peer_distance_ms) {
            d->peer_distance_ms = distance_ms;
        }
    }
}

void directory_update(struct directory *d, uint32_t count)
{
    d->member_count = count < DIRECTORY_MEMBERS_MAX ? count : DIRECTORY_MEMBERS_MAX;
    d->updates++;
    measure_distances(d);
    compare_clocks(d);
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if ((m->credential.roles & NODE_ROLE_PEER) == 0) {
            continue;
        }
        for (uint8_t k = 0; k < m->meta.slice_count && k < GOSSIP_SLICES_MAX; k++) {
            if (may_lead(d, m, m->meta.slices[k].tag)) {
                claim(d, m, &m->meta.slices[k]);
            }
        }
    }
}

const struct gossip_member *directory_member(const struct directory *d, const struct node_id *id)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        if (node_id_equal(&d->members[i].credential.id, id)) {
            return &d->members[i];
        }
    }
    return NULL;
}

const struct directory_slice *directory_slice(const struct directory *d, uint32_t tag)
{
    for (uint32_t i = 0; i < d->slice_count; i++) {
        if (d->slices[i].tag == tag) {
            return &d->slices[i];
        }
    }
    return NULL;
}

const struct gossip_member *directory_owner(const struct directory *d, uint32_t tag)
{
    const struct directory_slice *s = directory_slice(d, tag);

    return s != NULL ? directory_member(d, &s->owner) : NULL;
}

const struct gossip_member *directory_host(const struct directory *d, uint32_t tag)
{
    const struct gossip_member *last = NULL;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (names(m, tag) && (last == NULL || m->state < last->state)) {
            last = m;
        }
    }
    return last;
}

const struct gossip_member *directory_leader(const struct directory *d, uint32_t tag)
{
    const struct gossip_member *owner = directory_owner(d, tag);

    for (uint8_t k = 0; owner != NULL && k < owner->meta.slice_count; k++) {
        if (owner->meta.slices[k].tag == tag && !owner->meta.hands_over &&
            (owner->state == GOSSIP_ALIVE || owner->state == GOSSIP_SUSPECT)) {
            return owner;
        }
    }
    return NULL;
}

bool directory_led_by_another(const struct directory *d, uint32_t tag)
{
    const struct gossip_member *leader = directory_leader(d, tag);

    return leader != NULL && !leader->self && leader->state == GOSSIP_ALIVE;
}

bool directory_serves(const struct gossip_member *m)
{
    return m->state == GOSSIP_ALIVE && m->meta.serving;
}

bool directory_may_serve(const struct gossip_member *m)
{
    return (m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT) &&
           (m->meta.serving || m->meta.note_kind != NOTE_KIND(QUARANTINE));
}

bool directory_takes_replicas(const struct gossip_member *m)
{
    return directory_serves(m) && m->meta.runs && !m->meta.disk_failed;
}

const struct gossip_member *directory_acting_chair(const struct directory *d)
{
    const struct gossip_member *chair = NULL;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const bool lives = m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;
        if (lives && m->meta.serving && m->meta.may_sit && m->credential.slice_tag != 0 &&
            names(m, m->credential.slice_tag) &&
            (chair == NULL || m->credential.slice_tag < chair->credential.slice_tag)) {
            chair = m;
        }
    }
    return d->in_minority ? NULL : chair;
}

bool directory_precedes(const struct gossip_member *m, const struct node_id *id)
{
    return memcmp(m->credential.id.bytes, id->bytes, sizeof id->bytes) < 0;
}

const struct gossip_member *directory_acting(const struct directory *d,
                                             directory_eligible *eligible, const void *user)
{
    const struct gossip_member *first = NULL;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (eligible(m, user) && (first == NULL || directory_precedes(m, &first->credential.id))) {
            first = m;
        }
    }
    return d->in_minority ? NULL : first;
}

size_t directory_rank(const struct directory *d, const struct node_id *id, size_t max,
                      directory_eligible *eligible, const void *user)
{
    size_t rank = 0;

    for (uint32_t i = 0; i < d->member_count && rank < max; i++) {
        rank += eligible(&d->members[i], user) && directory_precedes(&d->members[i], id);
    }
    return rank;
}

void directory_host_text(const struct gossip_member *m, char *out, size_t max)
{
    static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
    const uint8_t *ip = m->meta.address.ip;
    char text[INET6_ADDRSTRLEN] = "";

    if (memcmp(ip, mapped, sizeof mapped) == 0) {
        (void)inet_ntop(AF_INET, ip + 12, text, sizeof text);
        (void)snprintf(out, max, "%s", text);
    } else {
        (void)inet_ntop(AF_INET6, ip, text, sizeof text);
        (void)snprintf(out, max, "[%s]", text);
    }
}

const char *directory_vm_host(const char *host)
{
    bool loopback =
        strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 || strcmp(host, "[::1]") == 0;

    return loopback ? "127.0.0.2" : host;
}

bool directory_vm_address(const struct directory *d, uint32_t tag, char *out, size_t max)
{
    const struct gossip_member *m = directory_host(d, tag);
    char host[64] = "";

    if (m != NULL) {
        directory_host_text(m, host, sizeof host);
    } else if (d->member_count == 0) { /* `dev` has no gossip */
        (void)snprintf(host, sizeof host, "127.0.0.1");
    }
    (void)snprintf(out, max, "%s", directory_vm_host(host));
    return host[0] != '\0';
}

void directory_rpc_url(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE])
{
    char host[64];

    directory_host_text(m, host, sizeof host);
    (void)snprintf(out, DIRECTORY_URL_SIZE, "%s://%s:%u", m->meta.tls ? "tls+tcp" : "tcp", host,
                   m->meta.rpc_port);
}

static void put_url_host(char out[static DIRECTORY_HOST_SIZE], const char *host)
{
    (void)snprintf(out, DIRECTORY_HOST_SIZE, strchr(host, ':') != NULL ? "[%s]" : "%s", host);
}

void directory_set_nat(struct directory *d, const char *advertised, const char *local)
{
    if (strcmp(advertised, local) != 0) {
        put_url_host(d->nat_outside, advertised);
        put_url_host(d->nat_inside, local);
    }
}

const char *directory_dial_host(const struct directory *d, const char *host)
{
    return strcmp(host, d->nat_outside) == 0 ? d->nat_inside : host;
}

void directory_dial_url(const struct directory *d, const struct gossip_member *m,
                        char out[static DIRECTORY_URL_SIZE])
{
    if (m->self && d->nat_inside[0] != '\0') {
        (void)snprintf(out, DIRECTORY_URL_SIZE, "%s://%s:%u", m->meta.tls ? "tls+tcp" : "tcp",
                       d->nat_inside, m->meta.rpc_port);
    } else {
        directory_rpc_url(m, out);
    }
}

void directory_pub_url(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE])
{
    char host[64];

    out[0] = '\0';
    if (m->meta.pub_port != 0) {
        directory_host_text(m, host, sizeof host);
        (void)snprintf(out, DIRECTORY_URL_SIZE, "tcp://%s:%u", host, m->meta.pub_port);
    }
}

void directory_http_url(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE])
{
    char host[64];

    out[0] = '\0';
    if (m->meta.http_port != 0) {
        directory_host_text(m, host, sizeof host);
        (void)snprintf(out, DIRECTORY_URL_SIZE, "%s://%s:%u", m->meta.https ? "https" : "http",
                       host, m->meta.http_port);
    }
}

void directory_nng_url(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE])
{
    char host[64];

    out[0] = '\0';
    if (m->meta.nng_port != 0) {
        directory_host_text(m, host, sizeof host);
        (void)snprintf(out, DIRECTORY_URL_SIZE, "nng+%s://%s:%u", m->meta.tls ? "tls+tcp" : "tcp",
                       host, m->meta.nng_port);
    }
}

void directory_gossip_text(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE])
{
    char host[64];

    directory_host_text(m, host, sizeof host);
    (void)snprintf(out, DIRECTORY_URL_SIZE, "%s:%u", host, m->meta.address.port);
}

const char *directory_state_name(enum gossip_state state)
{
    static const char *const names[] = {[GOSSIP_ALIVE] = "alive",
                                        [GOSSIP_SUSPECT] = "suspect",
                                        [GOSSIP_DEAD] = "dead",
                                        [GOSSIP_LEFT] = "left"};

    return (unsigned)state < FLY_ARRAY_COUNT(names) && names[state] != NULL ? names[state]
                                                                            : "unknown";
}
