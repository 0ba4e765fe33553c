/*
 * slices - the slices' logs, their leaders and takeovers.
 *
 * A log is linearizable. Once the logs are shared, a leader needs a majority of the peers, and its
 * lease ends before another peer leads.
 */
#include <stdlib.h>
#include <string.h>

#include "node/slice/cookie.h"
#include "proto/base/check.h"
#include "tests/sim/rows/world.h"

enum { TAKEOVER_MS = 500, RETURN_STEPS = 50 };

static struct owner *create_owner(uint32_t slice, uint32_t events_max, bool standby)
{
    const struct owner_config config = {.slice = {.machines_max = 24, .records_max = 512},
                                        .tag = slice + 1,
                                        .root_tag = slice + 1,
                                        .flights_max = 64,
                                        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                        .events_max = events_max,
                                        .events_bytes_max = events_max * 256,
                                        .boot = fly_rng_next(&world.rng) | 1,
                                        .standby = standby};

    return owner_init(calloc(1, owner_size(&config)), &config);
}

void slice_found(uint32_t slice)
{
    world.slices[slice] =
        (struct slice){.leader = NOBODY, .truth = create_owner(slice, 4096, false)};
}

void slice_fini(uint32_t slice)
{
    struct slice *s = &world.slices[slice];

    for (size_t i = 0; i < s->length; i++) {
        free((void *)s->log[i].data);
    }
    free(s->log);
    free(s->truth);
}

const struct slice_state *slice_truth(uint32_t slice)
{
    return owner_state(world.slices[slice].truth);
}

bool has_quorum(const struct peer *p)
{
    uint32_t members = 0;
    uint32_t reached = 0;

    for (const struct peer *other = world.peers; other < world.peers + world.count; other++) {
        members += !other->removed;
        reached += reaches(p, other) && reaches(other, p);
    }
    return p->up && (!world.is_shared || 2 * reached > members);
}

/* --- what the rounds ask of a slice --- */

static struct owner *ready_owner(void *lead)
{
    const struct lead *l = lead;

    return l->is_ready ? l->owner : NULL;
}

static struct owner *working_owner(void *lead)
{
    return has_quorum(((struct lead *)lead)->peer) ? ready_owner(lead) : NULL;
}

static const struct slice_state *state(void *lead)
{
    return owner_state(((struct lead *)lead)->owner);
}

static void call_owner(void *lead, const struct owner_call *call, struct owner_now now)
{
    owner_call(((struct lead *)lead)->owner, call, now);
}

static void keep_known(void *lead, const char *dir, const struct inventory_known *known)
{
    struct inventory_known *kept = &((struct lead *)lead)->peer->disk.known;

    (void)dir;
    kept->count = 0;
    kept->there = true;
    for (size_t i = 0; i < known->count; i++) {
        const struct inventory_known_machine *k = &known->machines[i];
        FLY_CHECK(inventory_known_add(kept, k->name, k->region, k->address));
    }
}

/* --- a leader --- */

struct lead *lead_create(struct peer *p, uint32_t slice)
{
    struct lead *l = calloc(1, sizeof *l);

    FLY_CHECK(l != NULL);
    l->peer = p;
    l->slice = slice;
    l->rounds =
        (struct rounds){.node = &p->m.rounds_node,
                        .tag = slice + 1,
                        .slice = {l, working_owner, ready_owner, state, call_owner, keep_known},
                        .reconcile = &l->reconcile};
    return l;
}

static void append(struct lead *l)
{
    struct slice *s = &world.slices[l->slice];
    struct event event;

    s->log = realloc(s->log, (s->length + 1) * sizeof *s->log);
    FLY_CHECK(s->log != NULL);
    s->log[s->length++] = l->batch;
    uint64_t seq = slice_totals(slice_truth(l->slice))->seq;
    FLY_CHECK(owner_apply(s->truth, l->batch.data, l->batch.size, NULL) == FLY_OK);
    l->batch = (struct fly_bytes){.size = 0};
    while (owner_event(s->truth, ++seq, &event)) {
        trace("slice %u, led by %u: event %u of %s %s", l->slice + 1, l->peer->index + 1,
              event.type, event.machine, event.details.address);
    }
    check_open_machines();
}

static void take_answers(struct lead *l)
{
    struct owner_answer answer;

    while (owner_next_answer(l->owner, &answer)) {
        const enum cookie_kind kind = cookie_decode(answer.cookie).kind;
        if (kind == COOKIE_LISTED || kind == COOKIE_MACHINE) {
            reconcile_answer(&l->reconcile, &answer);
        } else if (answer.cookie == COOKIE_OF_ORDER) {
            admin_answer(l->peer, &answer);
        } else {
            cover.launches += answer.code == OWNER_VM;
        }
    }
}

