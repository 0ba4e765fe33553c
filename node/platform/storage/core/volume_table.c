#include "node/platform/storage/core/volume_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum {
    TEXT_SIZE = FLY_SUBJECT_SIZE + VOLUME_NAME_SIZE,
    UNFINISHED = LEDGER_VOLUME_PLANNED | LEDGER_VOLUME_LEAVING,
    ADOPTED_STAMP = 1, /* below that of any statement */
};

/* --- keys --- */

struct volume_key volume_key_of(const char *owner, const char *name)
{
    struct volume_key key = {.owner = ""};

    (void)fly_copy_string(key.owner, sizeof key.owner, owner);
    (void)fly_copy_string(key.name, sizeof key.name, name);
    return key;
}

bool volume_key_read(const struct ledger_entry *e, struct volume_key *out)
{
    return e->kind == LEDGER_VOLUME && !e->ended &&
           ledger_split_volume(e->machine.name, out->owner, out->name);
}

int volume_key_compare(const void *a, const void *b)
{
    const struct volume_key *x = a;
    const struct volume_key *y = b;
    const int order = strcmp(x->owner, y->owner);

    return order != 0 ? order : strcmp(x->name, y->name);
}

static const char *text_of(const struct volume_key *key, char out[static TEXT_SIZE])
{
    (void)snprintf(out, TEXT_SIZE, "%s/%s", key->owner, key->name);
    return out;
}

/* --- records --- */

static const struct ledger_entry *record_at(const struct volume_table *t, uint32_t slice,
                                            const struct volume_key *key)
{
    char text[TEXT_SIZE];

    return ledger_find(t->ledger, LEDGER_VOLUME, slice, text_of(key, text));
}

static void put_own(const struct volume_table *t, const struct volume_key *key, uint32_t flags)
{
    char text[TEXT_SIZE];
    const struct ledger_entry e = {.kind = LEDGER_VOLUME,
                                   .slice = t->slice,
                                   .machine.name = text_of(key, text),
                                   .labels = t->machine,
                                   .flags = flags,
                                   .number = (flags & UNFINISHED) != 0 ? (uint64_t)t->boot_ms : 0};

    ledger_put(t->ledger, e, t->wall_ms);
}

static void end_record(const struct volume_table *t, const struct ledger_entry *record)
{
    struct ledger_entry e = *record;

    e.ended = true;
    e.flags |= e.slice == t->slice ? LEDGER_VOLUME_CLOSED : 0;
    ledger_put(t->ledger, e, t->wall_ms);
}

/* Of a plan or a removal. One from before a reboot may seem to lie ahead. */
static int64_t time_of(const struct volume_table *t, const struct ledger_entry *record)
{
    return record->number <= (uint64_t)t->boot_ms ? (int64_t)record->number : 0;
}

/* --- lookups --- */

static enum volume_verdict judge(const struct volume_table *t, const struct ledger_entry *record)
{
    const enum volume_presence presence = t->presence(t->user, record->slice);

    if ((record->flags & LEDGER_VOLUME_MISSING) != 0) {
        return VOLUME_HAS_VANISHED;
    }
    if (presence == VOLUME_HOST_ANSWERS) {
        return (record->flags & UNFINISHED) != 0 ? VOLUME_IS_NEW : VOLUME_IS_UNLISTED;
    }
    return presence == VOLUME_HOST_REMOVED ? VOLUME_IS_LOST : VOLUME_IS_AWAY;
}

struct search {
    const struct volume_table *table;
    uint32_t verdicts; /* a bit for each one that counts */
    struct volume_place found;
};

static void see_record(void *user, const struct ledger_entry *e, bool by_address)
{
    struct search *s = user;
    const enum volume_verdict verdict = e->ended || by_address ? VOLUME_IS_NEW : judge(s->table, e);

    if (verdict != VOLUME_IS_NEW && (s->verdicts >> verdict & 1) != 0 &&
        (verdict != s->found.verdict ? verdict > s->found.verdict
                                     : e->stamp > s->found.record->stamp)) {
        s->found = (struct volume_place){verdict, e};
    }
}

