/*
 * edge - the shell of an edge: it moves calls and answers of launch machines, tells them the time,
 * and reports what they promise to the client (and to check.c, before anything can get lost).
 *
 * Raw calls are those that no launch machine drives: destroy, inventory, and Open and Commit
 * apart.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "tests/sim/launch/sim.h"

enum { RAW_AGAIN_MS = 1500, RAW_TRIES_MAX = 6 };

int64_t edge_now(const struct sim_world *w, const struct sim_edge *e)
{
    return w->now_ms - e->boot_base_ms;
}

static uint32_t slice_of_tag(struct sim_world *w, uint32_t tag)
{
    for (uint32_t i = 0; i < w->slice_count; i++) {
        if (w->slices[i].tag == tag) {
            return i;
        }
    }
    sim_fail(w, "a call to slice %06x, which is not there", tag);
}

static uint64_t cookie_bit(const struct sim_launch *l, uint64_t cookie)
{
    return cookie - l->first_cookie < LAUNCH_TRIES_MAX ? UINT64_C(1) << (cookie - l->first_cookie)
                                                       : 0;
}

static void finish(struct sim_world *w, struct sim_edge *e, struct sim_launch *l)
{
    const struct launch_result r = *launch_result(&l->launch);
    bool cancel = l->launch.spec.cancel;

    sim_trace(w, "e%u: launch of key %s ends %d code %d status %d vm %llx tries %u", e->index,
              sim_key_text(&l->launch.spec.key), (int)r.end, (int)r.code, (int)r.status,
              (unsigned long long)r.vm_id, r.tries);
    l->used = false;
    if (r.end == LAUNCH_NOT_DONE && r.code == OWNER_ELSEWHERE && l->opens != 0 && !l->bound) {
        sim_fail(w, "NOT_DONE for key %s, and an Open of it may still arrive",
                 sim_key_text(&l->launch.spec.key));
    }
    if (r.code == OWNER_VM_ELSEWHERE && !l->closed && r.tries < LAUNCH_TRIES_MAX) {
        sim_fail(w, "the owner of VM %llx was not asked about it", (unsigned long long)r.vm_id);
    }
    if (r.has_vm && l->launch.at == LAUNCH_AT_DESCRIBE) {
        cover_hit(COVER_OK_DESCRIBED);
    }
    check_full(w, &l->launch, w->keys[w->calls[l->call].key].home, l->no_room);
    check_call_end(w, l->call, &r);
    if (!sim_chance(w, w->faults.answer_lost)) {
        client_told(w, l->client, l->client_try, cancel, &r);
    }
}

/* A launch that spreads asks the slice that was drawn for room, and then its home. */
static void check_spread(struct sim_world *w, struct sim_launch *l, const struct launch_call *c)
{
    const struct launch_spec *spec = &l->launch.spec;
    const struct launch_region *first = &spec->regions[0];

    if (!spec->spreads || spec->packing != PACKING_NONE || l->home_asked) {
        return;
    }
    l->early_earmarks += c->call.kind == OWNER_EARMARK;
    l->home_asked = c->call.kind == OWNER_OPEN && c->call.purpose != PURPOSE_KEY;
    const uint32_t due = first->candidate_count > 0 && first->candidates[0] != l->launch.home;
    if (l->early_earmarks > due ||
        (l->home_asked && l->early_earmarks < due && c->call.replaces.slice == 0)) {
        sim_fail(w, "key %s asks for %u earmarks before it asks its home, not for %u",
                 sim_key_text(&spec->key), l->early_earmarks, due);
    }
    if (l->home_asked && l->early_earmarks > 0) {
        cover_hit(COVER_SPREAD_HOME);
    }
}

