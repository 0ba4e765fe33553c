/* admin - edits of the files, launches, and cordons as node/admin/cordon_change.c makes them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/ledger/core/cordons.h"
#include "node/slice/cookie.h"
#include "proto/base/check.h"
#include "tests/sim/rows/world.h"

enum { SAVE_MS = 5000, COPIES_MS = 2000, CORES = 4, LAUNCHES_MAX = 200 };

#define ADDRESS_PREFIX "10.0.0."

/* --- files --- */

uint32_t pool_place(const char *text)
{
    const size_t prefix = text[0] == 'm' ? 1 : strlen(ADDRESS_PREFIX);

    return text[0] == 'm' || strncmp(text, ADDRESS_PREFIX, prefix) == 0
               ? (uint32_t)strtoul(text + prefix, NULL, 10)
               : POOL;
}

static struct inventory_machine *add_row(struct file *file)
{
    file->rows[file->count] = (struct inventory_machine){
        .region = REGION, .cores = CORES, .memory_bytes = UINT64_C(1) << 34};
    return &file->rows[file->count++];
}

/* Both peers list `localhost`, and at times one real address under different names. */
void admin_write_own_file(struct peer *p)
{
    struct file *file = &p->disk.own_file;

    file->count = 0;
    for (uint32_t line = 1, lines = 1 + below(2); line <= lines; line++) {
        struct inventory_machine *row = add_row(file);
        row->line = line;
        (void)snprintf(row->name, sizeof row->name, "%s%u", line == 1 ? "box" : "twin", p->index);
        (void)fly_copy_string(row->address, sizeof row->address,
                              line == 1 ? "localhost" : "10.9.9.9");
    }
    trace("peer %u has %zu own rows", p->index + 1, file->count);
}

static uint32_t pick_unused(const struct file *file, bool address)
{
    for (;;) {
        const uint32_t place = below(POOL);
        bool used = false;
        for (const struct inventory_machine *row = file->rows; row < file->rows + file->count;
             row++) {
            used |= pool_place(address ? row->address : row->name) == place;
        }
        if (!used) {
            return place;
        }
    }
}

static void edit(struct file *file)
{
    const uint32_t kind = file->count < 3 ? 0 : below(12);
    const bool adds = kind < 2 && file->count < ROWS_MAX;
    struct inventory_machine *row =
        adds ? add_row(file) : &file->rows[below((uint32_t)file->count)];
    struct inventory_machine *other = &file->rows[below((uint32_t)file->count)];
    const struct inventory_machine before = *row;

    if (kind < 5) {
        (void)snprintf(row->name, sizeof row->name, "m%u", pick_unused(file, false));
    }
    if (adds || kind == 5) {
        (void)snprintf(row->address, sizeof row->address, ADDRESS_PREFIX "%u",
                       pick_unused(file, true));
    } else if (kind >= 6 && kind <= 8) {
        memmove(row->address, other->address, sizeof row->address);
        memcpy(other->address, before.address, sizeof row->address);
    } else if (kind == 9) {
        *row = file->rows[--file->count];
    } else if (kind == 10) {
        row->cordoned = !row->cordoned;
    } else if (kind == 11) {
        row->cores = 1 + below(CORES);
    }
}

void admin_edit_file(void)
{
    struct peer *p = &world.peers[below(world.count)];
    struct file file = world.files[p->disk.votes.decided.digest.bytes[0]];

    if (!p->up || world.file_count + 1 == FILES_MAX) {
        return;
    }
    for (uint32_t edits = file.count == 0 ? 6 : 1 + below(2); edits > 0; edits--) {
        edit(&file);
    }
    for (const struct inventory_machine *row = file.rows; row < file.rows + file.count; row++) {
        world.promises.were_paired[pool_place(row->name)][pool_place(row->address)] = true;
        trace("file %u: %s %s%s", world.file_count + 1, row->name, row->address,
              row->cordoned ? " down" : "");
    }
    file_apply(p, &file);
}

/* --- VMs --- */

void admin_launch(void)
{
    struct lead *l = slice_lead(below(world.count));
    struct owner_call call = {.kind = OWNER_OPEN,
                              .subject = "ada",
                              .region = REGION,
                              .cores = 1 + below(2),
                              .memory_bytes = UINT64_C(1) << 30,
                              .commit = true};
    char key[32];

    if (l != NULL && world.launches < LAUNCHES_MAX) {
        (void)snprintf(key, sizeof key, "key-%u", world.launches++);
        FLY_CHECK(key_from_text(key, &call.key));
        owner_call(l->owner, &call, peer_now(l->peer));
    }
}

