#include "node/inventory/inventory_match.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/inventory/assign.h"
#include "node/inventory/inventory_parts.h"
#include "node/ledger/core/row_identity.h"
#include "proto/base/bytes.h"

enum { NAME_SIZE = 64, PLACE_SIZE = 160 };

/* By slot: what it is of the inventory. */
enum { GONE = 0, IS, DOUBLED };

struct part {
    uint32_t slot;  /* + 1; 0: not in the slice */
    uint32_t cores; /* that VMs of its doubles use */
    uint64_t memory_bytes;
};

struct inventory_match {
    const struct inventory *inventory;
    const struct slice_state *s;
    const struct inventory_known *known;
    size_t host;               /* its place; SIZE_MAX: none is brought */
    char host_name[NAME_SIZE]; /* that no other slice can have */
    char hostname[NAME_SIZE];  /* that the host had when its machine was first stored */
    size_t listed;             /* a row that is the host; SIZE_MAX: none */
    struct part *parts;        /* by place */
    uint8_t kind[SLICE_MACHINES_MAX];
    bool replaced[SLICE_MACHINES_MAX];
    uint32_t place[SLICE_MACHINES_MAX]; /* by slot */
};

static bool is_host_line(const struct inventory_known_machine *m)
{
    return m->region[0] == '\0';
}

static bool has_address(const struct inventory_machine *m)
{
    return m->address[0] != '\0' && (m->line != 0 || m->source != INVENTORY_OWN);
}

static void take(struct inventory_match *x, size_t place, uint32_t slot)
{
    x->parts[place].slot = slot + 1;
    x->kind[slot] = IS;
    x->place[slot] = (uint32_t)place;
}

/* --- the host --- */

/* Another kernel has a little more or less memory. */
static bool same_size(const struct slice_machine *m, const struct inventory_machine *host)
{
    uint64_t more = m->memory_bytes > host->memory_bytes ? m->memory_bytes : host->memory_bytes;
    uint64_t less = m->memory_bytes + host->memory_bytes - more;

    return m->cores == host->cores && more - less <= more / 64;
}

/* In a slice of a node that kept nothing beside the log: is this machine the host, under whatever
 * hostname it had? */
static bool looks_like_host(const struct inventory_match *x, const struct slice_machine *m)
{
    const struct inventory_machine *host = &x->inventory->machines[x->host];
    bool alone = x->inventory->machine_count == 1 && slice_totals(x->s)->machines == 1;

    return !x->known->there && (strcmp(m->name, x->host_name) == 0 ||
                                (strcmp(m->region, host->region) == 0 &&
                                 (alone || strcmp(m->name, host->name) == 0 ||
                                  strcmp(m->name, x->inventory->node) == 0 || same_size(m, host))));
}

/* That node cordoned its host when an older slice had one of the same hostname. Nothing is lost
 * with that name, and it is a host of its own. */
static bool cordoned_for_its_name(const struct inventory_match *x, const struct slice_machine *m)
{
    return !x->known->there && m->cordoned && strcmp(m->name, x->host_name) != 0;
}

/* The name that the host is known by, if the slice has it. */
static void find_host(struct inventory_match *x)
{
    const struct inventory_machine *host = &x->inventory->machines[x->host];
    const char *node = x->inventory->node[0] != '\0' ? x->inventory->node : host->name;
    uint32_t tag = slice_totals(x->s)->tag;

    (void)fly_copy_string(x->hostname, NAME_SIZE, host->name);
    if (x->known->root_tag == 0 || x->known->root_tag == tag) {
        (void)fly_copy_string(x->host_name, NAME_SIZE, host->name);
    } else {
        (void)snprintf(x->host_name, NAME_SIZE, "%.56s-%06x", node, tag);
    }
    for (size_t i = 0; i < x->known->count; i++) {
        const struct inventory_known_machine *m = &x->known->machines[i];
        uint32_t slot = is_host_line(m) ? slice_machine_find(x->s, m->name) : SLICE_NONE;
        if (slot != SLICE_NONE && x->kind[slot] == IS) {
            x->listed = x->place[slot];
            x->host = SIZE_MAX;
            return;
        }
        if (slot != SLICE_NONE) {
            (void)fly_copy_string(x->hostname, NAME_SIZE, m->address);
            take(x, x->host, slot);
            return;
        }
    }
    uint32_t slot = x->known->there ? slice_machine_find(x->s, x->host_name) : SLICE_NONE;
    if (slot != SLICE_NONE && x->kind[slot] == GONE) {
        take(x, x->host, slot);
    }
}