/* Makes the calls that machines want, ends those that ended, asks for the next tick. */
static void pump(struct sim_world *w, struct sim_edge *e)
{
    int64_t next_ms = INT64_MAX;

    for (uint32_t i = 0; i < SIM_LAUNCHES_MAX; i++) {
        struct sim_launch *l = &e->launches[i];
        struct launch_call c;
        if (!l->used) {
            continue;
        }
        while (launch_next_call(&l->launch, &c)) {
            uint32_t slice = slice_of_tag(w, c.to);
            sim_trace(w, "e%u: calls s%u kind %d cookie %llu key %s%s", e->index, slice,
                      (int)c.call.kind, (unsigned long long)c.call.cookie,
                      sim_key_text(&c.call.key), c.off_path ? " off path" : "");
            if (c.off_path && sim_chance(w, w->faults.aside_lost)) {
                cover_hit(COVER_ASIDE_LOST);
                continue;
            }
            l->opens |= c.call.kind == OWNER_OPEN ? cookie_bit(l, c.call.cookie) : 0;
            l->bound |= c.call.kind == OWNER_BIND;
            l->closed |= c.call.kind == OWNER_CLOSE && !c.off_path;
            check_spread(w, l, &c);
            net_send_call(w, e, slice, &c.call, &w->calls[l->call]);
        }
        if (launch_result(&l->launch)->end != LAUNCH_RUNNING) {
            finish(w, e, l);
            continue;
        }
        int64_t at_ms = launch_deadline(&l->launch);
        if (at_ms == INT64_MAX) {
            sim_fail(w, "e%u: a running launch waits for nothing", e->index);
        }
        next_ms = at_ms < next_ms ? at_ms : next_ms;
    }
    if (next_ms != INT64_MAX && next_ms < e->tick_at_ms) {
        e->tick_at_ms = next_ms;
        sim_at(w, next_ms + e->boot_base_ms + sim_between(w, 0, 2), SIM_EDGE_TICK, e->index, 0,
               e->life, NULL);
    }
}

bool edge_launch(struct sim_world *w, struct sim_edge *e, uint32_t client, uint32_t key,
                 uint32_t cores, bool cancel, int64_t timeout_ms)
{
    const struct sim_key *k = &w->keys[key];
    struct sim_launch *l = NULL;

    for (uint32_t i = 0; i < SIM_LAUNCHES_MAX && l == NULL; i++) {
        l = e->launches[i].used ? NULL : &e->launches[i];
    }
    if (l == NULL || e->down || e->paused) {
        return false;
    }
    struct launch_spec spec = {.key = k->key,
                               .spreads = !key_minted(&k->key),
                               .describes = true,
                               .cores = cores,
                               .memory_bytes = k->memory_bytes,
                               .ttl_s = k->ttl_s,
                               .together = k->together,
                               .terms = k->terms,
                               .count = cancel ? 0 : k->count,
                               .workload = k->workload,
                               .packing = (enum vm_packing)sim_below(w, PACKING_BINPACK + 1),
                               .root_tag = w->slices[0].tag,
                               .cancel = cancel,
                               .deadline_ms = edge_now(w, e) + timeout_ms};
    memcpy(spec.subject, k->subject, sizeof spec.subject);
    memcpy(spec.labels, k->labels, sizeof spec.labels);
    memcpy(spec.not_with, k->not_with, sizeof spec.not_with);
    (void)fly_copy_string(spec.asked, sizeof spec.asked, k->asked);
    for (; spec.region_count < k->region_count; spec.region_count++) {
        struct launch_region *region = &spec.regions[spec.region_count];
        uint32_t first = (uint32_t)sim_below(w, w->slice_count);
        uint32_t candidates = (uint32_t)sim_below(w, w->slice_count + 1);
        memcpy(region->code, k->regions[spec.region_count], sizeof region->code);
        for (uint32_t i = 0; i < candidates; i++) { /* the catalog is a hint, good or bad */
            region->candidates[region->candidate_count++] =
                w->slices[(first + i) % w->slice_count].tag;
        }
    }
    struct fly_digest digest;
    launch_digest(&spec, &digest);
    *l = (struct sim_launch){.used = true,
                             .client = client,
                             .client_try = w->clients[client].try_id,
                             .call = check_call_begin(w, key, &digest, cancel),
                             .first_cookie = e->next_cookie};
    e->next_cookie += LAUNCH_TRIES_MAX + 8;
    sim_trace(w, "e%u: c%u %s key %s cores %u", e->index, client, cancel ? "cancels" : "launches",
              sim_key_text(&k->key), cores);
    launch_init(&l->launch, &spec, l->first_cookie, fly_rng_next(&w->rng), edge_now(w, e));
    pump(w, e);
    return true;
}

bool edge_waits_for(const struct sim_edge *e, uint64_t cookie)
{
    for (uint32_t i = 0; i < SIM_LAUNCHES_MAX; i++) {
        const struct sim_launch *l = &e->launches[i];
        if (l->used && cookie - l->first_cookie < LAUNCH_TRIES_MAX + 8) {
            return true;
        }
    }
    for (uint32_t i = 0; i < SIM_RAWS_MAX; i++) {
        if (e->raws[i].kind != 0 && e->raws[i].cookie == cookie) {
            return true;
        }
    }
    return false;
}

