#include "node/ledger/core/ledger.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/fnv.h"
#include "proto/base/id.h"
#include "proto/base/index.h"
#include "proto/base/list.h"
#include "proto/model/placement.h"

#define STAMP_MAX (INT64_MAX / 2)

enum { ITEMS_FIRST = 64 };

struct item {
    struct ledger_entry entry;
    struct fly_list link;
    uint64_t version;
    uint64_t source;
    bool was_put; /* since the last sweep */
    char texts[];
};

/* A sweep finds a slice's entries without touching those of the other slices. */
struct holder {
    struct item *item;
    uint16_t kind;
    bool has_author;
    uint32_t slice;
};

struct ledger {
    struct holder *items;
    size_t count;
    size_t room;
    struct fly_list changes; /* all items, by version */
    void *index_memory;
    struct index by_name;
    struct index by_address;
    uint64_t version;
    uint64_t kind_versions[LEDGER_KIND_LAST + 1];
};

struct ledger *ledger_create(void)
{
    const size_t size = index_size(LEDGER_ENTRIES_MAX);
    struct ledger *l = calloc(1, sizeof *l);
    char *memory = calloc(2, size); /* an index touches only the pages that it needs */

    FLY_CHECK(l != NULL && memory != NULL);
    l->index_memory = memory;
    index_init(&l->by_name, memory, LEDGER_ENTRIES_MAX);
    index_init(&l->by_address, memory + size, LEDGER_ENTRIES_MAX);
    fly_list_init(&l->changes);
    return l;
}

void ledger_destroy(struct ledger *l)
{
    for (size_t i = 0; i < l->count; i++) {
        free(l->items[i].item);
    }
    free(l->items);
    free(l->index_memory);
    free(l);
}

/* --- keys --- */

static struct ledger_machine without_nulls(struct ledger_machine m)
{
    return (struct ledger_machine){m.name != NULL ? m.name : "", m.region != NULL ? m.region : "",
                                   m.address != NULL ? m.address : ""};
}

static struct ledger_entry complete(struct ledger_entry e)
{
    e.machine = without_nulls(e.machine);
    e.labels = e.labels != NULL ? e.labels : "";
    e.note.author = e.note.author != NULL ? e.note.author : "";
    e.note.reason = e.note.reason != NULL ? e.note.reason : "";
    return e;
}

static uint32_t hash(uint32_t kind, const char *text)
{
    const uint32_t mixed = (fly_fnv32_text(FLY_FNV32_BASIS, text) + kind) * UINT32_C(0x9e3779b1);

    return mixed ^ mixed >> 16;
}

/* The facts about whole slices all have the same name. */
static uint32_t hash_key(const struct ledger_entry *e)
{
    return hash(e->machine.name[0] != '\0' ? e->kind : e->kind ^ e->slice << 8, e->machine.name);
}

static int compare_addresses(struct ledger_machine a, struct ledger_machine b)
{
    const int order = strcmp(a.address, b.address);

    return order != 0 ? order : strcmp(a.region, b.region);
}

static uint32_t place_of(const struct ledger *l, const struct ledger_entry *key)
{
    const bool is_cordon = key->kind == LEDGER_CORDON || key->kind == LEDGER_PEER_CORDON;
    struct index_cursor at = index_search(&l->by_name, hash_key(key));

    for (uint32_t place; (place = index_next(&l->by_name, &at)) != UINT32_MAX;) {
        const struct holder *h = &l->items[place];
        if (h->kind == key->kind && h->slice == key->slice &&
            strcmp(h->item->entry.machine.name, key->machine.name) == 0 &&
            (!is_cordon || compare_addresses(h->item->entry.machine, key->machine) == 0)) {
            return place;
        }
    }
    return UINT32_MAX;
}

/* --- changes --- */

/* This order decides between equal stamps, alike on every node. */
static int compare_values(const struct ledger_entry *a, const struct ledger_entry *b)
{
    const uint64_t pairs[][2] = {{!a->ended, !b->ended},
                                 {a->flags, b->flags},
                                 {a->cores, b->cores},
                                 {a->memory_bytes, b->memory_bytes},
                                 {a->number, b->number}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(pairs); i++) {
        if (pairs[i][0] != pairs[i][1]) {
            return pairs[i][0] < pairs[i][1] ? -1 : 1;
        }
    }
    int order = strcmp(a->labels, b->labels);
    order = order != 0 ? order : compare_addresses(a->machine, b->machine);
    order = order != 0 ? order : strcmp(a->note.author, b->note.author);
    return order != 0 ? order : strcmp(a->note.reason, b->note.reason);
}

