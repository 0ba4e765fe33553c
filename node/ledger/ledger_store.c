#include "node/ledger/ledger_store.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/ledger/core/cordons.h"
#include "node/slice/core/base/limits.h"
#include "node/slice/publish.h"
#include "node/statedir/record_file.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"

enum {
    SAVE_EVERY_MS = 1000,
    ENTRIES_PER_PAUSE_MS = 100,
    OTHERS_PAUSE_MAX_MS = 30000, /* up to that, a millisecond for each entry */
    SPLIT_ENTRIES_MIN = 1000,
    ENTRIES_PER_RECENT_CHANGE = 64,
    NAMES_FILE_MAX = SLICE_MACHINES_MAX * 64,
    ENDED_KEPT_MS = 7 * 24 * 3600 * 1000,
};

static const char names_file[] = "cordons";
static const struct record_format format = {
    .name = "machine-ledger", .magic = "flyledg1", .event = "ledger.not_read"};
static const struct record_format recent_format = {
    .name = "machine-ledger-recent", .magic = "flyledr1", .event = "ledger.not_read"};

Fly__V1__LedgerEntry ledger_entry_write(const struct ledger_entry *e)
{
    Fly__V1__LedgerEntry pb = FLY__V1__LEDGER_ENTRY__INIT;

    pb.kind = e->kind;
    pb.slice = e->slice;
    pb.name = (char *)e->machine.name;
    pb.region = (char *)e->machine.region;
    pb.address = (char *)e->machine.address;
    pb.labels = (char *)e->labels;
    pb.author = (char *)e->note.author;
    pb.reason = (char *)e->note.reason;
    pb.ended = e->ended;
    pb.flags = e->flags;
    pb.cores = e->cores;
    pb.memory_bytes = e->memory_bytes;
    pb.number = e->number;
    pb.stamp = e->stamp;
    return pb;
}

struct ledger_entry ledger_entry_read(const Fly__V1__LedgerEntry *pb)
{
    return (struct ledger_entry){.kind = pb->kind,
                                 .slice = pb->slice,
                                 .machine = {pb->name, pb->region, pb->address},
                                 .labels = pb->labels,
                                 .note = {pb->author, pb->reason},
                                 .ended = pb->ended,
                                 .flags = pb->flags,
                                 .cores = pb->cores,
                                 .memory_bytes = pb->memory_bytes,
                                 .number = pb->number,
                                 .stamp = pb->stamp};
}

/* Grows with each change for whose copies a node may wait. */
static uint64_t awaited_version(const struct ledger *l)
{
    return cordons_version(l) + ledger_kind_version(l, LEDGER_VOLUME) +
           ledger_kind_version(l, LEDGER_VOLUMES_LISTED);
}

static bool is_cordoned(const struct ledger_store *s, const char *name)
{
    return cordons_cover(s->ledger, s->slice, ledger_locate(s->ledger, s->slice, name));
}

/* A leader ends such a fact again if an old copy brings it back. Nobody would end a cordon again.
 */
static bool has_expired(const struct ledger_entry *e, int64_t wall_ms)
{
    const bool is_closed = e->kind == LEDGER_VOLUME && (e->flags & LEDGER_VOLUME_CLOSED) != 0;

    return e->ended && (!ledger_kind_is_shared(e->kind) || e->kind == LEDGER_FENCE || is_closed) &&
           e->stamp < wall_ms - ENDED_KEPT_MS;
}

/* An ended entry must overrule the whole file's, so none of these expires. */
static void merge_recent(struct ledger_store *s, const Fly__V1__LedgerReply *recent)
{
    for (size_t i = 0; i < recent->n_entries; i++) {
        const struct ledger_entry e = ledger_entry_read(recent->entries[i]);
        (void)ledger_merge(s->ledger, &e);
    }
}

/* A ledger without its recent changes would open the machines that they have cordoned. It counts as
 * lost instead, and the slice's log then supplies the cordons. */