bool admin_destroy(uint32_t slice)
{
    const struct slice_state *s = slice_truth(slice);
    struct lead *l = slice_lead(slice);
    struct owner_call call = {.kind = OWNER_DESTROY};

    for (uint32_t slot = 0, seen = 0; slot < slice_record_slots(s); slot++) {
        const struct slice_record *r = slice_record_at(s, slot);
        if (r->kind == RECORD_VM && r->state != VM_DESTROYED && below(++seen) == 0) {
            call.vm = r->vm;
        }
    }
    if (l != NULL && call.vm != 0) {
        owner_call(l->owner, &call, peer_now(l->peer));
    }
    return call.vm != 0;
}

/* --- cordons --- */

/* NULL: the slice's leader would refuse an order now. */
static struct lead *find_leader(uint32_t slice)
{
    struct lead *l = slice_lead(slice);

    if (l == NULL || l->peer->m.order.state != ORDER_NONE) {
        return NULL;
    }
    const struct ledger_entry *stand_in =
        ledger_find(l->peer->m.exchange.ledger, LEDGER_STAND_IN, slice + 1, "");
    return slice == l->peer->index ||
                   (stand_in != NULL && stand_in->number == world.slices[slice].term)
               ? l
               : NULL;
}

static const char *name_at(uint32_t slice, uint32_t slot)
{
    return slot < slice_machine_slots(slice_truth(slice))
               ? slice_machine_at(slice_truth(slice), slot)->name
               : "";
}

/* An edge's catalog may lag, so the order can reach any copy of a machine. */
static void cordon(uint32_t slice, uint32_t slot)
{
    const char *name = name_at(slice, slot);
    struct lead *l = find_leader(slice);

    if (l == NULL || pool_place(name) == POOL) {
        return;
    }
    struct memory *m = &l->peer->m;
    m->order = (struct order){
        .state = ORDER_COPYING, .slice = slice, .binds = true, .began_ms = world.now_ms};
    m->order.needs_majority =
        world.is_shared && (ledger_flags(m->exchange.ledger, slice + 1, name) & LEDGER_OF_CLUSTER);
    (void)fly_copy_string(m->order.name, sizeof m->order.name, name);
    memcpy(m->order.address, slice_machine_details(slice_truth(slice), slot)->address,
           sizeof m->order.address);
    m->order.binds_address = !is_address_shared(name, m->order.address);
    trace("cordon of %s %s in slice %u", name, m->order.address, slice + 1);
    m->order.is_of_bid = bids_mark(m->exchange.ledger, slice + 1,
                                   slice_machine_at(slice_truth(slice), slot), l->rounds.bidding);
    FLY_CHECK(cordons_begin(m->exchange.ledger, slice + 1,
                            assign_locate(m->exchange.ledger, slice_truth(slice), slot),
                            (struct cordon_note){"ada", "fan"}, peer_now(l->peer).wall_ms));
    ledger_exchange_await_copies(&m->exchange, true);
}

void admin_cordon(void)
{
    const uint32_t slice = below(world.count);

    cordon(slice, below(4));
}

void admin_cordon_second_bid(void)
{
    for (uint32_t slice = 0; slice < world.count; slice++) {
        const struct slice_state *s = slice_truth(slice);
        for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
            const struct slice_machine *m = slice_machine_at(s, slot);
            for (uint32_t i = 0; i < world.count && m->name[0] != '\0' && m->cordoned; i++) {
                if (i != slice && !world.slices[i].forgotten &&
                    slice_machine_find(slice_truth(i), m->name) != SLICE_NONE) {
                    cordon(slice, slot);
                }
            }
        }
    }
}

/* The machine's name may be that of a cordon which has followed it to this address. */
static void release_promises(const char *name, const char *address)
{
    struct promises *promises = &world.promises;
    const uint32_t at = pool_place(address);

    for (uint32_t i = 0; i < POOL && at != POOL; i++) {
        promises->names[i] &= i != pool_place(name) && !promises->were_paired[i][at];
        promises->addresses[i] &= i != at;
    }
    for (struct peer *p = world.peers; p < world.peers + world.count; p++) {
        p->m.order.binds = false;
    }
}