static struct item *item_create(const struct ledger_entry *entry)
{
    struct ledger_entry e = *entry;
    const char **texts[] = {&e.machine.name, &e.machine.region, &e.machine.address,
                            &e.labels,       &e.note.author,    &e.note.reason};
    size_t size = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        size += strlen(*texts[i]) + 1;
    }
    struct item *item = calloc(1, sizeof *item + size);
    FLY_CHECK(item != NULL);
    char *to = item->texts;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        size = strlen(*texts[i]) + 1;
        *texts[i] = memcpy(to, *texts[i], size);
        to += size;
    }
    item->entry = e;
    return item;
}

/* The entry's texts may belong to the item that it replaces. */
static struct item *store(struct ledger *l, uint32_t place, const struct ledger_entry *entry)
{
    struct item *item = item_create(entry);
    const struct ledger_entry *e = &item->entry;

    if (place == UINT32_MAX) {
        if (l->count == l->room) {
            l->room = l->room == 0 ? ITEMS_FIRST : 2 * l->room;
            l->items = realloc(l->items, l->room * sizeof *l->items);
            FLY_CHECK(l->items != NULL);
        }
        place = (uint32_t)l->count++;
        index_add(&l->by_name, hash_key(e), place);
    } else {
        struct item *old = l->items[place].item;
        if (old->entry.machine.address[0] != '\0') {
            index_drop(&l->by_address, hash(e->kind, old->entry.machine.address), place);
        }
        fly_list_drop(&old->link);
        free(old);
    }
    if (e->machine.address[0] != '\0') {
        index_add(&l->by_address, hash(e->kind, e->machine.address), place);
    }
    l->items[place] = (struct holder){item, (uint16_t)e->kind, e->note.author[0] != '\0', e->slice};
    fly_list_append(&l->changes, &item->link);
    item->version = l->kind_versions[e->kind] = ++l->version;
    return item;
}

bool ledger_split_volume(const char *text, char owner[static FLY_SUBJECT_SIZE],
                         char name[static VOLUME_NAME_SIZE])
{
    const size_t size = strcspn(text, "/");

    if (size >= FLY_SUBJECT_SIZE || text[size] != '/' || !volume_name_ok(text + size + 1)) {
        return false;
    }
    memcpy(owner, text, size);
    owner[size] = '\0';
    memcpy(name, text + size + 1, strlen(text + size + 1) + 1);
    return fly_name_ok(owner);
}

static bool has_valid_name(const struct ledger_entry *e)
{
    char owner[FLY_SUBJECT_SIZE];
    char name[VOLUME_NAME_SIZE];

    if ((e->kind >= LEDGER_PEER && e->kind <= LEDGER_STAND_IN) || e->kind == LEDGER_LOSS_FENCED ||
        e->kind == LEDGER_VOLUMES_LISTED) {
        return e->machine.name[0] == '\0';
    }
    return e->kind == LEDGER_VOLUME ? ledger_split_volume(e->machine.name, owner, name)
                                    : fly_name_ok(e->machine.name);
}

static bool is_valid(const struct ledger_entry *e)
{
    return e->kind >= LEDGER_MACHINE && e->kind <= LEDGER_KIND_LAST && e->slice != 0 &&
           e->stamp >= 0 && e->stamp < STAMP_MAX && has_valid_name(e) &&
           strlen(e->machine.region) < FLY_REGION_SIZE &&
           strlen(e->machine.address) < FLY_MACHINE_ADDRESS_SIZE &&
           strlen(e->labels) < FLY_MACHINE_LABELS_SIZE &&
           strlen(e->note.author) < CORDON_AUTHOR_SIZE && cordon_reason_ok(e->note.reason);
}

bool ledger_merge(struct ledger *l, const struct ledger_entry *entry)
{
    const struct ledger_entry e = complete(*entry);
    const uint32_t place = place_of(l, &e);
    const struct ledger_entry *old = place != UINT32_MAX ? &l->items[place].item->entry : NULL;
    const bool prevails = old == NULL             ? l->count < LEDGER_ENTRIES_MAX
                          : e.stamp != old->stamp ? e.stamp > old->stamp
                                                  : compare_values(&e, old) > 0;
    if (!prevails || !is_valid(&e)) {
        return false;
    }
    (void)store(l, place, &e);
    return true;
}

void ledger_merge_from(struct ledger *l, const struct ledger_entry *entry, uint64_t source)
{
    if (ledger_merge(l, entry)) {
        FLY_CONTAINER(l->changes.prev, struct item, link)->source = source;
    }
}