static void load_entries(struct ledger_store *s, const struct folder *folder, int64_t wall_ms)
{
    Fly__V1__LedgerReply *all =
        record_file_read_message(folder, &format, &fly__v1__ledger_reply__descriptor);

    if (all == NULL) {
        return;
    }
    Fly__V1__LedgerReply *recent =
        record_file_read_message(folder, &recent_format, &fly__v1__ledger_reply__descriptor);
    const bool has_recent = recent != NULL && recent->epoch == all->epoch;
    const bool is_lost = all->more && !has_recent;

    if (is_lost) {
        fly_log_error("ledger.not_read", F_STR("file", format.name),
                      F_STR("error", "the file of its recent changes is missing or damaged"));
    }
    for (size_t i = 0; i < all->n_entries && !is_lost; i++) {
        const struct ledger_entry e = ledger_entry_read(all->entries[i]);
        if (!has_expired(&e, wall_ms)) {
            (void)ledger_merge(s->ledger, &e);
        }
    }
    if (has_recent && recent->next > all->next) {
        merge_recent(s, recent);
    }
    s->has_split = has_recent && (all->more || recent->next > all->next);
    fly__v1__ledger_reply__free_unpacked(recent, NULL);
    fly__v1__ledger_reply__free_unpacked(all, NULL);
}

static void load_names(struct ledger_store *s, const struct folder *folder, int64_t wall_ms)
{
    char *text = malloc(NAMES_FILE_MAX + 1);
    ssize_t size = -1;
    struct fly_error error;

    FLY_CHECK(text != NULL);
    if (folder_read(folder, names_file, text, NAMES_FILE_MAX, &size, &error) != FLY_OK) {
        fly_log_warn("cordons.not_read", F_STR("error", error.text));
    }
    s->names_folder = size >= 0 ? folder : NULL;
    text[size > 0 ? size : 0] = '\0';
    for (char *line = text, *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        if (fly_name_ok(line) && !is_cordoned(s, line)) {
            cordons_inherit(s->ledger, s->slice, line, wall_ms);
        }
    }
    free(text);
}

void ledger_store_open(struct ledger_store *s, const struct folder *folder, uint32_t slice,
                       int64_t wall_ms)
{
    *s = (struct ledger_store){.ledger = ledger_create(), .slice = slice};
    if (folder == NULL) {
        return;
    }
    load_entries(s, folder, wall_ms);
    s->saved = s->examined = ledger_version(s->ledger);
    s->saved_cordons = awaited_version(s->ledger);
    s->file = late_file_create(folder, format.name);
    s->recent_file = late_file_create(folder, recent_format.name);
    randombytes_buf(&s->epoch, sizeof s->epoch);
    if (slice != 0) {
        load_names(s, folder, wall_ms);
    }
}

/* Writes the changes after the version `base` into the second file, or with 0 the whole file.
 * Returns the number of entries. */
static size_t write_entries(struct ledger_store *s, uint64_t base)
{
    const struct ledger *l = s->ledger;
    Fly__V1__LedgerReply all = FLY__V1__LEDGER_REPLY__INIT;
    size_t count = 1;

    for (const struct ledger_entry *e = ledger_after(l, base); e != NULL; e = ledger_next(l, e)) {
        count++;
    }
    Fly__V1__LedgerEntry *entries = calloc(count, sizeof *entries);
    all.entries = calloc(count, sizeof(Fly__V1__LedgerEntry *));
    FLY_CHECK(entries != NULL && all.entries != NULL);
    for (const struct ledger_entry *e = ledger_after(l, base); e != NULL; e = ledger_next(l, e)) {
        if (base != 0 || ledger_is_stored(e, s->slice)) {
            entries[all.n_entries] = ledger_entry_write(e);
            all.entries[all.n_entries] = &entries[all.n_entries];
            all.n_entries++;
        }
    }
    all.epoch = s->epoch;
    all.next = ledger_version(l);
    all.more = base == 0 && s->relies_on_recent;
    record_file_put_message(base != 0 ? s->recent_file : s->file,
                            base != 0 ? &recent_format : &format, &all.base, all.next);
    free(all.entries);
    free(entries);
    return all.n_entries;
}

