/*
 * client - what a user's library does: mint a key, launch, and retry the same key through any edge
 * until it is OK, refused without doubt, or cancelled for good. Sometimes it gives up in between,
 * uses somebody else's key, or destroys what it got.
 */
#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "tests/sim/launch/sim.h"

static const uint32_t no_key = UINT32_MAX;

static void wake_in(struct sim_world *w, struct sim_client *c, int64_t in_ms)
{
    sim_at(w, w->now_ms + in_ms, SIM_CLIENT, c->index, 0, c->try_id, NULL);
}

/* Some are launched together: further keys behind this one, for the same spec. */
static void make_keys_behind(struct sim_world *w, uint32_t first)
{
    const uint32_t together = 2 + (uint32_t)sim_below(w, 5);

    if (workload_given(&w->keys[first].workload) || !sim_chance(w, 200) ||
        first + together > SIM_KEYS_MAX) {
        return;
    }
    w->keys[first].together = together;
    w->keys[first].count = together;
    for (uint32_t i = 1; i < together; i++) {
        struct sim_key *k = &w->keys[w->key_count++];
        *k = w->keys[first];
        k->key = key_next(&k->key, (int32_t)i);
        k->count = together - i;
    }
}

/* Keys that count down are consecutive, but their VM numbers must keep them out of a series. */
static bool continues_count(struct sim_world *w)
{
    if (!w->counts_keys || w->key_count == 0) {
        return false;
    }
    const struct sim_key *last = &w->keys[w->key_count - 1];
    return key_minted(&last->key) && last->together == 0 && sim_chance(w, 900);
}

uint32_t client_make_key(struct sim_world *w, struct sim_client *c)
{
    struct sim_key *k = &w->keys[w->key_count];

    FLY_CHECK(w->key_count < SIM_KEYS_MAX);
    if (continues_count(w)) {
        const struct sim_key *last = k - 1;
        *k = (struct sim_key){.key = key_next(&last->key, -1),
                              .subject = "alice",
                              .asked = "SIN",
                              .regions = {"SIN"},
                              .region_count = 1,
                              .cores = 1,
                              .memory_bytes = UINT64_C(1000000000),
                              .home = last->home};
        return w->key_count++;
    }
    *k = (struct sim_key){.cores = 1 + (uint32_t)sim_below(w, w->vm_cores_max),
                          .memory_bytes = (1 + sim_below(w, 8)) * UINT64_C(1000000000)};
    if (sim_chance(w, w->hashed_keys)) {
        char text[32];
        (void)snprintf(text, sizeof text, "order-%u", w->key_count);
        FLY_CHECK(key_from_text(text, &k->key));
    } else {
        uint8_t random[FLY_KEY_RANDOM_SIZE];
        k->home = (uint32_t)sim_below(w, w->slice_count);
        fly_rng_fill(&w->rng, random, sizeof random);
        key_mint(&k->key, w->slices[k->home].tag,
                 (uint32_t)((w->now_ms + SIM_WALL_MS + c->clock_skew_ms) / 1000), random);
    }
    if (sim_chance(w, w->workloads)) {
        k->workload.bytes[0] = 1 + (uint8_t)sim_below(w, 3);
    } else if (sim_chance(w, 200)) {
        k->ttl_s = 1 + (uint32_t)sim_below(w, 60);
    }
    (void)fly_copy_string(k->labels, sizeof k->labels, sim_chance(w, 200) ? "db,prod" : "");
    (void)fly_copy_string(k->not_with, sizeof k->not_with, sim_chance(w, 100) ? "db" : "");
    (void)fly_copy_string(k->subject, sizeof k->subject, sim_chance(w, 800) ? "alice" : "bob");
    const bool near = sim_chance(w, 800);
    k->region_count = 1 + sim_chance(w, 300);
    (void)fly_copy_string(k->regions[0], FLY_REGION_SIZE, near ? "SIN" : "FRA");
    (void)fly_copy_string(k->regions[1], FLY_REGION_SIZE, near ? "FRA" : "SIN");
    (void)snprintf(k->asked, sizeof k->asked, k->region_count > 1 ? "%s,%s" : "%s", k->regions[0],
                   k->regions[1]);
    if (w->shares) {
        share_draw_terms(w, k);
    }
    const uint32_t made = w->key_count++;
    make_keys_behind(w, made);
    return made;
}

static uint32_t key_to_use(struct sim_world *w, struct sim_client *c)
{
    if (w->key_count > 0 && sim_chance(w, w->shared_keys)) {
        uint32_t recent = w->key_count < w->recent_keys ? w->key_count : w->recent_keys;
        return w->key_count - 1 - (uint32_t)sim_below(w, recent);
    }
    return w->key_count < SIM_KEYS_MAX ? client_make_key(w, c)
                                       : (uint32_t)sim_below(w, w->key_count);
}

/* In the healing phase: the next key about which nobody was told anything for sure. */
static uint32_t key_to_settle(struct sim_world *w)
{
    for (uint32_t i = 0; i < w->key_count; i++) {
        uint32_t key = (w->settle_next + i) % w->key_count;
        if (!w->keys[key].settled) {
            w->settle_next = key + 1;
            return key;
        }
    }
    return no_key;
}

static void let_go(struct sim_client *c)
{
    c->key = no_key;
    c->tries = 0;
    c->doubt = false;
    c->cancelling = false;
}