/* ---- raw calls ---- */

static void raw_send(struct sim_world *w, struct sim_edge *e, struct sim_raw *raw)
{
    raw->cookie = e->next_cookie++;
    raw->call.cookie = raw->cookie;
    raw->tries++;
    sim_trace(w, "e%u: raw call kind %d to s%u cookie %llu", e->index, (int)raw->call.kind,
              raw->slice, (unsigned long long)raw->cookie);
    net_send_call(w, e, raw->slice, &raw->call, NULL);
    sim_at(w, w->now_ms + RAW_AGAIN_MS, SIM_RAW, e->index, (uint32_t)(raw - e->raws), raw->cookie,
           NULL);
}

bool edge_raw(struct sim_world *w, struct sim_edge *e, const struct sim_raw *raw)
{
    if (e->down || e->paused) {
        return false;
    }
    for (uint32_t i = 0; i < SIM_RAWS_MAX; i++) {
        if (e->raws[i].kind == 0) {
            e->raws[i] = *raw;
            raw_send(w, e, &e->raws[i]);
            return true;
        }
    }
    return false;
}

/* The VM is gone: its key's home may forget it one day. Off the path: the sweep comes by later. */
static void release(struct sim_world *w, struct sim_edge *e, const struct owner_answer *a)
{
    struct launch_call c;

    if (!release_after_destroy(a, w->slices[0].tag, &c)) {
        return;
    }
    c.call.cookie = e->next_cookie++;
    if (sim_chance(w, w->faults.aside_lost)) {
        cover_hit(COVER_ASIDE_LOST);
    } else {
        net_send_call(w, e, slice_of_tag(w, c.to), &c.call, NULL);
    }
}

static void raw_answered(struct sim_world *w, struct sim_edge *e, struct sim_raw *raw,
                         const struct owner_answer *a)
{
    struct sim_vm *vm = &w->vms[raw->vm];
    struct sim_raw old = *raw;

    if (a->code == OWNER_REFUSED || a->code == OWNER_UNKNOWN || a->code == OWNER_BUSY) {
        return; /* the timer sends it again */
    }
    raw->kind = 0;
    if (old.kind == SIM_RAW_DESTROY && a->code == OWNER_VM) {
        vm->destroy_acknowledged = vm->destroyed; /* not when its slice has gone back meanwhile */
        cover_hit(COVER_DESTROYED);
        if (!vm->destroyed && !vm->lost && !vm->revived && a->vm.revoked_by[0] == '\0') {
            sim_fail(w, "destroy of VM %llx was answered, the log does not have it",
                     (unsigned long long)vm->id);
        }
        release(w, e, a);
    } else if (old.kind == SIM_RAW_DESTROY && a->code == OWNER_NOT_FOUND) {
        if (oracle_vm(w->slices[vm->slice].oracle, vm->id) != NULL && !vm->revived) {
            sim_fail(w, "destroy does not find VM %llx", (unsigned long long)vm->id);
        }
    } else if (old.kind == SIM_RAW_OPEN && a->code == OWNER_EARMARKED) {
        old.kind = SIM_RAW_COMMIT; /* the earmark waits for us, longer than it lives now and then */
        old.call.kind = OWNER_COMMIT;
        old.call.earmark = a->earmark;
        old.tries = 0;
        *raw = old;
        raw->cookie = e->next_cookie++;
        sim_at(w, w->now_ms + sim_between(w, 0, sim_chance(w, 600) ? 400 : 3600), SIM_RAW, e->index,
               (uint32_t)(raw - e->raws), raw->cookie, NULL);
    }
}

static void raw_timer(struct sim_world *w, struct sim_edge *e, const struct sim_event *event)
{
    struct sim_raw *raw = &e->raws[event->other];

    if (raw->kind == 0 || raw->cookie != event->life) {
        return;
    }
    if (raw->tries < RAW_TRIES_MAX) {
        raw_send(w, e, raw);
    } else {
        raw->kind = 0;
    }
}

/* ---- events ---- */