/* --- machines that have another name in the inventory --- */

/* Texts that tell a place of the inventory, and names that something is known of. */
struct names {
    struct inventory_set places; /* "REGION address", and the name made of them */
    struct inventory_set known;
};

static void place_text(const char *region, const char *address, char out[static PLACE_SIZE])
{
    (void)snprintf(out, PLACE_SIZE, "%s %s", region, address);
}

static bool names_make(const struct inventory_match *x, struct names *out)
{
    char text[PLACE_SIZE];
    bool good = true;

    for (size_t i = 0; good && i < x->inventory->machine_count; i++) {
        const struct inventory_machine *m = &x->inventory->machines[i];
        uint32_t place = (uint32_t)i;
        if (!has_address(m)) {
            continue;
        }
        place_text(m->region, m->address, text);
        good = inventory_set_put(&out->places, text, &place) != INVENTORY_SET_NO_MEMORY;
        inventory_name_address(m->region, m->address, text);
        place = (uint32_t)i;
        good = good && inventory_set_put(&out->places, text, &place) != INVENTORY_SET_NO_MEMORY;
    }
    for (size_t i = 0; good && i < x->known->count; i++) {
        uint32_t number = (uint32_t)i;
        good = inventory_set_put(&out->known, x->known->machines[i].name, &number) !=
               INVENTORY_SET_NO_MEMORY;
    }
    return good;
}

static enum row_relation relation_to(const struct inventory_match *x, size_t place,
                                     const struct inventory_known_machine *k)
{
    return row_identify_within(assign_identity(&x->inventory->machines[place]),
                               (struct ledger_machine){k->name, k->region, k->address});
}

/* The row that is this machine by its address. False: there is none. */
static bool find_by_address(const struct inventory_match *x, const struct names *names,
                            const struct inventory_known_machine *k, uint32_t *place)
{
    char text[PLACE_SIZE];

    place_text(k->region, k->address, text);
    return inventory_set_find(&names->places, text, place) &&
           relation_to(x, *place, k) >= ROW_RENAMED;
}

/* The place of the inventory that a machine with a name of its own is; SIZE_MAX: none. */
static size_t place_of(const struct inventory_match *x, const struct names *names,
                       const struct slice_machine *m)
{
    const struct inventory_known_machine *kept = NULL;
    uint32_t number = 0;

    if (inventory_set_find(&names->known, m->name, &number)) {
        kept = &x->known->machines[number];
    }
    if (kept != NULL && is_host_line(kept)) {
        return x->host;
    }
    if (kept != NULL && find_by_address(x, names, kept, &number)) {
        return number;
    }
    if (inventory_set_find(&names->places, m->name, &number)) {
        return number;
    }
    return x->host != SIZE_MAX && looks_like_host(x, m) ? x->host : SIZE_MAX;
}

/* One more slot for a place that may have one. What has no VMs is left to be removed. */
static void settle(struct inventory_match *x, size_t place, uint32_t slot)
{
    const struct slice_machine *m = slice_machine_at(x->s, slot);
    struct part *part = &x->parts[place];
    bool host = place == x->host;
    bool had = part->slot != 0;
    bool renamed = host && cordoned_for_its_name(x, m);

    if (machine_is_unused(m) && (had || !host || renamed)) {
        x->replaced[slot] = true;
        x->place[slot] = (uint32_t)place;
        return;
    }
    if (!renamed &&
        (!had || (machine_is_unused(slice_machine_at(x->s, part->slot - 1)) && !m->cordoned))) {
        if (had) {
            x->kind[part->slot - 1] = GONE;
            x->replaced[part->slot - 1] = true;
        }
        take(x, place, slot);
        if (host && !x->known->there) {
            (void)fly_copy_string(x->hostname, NAME_SIZE, m->name);
        }
        return;
    }
    x->kind[slot] = DOUBLED;
    x->place[slot] = (uint32_t)place;
    part->cores += m->cores_used;
    part->memory_bytes += m->memory_used_bytes;
}

