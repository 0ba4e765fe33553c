/*
 * details - the labels, addresses, devices and cares of a catalog's machines.
 *
 * A large inventory has few different sets of labels. The catalog therefore stores each set once,
 * and a machine has only its number.
 */
#include <string.h>

#include "node/cluster/core/catalog/catalog_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/fnv.h"
#include "proto/model/machine.h"
#include "proto/model/machine_filter.h"
#include "proto/model/machine_labels.h"
#include "proto/model/preference.h"

/* FNV-1a over name and seed. Names and labels come from inventories, not from users. */
uint32_t catalog_hash_name(const struct catalog *c, const char *name)
{
    const uint64_t h = fly_fnv64_text(FLY_FNV64_BASIS ^ c->config.hash_seed, name);

    return (uint32_t)(h ^ h >> 32);
}

static uint32_t take_set(struct catalog *c, const char *labels)
{
    const uint32_t hash = catalog_hash_name(c, labels);
    struct index_cursor at = index_search(&c->by_labels, hash);
    uint32_t set = 0;

    while ((set = index_next(&c->by_labels, &at)) != UINT32_MAX) {
        if (strcmp(c->label_sets[set].text, labels) == 0) {
            c->label_sets[set].machines++;
            return set;
        }
    }
    set = c->label_set_free != 0 ? c->label_set_free : ++c->label_set_last;
    c->label_set_free = c->label_sets[set].next_free;
    c->label_sets[set] = (struct label_set){.machines = 1};
    (void)fly_copy_string(c->label_sets[set].text, FLY_MACHINE_LABELS_SIZE, labels);
    index_add(&c->by_labels, hash, set);
    return set;
}

static void release_set(struct catalog *c, uint32_t set)
{
    if (set != 0 && --c->label_sets[set].machines == 0) {
        index_drop(&c->by_labels, catalog_hash_name(c, c->label_sets[set].text), set);
        c->label_sets[set].next_free = c->label_set_free;
        c->label_set_free = set;
    }
}

void catalog_describe(struct catalog *c, struct machine *m, const char *labels, const char *address)
{
    const uint32_t place = (uint32_t)(m - c->machines);
    char *stored = c->addresses[place];
    char text[FLY_MACHINE_LABELS_SIZE];

    (void)fly_copy_string(text, sizeof text, labels != NULL ? labels : "");
    release_set(c, m->label_set);
    m->label_set = text[0] != '\0' ? take_set(c, text) : 0;
    address = address != NULL ? address : "";
    if (strcmp(stored, address) == 0) { /* a page that nobody writes takes no memory */
        return;
    }
    if (stored[0] != '\0') {
        index_drop(&c->by_address, catalog_hash_name(c, stored), place);
    }
    (void)fly_copy_string(stored, FLY_MACHINE_ADDRESS_SIZE, address);
    if (stored[0] != '\0') {
        index_add(&c->by_address, catalog_hash_name(c, stored), place);
    }
}

void catalog_equip(struct catalog *c, struct machine *m, const struct devices *devices)
{
    m->has_devices = devices_given(devices);
    if (m->has_devices) {
        c->devices[m - c->machines] = *devices;
    }
}

const struct devices *catalog_devices(const struct catalog *c, const struct machine *m)
{
    static const struct devices none;

    return m->has_devices ? &c->devices[m - c->machines] : &none;
}

const struct machine_care *catalog_care(const struct catalog *c, const struct machine *m)
{
    static const struct machine_care none;

    return m->has_care ? &c->cares[catalog_care_link(c, m)].care : &none;
}

void catalog_machine_read(const struct catalog *c, const struct machine *m,
                          struct catalog_machine *out)
{
    *out = (struct catalog_machine){.cores = m->cores,
                                    .cores_free = m->cores_free,
                                    .extra_millicores_free = m->extra_millicores_free,
                                    .memory_bytes = m->memory_bytes,
                                    .memory_free_bytes = m->memory_free_bytes,
                                    .lease_s = m->lease_s,
                                    .booked_s = m->booked_s,
                                    .cordoned = m->cordoned,
                                    .withheld = m->withheld,
                                    .labels = c->label_sets[m->label_set].text,
                                    .address = c->addresses[m - c->machines],
                                    .care = catalog_care(c, m),
                                    .seq = m->seq,
                                    .devices = *catalog_devices(c, m)};
    memcpy(out->name, m->name, sizeof out->name);
    memcpy(out->region, c->regions[c->shards[m->shard].region].code, sizeof out->region);
}

/* Every VM reserves some memory, so a machine with all of it free is empty. */
uint8_t catalog_machine_limit(const struct catalog *c, const struct machine *m, const char *filter)
{
    return machine_filter_limit(filter,
                                &(struct filtered_machine){c->label_sets[m->label_set].text,
                                                           m->memory_free_bytes == m->memory_bytes,
                                                           catalog_devices(c, m), m->name});
}

uint64_t catalog_machine_rank(const struct catalog *c, const struct machine *m, unsigned order)
{
    return preference_rank(order, catalog_devices(c, m), MILLICORES_FREE(m));
}

bool catalog_machine_matches(const struct catalog *c, const struct machine *m, const char *where)
{
    return where_matches(where, c->label_sets[m->label_set].text, m->name);
}

void catalog_visit_labels(const struct catalog *c,
                          void (*visit)(void *user, const char *labels, uint32_t machines),
                          void *user)
{
    for (uint32_t set = 1; set <= c->label_set_last; set++) {
        if (c->label_sets[set].machines > 0) {
            visit(user, c->label_sets[set].text, c->label_sets[set].machines);
        }
    }
}

bool catalog_has_label_key(const struct catalog *c, const char *key)
{
    for (uint32_t set = 1; set <= c->label_set_last; set++) {
        if (c->label_sets[set].machines > 0 && where_matches_labels(key, c->label_sets[set].text)) {
            return true;
        }
    }
    return false;
}