static struct volume_place search(const struct volume_table *t, const struct volume_key *key,
                                  uint32_t verdicts)
{
    struct search s = {.table = t, .verdicts = verdicts};
    char text[TEXT_SIZE];

    ledger_search(t->ledger, LEDGER_VOLUME, (struct ledger_machine){.name = text_of(key, text)},
                  see_record, &s);
    return s.found;
}

static void end_all(const struct volume_table *t, const struct volume_key *key, uint32_t verdicts)
{
    for (const struct ledger_entry *e; (e = search(t, key, verdicts).record) != NULL;) {
        end_record(t, e);
    }
}

struct volume_place volume_table_find(const struct volume_table *t, const struct volume_key *key)
{
    return search(t, key, UINT32_MAX);
}

bool volume_table_covers(const struct ledger *l, uint32_t slice)
{
    return ledger_find(l, LEDGER_VOLUMES_LISTED, slice, "") != NULL;
}

void volume_table_forget(const struct volume_table *t, const struct volume_key *key)
{
    end_all(t, key, 1U << VOLUME_HAS_VANISHED | 1U << VOLUME_IS_LOST);
}

void volume_table_adopt(struct ledger *l, uint32_t slice, const struct volume_key *key)
{
    char text[TEXT_SIZE];
    const struct ledger_entry e = {.kind = LEDGER_VOLUME,
                                   .slice = slice,
                                   .machine.name = text_of(key, text),
                                   .stamp = ADOPTED_STAMP};

    if (!volume_table_covers(l, slice)) {
        (void)ledger_merge(l, &e);
    }
}

/* --- a host's own records --- */

bool volume_table_has_had(const struct volume_table *t, const struct volume_key *key)
{
    const struct ledger_entry *own = record_at(t, t->slice, key);

    return own != NULL && (own->flags & UNFINISHED) == 0;
}

void volume_table_note_vanished(const struct volume_table *t, const struct volume_key *key)
{
    const struct ledger_entry *own = record_at(t, t->slice, key);

    if (own == NULL || (own->flags & LEDGER_VOLUME_PLANNED) != 0) {
        put_own(t, key, LEDGER_VOLUME_MISSING);
    }
}

const struct ledger_entry *volume_table_plan(const struct volume_table *t,
                                             const struct volume_key *key)
{
    /* A missing volume stays missing unless it appears, and then the next listing finds it. */
    if (volume_table_has_had(t, key)) {
        return NULL;
    }
    put_own(t, key, LEDGER_VOLUME_PLANNED);
    return volume_table_find(t, key).verdict == VOLUME_IS_NEW ? record_at(t, t->slice, key) : NULL;
}

void volume_table_note_removal(const struct volume_table *t, const struct volume_key *key)
{
    if (record_at(t, t->slice, key) != NULL) {
        put_own(t, key, LEDGER_VOLUME_LEAVING);
    }
}

/* Whether the listing may have been made too early to show what became of a plan or a removal. */
static bool is_too_recent(const struct volume_table *t, const struct volume_listing *listing,
                          const struct ledger_entry *own)
{
    return (own->flags & UNFINISHED) != 0 && time_of(t, own) >= listing->begun_ms;
}

static bool is_plan_over(const struct volume_table *t, const struct volume_listing *listing,
                         const struct ledger_entry *own)
{
    return listing->begun_ms - time_of(t, own) >= VOLUME_PLAN_MS &&
           listing->begun_ms - listing->started_ms >= VOLUME_PLAN_MS;
}