/* Whether the machine and that of another row are both busy, and have exchanged their addresses.
 * Their names then decide, as after two new DHCP leases. */
static bool is_swap(const struct inventory_match *x, const struct names *names, uint32_t slot,
                    uint32_t other_place)
{
    const struct slice_machine *other = slice_machine_at(x->s, x->parts[other_place].slot - 1);

    return !machine_is_unused(other) && place_of(x, names, other) == x->place[slot];
}

/* A busy machine whose name now stands beside another address is still the row with its own
 * address, if there is one. That row would otherwise offer the same cores again. */
static bool release_reused_names(struct inventory_match *x)
{
    struct names names = {.places = {0}};
    bool good = true;

    for (size_t i = 0; good && i < x->known->count; i++) {
        const struct inventory_known_machine *k = &x->known->machines[i];
        const uint32_t slot = is_host_line(k) ? SLICE_NONE : slice_machine_find(x->s, k->name);
        uint32_t place = 0;
        if (slot == SLICE_NONE || x->kind[slot] != IS ||
            machine_is_unused(slice_machine_at(x->s, slot)) ||
            relation_to(x, x->place[slot], k) == ROW_SAME) {
            continue;
        }
        good = names.known.used > 0 || names_make(x, &names);
        if (good && find_by_address(x, &names, k, &place) && !is_swap(x, &names, slot, place)) {
            x->parts[x->place[slot]].slot = 0;
            x->kind[slot] = GONE;
        }
    }
    inventory_set_fini(&names.places);
    inventory_set_fini(&names.known);
    return good;
}

static bool match_others(struct inventory_match *x)
{
    struct names names = {.places = {0}};
    bool made = false;
    bool good = true;

    for (uint32_t slot = 0; good && slot < slice_machine_slots(x->s); slot++) {
        const struct slice_machine *m = slice_machine_at(x->s, slot);
        if (m->name[0] == '\0' || x->kind[slot] != GONE) {
            continue;
        }
        if (!made) {
            good = names_make(x, &names);
            made = true;
        }
        size_t place = good ? place_of(x, &names, m) : SIZE_MAX;
        if (place != SIZE_MAX) {
            settle(x, place, slot);
        }
    }
    inventory_set_fini(&names.places);
    inventory_set_fini(&names.known);
    return good;
}

struct inventory_match *inventory_match_create(const struct inventory *inventory,
                                               const struct slice_state *s,
                                               const struct inventory_known *known)
{
    struct inventory_match *x = calloc(1, sizeof *x);

    if (x == NULL) {
        return NULL;
    }
    *x = (struct inventory_match){.inventory = inventory, .s = s, .known = known};
    x->host = inventory->host - 1; /* SIZE_MAX without one */
    x->listed = SIZE_MAX;
    x->parts = calloc(inventory->machine_count + 1, sizeof *x->parts);
    for (size_t i = 0; x->parts != NULL && i < inventory->machine_count; i++) {
        uint32_t slot =
            i != x->host ? slice_machine_find(s, inventory->machines[i].name) : SLICE_NONE;
        if (slot != SLICE_NONE) {
            take(x, i, slot);
        }
    }
    if (x->parts != NULL && x->host != SIZE_MAX) {
        find_host(x);
    }
    if (x->parts == NULL || !release_reused_names(x) || !match_others(x)) {
        inventory_match_destroy(x);
        return NULL;
    }
    return x;
}

void inventory_match_destroy(struct inventory_match *match)
{
    if (match != NULL) {
        free(match->parts);
        free(match);
    }
}

/* --- what came of it --- */

uint32_t inventory_match_slot(const struct inventory_match *match, size_t place)
{
    return match->parts[place].slot - 1; /* SLICE_NONE without one */
}

