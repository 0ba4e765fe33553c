#include "node/admin/row_status.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/admin/ledger_sync.h"
#include "node/cluster_file/cluster_file.h"
#include "node/server/handler.h"
#include "proto/model/machine_labels.h"

enum { COPIES_MAX = 4 };

struct copy_search {
    const struct catalog *catalog;
    uint32_t except; /* a slice */
    bool found;
};

static void find_copy(void *user, const struct ledger_entry *e, bool by_address)
{
    struct copy_search *search = user;
    uint32_t slices[COPIES_MAX];

    if (by_address && !e->ended && e->slice != search->except) {
        for (uint32_t i =
                 catalog_machine_slices(search->catalog, e->machine.name, slices, COPIES_MAX);
             i-- > 0;) {
            search->found |= slices[i] == e->slice;
        }
    }
}

static bool exists_outside(const struct front *f, uint32_t except, struct ledger_machine m)
{
    struct copy_search search = {.catalog = f->config.catalog, .except = except};
    uint32_t slices[2];
    const uint32_t count = catalog_machine_slices(f->config.catalog, m.name, slices, 2);

    if (count > 1 || (count == 1 && slices[0] != except)) {
        return true;
    }
    ledger_search(front_ledger(f), LEDGER_MACHINE, m, find_copy, &search);
    return search.found;
}

bool row_status_has_rival(const struct front *f, uint32_t slice, const char *machine)
{
    return exists_outside(f, slice, ledger_locate(front_ledger(f), slice, machine));
}

/* --- rows that wait --- */

static bool matches(const struct front *f, struct row_query q, const struct ledger_entry *e)
{
    return (q.machine != NULL ? strcmp(q.machine, e->machine.name) == 0
                              : (e->flags & LEDGER_CLOSED) == 0) &&
           (e->flags & (LEDGER_UNLISTED | LEDGER_HOST)) == 0 && e->cores >= q.cores &&
           e->memory_bytes >= q.memory_bytes &&
           (q.region == NULL || strcasecmp(q.region, e->machine.region) == 0) &&
           (q.where == NULL || where_matches(q.where, e->labels)) &&
           !exists_outside(f, 0, e->machine);
}

/* A peer that is down cannot state the rows that the cluster's file gives it. */
static bool find_waiting(const struct front *f, struct row_query q, bool in_file,
                         struct ledger_machine *out)
{
    const struct ledger *l = front_ledger(f);
    const struct cluster_file file = cluster_file_get(f);

    for (const struct ledger_entry *e = ledger_after(l, 0); e != NULL; e = ledger_next(l, e)) {
        if (e->kind == LEDGER_MACHINE && !e->ended && matches(f, q, e) &&
            front_ledger_is_peer(f, e->slice) &&
            !catalog_slice_unheard(f->config.catalog, e->slice)) {
            *out = e->machine;
            return true;
        }
    }
    for (size_t i = 0; in_file && i < file.count; i++) {
        const struct ledger_entry e = {.machine = assign_identity(&file.rows[i]),
                                       .labels = file.rows[i].labels,
                                       .flags = file.rows[i].cordoned ? LEDGER_CLOSED : 0,
                                       .cores = file.rows[i].cores,
                                       .memory_bytes = file.rows[i].memory_bytes};
        if (matches(f, q, &e)) {
            *out = e.machine;
            return true;
        }
    }
    return false;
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
    struct ledger_machine row;
    char hint[REFUSAL_TEXT_SIZE];
    char who[NODE_NAME_SIZE + sizeof "the peer of slice "];

    /* A full region of a healthy cluster is common, and must not cost a search. */
    if ((silent == 0 && query.machine == NULL) || !find_waiting(f, query, silent != 0, &row)) {
        return false;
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

void row_status_list_problems(const struct front *f, struct row_problems *memory,
                              Fly__V1__SlicesReply *reply)
{
    const struct ledger *l = front_ledger(f);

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
            struct row_problem *p = (e->flags & LEDGER_EXCEEDED) != 0      ? &memory->exceeded
                                    : m.memory_free_bytes < m.memory_bytes ? &memory->deleted
                                                                           : &memory->unlisted;
            add_name(p, e->machine.name, p->pb.count + 1);
        }
    }
}