static void tell(struct sim_world *w, struct sim_edge *e, const struct sim_event *event)
{
    const struct sim_message *m = event->message;

    for (uint32_t i = 0; i < SIM_RAWS_MAX; i++) {
        if (e->raws[i].kind != 0 && e->raws[i].cookie == m->cookie) {
            if (event->kind == SIM_ANSWER) {
                raw_answered(w, e, &e->raws[i], &m->answer);
            }
            return;
        }
    }
    for (uint32_t i = 0; i < SIM_LAUNCHES_MAX; i++) {
        struct sim_launch *l = &e->launches[i];
        if (!l->used || m->cookie - l->first_cookie >= LAUNCH_TRIES_MAX + 8) {
            continue;
        }
        if (event->kind == SIM_ANSWER || event->kind == SIM_NOT_SENT) {
            l->opens &= ~cookie_bit(l, m->cookie);
        }
        if (event->kind == SIM_ANSWER) {
            const bool counts = m->cookie == l->launch.cookie &&
                                m->answer.code == OWNER_ELSEWHERE &&
                                (l->launch.at != LAUNCH_AT_OPEN || !launch_passes_home(&l->launch));
            l->no_room[l->launch.result.region] |= (uint32_t)counts << m->slice;
            launch_receive(&l->launch, &m->answer, edge_now(w, e));
        } else if (event->kind == SIM_NOT_SENT) {
            launch_not_sent(&l->launch, m->cookie, edge_now(w, e));
        } else {
            launch_lost(&l->launch, m->cookie, edge_now(w, e));
        }
        return;
    }
    cover_hit(COVER_ANSWER_LATE);
}

static void wait(struct sim_edge *e, struct sim_event *event)
{
    if (e->waiting_count == e->waiting_max) {
        e->waiting_max = e->waiting_max == 0 ? 32 : 2 * e->waiting_max;
        e->waiting = realloc(e->waiting, e->waiting_max * sizeof *e->waiting);
        FLY_CHECK(e->waiting != NULL);
    }
    e->waiting[e->waiting_count++] = *event;
    event->message = NULL;
}

void edge_event(struct sim_world *w, struct sim_edge *e, struct sim_event *event)
{
    if (e->down || (event->message != NULL && event->message->edge_life != e->life)) {
        return;
    }
    if (e->paused) {
        wait(e, event);
        return;
    }
    if (event->kind == SIM_RAW) {
        raw_timer(w, e, event);
    } else if (event->kind != SIM_EDGE_TICK) {
        tell(w, e, event);
    } else if (event->life == e->life) {
        e->tick_at_ms = INT64_MAX;
    }
    /* Each tick: expiries first for all of them, as in the node's loop. */
    for (uint32_t i = 0; i < SIM_LAUNCHES_MAX; i++) {
        struct launch *l = &e->launches[i].launch;
        if (e->launches[i].used && launch_deadline(l) <= edge_now(w, e)) {
            launch_tick(l, edge_now(w, e));
        }
    }
    pump(w, e);
}

void edge_resume(struct sim_world *w, struct sim_edge *e)
{
    uint32_t count = e->waiting_count;

    if (!e->paused) {
        return;
    }
    sim_trace(w, "e%u: continues, %u waited", e->index, count);
    e->paused = false;
    e->waiting_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct sim_event event = e->waiting[i];
        edge_event(w, e, &event);
        free(event.message);
    }
    pump(w, e);
}

void edge_crash(struct sim_world *w, struct sim_edge *e)
{
    static const struct launch_result unknown = {.end = LAUNCH_UNKNOWN};

    for (uint32_t i = 0; i < SIM_LAUNCHES_MAX; i++) {
        if (e->launches[i].used) {
            check_call_end(w, e->launches[i].call, &unknown);
            e->launches[i].used = false;
        }
    }
    for (uint32_t i = 0; i < e->waiting_count; i++) {
        free(e->waiting[i].message);
    }
    memset(e->raws, 0, sizeof e->raws);
    e->waiting_count = 0;
    e->paused = false;
    e->down = true;
    e->life++;
    e->tick_at_ms = INT64_MAX;
}

bool edge_idle(const struct sim_edge *e)
{
    for (uint32_t i = 0; i < SIM_LAUNCHES_MAX; i++) {
        if (e->launches[i].used) {
            return false;
        }
    }
    for (uint32_t i = 0; i < SIM_RAWS_MAX; i++) {
        if (e->raws[i].kind != 0) {
            return false;
        }
    }
    return true;
}
