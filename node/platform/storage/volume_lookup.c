#include "node/platform/storage/volume_lookup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/ledger/ledger_sync.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/storage.h"
#include "proto/base/id.h"

#define CAUSE(name) FLY__V1__MISSING_VOLUME_CAUSE__MISSING_VOLUME_##name

/* --- hosts --- */

bool volume_lookup_is_removed(const struct front *f, uint32_t slice)
{
    bool forgotten = false;

    if (f->config.seen != NULL) {
        (void)seen_find(f->config.seen, slice, NULL, NULL, &forgotten);
    }
    return forgotten || ledger_find(front_ledger(f), LEDGER_PEER_GONE, slice, "") != NULL;
}

static bool is_silent(const Fly__V1__VolumesReply *told, const char *node)
{
    for (size_t i = 0; told != NULL && i < told->n_unreachable; i++) {
        if (strcmp(told->unreachable[i], node) == 0) {
            return true;
        }
    }
    return false;
}

static enum volume_presence presence_of(const void *user, uint32_t slice)
{
    const struct volume_lookup *l = user;
    const struct front *f = l->front;
    const struct gossip_member *m = directory_host(f->config.directory, slice);
    const bool answers =
        slice == f->config.tag
            ? f->config.platform->fetch != NULL && !is_silent(l->told, f->config.node_name)
            : m != NULL && m->state == GOSSIP_ALIVE && m->meta.runs &&
                  !is_silent(l->told, m->credential.name);

    if (answers) {
        return VOLUME_HOST_ANSWERS;
    }
    return volume_lookup_is_removed(f, slice) ? VOLUME_HOST_REMOVED : VOLUME_HOST_ABSENT;
}

void volume_lookup_begin(struct volume_lookup *l, const struct front *f,
                         const Fly__V1__VolumesReply *told)
{
    const struct owner_now now = host_now();

    *l = (struct volume_lookup){.table = {.ledger = front_ledger(f),
                                          .slice = f->config.tag,
                                          .machine = f->config.node_name,
                                          .boot_ms = now.boot_ms,
                                          .wall_ms = now.wall_ms,
                                          .presence = presence_of,
                                          .user = l},
                                .front = f,
                                .told = told};
}

const char *volume_lookup_host(const struct front *f, const struct ledger_entry *record,
                               char out[static FLY_NAME_SIZE])
{
    if (!fly_name_ok(record->labels)) {
        return front_host_name(f, record->slice, out);
    }
    (void)fly_copy_string(out, FLY_NAME_SIZE, record->labels);
    return out;
}

static bool is_covered_by_name(const struct front *f, const char *node)
{
    const struct directory *d = f->config.directory;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (strcmp(m->credential.name, node) == 0 && m->meta.runs && !front_host_is_gone(f, m) &&
            !volume_table_covers(front_ledger(f), m->credential.slice_tag)) {
            return false;
        }
    }
    return strcmp(node, f->config.node_name) != 0 ||
           volume_table_covers(front_ledger(f), f->config.tag);
}

/* An absent host that has never stated its volumes may have any. NULL: there is none. */
static const char *find_uncovered(const struct volume_lookup *l, char out[static FLY_NAME_SIZE])
{
    const struct front *f = l->front;
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_round_unasked(f, slices);

    for (size_t i = 0; i < l->told->n_unreachable; i++) {
        if (!is_covered_by_name(f, l->told->unreachable[i])) {
            return l->told->unreachable[i];
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!volume_table_covers(l->table.ledger, slices[i])) {
            return front_host_name(f, slices[i], out);
        }
    }
    return NULL;
}

/* --- refusals --- */

