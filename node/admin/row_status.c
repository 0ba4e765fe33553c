#include "node/admin/row_status.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/cluster_file/cluster_file.h"
#include "node/cluster_file/row.h"
#include "node/inventory/row_wait.h"
#include "node/ledger/core/row_identity.h"
#include "node/ledger/ledger_sync.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/placing.h"

_Static_assert((int)ROW_WAITS_FOR_PEER == (int)FLY__V1__ROW_WAIT__ROW_WAIT_PEER,
               "the kinds of waits are sent as they are");

/* While all peers are cordoned, the file's new rows do not wait: they are unowned. */
static struct row_sources sources_of(const struct front *f)
{
    const struct cluster_file file = cluster_file_get(f);
    struct row_sources sources = {
        .ledger = front_ledger(f), .catalog = f->config.catalog, .file = file.rows};

    front_ledger_peers(f, &sources.peers);
    sources.file_count = assign_slice(&sources.peers, "") != 0 ? file.count : 0;
    return sources;
}

const char *row_status_machine_name(const struct front *f, const char *name)
{
    const struct cluster_file file = cluster_file_get(f);
    const struct row_sources sources = {.ledger = front_ledger(f),
                                        .catalog = f->config.catalog,
                                        .file = file.rows,
                                        .file_count = file.count};

    return row_wait_machine_name(&sources, name);
}

bool row_status_has_rival(const struct front *f, uint32_t slice, const char *machine)
{
    const struct row_sources sources = {.ledger = front_ledger(f), .catalog = f->config.catalog};
    const struct ledger_entry own =
        row_entry(sources.ledger, slice, ledger_locate(sources.ledger, slice, machine));

    return row_wait_has_rival(&sources, &own);
}

/* --- rows that wait --- */

struct wait_search {
    struct row_query query;
    struct cluster_file file;
    struct row_wait found;
};

/* The ledger says only whether a row has devices. False: it has some, and this node lacks its file.
 */
static bool read_devices(const struct cluster_file *file, const struct ledger_entry *e,
                         struct devices *out)
{
    const struct inventory_machine *row =
        (e->flags & LEDGER_OF_CLUSTER) != 0 ? file_row_named(file, e->machine.name) : NULL;
    struct fly_error error;

    if (row == NULL && (e->flags & LEDGER_NO_DEVICES) != 0) {
        *out = (struct devices){0};
        return true;
    }
    return row != NULL && (row->untold & COLUMN_BIT(COLUMN_DEVICES)) == 0 &&
           devices_parse_row(row->devices, out, &error) == FLY_OK;
}

static bool would_suit(const struct wait_search *s, const struct ledger_entry *e)
{
    const struct row_query *q = &s->query;
    struct placing_spec spec = {
        .cores = q->cores, .memory_bytes = q->memory_bytes, .where = q->where};
    struct placing_machine machine = {.name = e->machine.name,
                                      .labels = e->labels,
                                      .cores = e->cores,
                                      .memory_bytes = e->memory_bytes};
    struct devices devices;

    if (q->devices != NULL && devices_given(q->devices) && read_devices(&s->file, e, &devices)) {
        spec.devices = *q->devices;
        machine.devices = &devices;
    }
    return (placing_judge(&machine, &spec).lacks & PLACING_UNSUITED) == 0;
}

static bool matches(void *user, const struct ledger_entry *e)
{
    const struct row_query q = ((const struct wait_search *)user)->query;
    /* Conditions that only a cordoned machine meets are no reason for a final refusal either. */
    const bool may_be_closed = !q.is_temporary && q.where != NULL && q.where[0] != '\0';

    return (q.machine != NULL ? strcmp(q.machine, e->machine.name) == 0
                              : may_be_closed || (e->flags & LEDGER_CLOSED) == 0) &&
           (q.region == NULL || strcasecmp(q.region, e->machine.region) == 0) &&
           would_suit(user, e);
}

