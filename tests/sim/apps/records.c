/* records - a node's copies of the records: in memory, on disk, and pulled from other nodes. */
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/merge.h"
#include "tests/sim/apps/parts.h"

enum {
    SYNC_TURNS =
        8, /* besides the coordinator, a node pulls from each peer once in so many seconds */
    POLL_MS = 10000,
    SILENT_PEER_MS = 10000, /* a host waits no longer for a live peer that does not answer */
};

static struct app_draft draft;

static void *allocate(void *user, size_t size)
{
    return world_alloc(user, size);
}

static void release(void *user, void *memory)
{
    (void)user;
    (void)memory;
}

const struct version *version_create(struct world *w, const Fly__V1__App *app,
                                     const struct decision *decision)
{
    ProtobufCAllocator allocator = {allocate, release, w};
    struct version *v = world_alloc(w, sizeof *v);
    uint8_t *bytes = world_alloc(w, fly__v1__app__get_packed_size(app));

    v->size = fly__v1__app__pack(app, bytes);
    v->bytes = bytes;
    v->app = fly__v1__app__unpack(&allocator, v->size, bytes);
    v->decision = decision;
    REQUIRE(w, v->app != NULL && app_record_valid(v->app), "the core wrote an invalid record");
    return v;
}

bool version_equals(const struct version *a, const struct version *b)
{
    return a == b || (a != NULL && b != NULL && a->size == b->size &&
                      memcmp(a->bytes, b->bytes, a->size) == 0);
}

void version_trace(const struct world *w, const char *what, int node, const struct version *v)
{
    const Fly__V1__App *app = v->app;
    char slots[400] = "";

    for (size_t i = 0; w->verbose && i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        const size_t size = strlen(slots);
        (void)snprintf(slots + size, sizeof slots - size, " %s@n%d%s", slot->digest,
                       host_of(slot->slice),
                       app_slot_in(slot, SLOTS_LOST)      ? "(lost)"
                       : app_slot_in(slot, SLOTS_LEAVING) ? "(leaving)"
                                                          : "");
    }
    trace(w, "%s n%d %s %llu.%llu.%llx%s%s [%s ] %s", app->name, node, what,
          (unsigned long long)app->generation, (unsigned long long)app->revision,
          (unsigned long long)app->step, app->rollout != NULL ? " rollout" : "",
          app->stopped ? " stopped" : "", slots, app->n_history > 0 ? app->history[0]->text : "");
}

struct app_draft *version_draft(const struct world *w, int app, const struct version *v)
{
    if (v != NULL) {
        draft_begin(&draft, v->app);
    } else {
        draft_begin_empty(&draft, OWNER, w->apps[app].name);
    }
    return &draft;
}

/* Returns `stored` if that stays as it is. */
static const struct version *merge(struct world *w, const struct version *stored,
                                   const struct version *incoming)
{
    if (stored == NULL) {
        return incoming;
    }
    if (!app_merge(&draft, stored->app, incoming->app)) {
        return stored;
    }
    const struct version *winner = draft.app.step_id == stored->app->step_id ? stored : incoming;
    if (winner == incoming && draft.app.n_superseded + incoming->app->n_superseded == 0) {
        return incoming; /* saves a copy */
    }
    const struct version *merged = version_create(w, &draft.app, winner->decision);
    return version_equals(merged, incoming) ? incoming : merged;
}

void records_receive(struct world *w, int node, int app, const struct version *incoming)
{
    struct stored *stored = &w->nodes[node].m.records[app];
    const struct version *old = stored->version;

    if (incoming == NULL || incoming == old) {
        return;
    }
    if (w->nodes[node].peer) {
        stored->version = merge(w, old, incoming);
    } else if (old == NULL || app_record_compare(incoming->app, old->app) >= 0) {
        stored->version = incoming;
    }
    if (stored->version != old) {
        stored->revives = stored->revives || app_host_revives(old != NULL ? old->app : NULL,
                                                              stored->version->app, slice_of(node));
        REQUIRE(w, old == NULL || stored->version->app->generation >= old->app->generation,
                "n%d has forgotten that %s was destroyed", node, w->apps[app].name);
        version_trace(w, "   takes", node, stored->version);
    }
}

bool records_are_durable(const struct world *w, int node, int app)
{
    return w->nodes[node].m.records[app].version == w->nodes[node].disk[app].version;
}

