/* peer - a peer's start, its crash and its turn, and what its rounds ask of it. */
#include <stdlib.h>
#include <string.h>

#include "node/ledger/core/cordons.h"
#include "proto/base/check.h"
#include "tests/sim/rows/world.h"

enum { SAVE_EVERY_MS = 1000, ENTRIES_MAX = 1024, MACHINES_MAX = 128 };

struct owner_now peer_now(const struct peer *p)
{
    return (struct owner_now){world.now_ms, INT64_C(1800000000000) + world.now_ms + p->clock_ms};
}

int64_t peer_due_ms(const struct peer *p)
{
    return world.now_ms + 1 + below((uint32_t)p->delay_ms);
}

/* --- the rounds' hooks --- */

static bool has_host_data(void *peer)
{
    (void)peer;
    return false;
}

static enum slice_tenure tenure(void *peer, uint32_t tag)
{
    const struct peer *p = peer;
    const struct ledger *l = p->m.exchange.ledger;

    if (p->m.streams[tag - 1].forgotten) {
        return SLICE_ABANDONED;
    }
    if (ledger_find(l, LEDGER_PEER_GONE, tag, "") != NULL) {
        return p->m.knows_removal[tag - 1] ? SLICE_RETIRED : SLICE_ABANDONED;
    }
    return tag == p->index + 1 || ledger_find(l, LEDGER_PEER, tag, "") != NULL ? SLICE_OF_PEER
                                                                               : SLICE_ABANDONED;
}

void peer_list_peers(void *peer, struct assign_peers *out)
{
    const struct ledger *l = ((struct peer *)peer)->m.exchange.ledger;

    out->count = 0;
    for (uint32_t tag = 1; tag <= world.count; tag++) {
        if (tenure(peer, tag) == SLICE_OF_PEER) {
            out->slices[out->count] = tag;
            out->cordoned[out->count++] = ledger_find(l, LEDGER_PEER_CLOSED, tag, "") != NULL;
        }
    }
}

static struct other_slices survey(void *peer, uint32_t own, int64_t now_ms)
{
    const struct peer *p = peer;
    struct other_slices others = {.complete = true};

    for (uint32_t i = 0; i < world.count; i++) {
        const struct stream *st = &p->m.streams[i];
        if (i + 1 == own || st->forgotten) {
            continue;
        }
        others.count++;
        if (p->m.leads[i] != NULL && p->m.leads[i]->is_ready) {
            continue;
        }
        if (now_ms - st->heard_ms > CATALOG_SILENT_MS) {
            others.unheard = i + 1;
        }
        if (!st->is_fresh || st->leader == NOBODY ||
            !ledger_exchange_has_read(&p->m.exchange, &p->m.members[st->leader].id)) {
            others.unread = i + 1;
        }
    }
    return others;
}

static bool may_answer(void *peer, uint32_t tag)
{
    return tag != 0 && ((struct peer *)peer)->m.members[tag - 1].state == LEDGER_MEMBER_ALIVE;
}

static void refresh_events(void *peer)
{
    for (uint32_t i = 0; i < PEERS; i++) {
        struct stream *st = &((struct peer *)peer)->m.streams[i];
        st->is_fresh = st->asked_fresh = false;
    }
}

static void read_known(void *peer, struct inventory_known *out)
{
    const struct inventory_known *known = &((struct peer *)peer)->disk.known;

    for (const struct inventory_known_machine *k = known->machines;
         known->count > 0 && k < known->machines + known->count; k++) {
        FLY_CHECK(inventory_known_add(out, k->name, k->region, k->address));
    }
    out->there = known->there;
}

/* --- the ledger's file, as node/ledger/ledger_store.h writes it --- */