static void launch(struct sim_world *w, struct sim_client *c)
{
    const struct sim_key *k = &w->keys[c->key];
    struct sim_edge *e = &w->edges[sim_below(w, w->edge_count)];
    if (c->tries > 0 && e->index != c->edge) {
        cover_hit(COVER_FAILOVER);
    }
    c->edge = e->index;
    int64_t timeout_ms = sim_between(w, 300, 6000);
    uint32_t cores = k->cores;

    if (!w->healing && !c->cancelling && sim_chance(w, w->shared_keys) &&
        sim_chance(w, w->other_spec) && !k->terms.whole) {
        cores++;
    }
    c->try_id++;
    c->tries++;
    if (edge_launch(w, e, c->index, c->key, cores, c->cancelling, timeout_ms)) {
        c->state = SIM_WAITING;
        c->give_up_ms = w->now_ms + timeout_ms + sim_between(w, 0, 1000);
        wake_in(w, c, c->give_up_ms - w->now_ms);
    } else {
        wake_in(w, c, sim_between(w, 5, 200));
    }
}

/* The VM with the newest key that nobody has asked to destroy, or else `drawn`. */
static uint32_t next_in_order(const struct sim_world *w, uint32_t drawn)
{
    for (uint32_t i = w->key_count; i-- > 0;) {
        const struct sim_key *k = &w->keys[i];
        if (k->vms > 0 && w->vms[k->vm].acknowledged && !w->vms[k->vm].destroy_asked) {
            return k->vm;
        }
    }
    return drawn;
}

static void destroy_some(struct sim_world *w)
{
    if (w->vm_count == 0) {
        return;
    }
    uint32_t recent = w->vm_count < 30 ? w->vm_count : 30;
    uint32_t drawn = w->vm_count - 1 - (uint32_t)sim_below(w, recent);
    uint32_t i = w->counts_keys ? next_in_order(w, drawn) : drawn;
    struct sim_vm *vm = &w->vms[i];
    struct sim_raw raw = {.kind = SIM_RAW_DESTROY, .slice = vm->slice, .vm = i};

    if (!vm->acknowledged && !sim_chance(w, 100)) {
        return;
    }
    raw.call.kind = OWNER_DESTROY;
    raw.call.vm = vm->id;
    if (w->shares && sim_chance(w, 300)) {
        raw.call.note = "new fans";
        memcpy(raw.call.subject, w->keys[vm->key].subject, sizeof raw.call.subject);
    }
    const bool held =
        w->keys[vm->key].terms.lease_s != 0; /* then only its holder ends it at once */
    raw.call.releases = held && sim_chance(w, 500);
    const bool is_sent = edge_raw(w, &w->edges[sim_below(w, w->edge_count)], &raw);
    vm->destroy_asked |= is_sent && (held == raw.call.releases || vm->kept);
    vm->revoke_asked |= is_sent && held && !raw.call.releases;
}

void client_wake(struct sim_world *w, struct sim_client *c)
{
    static const struct launch_result silence = {.end = LAUNCH_UNKNOWN};

    if (c->state == SIM_WAITING) {
        if (w->now_ms >= c->give_up_ms) { /* the edge is gone, or its answer */
            client_told(w, c->index, c->try_id, c->cancelling, &silence);
        }
        return;
    }
    if (c->key == no_key && w->healing) {
        c->key = key_to_settle(w);
        c->cancelling = sim_chance(w, 500);
    } else if (c->key == no_key && w->shares && sim_chance(w, 400)) {
        share_act(w);
    } else if (c->key == no_key && sim_chance(w, w->workloads)) {
        agent_want(w);
    } else if (c->key == no_key && sim_chance(w, 400)) {
        destroy_some(w);
    } else if (c->key == no_key) {
        c->key = key_to_use(w, c);
        c->cancelling = sim_chance(w, 60);
    } else if (!w->healing && sim_chance(w, 50)) {
        let_go(c); /* the user has gone home */
    }
    if (c->key != no_key) {
        launch(w, c);
    } else if (!w->healing) {
        wake_in(w, c, sim_between(w, 1, 120));
    }
}

static void told_unknown(struct sim_world *w, struct sim_client *c)
{
    c->doubt = true;
    if (!c->cancelling) {
        c->cancelling = sim_chance(w, 200) || c->tries > 12;
    }
}

void client_told(struct sim_world *w, uint32_t client, uint64_t try_id, bool cancel,
                 const struct launch_result *r)
{
    struct sim_client *c = &w->clients[client];

    if (c->state != SIM_WAITING || c->try_id != try_id) {
        return;
    }
    c->state = SIM_IDLE;
    struct sim_key *k = &w->keys[c->key];
    if (r->end == LAUNCH_UNKNOWN) {
        told_unknown(w, c);
    } else if (r->end == LAUNCH_OK) { /* a VM, or settled by cancel */
        k->settled = true;
        let_go(c);
    } else if (cancel && r->code != OWNER_KEY_INVALID && r->status != FLY_RESOURCE_EXHAUSTED) {
        c->doubt = true; /* it could not be settled now */
    } else if (!cancel && (c->doubt || w->healing) && r->code != OWNER_KEY_REUSED &&
               r->code != OWNER_CANCELLED) {
        c->cancelling = true; /* this try did nothing, an earlier one may have */
    } else {
        k->settled = w->healing;
        let_go(c);
    }
    bool quarantined = r->status == FLY_FAILED_PRECONDITION;
    wake_in(w, c, quarantined ? sim_between(w, 100, 2000) : sim_between(w, 1, 100));
}