static void write_to_disk(struct world *w, int node)
{
    struct node *n = &w->nodes[node];

    for (int app = 0; app < APPS && n->m.flush_ms == 0; app++) {
        if (!records_are_durable(w, node, app) ||
            n->m.records[app].revives != n->disk[app].revives) {
            memcpy(n->m.writing, n->m.records, sizeof n->m.writing);
            n->m.flush_ms = w->now_ms + (chance(w, 700) ? 0 : between(w, 0, 300));
        }
    }
    if (n->m.flush_ms != 0 && n->m.flush_ms <= w->now_ms) {
        memcpy(n->disk, n->m.writing, sizeof n->disk);
        n->m.flush_ms = 0;
    }
}

/* --- pulls --- */

void records_resync(struct world *w, int node)
{
    struct memory *m = &w->nodes[node].m;

    m->resync_ms = w->now_ms;
    for (int i = 0; i <= ETCD; i++) {
        if (i == ETCD ? w->etcd : i != node && w->nodes[i].peer && node_sees(w, node, i)) {
            m->pulls[i] = (struct pull){.due = true};
            m->unsynced |= 1U << i;
        }
    }
}

static bool asks_for_attention(const struct world *w, int node, int app)
{
    const struct memory *m = &w->nodes[node].m;
    bool asks = m->evacuating;

    for (int host = 0; host < w->node_count; host++) {
        asks = asks || (w->machines[host].leader == node && m->reconcilers[host][app].attention);
    }
    return asks;
}

static void serve_pull(struct world *w, int node, int from)
{
    struct pull *pull = &w->nodes[node].m.pulls[from];

    for (int app = 0; app < APPS; app++) {
        if (from == ETCD) {
            pull->versions[app] = w->apps[app].in_etcd;
            continue;
        }
        const bool sends = w->nodes[node].peer || records_are_durable(w, from, app);
        pull->versions[app] = sends ? w->nodes[from].m.records[app].version : NULL;
        if (asks_for_attention(w, node, app)) {
            w->nodes[from].m.operations[app].attention = true;
        }
    }
    call_reply(w, &pull->call);
}

static void take_pull(struct world *w, int node, int from)
{
    struct memory *m = &w->nodes[node].m;

    for (int app = 0; app < APPS; app++) {
        const struct version *version = m->pulls[from].versions[app];
        records_receive(w, node, app, version);
        if (from == ETCD) {
            m->operations[app].in_etcd = version;
        }
    }
    m->unsynced &= ~(1U << from);
}

static void advance_pull(struct world *w, int node, int from)
{
    struct memory *m = &w->nodes[node].m;
    struct pull *pull = &m->pulls[from];

    if (from != ETCD && !node_sees(w, node, from)) {
        m->unsynced &= ~(1U << from);
        pull->due = false;
    }
    if (pull->due && pull->call.state == CALL_IDLE) {
        pull->due = false;
        call_send(w, &pull->call);
    }
    if (call_advance(w, &pull->call, node, from)) {
        serve_pull(w, node, from);
    }
    if (pull->call.state == CALL_DONE) {
        take_pull(w, node, from);
    }
    if (!call_is_open(&pull->call)) {
        pull->due = pull->due || pull->call.state == CALL_FAILED;
        pull->call.state = CALL_IDLE;
    }
}

void records_tick(struct world *w, int node)
{
    struct memory *m = &w->nodes[node].m;
    const int coordinator = node_coordinator(w, node);

    if (m->sync_ms <= w->now_ms && coordinator != NOBODY) {
        const unsigned other = m->syncs++ % SYNC_TURNS;
        m->sync_ms = w->now_ms + 1000;
        m->pulls[coordinator].due = true;
        if (other < (unsigned)w->peer_count) {
            m->pulls[other].due = true;
        }
    }
    if (w->etcd && coordinator == node && m->poll_ms <= w->now_ms) {
        m->poll_ms = w->now_ms + POLL_MS;
        m->pulls[ETCD].due = true;
    }
    if (w->now_ms - m->resync_ms >= SILENT_PEER_MS) {
        m->unsynced &= 1U << ETCD;
    }
    for (int from = 0; from <= ETCD; from++) {
        if (m->pulls[from].due || m->pulls[from].call.state != CALL_IDLE) {
            advance_pull(w, node, from);
        }
    }
    write_to_disk(w, node);
}
