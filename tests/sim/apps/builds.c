/* builds - the releases that users make up, and the hosts that store them. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/apps/parts.h"

static char *volumes[] = {TEXT("data")};

struct build *build_create(struct world *w, int app, uint64_t generation, uint32_t number)
{
    static const char *const names[] = {"web", "worker", "release"};
    struct build *b = world_alloc(w, sizeof *b);

    FLY_CHECK(w->build_count < BUILDS_MAX);
    b->app = app;
    b->generation = generation;
    fly__v1__app_rollout__init(&b->rollout);
    fly__v1__app_release__init(&b->release);
    b->rollout.release = &b->release;
    b->rollout.timeout_ms = b->rollout.command_timeout_ms = 15000;
    b->release.number = number;
    b->release.processes = b->pointers;
    for (int i = 0; i <= COMMAND; i++) {
        Fly__V1__AppProcess *p = b->pointers[i] = &b->processes[i];
        fly__v1__app_process__init(p);
        (void)snprintf(b->digests[i], sizeof b->digests[i], "%zx%d", w->build_count, i);
        p->name = TEXT(names[i]);
        p->release = number;
        p->digest = b->digests[i];
        p->count = p->cores = 1;
        p->memory_bytes = VM_MEMORY;
    }
    w->builds[w->build_count++] = b;
    return b;
}

void build_shape(struct world *w, struct build *b, const struct build *like)
{
    const int holder = chance(w, w->seed % 4 == 1 ? 900 : 300) ? pick(w, PROCESSES) : NOBODY;

    b->release.n_processes = like != NULL ? like->release.n_processes : 1U + chance(w, 500);
    b->release.failover = like != NULL ? like->release.failover : (Fly__V1__AppFailover)pick(w, 3);
    b->release.failover_s =
        b->release.failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE ? FAILOVER_S : 0;
    b->processes[0].web = b->processes[0].probe = true;
    for (int i = 0; i < (int)b->release.n_processes; i++) {
        Fly__V1__AppProcess *p = &b->processes[i];
        p->volumes = volumes;
        p->n_volumes = like != NULL ? like->processes[i].n_volumes : i == holder;
        p->count = p->n_volumes > 0 ? 1 : (uint32_t)between(w, 1, 4);
        if (w->host_cores < HOST_CORES && p->n_volumes == 0) { /* about what the hosts can run */
            const int64_t most =
                (int64_t)w->host_cores * w->peer_count / (int64_t)b->release.n_processes;
            p->count = most < 2 ? 1 : (uint32_t)between(w, most - 1, most);
        }
        p->checked = chance(w, 500);
        if (p->n_volumes > 0) {
            b->processes[COMMAND].volumes = volumes;
            b->processes[COMMAND].n_volumes = 1;
        }
    }
}

struct build *build_of(const struct world *w, const char *digest)
{
    return w->builds[strtoul(digest, NULL, 16) / 16];
}

int process_of(const char *digest)
{
    return (int)(strtoul(digest, NULL, 16) % 16);
}

struct stock *stock_of(struct world *w, int host, const struct build *b)
{
    struct stock *stock = &w->nodes[host].stocks[strtoul(b->digests[0], NULL, 16) / 16];
    const bool expired = stock->until_ms <= w->now_ms;

    if (stock->state == APP_STOCK_FETCHING && expired) {
        const bool found = build_is_available(w, b, host);
        build_of(w, b->digests[0])->stored |= (unsigned)found << host;
        cover(found ? COVER_FETCHED : COVER_REFUSED);
        *stock = (struct stock){.state = found ? APP_STOCK_STORED : APP_STOCK_REFUSED,
                                .until_ms = w->now_ms + 5000};
    } else if (stock->state != APP_STOCK_FETCHING && expired) {
        stock->state = (b->stored >> host & 1) != 0 ? APP_STOCK_STORED : APP_STOCK_UNKNOWN;
    }
    return stock;
}

bool build_is_available(const struct world *w, const struct build *b, int host)
{
    for (int i = 0; i < w->node_count; i++) {
        if ((b->stored >> i & 1) != 0 && node_reaches(w, host, i)) {
            return true;
        }
    }
    return false;
}

bool build_is_leased(const struct build *b, int process)
{
    return b->release.failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE && process != COMMAND &&
           b->processes[process].n_volumes == 0;
}

bool build_heals(const struct world *w, const struct build *b, int process)
{
    const Fly__V1__AppProcess *p = &b->processes[process];

    if (build_is_leased(b, process)) {
        return w->etcd;
    }
    return p->web && p->n_volumes == 0 &&
           b->release.failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_DEFAULT;
}
