/* inventory_parts - the containers of inventory, apart from the code that reads files. */
#include "node/inventory/inventory_parts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/inventory/inventory.h"
#include "node/inventory/inventory_known.h"
#include "proto/base/fnv.h"

struct inventory_set_slot {
    char *text;
    uint32_t number;
};

void inventory_fini(struct inventory *inventory)
{
    free(inventory->regions);
    free(inventory->machines);
    free(inventory->spare);
    for (size_t i = 0; i < inventory->warning_count; i++) {
        free(inventory->warnings[i]);
    }
    for (size_t i = 0; i < INVENTORY_BAD_LINES_MAX; i++) {
        free(inventory->bad_rows[i]);
    }
    *inventory = (struct inventory){0};
}

void inventory_known_fini(struct inventory_known *known)
{
    free(known->machines);
    *known = (struct inventory_known){0};
}

bool inventory_known_add(struct inventory_known *known, const char *name, const char *region,
                         const char *address)
{
    struct inventory_known_machine m = {.name = ""};

    if (!inventory_reserve((void **)&known->machines, &known->room, known->count, sizeof m)) {
        return false;
    }
    (void)fly_copy_string(m.name, sizeof m.name, name);
    (void)fly_copy_string(m.region, sizeof m.region, region);
    (void)fly_copy_string(m.address, sizeof m.address, address);
    known->machines[known->count++] = m;
    return true;
}

bool inventory_reserve(void **items, size_t *room, size_t count, size_t item_size)
{
    if (count < *room) {
        return true;
    }
    size_t more = *room == 0 ? 64 : *room * 2;
    void *grown = realloc(*items, more * item_size);
    if (grown == NULL) {
        return false;
    }
    *items = grown;
    *room = more;
    return true;
}

/* The slot that holds text, or the empty one where it belongs. */
static struct inventory_set_slot *set_find(const struct inventory_set *set, const char *text)
{
    size_t at = fly_fnv32_text(FLY_FNV32_BASIS, text) & (set->slot_count - 1);

    while (set->slots[at].text != NULL && strcmp(set->slots[at].text, text) != 0) {
        at = (at + 1) & (set->slot_count - 1);
    }
    return &set->slots[at];
}

static bool set_grow(struct inventory_set *set)
{
    struct inventory_set bigger = {.slot_count = set->slot_count == 0 ? 256 : set->slot_count * 2,
                                   .used = set->used};

    bigger.slots = calloc(bigger.slot_count, sizeof *bigger.slots);
    if (bigger.slots == NULL) {
        return false;
    }
    for (size_t i = 0; i < set->slot_count; i++) {
        if (set->slots[i].text != NULL) {
            *set_find(&bigger, set->slots[i].text) = set->slots[i];
        }
    }
    free(set->slots);
    *set = bigger;
    return true;
}

enum inventory_set_answer inventory_set_put(struct inventory_set *set, const char *text,
                                            uint32_t *number)
{
    if (set->used * 2 >= set->slot_count && !set_grow(set)) {
        return INVENTORY_SET_NO_MEMORY;
    }
    struct inventory_set_slot *slot = set_find(set, text);
    if (slot->text != NULL) {
        *number = slot->number;
        return INVENTORY_SET_THERE;
    }
    slot->text = strdup(text);
    if (slot->text == NULL) {
        return INVENTORY_SET_NO_MEMORY;
    }
    slot->number = *number;
    set->used++;
    return INVENTORY_SET_NEW;
}

bool inventory_set_find(const struct inventory_set *set, const char *text, uint32_t *number)
{
    const struct inventory_set_slot *slot = set->slot_count > 0 ? set_find(set, text) : NULL;

    if (slot == NULL || slot->text == NULL) {
        return false;
    }
    *number = slot->number;
    return true;
}

void inventory_set_fini(struct inventory_set *set)
{
    for (size_t i = 0; i < set->slot_count; i++) {
        free(set->slots[i].text);
    }
    free(set->slots);
    *set = (struct inventory_set){0};
}

/* "den-consul-node-01-dc-1-internal-8500"; past 63 characters the end becomes a hash of the whole.
 */
void inventory_name_address(const char *region, const char *address, char out[static 64])
{
    char whole[sizeof((struct inventory_machine *)0)->region +
               sizeof((struct inventory_machine *)0)->address];

    (void)snprintf(whole, sizeof whole, "%s-%s", region, address);
    uint32_t hash = fly_fnv32_text(FLY_FNV32_BASIS, whole);
    for (char *c = whole; *c != '\0'; c++) {
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
        *c = (*c >= 'a' && *c <= 'z') || (*c >= '0' && *c <= '9') ? *c : '-';
    }
    if (!fly_copy_string(out, 64, whole)) {
        (void)snprintf(out, 64, "%.54s-%08x", whole, hash);
    }
}