static void refuse(struct rpc_call *call, const struct volume_lookup *l, const char *host,
                   const char *name)
{
    char hint[REFUSAL_TEXT_SIZE];
    const bool is_unreachable = is_silent(l->told, host);

    (void)snprintf(hint, sizeof hint,
                   "start or remove the host; for a new, empty volume, run `tar -c -T /dev/null | "
                   "flyrpc volume import %s%s`",
                   name, is_unreachable ? " --machine NAME" : "");
    front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, hint,
                    "host %s is %s and may have volume '%s'", host,
                    is_unreachable ? "unreachable" : "not running", name);
}

bool volume_lookup_refuses_absence(const struct volume_lookup *l, struct rpc_call *call,
                                   const struct volume_key *key)
{
    const struct volume_place place = volume_table_find(&l->table, key);
    char name[FLY_NAME_SIZE];
    const char *uncovered = find_uncovered(l, name);

    if (place.verdict == VOLUME_IS_AWAY) {
        refuse(call, l, volume_lookup_host(l->front, place.record, name), key->name);
    } else if (uncovered != NULL) {
        refuse(call, l, uncovered, key->name);
    } else if (!ledger_exchange_has_heard(front_ledger_exchange(l->front))) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again in a moment", "this node does not know yet where volume '%s' is",
                        key->name);
    } else {
        return false;
    }
    return true;
}

/* --- lists --- */

static bool is_asked(const Fly__V1__ChangeVolumeRequest *q, const struct volume_key *key)
{
    return (q->subject[0] == '\0' || strcmp(q->subject, key->owner) == 0) &&
           (q->name[0] == '\0' || strcmp(q->name, key->name) == 0);
}

static Fly__V1__MissingVolume *describe(const struct front *f, const struct volume_key *key,
                                        struct volume_place place, struct pool *pool)
{
    Fly__V1__MissingVolume *missing = pool_message(pool, &fly__v1__missing_volume__descriptor);
    char host[FLY_NAME_SIZE];

    missing->name = pool_text(pool, key->name);
    missing->subject = pool_text(pool, key->owner);
    missing->host = pool_text(pool, volume_lookup_host(f, place.record, host));
    missing->cause = place.verdict == VOLUME_IS_AWAY   ? CAUSE(HOST_ABSENT)
                     : place.verdict == VOLUME_IS_LOST ? CAUSE(HOST_REMOVED)
                                                       : CAUSE(VANISHED);
    return missing;
}

void volume_lookup_complete(const struct front *f, const Fly__V1__ChangeVolumeRequest *question,
                            Fly__V1__VolumesReply *reply, struct pool *pool)
{
    struct volume_key *listed = pool_take(pool, reply->n_volumes + 1, sizeof *listed);
    const struct ledger *ledger = front_ledger(f);
    char host[FLY_NAME_SIZE];
    struct volume_lookup l;
    struct volume_key key;
    size_t count = 0;

    volume_lookup_begin(&l, f, reply);
    for (size_t i = 0; i < reply->n_volumes; i++) {
        listed[i] = volume_key_of(reply->volumes[i]->subject, reply->volumes[i]->name);
    }
    qsort(listed, reply->n_volumes, sizeof *listed, volume_key_compare);
    for (const struct ledger_entry *e = ledger_after(ledger, 0); e != NULL;
         e = ledger_next(ledger, e)) {
        count += e->kind == LEDGER_VOLUME && !e->ended;
    }
    reply->missing = (Fly__V1__MissingVolume **)pool_take(pool, count, sizeof(void *));
    for (const struct ledger_entry *e = ledger_after(ledger, 0); e != NULL && count > 0;
         e = ledger_next(ledger, e)) {
        if (!volume_key_read(e, &key) || !is_asked(question, &key) ||
            bsearch(&key, listed, reply->n_volumes, sizeof *listed, volume_key_compare) != NULL) {
            continue;
        }
        const struct volume_place place = volume_table_find(&l.table, &key);
        if (place.record == e) {
            reply->missing[reply->n_missing++] = describe(f, &key, place, pool);
        }
    }
    reply->all_recorded =
        find_uncovered(&l, host) == NULL && ledger_exchange_has_heard(front_ledger_exchange(f));
}