void ledger_put(struct ledger *l, struct ledger_entry entry, int64_t wall_ms)
{
    entry = complete(entry);
    const uint32_t place = place_of(l, &entry);
    struct item *item = place != UINT32_MAX ? l->items[place].item : NULL;

    if (item == NULL && (entry.ended || l->count == LEDGER_ENTRIES_MAX)) {
        return;
    }
    if (item == NULL || compare_values(&entry, &item->entry) != 0) {
        entry.stamp =
            item != NULL && item->entry.stamp >= wall_ms ? item->entry.stamp + 1 : wall_ms;
        item = store(l, place, &entry);
    }
    item->was_put = true;
}

void ledger_sweep(struct ledger *l, enum ledger_kind kind, uint32_t slice, uint32_t spared,
                  int64_t wall_ms)
{
    for (size_t i = 0; i < l->count; i++) {
        if (l->items[i].kind != kind || l->items[i].slice != slice) {
            continue;
        }
        struct ledger_entry e = l->items[i].item->entry;
        if (!l->items[i].item->was_put && !e.ended && (e.flags & spared) == 0) {
            e.ended = true;
            ledger_put(l, e, wall_ms);
        }
        l->items[i].item->was_put = false;
    }
}

/* --- reading --- */

uint64_t ledger_version(const struct ledger *l)
{
    return l->version;
}

uint64_t ledger_kind_version(const struct ledger *l, enum ledger_kind kind)
{
    return l->kind_versions[kind];
}

uint64_t ledger_entry_version(const struct ledger_entry *entry)
{
    return ((const struct item *)entry)->version;
}

bool ledger_entry_is_from(const struct ledger_entry *entry, uint64_t source)
{
    return source != 0 && ((const struct item *)entry)->source == source;
}

static const struct ledger_entry *entry_at(const struct ledger *l, struct fly_list *link)
{
    return link != &l->changes ? &FLY_CONTAINER(link, struct item, link)->entry : NULL;
}

const struct ledger_entry *ledger_after(const struct ledger *l, uint64_t version)
{
    struct fly_list *link = l->changes.prev;

    if (version == 0) {
        return entry_at(l, l->changes.next);
    }
    while (link != &l->changes && FLY_CONTAINER(link, struct item, link)->version > version) {
        link = link->prev;
    }
    return entry_at(l, link->next);
}

const struct ledger_entry *ledger_next(const struct ledger *l, const struct ledger_entry *entry)
{
    return entry_at(l, ((const struct item *)entry)->link.next);
}

const struct ledger_entry *ledger_next_authored(const struct ledger *l, size_t *cursor)
{
    for (size_t i = *cursor; i < l->count; i++) {
        if (l->items[i].has_author) {
            *cursor = i + 1;
            return &l->items[i].item->entry;
        }
    }
    return NULL;
}

const struct ledger_entry *ledger_find(const struct ledger *l, enum ledger_kind kind,
                                       uint32_t slice, const char *name)
{
    const struct ledger_entry key = {.kind = kind, .slice = slice, .machine = {name, "", ""}};
    const uint32_t place = l->kind_versions[kind] != 0 ? place_of(l, &key) : UINT32_MAX;

    return place != UINT32_MAX && !l->items[place].item->entry.ended ? &l->items[place].item->entry
                                                                     : NULL;
}

uint32_t ledger_flags(const struct ledger *l, uint32_t slice, const char *name)
{
    const struct ledger_entry *e = ledger_find(l, LEDGER_MACHINE, slice, name);

    return e != NULL ? e->flags : 0;
}

struct ledger_machine ledger_locate(const struct ledger *l, uint32_t slice, const char *name)
{
    const struct ledger_entry *e = ledger_find(l, LEDGER_MACHINE, slice, name);

    return e != NULL ? e->machine : (struct ledger_machine){name, "", ""};
}

void ledger_search(const struct ledger *l, enum ledger_kind kind, struct ledger_machine machine,
                   ledger_visit *visit, void *user)
{
    const struct ledger_machine m = without_nulls(machine);

    if (l->kind_versions[kind] == 0) {
        return;
    }
    struct index_cursor at = index_search(&l->by_address, hash(kind, m.address));
    for (uint32_t place; (place = index_next(&l->by_address, &at)) != UINT32_MAX;) {
        const struct ledger_entry *e = &l->items[place].item->entry;
        if (e->kind == kind && compare_addresses(e->machine, m) == 0) {
            visit(user, e, true);
        }
    }
    at = index_search(&l->by_name, hash(kind, m.name));
    for (uint32_t place; (place = index_next(&l->by_name, &at)) != UINT32_MAX;) {
        const struct ledger_entry *e = &l->items[place].item->entry;
        if (e->kind == kind && strcmp(e->machine.name, m.name) == 0) {
            visit(user, e, false);
        }
    }
}
