/*
 * The file `apps`: "flyapps1", then for each record a flag byte, its size (32 bits, little-endian)
 * and the packed fly.v1.App, then the BLAKE2b-256 of everything before it.
 */
#include "node/platform/apps/records/app_table.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/decide/host.h"
#include "node/platform/apps/core/merge.h"
#include "node/server/pool.h"
#include "node/statedir/record_file.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/wire/validate.h"

static const struct record_format format = {
    .name = "apps", .magic = "flyapps1", .event = "apps.not_read"};

enum {
    ENTRY_HEADER_SIZE = 5,
    UNPACKED_MAX = 4 << 20,
    FLAG_REVIVES = 1,
    FLAG_SWEEPS = 2,
};

size_t table_seek(const struct app_table *t, const char *name, const char *owner)
{
    size_t low = 0;
    size_t high = t->count;

    while (low < high) {
        const size_t middle = (low + high) / 2;
        const Fly__V1__App *app = t->entries[middle]->app;
        const int order = strcmp(app->name, name);
        if (order < 0 || (order == 0 && strcmp(app->owner, owner) < 0)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct app_entry *table_find(const struct app_table *t, const char *name, const char *owner)
{
    const size_t at = table_seek(t, name, owner);
    struct app_entry *entry = at < t->count ? t->entries[at] : NULL;

    return entry != NULL && strcmp(entry->app->name, name) == 0 &&
                   strcmp(entry->app->owner, owner) == 0
               ? entry
               : NULL;
}

static uint64_t hash_of(const void *bytes, size_t size)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];

    (void)crypto_generichash(hash, sizeof hash, bytes, size, NULL, 0);
    return fly_load_u64(hash);
}

static struct app_entry *insert(struct app_table *t, const Fly__V1__App *app)
{
    const size_t at = table_seek(t, app->name, app->owner);
    struct app_entry *entry = calloc(1, sizeof *entry);

    t->entries = reallocarray(t->entries, t->count + 1, sizeof(void *));
    FLY_CHECK(entry != NULL && t->entries != NULL);
    memmove(t->entries + at + 1, t->entries + at, (t->count - at) * sizeof(void *));
    t->entries[at] = entry;
    t->count++;
    entry->bucket = (uint8_t)hash_of(app->name, strlen(app->name));
    return entry;
}

static bool obsoletes_releases(const Fly__V1__App *stored, const Fly__V1__App *app)
{
    static const Fly__V1__App none = FLY__V1__APP__INIT;
    const Fly__V1__App *versions[] = {stored != NULL ? stored : &none, app};
    uint32_t current[2];
    uint32_t discarded[2];

    for (size_t i = 0; i < 2; i++) {
        current[i] = versions[i]->current != NULL ? versions[i]->current->number : 0;
        discarded[i] = versions[i]->n_discarded > 0 ? versions[i]->discarded[0] : 0;
    }
    return versions[0]->destroyed_ms != app->destroyed_ms || current[0] != current[1] ||
           discarded[0] != discarded[1];
}

/* `app` may borrow from the entry's record. */
static void replace(struct app_table *t, struct app_entry *entry, const Fly__V1__App *app)
{
    uint8_t *packed = malloc(fly__v1__app__get_packed_size(app) + 1);

    FLY_CHECK(packed != NULL);
    const size_t size = fly__v1__app__pack(app, packed);
    const uint64_t digest = hash_of(packed, size);
    Fly__V1__App *copy = fly__v1__app__unpack(NULL, size, packed);
    FLY_CHECK(copy != NULL);
    entry->revives = entry->revives || app_host_revives(entry->app, copy, t->slice);
    entry->sweeps = entry->sweeps || obsoletes_releases(entry->app, copy);
    t->buckets[entry->bucket] ^= entry->digest ^ digest;
    t->digest ^= entry->digest ^ digest;
    message_free(entry->app);
    free(entry->packed);
    entry->app = copy;
    entry->packed = packed;
    entry->size = size;
    entry->digest = digest;
    entry->version = ++t->version;
    t->changes++;
}

static struct app_entry *merge(struct app_table *t, struct fly_bytes packed)
{
    struct fly_error error;

    if (packed.size > TABLE_RECORD_SIZE ||
        validate_message(&fly__v1__app__descriptor, packed, UNPACKED_MAX, NULL, &error) != FLY_OK) {
        return NULL;
    }
    Fly__V1__App *app = fly__v1__app__unpack(NULL, packed.size, packed.data);
    struct app_entry *entry = NULL;
    if (app != NULL && app_record_valid(app)) {
        entry = table_find(t, app->name, app->owner);
        if (entry == NULL && t->count < TABLE_RECORDS_MAX) {
            entry = insert(t, app);
            replace(t, entry, app);
        } else if (entry != NULL && t->slice == 0) {
            /* No peer would accept what this node's merge found, so it only copies. */
            if (app_record_compare(app, entry->app) >= 0 &&
                (packed.size != entry->size ||
                 memcmp(packed.data, entry->packed, packed.size) != 0)) {
                replace(t, entry, app);
            }
        } else if (entry != NULL && app_merge(t->scratch, entry->app, app)) {
            replace(t, entry, &t->scratch->app);
        }
    }
    message_free(app);
    return entry;
}

struct app_entry *table_merge(struct app_table *t, struct fly_bytes packed)
{
    struct app_entry *entry = merge(t, packed);

    /* Every sync offers such a record again, so the log gets the 1st, 2nd, 4th … rejection. */
    t->rejected += entry == NULL;
    if (entry == NULL && (t->rejected & (t->rejected - 1)) == 0) {
        fly_log_warn("apps.rejected", F_U64("count", t->rejected), F_U64("records", t->count));
    }
    return entry;
}

/* --- the file --- */

static bool take_file(void *table, struct fly_bytes payload)
{
    struct app_table *t = table;
    const uint8_t *bytes = payload.data;
    const size_t size = payload.size;

    for (size_t at = 0; at < size;) {
        if (size - at < ENTRY_HEADER_SIZE) {
            return false;
        }
        const uint8_t flags = bytes[at];
        const size_t record_size = fly_load_u32(bytes + at + 1);
        at += ENTRY_HEADER_SIZE;
        struct app_entry *entry = at + record_size <= size
                                      ? table_merge(t, (struct fly_bytes){bytes + at, record_size})
                                      : NULL;
        if (entry == NULL) {
            return false;
        }
        entry->revives = (flags & FLAG_REVIVES) != 0;
        entry->sweeps = (flags & FLAG_SWEEPS) != 0;
        entry->version = 0;
        at += record_size;
    }
    return true;
}

static void fill_file(const void *table, uint8_t *at)
{
    const struct app_table *t = table;

    for (size_t i = 0; i < t->count; i++) {
        const struct app_entry *entry = t->entries[i];
        at[0] = (entry->revives ? FLAG_REVIVES : 0) | (entry->sweeps ? FLAG_SWEEPS : 0);
        fly_store_u32(at + 1, (uint32_t)entry->size);
        at = mempcpy(at + ENTRY_HEADER_SIZE, entry->packed, entry->size);
    }
}

void table_open(struct app_table *t, const struct folder *folder, uint32_t slice)
{
    *t = (struct app_table){.slice = slice, .scratch = malloc(sizeof *t->scratch)};
    FLY_CHECK(t->scratch != NULL);
    if (folder != NULL) {
        if (record_file_read(folder, &format, take_file, t)) {
            t->handed = t->version;
        }
        t->file = late_file_create(folder, format.name);
    }
}

void table_touch(struct app_table *t)
{
    t->version++;
}

void table_save(struct app_table *t)
{
    size_t size = 0;

    if (t->file == NULL || t->handed == t->version) {
        return;
    }
    for (size_t i = 0; i < t->count; i++) {
        size += ENTRY_HEADER_SIZE + t->entries[i]->size;
    }
    record_file_put(t->file, &format, size, fill_file, t, t->version);
    t->handed = t->version;
}

bool table_is_durable(const struct app_table *t, const struct app_entry *entry)
{
    return t->file == NULL || entry->version <= late_file_durable(t->file);
}

void table_close(struct app_table *t)
{
    table_save(t);
    late_file_destroy(t->file);
    for (size_t i = 0; i < t->count; i++) {
        message_free(t->entries[i]->app);
        free(t->entries[i]->packed);
        free(t->entries[i]);
    }
    free(t->entries);
    free(t->scratch);
}

static const Fly__V1__App *record_at(const void *table, size_t index)
{
    return ((const struct app_table *)table)->entries[index]->app;
}

struct app_catalog table_catalog(const struct app_table *t)
{
    return (struct app_catalog){record_at, t, t->count};
}