static void state_listed(const struct volume_table *t, const struct volume_listing *listing,
                         const struct listed_volume *v)
{
    const struct ledger_entry *own = record_at(t, t->slice, &v->key);

    if (own != NULL && (own->flags & LEDGER_VOLUME_LEAVING) != 0 &&
        (v->busy || is_too_recent(t, listing, own))) {
        return;
    }
    if (v->created) {
        put_own(t, &v->key, 0);
    } else if (own == NULL || (own->flags & LEDGER_VOLUME_LEAVING) != 0) {
        put_own(t, &v->key, LEDGER_VOLUME_PLANNED);
    } else if (own->flags == 0) {
        put_own(t, &v->key, LEDGER_VOLUME_MISSING);
    }
    /* After a failover or a restore, the copies of other hosts are outdated. */
    if (v->created && t->home(t->user, &v->key) == t->slice) {
        end_all(t, &v->key,
                1U << VOLUME_HAS_VANISHED | 1U << VOLUME_IS_LOST | 1U << VOLUME_IS_AWAY);
    }
}

static bool has_moved(const struct volume_table *t, const struct volume_key *key)
{
    const uint32_t home = t->home(t->user, key);
    const struct ledger_entry *there = home != t->slice ? record_at(t, home, key) : NULL;

    return there != NULL && there->flags == 0;
}

static void state_unlisted(const struct volume_table *t, const struct volume_listing *listing,
                           const struct ledger_entry *own, const struct volume_key *key)
{
    if (is_too_recent(t, listing, own)) {
        return;
    }
    if ((own->flags & LEDGER_VOLUME_LEAVING) != 0) {
        end_record(t, own);
        volume_table_forget(t, key);
    } else if ((own->flags & LEDGER_VOLUME_PLANNED) != 0) {
        if (is_plan_over(t, listing, own)) {
            end_record(t, own);
        }
    } else if (has_moved(t, key)) {
        end_record(t, own);
    } else {
        put_own(t, key, LEDGER_VOLUME_MISSING);
    }
}

static bool is_listed(const struct volume_listing *listing, const struct volume_key *key)
{
    return listing->count > 0 && bsearch(key, listing->volumes, listing->count,
                                         sizeof listing->volumes[0], volume_key_compare) != NULL;
}

/* A change moves its entry to the end of the ledger, so the keys are collected first. */
static size_t collect_unlisted(const struct volume_table *t, const struct volume_listing *listing,
                               struct volume_key **keys)
{
    struct volume_key key;
    size_t count = 0;

    for (const struct ledger_entry *e = ledger_after(t->ledger, 0); e != NULL;
         e = ledger_next(t->ledger, e)) {
        if (e->slice == t->slice && volume_key_read(e, &key) && !is_listed(listing, &key)) {
            if ((count & (count - 1)) == 0) {
                *keys = realloc(*keys, (2 * count + 1) * sizeof key);
                FLY_CHECK(*keys != NULL);
            }
            (*keys)[count++] = key;
        }
    }
    return count;
}

static bool is_unfinished(const struct volume_table *t, const struct volume_key *key)
{
    const struct ledger_entry *own = record_at(t, t->slice, key);

    return own != NULL && (own->flags & UNFINISHED) != 0;
}

bool volume_table_publish(const struct volume_table *t, const struct volume_listing *listing)
{
    const struct ledger_entry mark = {.kind = LEDGER_VOLUMES_LISTED, .slice = t->slice};
    struct volume_key *unlisted = NULL;
    const size_t count = collect_unlisted(t, listing, &unlisted);
    bool unfinished = false;

    for (size_t i = 0; i < listing->count; i++) {
        state_listed(t, listing, &listing->volumes[i]);
        unfinished = unfinished || is_unfinished(t, &listing->volumes[i].key);
    }
    for (size_t i = 0; i < count; i++) {
        const struct ledger_entry *own = record_at(t, t->slice, &unlisted[i]);
        if (own != NULL) {
            state_unlisted(t, listing, own, &unlisted[i]);
        }
        unfinished = unfinished || is_unfinished(t, &unlisted[i]);
    }
    free(unlisted);
    ledger_put(t->ledger, mark, t->wall_ms); /* last, because copies merge in this order */
    return unfinished;
}