static const char *new_host_name(const struct inventory_match *x)
{
    const struct inventory *inventory = x->inventory;

    for (size_t i = 0; i < inventory->machine_count; i++) {
        if (i != x->host && strcmp(inventory->machines[i].name, inventory->node) == 0) {
            return x->host_name;
        }
    }
    return inventory->node_name_is_free ? inventory->node : x->host_name;
}

void inventory_match_wanted(const struct inventory_match *match, size_t place,
                            struct inventory_machine *out)
{
    const struct part *part = &match->parts[place];
    const struct slice_machine *there = slice_machine_at(match->s, part->slot - 1);
    uint32_t cores = there->cores_used > 1 ? there->cores_used : 1;
    uint64_t memory_bytes = there->memory_used_bytes > SLICE_VM_MEMORY_MIN
                                ? there->memory_used_bytes
                                : SLICE_VM_MEMORY_MIN;

    *out = match->inventory->machines[place];
    if (part->slot != 0) {
        (void)fly_copy_string(out->name, sizeof out->name, there->name);
    } else if (place == match->host) {
        (void)fly_copy_string(out->name, sizeof out->name, new_host_name(match));
    }
    if (out->unsized) {
        out->cores = there->cores;
        out->memory_bytes = there->memory_bytes;
    } else if (part->cores > 0) {
        /* a machine has a core at least: with none left nothing may be placed on it */
        out->cordoned |= there->cores_used == 0 &&
                         (out->cores <= part->cores || out->memory_bytes <= part->memory_bytes);
        out->cores = out->cores > part->cores + cores ? out->cores - part->cores : cores;
        out->memory_bytes = out->memory_bytes > part->memory_bytes + memory_bytes
                                ? out->memory_bytes - part->memory_bytes
                                : memory_bytes;
    }
}

uint32_t inventory_match_doubled(const struct inventory_match *match, uint32_t slot)
{
    return match->kind[slot] == DOUBLED ? match->place[slot] : SLICE_NONE;
}

bool inventory_match_gone(const struct inventory_match *match, uint32_t slot)
{
    return match->kind[slot] == GONE && slice_machine_at(match->s, slot)->name[0] != '\0';
}

uint32_t inventory_match_successor(const struct inventory_match *match, uint32_t slot)
{
    return match->replaced[slot] ? match->place[slot] : SLICE_NONE;
}

const struct inventory_machine *inventory_match_listed(const struct inventory_match *match)
{
    return match->listed != SIZE_MAX ? &match->inventory->machines[match->listed] : NULL;
}

const char *inventory_match_hostname(const struct inventory_match *match)
{
    return match->hostname;
}

static bool keep(const struct inventory_match *x, size_t place, const char *name,
                 struct inventory_known *out)
{
    const struct inventory_machine *m = &x->inventory->machines[place];

    if (place == x->host || place == x->listed) {
        return inventory_known_add(out, name, "", x->hostname);
    }
    return !has_address(m) || inventory_known_add(out, name, m->region, m->address);
}

bool inventory_match_keep(const struct inventory_match *match, const struct inventory_known *known,
                          struct inventory_known *out)
{
    struct inventory_machine m;
    bool good = true;

    for (size_t i = 0; good && i < match->inventory->machine_count; i++) {
        inventory_match_wanted(match, i, &m);
        const uint32_t namesake = slice_machine_find(match->s, m.name);
        if (namesake == inventory_match_slot(match, i) || match->kind[namesake] == GONE) {
            good = keep(match, i, m.name, out);
        }
    }
    for (uint32_t slot = 0; good && slot < slice_machine_slots(match->s); slot++) {
        if (match->kind[slot] == DOUBLED) {
            good = keep(match, match->place[slot], slice_machine_at(match->s, slot)->name, out);
        }
    }
    for (size_t i = 0; good && i < known->count; i++) { /* of rows that are gone, with VMs */
        const struct inventory_known_machine *k = &known->machines[i];
        uint32_t slot = slice_machine_find(match->s, k->name);
        if (slot != SLICE_NONE && inventory_match_gone(match, slot)) {
            good = inventory_known_add(out, k->name, k->region, k->address);
        }
    }
    return good;
}