/* The rounds then open the machine. */
void admin_uncordon(uint32_t slice, uint32_t slot)
{
    const char *name = name_at(slice, slot);
    struct lead *l = find_leader(slice);

    if (l == NULL || name[0] == '\0') {
        return;
    }
    struct ledger *ledger = l->peer->m.exchange.ledger;
    const struct ledger_machine machine = ledger_locate(ledger, slice + 1, name);
    if (cordons_cover(ledger, slice + 1, machine) &&
        (ledger_flags(ledger, slice + 1, name) & LEDGER_BID) == 0) {
        trace("uncordon of %s %s in slice %u", name, machine.address, slice + 1);
        release_promises(name, machine.address[0] != '\0'
                                   ? machine.address
                                   : slice_machine_details(slice_truth(slice), slot)->address);
        cordons_end(ledger, slice + 1, name, "ana", peer_now(l->peer).wall_ms);
    }
}

void admin_log_overruled_cordon(uint32_t slice, uint32_t slot)
{
    const char *name = name_at(slice, slot);
    struct lead *l = find_leader(slice);
    struct owner_call call = {.kind = OWNER_MACHINE,
                              .machine_change = OWNER_MACHINE_CORDON,
                              .cookie = cookie_encode((struct cookie){.kind = COOKIE_QUIET})};

    if (l != NULL && name[0] != '\0' &&
        cordons_ended_by(l->peer->m.exchange.ledger, slice + 1, name, 0)[0] != '\0') {
        trace("an overruled cordon of %s reaches the log of slice %u", name, slice + 1);
        (void)fly_copy_string(call.name, sizeof call.name, name);
        owner_call(l->owner, &call, peer_now(l->peer));
    }
}

void admin_cordon_peer(uint32_t slice, bool cordon)
{
    struct lead *l = find_leader(slice);

    if (l == NULL) {
        return;
    }
    struct ledger *ledger = l->peer->m.exchange.ledger;
    const int64_t wall_ms = peer_now(l->peer).wall_ms;
    if (cordon || ledger_find(ledger, LEDGER_PEER_CLOSED, slice + 1, "") != NULL) {
        trace("%s of peer %u", cordon ? "cordon" : "uncordon", slice + 1);
    }
    for (uint32_t slot = 0; slot < slice_machine_slots(slice_truth(slice)); slot++) {
        const char *name = name_at(slice, slot);
        if (name[0] != '\0' && cordon) {
            FLY_CHECK(cordons_begin_with_peer(ledger, slice + 1, name, wall_ms));
        } else if (name[0] != '\0') {
            cordons_end_with_peer(ledger, slice + 1, name, "ana", wall_ms);
        }
    }
    if (cordon) {
        cordons_begin_peer(ledger, slice + 1, (struct cordon_note){"bob", ""}, wall_ms);
    } else {
        cordons_end_peer(ledger, slice + 1, wall_ms);
    }
}

void admin_turn(struct peer *p)
{
    struct order *order = &p->m.order;
    struct assign_peers peers;

    if (order->state != ORDER_COPYING) {
        return;
    }
    peer_list_peers(p, &peers);
    const struct ledger_copies copies = ledger_exchange_copies(&p->m.exchange, peers.count);
    const enum bids_rival rival =
        order->is_of_bid
            ? bids_find_rival(p->m.exchange.ledger, p->m.catalog, order->slice + 1, order->name)
            : BIDS_NO_RIVAL;
    const bool is_safe = copies.here && (copies.majority || !order->needs_majority) &&
                         rival != BIDS_RIVAL_MAY_BE_OPEN;
    const bool is_complete = copies.living_peers && rival == BIDS_NO_RIVAL;
    if (world.now_ms - order->began_ms < (!is_safe ? SAVE_MS : is_complete ? 0 : COPIES_MS)) {
        return;
    }
    ledger_exchange_await_copies(&p->m.exchange, false);
    struct lead *l = slice_lead(order->slice);
    order->state = is_safe && l != NULL && l->peer == p ? ORDER_LOGGING : ORDER_NONE;
    if (order->state == ORDER_LOGGING) {
        struct owner_call call = {.kind = OWNER_MACHINE,
                                  .machine_change = OWNER_MACHINE_CORDON,
                                  .cookie = COOKIE_OF_ORDER};
        memcpy(call.name, order->name, sizeof call.name);
        owner_call(l->owner, &call, peer_now(p));
    }
}

void admin_answer(struct peer *p, const struct owner_answer *answer)
{
    struct order *order = &p->m.order;

    order->state = ORDER_NONE;
    if (order->binds && (answer->code == OWNER_DONE_OK || answer->code == OWNER_NOT_FOUND)) {
        trace("the cordon of %s %s is acknowledged", order->name, order->address);
        world.promises.names[pool_place(order->name)] = true;
        world.promises.addresses[pool_place(order->address)] |=
            order->binds_address && !is_address_shared(order->name, order->address);
        cover.cordons++;
        cover.bids += order->is_of_bid;
        check_cordon_copies(order);
        check_open_machines();
    }
}
