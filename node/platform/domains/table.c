/*
 * The file: "flydoms1", a packed fly.v1.StoreDomainsRequest, and the BLAKE2b-256 of both.
 *
 * Before 0.20.0, the file had a multiple of METHOD_OFFSET added to a record's method.
 */
#include "node/platform/domains/table.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/server/pool.h"
#include "node/statedir/record_file.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"

enum { METHOD_OFFSET = 64 };

static const struct record_format format = {
    .name = "domains", .magic = "flydoms1", .event = "domains.not_read"};

uint64_t domain_hash(const char *const *texts, size_t text_count, const uint64_t *numbers,
                     size_t number_count)
{
    crypto_generichash_state state;
    uint8_t bytes[crypto_generichash_BYTES_MIN];

    (void)crypto_generichash_init(&state, NULL, 0, sizeof bytes);
    for (size_t i = 0; i < text_count; i++) {
        (void)crypto_generichash_update(&state, (const uint8_t *)texts[i], strlen(texts[i]) + 1);
    }
    for (size_t i = 0; i < number_count; i++) {
        fly_store_u64(bytes, numbers[i]);
        (void)crypto_generichash_update(&state, bytes, sizeof numbers[i]);
    }
    (void)crypto_generichash_final(&state, bytes, sizeof bytes);
    return fly_load_u64(bytes) | 1;
}

/* Not of the contents, because edges get records without `dns_env`. */
static uint64_t version_hash(const Fly__V1__DomainRecord *r)
{
    const char *const key[] = {r->name, r->owner, r->app};
    const uint64_t version[] = {r->app_generation,       r->revision, r->change_id,
                                (uint64_t)r->removed_ms, r->step,     r->step_id};

    return domain_hash(key, FLY_ARRAY_COUNT(key), version, FLY_ARRAY_COUNT(version));
}

static struct domain_entry *insert(struct domain_set *set, const Fly__V1__DomainRecord *r)
{
    const size_t at = domain_seek(set, r->name, r->owner, r->app);

    set->entries = reallocarray(set->entries, set->count + 1, sizeof set->entries[0]);
    FLY_CHECK(set->entries != NULL);
    memmove(set->entries + at + 1, set->entries + at, (set->count - at) * sizeof set->entries[0]);
    set->count++;
    set->entries[at] = (struct domain_entry){.record = NULL};
    return &set->entries[at];
}

bool domain_table_merge(struct domain_table *t, const Fly__V1__DomainRecord *record)
{
    struct domain_entry *entry = domain_find(&t->set, record->name, record->owner, record->app);

    /* Two sides of a partition may each have filled the table. */
    if (!domain_record_valid(record) || (entry == NULL && t->set.count >= 2 * DOMAIN_RECORDS_MAX)) {
        t->rejected++; /* every sync offers it again, so the log gets the 1st, 2nd, 4th … time */
        if ((t->rejected & (t->rejected - 1)) == 0) {
            fly_log_warn("domains.rejected", F_U64("count", t->rejected));
        }
        return false;
    }
    if (entry != NULL && domain_record_compare(record, entry->record) <= 0) {
        return true;
    }
    Fly__V1__DomainRecord *copy = message_copy(&record->base);
    entry = entry != NULL ? entry : insert(&t->set, copy);
    message_free(entry->record);
    entry->record = copy;
    t->digest ^= entry->hash;
    entry->hash = version_hash(copy);
    t->digest ^= entry->hash;
    t->version++;
    return true;
}

void domain_table_drop_tombstones(struct domain_table *t)
{
    const struct timeline timeline = clock_watch_timeline();
    size_t kept = 0;

    for (size_t i = 0; i < t->set.count; i++) {
        const struct domain_entry entry = t->set.entries[i];
        if (domain_tombstone_expired(entry.record, &timeline)) {
            t->digest ^= entry.hash;
            t->version++;
            message_free(entry.record);
        } else {
            t->set.entries[kept++] = entry;
        }
    }
    t->set.count = kept;
}

static bool take_file(void *table, struct fly_bytes payload)
{
    struct domain_table *t = table;
    Fly__V1__StoreDomainsRequest *all =
        fly__v1__store_domains_request__unpack(NULL, payload.size, payload.data);
    bool valid = all != NULL;

    for (size_t i = 0; all != NULL && i < all->n_records; i++) {
        Fly__V1__DomainRecord *r = all->records[i];
        r->method = (Fly__V1__DomainMethod)((unsigned)r->method % METHOD_OFFSET);
        valid = domain_table_merge(t, r) && valid;
    }
    message_free(all);
    return valid;
}

void domain_table_open(struct domain_table *t, const struct folder *folder)
{
    *t = (struct domain_table){.file = NULL};
    if (folder != NULL) {
        if (record_file_read(folder, &format, take_file, t)) {
            t->version = 0;
        }
        t->file = late_file_create(folder, format.name);
    }
}

static void hand_over(struct domain_table *t)
{
    Fly__V1__StoreDomainsRequest all = FLY__V1__STORE_DOMAINS_REQUEST__INIT;

    if (t->file == NULL || t->handed == t->version) {
        return;
    }
    all.records = calloc(t->set.count + 1, sizeof(void *));
    FLY_CHECK(all.records != NULL);
    for (; all.n_records < t->set.count; all.n_records++) {
        all.records[all.n_records] = t->set.entries[all.n_records].record;
    }
    record_file_put_message(t->file, &format, &all.base, t->version);
    t->handed = t->version;
    free(all.records);
}

void domain_table_save(struct domain_table *t)
{
    if (domain_table_is_durable(t, t->handed)) {
        hand_over(t);
    }
}

bool domain_table_is_durable(const struct domain_table *t, uint64_t version)
{
    return t->file == NULL || version <= late_file_durable(t->file);
}

void domain_table_close(struct domain_table *t)
{
    hand_over(t);
    late_file_destroy(t->file);
    for (size_t i = 0; i < t->set.count; i++) {
        message_free(t->set.entries[i].record);
    }
    free(t->set.entries);
}