static void save_ledger(struct peer *p)
{
    static struct ledger_entry all[ENTRIES_MAX];
    struct memory *m = &p->m;
    const struct ledger *l = m->exchange.ledger;
    size_t count = 0;

    if (m->save_ms != 0 && world.now_ms >= m->save_ms) {
        entries_fini(&p->disk.ledger);
        p->disk.ledger = m->saving;
        m->saving = (struct entries){.count = 0};
        m->stored_cordons = m->saving_cordons;
        m->save_ms = 0;
    }
    if (m->save_ms != 0 || m->saved_version == ledger_version(l) ||
        (m->saving_cordons == cordons_version(l) && world.now_ms < m->next_save_ms)) {
        return;
    }
    for (const struct ledger_entry *e = ledger_after(l, 0); e != NULL; e = ledger_next(l, e)) {
        FLY_CHECK(count < ENTRIES_MAX);
        all[count] = *e;
        count += ledger_is_stored(e, p->index + 1);
    }
    entries_copy(&m->saving, all, count);
    m->saved_version = ledger_version(l);
    m->saving_cordons = cordons_version(l);
    m->save_ms = peer_due_ms(p);
    m->next_save_ms = world.now_ms + SAVE_EVERY_MS;
}

static void load_ledger(struct peer *p)
{
    struct memory *m = &p->m;

    m->exchange = (struct ledger_exchange){.ledger = ledger_create(),
                                           .hooks = &links_hooks,
                                           .user = p,
                                           .epoch = fly_rng_next(&world.rng) >> 1};
    for (size_t i = 0; i < p->disk.ledger.count; i++) {
        (void)ledger_merge(m->exchange.ledger, &p->disk.ledger.all[i]);
    }
    m->saved_version = ledger_version(m->exchange.ledger);
    m->stored_cordons = m->saving_cordons = cordons_version(m->exchange.ledger);
    ledger_exchange_set_leads(&m->exchange, p->index + 1, true);
}

/* --- a peer's life --- */

static void read_own_file(struct peer *p)
{
    const struct file *own = &p->disk.own_file;

    inventory_fini(&p->m.inventory);
    p->m.inventory = (struct inventory){.untold = own->count == 0, .state = "state"};
    p->m.inventory.machines = malloc(sizeof own->rows);
    FLY_CHECK(p->m.inventory.machines != NULL);
    memcpy(p->m.inventory.machines, own->rows, sizeof own->rows);
    p->m.inventory.machine_count = own->count;
}

void peer_reload(struct peer *p)
{
    read_own_file(p);
    rounds_reload(&p->m.leads[p->index]->rounds);
}

void peer_start(struct peer *p)
{
    static const struct rounds_hooks hooks = {.file = file_get,
                                              .has_host_data = has_host_data,
                                              .peers = peer_list_peers,
                                              .tenure = tenure,
                                              .survey = survey,
                                              .may_answer = may_answer,
                                              .confirm_file = file_confirm,
                                              .refresh_events = refresh_events,
                                              .read_known = read_known};
    const struct catalog_config config = {.regions_max = 1, .machines_max = MACHINES_MAX};
    struct memory *m = &p->m;

    trace("peer %u starts", p->index + 1);
    memset(m, 0, sizeof *m);
    p->up = true;
    p->generation++;
    m->catalog = catalog_init(calloc(1, catalog_size(&config)), &config);
    load_ledger(p);
    read_own_file(p);
    m->rounds_node = (struct rounds_node){.hooks = &hooks,
                                          .user = p,
                                          .slice = p->index + 1,
                                          .inventory = &m->inventory,
                                          .exchange = &m->exchange,
                                          .catalog = m->catalog,
                                          .in_cluster = true};
    m->leads[p->index] = lead_create(p, p->index);
    links_start(p);
    file_start(p);
}

void peer_crash(struct peer *p)
{
    trace("peer %u crashes", p->index + 1);
    p->up = false;
    for (uint32_t i = 0; i < PEERS; i++) {
        if (p->m.leads[i] != NULL) {
            lead_destroy(p->m.leads[i]);
        }
    }
    links_stop(p);
    entries_fini(&p->m.saving);
    ledger_exchange_fini(&p->m.exchange);
    ledger_destroy(p->m.exchange.ledger);
    inventory_fini(&p->m.inventory);
    free(p->m.catalog);
}

void peer_turn(struct peer *p)
{
    links_turn(p);
    file_turn(p);
    for (uint32_t i = 0; i < world.count; i++) {
        if (p->m.leads[i] != NULL) {
            lead_turn(p->m.leads[i]);
        }
    }
    admin_turn(p);
    save_ledger(p);
    ledger_exchange_turn(&p->m.exchange, world.now_ms);
}