/* A renamed row has its machine. A twin's row gets none until an admin corrects a file, which
 * matters only to a caller who has named it. A host's name means the host. */
static bool take_wait(void *user, const struct row_wait *wait)
{
    struct wait_search *s = user;

    if (wait->kind == ROW_WAITS_RENAMED || wait->is_host ||
        (wait->kind == ROW_WAITS_FOR_ADDRESS && s->query.machine == NULL)) {
        return true;
    }
    s->found = *wait;
    return wait->kind != ROW_WAITS_FOR_PEER;
}

/* A slice that keeps all peers from adding rows; 0: there is none. */
static uint32_t silent_slice(const struct front *f)
{
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        const struct gossip_member *leader = directory_leader(f->config.directory, st->tag);
        if (!st->forgotten && !st->local && st->tag != f->config.tag &&
            (leader == NULL || leader->state != GOSSIP_ALIVE ||
             !stream_live(st, host_now().boot_ms))) {
            return st->tag;
        }
    }
    return 0;
}

bool row_status_explain_waiting(const struct front *f, struct row_query query, struct refusal *out)
{
    const uint32_t silent = silent_slice(f);
    const struct gossip_member *peer = directory_host(f->config.directory, silent);
    struct wait_search search = {.query = query, .file = cluster_file_get(f)};
    char hint[REFUSAL_TEXT_SIZE];
    char who[NODE_NAME_SIZE + sizeof "the peer of slice "];

    if (silent != 0 || !query.is_temporary) {
        const struct row_sources sources = sources_of(f);
        row_wait_search(&sources, matches, take_wait, &search);
    }
    const struct ledger_machine row = search.found.row.machine;
    if (search.found.kind == ROW_SETTLED) {
        return false;
    }
    if (search.found.kind != ROW_WAITS_FOR_PEER) {
        refusal_set(out, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true,
                    "`flyrpc doctor` says what to do",
                    search.found.kind == ROW_WAITS_FOR_NAME
                        ? "row %s has a new address or region, and waits until the present "
                          "machine %s is empty"
                        : "row %s waits, because machine %s has its address",
                    row.name, search.found.machine);
        return true;
    }
    if (silent == 0) {
        refusal_set(out, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again",
                    "a peer is adding or removing machine %s", row.name);
        return true;
    }
    (void)snprintf(who, sizeof who, "the peer of slice %06x", silent);
    (void)snprintf(hint, sizeof hint,
                   "start that peer, or remove it with `flyrpc machines remove %s`",
                   peer != NULL ? peer->credential.name : "NAME");
    refusal_set(out, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, hint,
                "machine %s in region %s waits for %s, which is unreachable and may have it too",
                row.name, row.region, peer != NULL ? peer->credential.name : who);
    return true;
}

const struct catalog_region *row_status_region(struct front *f, struct rpc_call *call,
                                               const char *code)
{
    struct refusal waits;

    if (catalog_region_find(f->config.catalog, code) == NULL &&
        row_status_explain_waiting(f, (struct row_query){.region = code}, &waits)) {
        refusal_send(call, &waits);
        return NULL;
    }
    return front_region(f, call, code);
}

/* --- problems --- */

static Fly__V1__RowProblem *problem_init(struct row_problem *p)
{
    p->pb = (Fly__V1__RowProblem)FLY__V1__ROW_PROBLEM__INIT;
    p->pb.names = p->names;
    return &p->pb;
}

/* Several peers may name the same row. */
static void add_name(struct row_problem *p, const char *name, uint64_t count)
{
    size_t at = 0;

    while (at < p->pb.n_names && strcmp(p->names[at], name) != 0) {
        at++;
    }
    if (at == p->pb.n_names && at < ROW_PROBLEM_NAMES_MAX) {
        p->names[p->pb.n_names++] = (char *)name;
    }
    count = count > p->pb.n_names ? count : p->pb.n_names;
    p->pb.count = count > p->pb.count ? count : p->pb.count;
}

