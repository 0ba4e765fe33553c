/* links - gossip, the calls of the ledger's exchange, and the slices' events. */
#include <stdlib.h>
#include <string.h>

#include "node/ledger/core/cordons.h"
#include "proto/base/check.h"
#include "tests/sim/rows/world.h"

enum { TIMEOUT_MS = 1500, GOSSIP_STEPS = 40, HEARTBEAT_MS = 50 };

bool reaches(const struct peer *from, const struct peer *to)
{
    return from->up && to->up && from->side == to->side && !from->cut[to->index];
}

void entries_copy(struct entries *out, const struct ledger_entry *all, size_t count)
{
    enum { TEXTS_SIZE = 96 };

    out->all = malloc(count * (sizeof *all + TEXTS_SIZE) + 1);
    FLY_CHECK(out->all != NULL);
    out->count = count;
    for (size_t i = 0; i < count; i++) {
        struct ledger_entry *e = &out->all[i];
        const char **texts[] = {&e->machine.name, &e->machine.region, &e->machine.address,
                                &e->labels,       &e->note.author,    &e->note.reason};
        char *to = (char *)(out->all + count) + i * TEXTS_SIZE;
        *e = all[i];
        for (size_t k = 0; k < FLY_ARRAY_COUNT(texts); k++) {
            const size_t size = strlen(*texts[k]) + 1;
            FLY_CHECK(size <= TEXTS_SIZE / FLY_ARRAY_COUNT(texts));
            *texts[k] = memcpy(to, *texts[k], size);
            to += size;
        }
    }
}

void entries_fini(struct entries *entries)
{
    free(entries->all);
    *entries = (struct entries){.count = 0};
}

/* --- gossip --- */

static void learn_member(struct peer *p, uint32_t i)
{
    const struct peer *other = &world.peers[i];
    struct ledger_member *m = &p->m.members[i];
    struct stream *st = &p->m.streams[i];

    m->id.bytes[0] = (uint8_t)(i + 1);
    m->is_peer = true;
    if (reaches(p, other) && reaches(other, p)) {
        m->state = LEDGER_MEMBER_ALIVE;
        m->generation = other->generation;
    } else {
        m->state = m->state == LEDGER_MEMBER_ALIVE ? LEDGER_MEMBER_SUSPECT : LEDGER_MEMBER_DOWN;
    }
    st->leader = world.slices[i].leader;
    if (world.slices[i].forgotten && !st->forgotten) {
        st->forgotten = true;
        catalog_drop_slice(p->m.catalog, i + 1);
    }
    if (other->removed && !p->m.knows_removal[i]) {
        p->m.knows_removal[i] = true;
        file_learn_members(p);
    }
}

/* --- the ledger's calls --- */

static uint32_t member_count(void *peer)
{
    (void)peer;
    return world.count;
}

static bool member_at(void *peer, uint32_t index, struct ledger_member *out)
{
    const struct peer *p = peer;

    *out = p->m.members[index];
    return index != p->index && out->is_peer && !p->m.knows_removal[index];
}

static bool send_request(void *peer, uint32_t index, size_t partner,
                         const struct ledger_request *request)
{
    struct ledger_call *call = &((struct peer *)peer)->m.calls[index];

    FLY_CHECK(call->state == CALL_IDLE);
    *call = (struct ledger_call){
        .state = CALL_SENT, .due_ms = peer_due_ms(peer), .partner = partner, .request = *request};
    call->request.slices =
        memcpy(call->slices, request->slices, request->slice_count * sizeof call->slices[0]);
    return true;
}

static bool has_stored(void *peer)
{
    const struct memory *m = &((struct peer *)peer)->m;

    return m->stored_cordons == cordons_version(m->exchange.ledger);
}

const struct ledger_exchange_hooks links_hooks = {member_count, member_at, send_request,
                                                  has_stored};

static void advance_call(struct peer *p, struct peer *to)
{
    struct ledger_call *call = &p->m.calls[to->index];
    struct ledger_entry entries[PAGE_MAX];

    if (call->state == CALL_IDLE || world.now_ms < call->due_ms) {
        return;
    }
    if (call->state != CALL_SENT) {
        const bool arrives = call->state == CALL_ANSWERED && !to->cut[p->index];
        call->state = CALL_IDLE;
        ledger_exchange_take(&p->m.exchange, call->partner, arrives ? &call->page : NULL,
                             world.now_ms);
        entries_fini(&call->entries);
    } else if (reaches(p, to)) {
        call->page.entries = entries;
        ledger_exchange_serve(&to->m.exchange, &p->m.members[p->index].id, &call->request,
                              world.page_entries, &call->page);
        entries_copy(&call->entries, entries, call->page.count);
        call->page.entries = call->entries.all;
        call->state = CALL_ANSWERED;
        call->due_ms = peer_due_ms(to);
    } else {
        call->state = CALL_FAILED;
        call->due_ms = world.now_ms + below(TIMEOUT_MS);
    }
}

/* --- events --- */

void links_read_events(struct peer *p, uint32_t slice, uint64_t to)
{
    const struct catalog_slice_state state = {.placeable = true, .founded_ms = 1 + slice};
    struct stream *st = &p->m.streams[slice];
    struct event event;

    if (st->forgotten) {
        return;
    }
    for (; st->applied < to; st->applied++) {
        FLY_CHECK(owner_event(world.slices[slice].truth, st->applied + 1, &event));
        FLY_CHECK(catalog_apply(p->m.catalog, &event) == FLY_OK);
    }
    catalog_set_slice(p->m.catalog, slice + 1, &state);
    st->heard_ms = world.now_ms;
}

static void advance_stream(struct peer *p, uint32_t slice)
{
    struct stream *st = &p->m.streams[slice];

    if (world.now_ms < st->due_ms) {
        return;
    }
    const struct lead *l = slice_lead(slice);
    st->due_ms = peer_due_ms(p);
    if (st->answer != 0) {
        links_read_events(p, slice, st->answer - 1);
        st->is_fresh |= st->asked_fresh;
        st->answer = 0;
        st->due_ms += st->is_fresh ? HEARTBEAT_MS : 0;
    } else if (l != NULL && l->peer->index == st->leader && reaches(p, l->peer) &&
               reaches(l->peer, p)) {
        st->answer = slice_totals(slice_truth(slice))->seq + 1;
        st->asked_fresh = true;
    }
}

/* --- a peer's links --- */

void links_start(struct peer *p)
{
    for (uint32_t i = 0; i < PEERS; i++) {
        p->m.streams[i].heard_ms = -CATALOG_SILENT_MS;
        p->m.streams[i].leader = NOBODY;
    }
    for (uint32_t i = 0; i < world.count; i++) {
        p->m.knows_removal[i] = world.peers[i].removed;
        learn_member(p, i);
    }
}

void links_stop(struct peer *p)
{
    for (uint32_t i = 0; i < PEERS; i++) {
        entries_fini(&p->m.calls[i].entries);
    }
}

void links_turn(struct peer *p)
{
    for (uint32_t i = 0; i < world.count; i++) {
        if (!p->m.members[i].is_peer) {
            learn_member(p, i);
            file_learn_members(p);
        } else if (below(GOSSIP_STEPS) == 0) {
            learn_member(p, i);
        }
        advance_call(p, &world.peers[i]);
        advance_stream(p, i);
    }
}