/* Returns the number of entries. The second file is enough only once the whole file says that it
 * exists, or nobody would notice its loss. */
static size_t save(struct ledger_store *s)
{
    const struct ledger *l = s->ledger;
    const uint64_t base = late_file_durable(s->file);
    const bool splits = s->may_split && base != 0 && s->whole_count >= SPLIT_ENTRIES_MIN &&
                        ledger_version(l) - base <= s->whole_count / ENTRIES_PER_RECENT_CHANGE;
    size_t count = splits ? write_entries(s, base) : 0;

    s->has_split |= splits;
    if (!splits || !s->relies_on_recent) {
        s->relies_on_recent = s->may_split && late_file_durable(s->recent_file) != 0;
        count = s->whole_count = write_entries(s, 0);
    }
    s->has_urgent_news = false;
    s->saved = ledger_version(l);
    if (s->saved_cordons != awaited_version(l)) {
        s->saved_cordons = awaited_version(l);
        s->awaited = s->saved;
    }
    return count;
}

int64_t ledger_store_deadline(const struct ledger_store *s)
{
    if (s->file == NULL || s->saved == ledger_version(s->ledger)) {
        return INT64_MAX;
    }
    if (s->saved_cordons != awaited_version(s->ledger)) {
        return s->cordons_again_ms;
    }
    return s->has_urgent_news || s->examined != ledger_version(s->ledger) ? s->again_ms
                                                                          : s->others_again_ms;
}

/* After a power cut, an outdated entry of a peer that has become a host would let an admin remove
 * that peer without a check of its data. */
static bool is_urgent(const struct ledger_store *s, const struct ledger_entry *e)
{
    return e->slice == s->slice
               ? !(e->ended && e->kind == LEDGER_MACHINE)
               : e->kind == LEDGER_PEER && !publish_never_hosted(s->ledger, e->slice);
}

static void find_urgent_news(struct ledger_store *s)
{
    for (const struct ledger_entry *e = ledger_after(s->ledger, s->examined);
         e != NULL && !s->has_urgent_news; e = ledger_next(s->ledger, e)) {
        s->has_urgent_news = is_urgent(s, e);
    }
    s->examined = ledger_version(s->ledger);
}

void ledger_store_turn(struct ledger_store *s, int64_t now_ms)
{
    find_urgent_news(s);
    if (now_ms < ledger_store_deadline(s)) {
        return;
    }
    const int64_t count = (int64_t)save(s);
    s->again_ms = now_ms + SAVE_EVERY_MS;
    s->others_again_ms = now_ms + (count < SAVE_EVERY_MS         ? SAVE_EVERY_MS
                                   : count < OTHERS_PAUSE_MAX_MS ? count
                                                                 : OTHERS_PAUSE_MAX_MS);
    /* Many cordons arrive in many pages, and each must not cost a write of a large ledger. */
    const int64_t pause_ms = count / ENTRIES_PER_PAUSE_MS;
    s->cordons_again_ms = pause_ms < SAVE_EVERY_MS ? now_ms + pause_ms : s->again_ms;
}

bool ledger_store_has_cordons(const struct ledger_store *s)
{
    return s->file == NULL || (s->saved_cordons == awaited_version(s->ledger) &&
                               (late_file_durable(s->file) >= s->awaited ||
                                late_file_durable(s->recent_file) >= s->awaited));
}

void ledger_store_migrate(struct ledger_store *s)
{
    struct fly_error error;

    if (s->names_folder == NULL || !ledger_store_has_cordons(s)) {
        return;
    }
    if (folder_remove(s->names_folder, names_file, &error) != FLY_OK) {
        fly_log_warn("cordons.not_removed", F_STR("error", error.text));
    }
    s->names_folder = NULL;
}

void ledger_store_close(struct ledger_store *s)
{
    s->may_split = false; /* a stopped node has its ledger in one file */
    if (ledger_store_deadline(s) != INT64_MAX || s->has_split) {
        (void)save(s);
    }
    late_file_destroy(s->recent_file);
    late_file_destroy(s->file);
    ledger_destroy(s->ledger);
}