struct wait_list {
    const struct front *f;
    uint32_t silent;
    json_t *seen; /* by the rows' names */
    bool has_renamed;
    struct row_problems *memory;
    Fly__V1__SlicesReply *reply;
};

/* A row that waits only for running peers has its machine in a moment. */
static bool add_wait(void *user, const struct row_wait *wait)
{
    struct wait_list *list = user;
    const uint32_t slice = wait->kind == ROW_WAITS_FOR_PEER ? list->silent : wait->slice;
    const size_t at = list->reply->n_waiting_rows;

    if (slice == 0 || json_object_get(list->seen, wait->row.machine.name) != NULL) {
        return true;
    }
    FLY_CHECK(json_object_set_new(list->seen, wait->row.machine.name, json_true()) == 0);
    list->reply->waiting_row_count++;
    if (at < ROW_WAITS_MAX) {
        Fly__V1__WaitingRow *row = list->memory->wait_pointers[at] = &list->memory->waits[at];
        (void)fly_copy_string(list->memory->peers[at], FLY_NAME_SIZE,
                              absence_of(list->f, slice).who);
        *row = (Fly__V1__WaitingRow)FLY__V1__WAITING_ROW__INIT;
        row->row = (char *)wait->row.machine.name;
        row->address = (char *)wait->row.machine.address;
        row->wait = (Fly__V1__RowWait)wait->kind;
        row->machine = (char *)wait->machine;
        row->is_host = wait->is_host;
        row->peer = list->memory->peers[at];
        list->reply->n_waiting_rows++;
    }
    return true;
}

/* A renamed row has a machine, so it must not displace one that has none. */
static bool add_lack(void *user, const struct row_wait *wait)
{
    ((struct wait_list *)user)->has_renamed |= wait->kind == ROW_WAITS_RENAMED;
    return wait->kind == ROW_WAITS_RENAMED || add_wait(user, wait);
}

static void list_waits(const struct front *f, struct row_problems *memory,
                       Fly__V1__SlicesReply *reply)
{
    const struct row_sources sources = sources_of(f);
    struct wait_list list = {f, silent_slice(f), json_object(), false, memory, reply};

    reply->waiting_rows = memory->wait_pointers;
    row_wait_search(&sources, NULL, add_lack, &list);
    if (list.has_renamed) {
        row_wait_search(&sources, NULL, add_wait, &list);
    }
    json_decref(list.seen);
}

void row_status_list_problems(const struct front *f, struct row_problems *memory,
                              Fly__V1__SlicesReply *reply)
{
    const struct ledger *l = front_ledger(f);

    list_waits(f, memory, reply);
    reply->unowned = problem_init(&memory->unowned);
    reply->deleted = problem_init(&memory->deleted);
    reply->unlisted = problem_init(&memory->unlisted);
    reply->exceeded = problem_init(&memory->exceeded);
    for (const struct ledger_entry *e = ledger_after(l, 0); e != NULL; e = ledger_next(l, e)) {
        struct catalog_machine m;
        if (e->ended ||
            (e->kind != LEDGER_UNOWNED && (e->flags & (LEDGER_UNLISTED | LEDGER_EXCEEDED)) == 0) ||
            !front_ledger_is_peer(f, e->slice)) {
            continue;
        }
        const bool exists = catalog_machine_lookup(f->config.catalog, e->machine.name, &m) != 0;
        if (e->kind == LEDGER_UNOWNED && !exists) {
            add_name(&memory->unowned, e->machine.name, e->number);
        } else if (e->kind == LEDGER_MACHINE && exists) {
            struct row_problem *p =
                (e->flags & LEDGER_EXCEEDED) != 0 ? &memory->exceeded
                : (e->flags & LEDGER_CLOSED) != 0 || m.memory_free_bytes < m.memory_bytes
                    ? &memory->deleted
                    : &memory->unlisted;
            add_name(p, e->machine.name, p->pb.count + 1);
        }
    }
}