/* The last batch may or may not have reached the log. */
static void stop_owner(struct lead *l)
{
    if (l->batch.size > 0 && below(2) == 0) {
        append(l);
    }
    free((void *)l->batch.data);
    l->batch = (struct fly_bytes){.size = 0};
    if (l->leads) {
        world.slices[l->slice].leader = NOBODY;
        l->leads = l->is_ready = false;
        owner_stop(l->owner, FLY_UNAVAILABLE, "another peer leads");
        take_answers(l);
    }
}

void lead_destroy(struct lead *l)
{
    stop_owner(l);
    rounds_fini(&l->rounds);
    l->peer->m.leads[l->slice] = NULL;
    free(l->owner);
    free(l);
}

void lead_end(struct lead *l)
{
    if (l->slice == l->peer->index) {
        stop_owner(l);
    } else {
        ledger_exchange_set_leads(&l->peer->m.exchange, l->slice + 1, false);
        lead_destroy(l);
    }
}

static void commit(struct lead *l)
{
    const struct fly_bytes batch = l->batch;

    append(l);
    FLY_CHECK(owner_apply(l->owner, batch.data, batch.size, NULL) == FLY_OK);
    links_read_events(l->peer, l->slice, slice_totals(slice_truth(l->slice))->seq);
    if (l->is_ready || !owner_ready(l->owner)) {
        return;
    }
    l->is_ready = true;
    if (l->slice == l->peer->index) {
        rounds_new_owner(&l->rounds, world.is_shared);
    } else {
        ledger_exchange_set_leads(&l->peer->m.exchange, l->slice + 1, true);
        rounds_confirm(&l->rounds);
    }
}

void lead_turn(struct lead *l)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    const struct owner_now now = peer_now(l->peer);

    if (l->batch.size > 0 && world.now_ms >= l->commit_ms && has_quorum(l->peer)) {
        commit(l);
    }
    if (l->leads) {
        owner_tick(l->owner, now);
        take_answers(l);
    }
    l->rounds.runs =
        working_owner(l) != NULL && (l->slice == l->peer->index || file_get(l->peer).version != 0);
    rounds_tick(&l->rounds, now);
    if (l->leads && l->batch.size == 0) {
        l->batch.size = owner_next_batch(l->owner, now, batch, sizeof batch);
        if (l->batch.size > 0) {
            l->batch.data = memcpy(malloc(l->batch.size), batch, l->batch.size);
            l->commit_ms = peer_due_ms(l->peer);
        }
    }
}

/* --- who leads --- */

struct lead *slice_lead(uint32_t slice)
{
    const uint32_t leader = world.slices[slice].leader;
    struct lead *l = leader != NOBODY ? world.peers[leader].m.leads[slice] : NULL;

    return l != NULL && working_owner(l) != NULL ? l : NULL;
}

void slice_take_over(uint32_t slice, struct peer *p)
{
    struct slice *s = &world.slices[slice];

    if (s->forgotten || s->leader == p->index || !has_quorum(p) ||
        (slice != p->index && !world.is_shared)) {
        return;
    }
    trace("peer %u leads slice %u", p->index + 1, slice + 1);
    if (s->leader != NOBODY) {
        lead_end(world.peers[s->leader].m.leads[slice]);
    }
    if (slice != p->index) {
        p->m.leads[slice] = lead_create(p, slice);
        cover.takeovers++;
    }
    struct lead *l = p->m.leads[slice];
    free(l->owner);
    l->owner = create_owner(slice, 64, slice != p->index);
    for (size_t i = 0; i < s->length; i++) {
        FLY_CHECK(owner_apply(l->owner, s->log[i].data, s->log[i].size, NULL) == FLY_OK);
    }
    owner_allow_formats(l->owner);
    owner_lead(l->owner, ++s->term, slice + 1, peer_now(p));
    l->leads = true;
    s->leader = p->index;
    s->unserved_ms = world.now_ms;
}

void slices_turn(void)
{
    for (uint32_t i = 0; i < world.count; i++) {
        struct slice *s = &world.slices[i];
        if (s->leader != NOBODY && has_quorum(&world.peers[s->leader])) {
            s->unserved_ms = world.now_ms;
        }
        if (s->leader == NOBODY || below(RETURN_STEPS) == 0) {
            slice_take_over(i, &world.peers[i]);
        }
        if (world.now_ms - s->unserved_ms > TAKEOVER_MS) {
            slice_take_over(i, &world.peers[below(world.count)]);
        }
    }
}
