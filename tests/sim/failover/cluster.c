/* cluster - the network, etcd's quorum and the records, also for the parts of sim_standby. */
#include "tests/sim/failover/cluster.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/leases.h"
#include "node/platform/apps/core/merge.h"
#include "proto/base/check.h"

enum { MEMBER_START_MS = 1000, BURST_MS = 300 };

void check(const struct world *w, bool ok, const char *format, ...)
{
    va_list arguments;

    if (ok) {
        return;
    }
    (void)fflush(stdout);
    (void)fprintf(stderr, "violated at %" PRId64 " ms: ", w->now_ms);
    va_start(arguments, format);
    (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
    (void)fprintf(stderr, "\nsim_failover --seed %" PRIu64 "%s\n", w->seed,
                  w->wants_sync                              ? " --sync"
                  : ((const struct cluster *)w)->plays_stops ? " --stops"
                                                             : "");
    _Exit(EXIT_FAILURE);
}

void trace(const struct cluster *c, const char *format, ...)
{
    va_list arguments;

    if (c->verbose) {
        (void)printf("%8" PRId64 " ", c->w.now_ms);
        va_start(arguments, format);
        (void)vprintf(format, arguments);
        va_end(arguments);
        (void)putchar('\n');
    }
}

void *cluster_alloc(struct cluster *c, size_t size)
{
    void *memory = fly_arena_alloc(&c->arena, size + 1);

    check(&c->w, memory != NULL, "records change without end");
    return memory != NULL ? memset(memory, 0, size) : NULL;
}

bool chance(struct cluster *c, unsigned per_mille)
{
    return fly_rng_chance(&c->w.rng, per_mille);
}

int between(struct cluster *c, int low, int high)
{
    return low + (int)fly_rng_below(&c->w.rng, (uint64_t)(high - low) + 1);
}

uint64_t random_id(struct world *w)
{
    return fly_rng_next(&w->rng) | 1;
}

struct host *host_of(struct world *w, uint32_t slice)
{
    return slice != 0 ? &w->hosts[slice - 1] : NULL;
}

/* --- the network and etcd --- */

bool wired(const struct cluster *c, int from, int to)
{
    const struct peer *a = &c->peers[from];
    const struct peer *b = &c->peers[to];

    return a->m.phase != OFF && b->m.phase != OFF && (from == to || (!a->isolated && !b->isolated));
}

bool connected(const struct cluster *c, int from, int to)
{
    return wired(c, from, to) && !c->firewall.drops_tcp[from][to];
}

bool is_stalled(const struct cluster *c, int node)
{
    const int64_t stall_ms = c->peers[node].stall_ms;

    return stall_ms != 0 && c->w.now_ms % stall_ms >= BURST_MS;
}

bool reaches(const struct world *w, const struct host *from, const struct host *to)
{
    return to != NULL &&
           connected((const struct cluster *)w, (int)from->slice - 1, (int)to->slice - 1);
}

bool carries_stream(const struct world *w, const struct host *from, const struct host *to)
{
    const struct cluster *c = (const struct cluster *)w;

    return to->powered && !c->peers[from->slice - 1].isolated &&
           !c->peers[to->slice - 1].isolated &&
           !c->firewall.drops_tcp[from->slice - 1][to->slice - 1];
}

struct node_id id_of(int node)
{
    return (struct node_id){.bytes = {(uint8_t)node}};
}

bool member_runs(const struct cluster *c, const struct council_member *m)
{
    const struct peer *p = &c->peers[m->node.bytes[0]];

    return p->m.phase != OFF && p->seat == m->seat && c->w.now_ms >= p->seated_ms + MEMBER_START_MS;
}

bool quorate(const struct cluster *c, int node)
{
    size_t voters = 0;
    size_t reached = 0;

    for (size_t i = 0; i < c->member_count; i++) {
        const struct council_member *m = &c->members[i];
        voters += !m->learns;
        reached += !m->learns && member_runs(c, m) && connected(c, node, m->node.bytes[0]);
    }
    return 2 * reached > voters && !is_behind(c, node) && c->w.now_ms >= c->election_ms &&
           c->w.now_ms >= c->peers[node].redial_ms;
}

bool seems_alive(const struct world *w, const struct host *from, const struct host *to)
{
    const struct cluster *c = (const struct cluster *)w;

    return to != NULL && c->peers[from->slice - 1].m.rumors[to->slice - 1].node.lives &&
           !to->ailments.disk_failed;
}

bool has_quorum(const struct world *w, const struct host *h)
{
    return quorate((const struct cluster *)w, (int)h->slice - 1);
}

bool guarded(const struct cluster *c, int node, int app)
{
    const struct peer *p = &c->peers[node];
    bool seats = false;

    for (int i = 0; i < HOSTS_MAX; i++) {
        seats = seats || (p->m.rumors[i].known && p->m.rumors[i].node.seat != 0);
    }
    return p->shares || (seats && leases_on_volumes(p->records[app]));
}

bool uses_etcd(const struct world *w, const struct host *h)
{
    return guarded((const struct cluster *)w, (int)h->slice - 1, SHOP);
}

/* --- records --- */

const Fly__V1__AppStandby *entry_of(const Fly__V1__App *shop)
{
    return shop != NULL && shop->n_standbys > 0 ? shop->standbys[0] : NULL;
}

struct record record_of(struct cluster *c, const Fly__V1__App *shop)
{
    struct record record = {.entry = FLY__V1__APP_STANDBY__INIT, .id = c->version_count};

    check(&c->w, c->version_count < VERSIONS_MAX, "the record changes without end");
    c->versions[c->version_count++] = shop;
    if (entry_of(shop) != NULL) {
        record.entry = *entry_of(shop);
    }
    return record;
}

static void *take(void *cluster, size_t size)
{
    return cluster_alloc(cluster, size);
}

static void leave(void *cluster, void *memory)
{
    (void)cluster;
    (void)memory;
}

const Fly__V1__App *keep_record(struct cluster *c, const Fly__V1__App *app)
{
    ProtobufCAllocator allocator = {take, leave, c};
    uint8_t *packed = cluster_alloc(c, fly__v1__app__get_packed_size(app));
    const Fly__V1__App *copy =
        fly__v1__app__unpack(&allocator, fly__v1__app__pack(app, packed), packed);

    check(&c->w, copy != NULL && app_record_valid(copy), "a record is not valid");
    return copy;
}

void merge_record(struct cluster *c, int node, int app, const Fly__V1__App *incoming)
{
    static struct app_draft draft;
    const Fly__V1__App **own = &c->peers[node].records[app];

    if (incoming == NULL || incoming == *own ||
        (*own != NULL && !app_merge(&draft, *own, incoming))) {
        return;
    }
    *own = *own == NULL || draft.app.n_superseded == 0 ? incoming : keep_record(c, &draft.app);
    c->peers[node].m.records_ms = c->w.now_ms;
    if (app == SHOP) {
        c->w.hosts[node].disk.record = record_of(c, *own);
    }
}

void take_record(struct host *h, const struct record *record)
{
    const int node = (int)h->slice - 1;
    struct cluster *c = FLY_CONTAINER(h - node, struct cluster, w.hosts);

    merge_record(c, node, SHOP, c->versions[record->id]);
}
