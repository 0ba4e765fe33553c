#include "client/lib/machines_division.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/machines_file.h"
#include "client/lib/output/waiting_rows.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    PAGE_SIZE = 4000,
    PAUSE_MS = 50,
    ROWS_PER_PAUSE_MS = 100, /* a long list is read less often */
    QUIET_MS = 4000,
    REPORT_MS = 2000,
    LOOK_BYTES = 256 << 20,
    KEY_SIZE = 160,
};

struct sighting {
    char slice[8]; /* empty: the row has no machine */
    bool obeys;
    bool is_renamed; /* the machine is busy, and has another name */
};

struct watch {
    struct session *session;
    int64_t timeout_ms;
    struct machines_export export;
    json_t *rows;     /* a row's index, by its name and by its place */
    json_t *changes;  /* by name: true for an added or changed row, false for a removed one */
    bool all_changed; /* the reply could not list every change */
    struct sighting *sightings;
    size_t still_open; /* machines of removed rows that take VMs */
};

static bool call(const struct watch *w, const struct rpc_method *method,
                 const ProtobufCMessage *request, struct rpc_reply *reply)
{
    return session_call_again(w->session, method, request, w->timeout_ms, reply, NULL) == FLY_OK;
}

static const char *place_key(const char *region, const char *address, char out[static KEY_SIZE])
{
    (void)snprintf(out, KEY_SIZE, "%s %s", region, address);
    return out;
}

static void index_rows(struct watch *w, const Fly__V1__ApplyMachinesReply *applied)
{
    char key[KEY_SIZE];

    for (size_t i = 0; i < w->export.file.n_rows; i++) {
        const Fly__V1__MachineRow *row = w->export.file.rows[i];
        (void)json_object_set_new(w->rows, row->name, json_integer((json_int_t)i));
        if (row->address[0] != '\0') {
            (void)json_object_set_new(w->rows, place_key(row->region, row->address, key),
                                      json_integer((json_int_t)i));
        }
    }
    for (size_t i = 0; i < applied->n_changes; i++) {
        const Fly__V1__MachineRowChange *c = applied->changes[i];
        const Fly__V1__MachineRow *row = c->after != NULL ? c->after : c->before;
        if (row != NULL) {
            (void)json_object_set_new(w->changes, row->name, json_boolean(c->after != NULL));
        }
    }
    w->all_changed = applied->n_changes <
                     applied->added + applied->changed + applied->renamed + applied->removed;
}

/* A busy machine keeps its name when its row is renamed, and stays when its row is removed. */
static void note_machine(struct watch *w, const Fly__V1__Machine *m)
{
    char key[KEY_SIZE];
    const json_t *index = json_object_get(w->rows, place_key(m->region, m->address, key));
    const bool busy = m->memory_free_bytes < m->memory_bytes;

    index = index != NULL ? index : json_object_get(w->rows, m->name);
    if (index == NULL) {
        w->still_open +=
            json_is_false(json_object_get(w->changes, m->name)) && !(busy && m->cordoned);
        return;
    }
    const Fly__V1__MachineRow *row = w->export.file.rows[json_integer_value(index)];
    if (m->host != NULL && !m->of_cluster_file && strcmp(m->name, row->name) == 0) {
        return; /* a host obeys no row */
    }
    struct sighting *s = &w->sightings[json_integer_value(index)];
    if (!s->obeys) {
        (void)fly_copy_string(s->slice, sizeof s->slice, m->slice);
        s->is_renamed = busy && strcmp(m->name, row->name) != 0;
        s->obeys =
            !(w->all_changed || json_is_true(json_object_get(w->changes, row->name))) ||
            (m->cordoned == row->unavailable && (busy || strcmp(m->name, row->name) == 0) &&
             (row->address[0] == '\0' || strcmp(m->address, row->address) == 0) &&
             strcmp(m->teams, row->teams) == 0 && m->cores == row->cores - row->cores_allocated &&
             m->memory_bytes == row->memory_bytes - row->memory_allocated_bytes);
    }
}

static bool look(struct watch *w)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    char after[RPC_TEXT_SIZE] = "";
    bool answered = true;

    memset(w->sightings, 0, w->export.file.n_rows * sizeof w->sightings[0]);
    w->still_open = 0;
    request.limit = PAGE_SIZE;
    request.after = after;
    session_limit(w->session, w->timeout_ms, LOOK_BYTES);
    do {
        struct rpc_reply reply = {0};
        answered = call(w, &rpc_edge_machines, &request.base, &reply);
        const Fly__V1__ListMachinesReply *page = (const Fly__V1__ListMachinesReply *)reply.message;
        for (size_t i = 0; answered && i < page->n_machines; i++) {
            note_machine(w, page->machines[i]);
        }
        answered = answered && fly_copy_string(after, sizeof after, page->next);
        rpc_reply_fini(&reply);
    } while (answered && after[0] != '\0');
    return answered;
}

static bool await_machines(struct watch *w, size_t *waiting)
{
    const size_t count = w->export.file.n_rows;
    size_t fewest = SIZE_MAX;
    int64_t until_ms = 0;

    while (look(w)) {
        size_t steps_left = w->still_open;
        *waiting = 0;
        for (size_t i = 0; i < count; i++) {
            *waiting += w->sightings[i].slice[0] == '\0';
            steps_left += !w->sightings[i].obeys;
        }
        if (steps_left + *waiting < fewest) {
            fewest = steps_left + *waiting;
            until_ms = fly_clock_boot_ms() + QUIET_MS;
        }
        if (steps_left == 0 || fly_clock_boot_ms() >= until_ms ||
            !session_pause(PAUSE_MS + (int64_t)(count / ROWS_PER_PAUSE_MS))) {
            return true;
        }
    }
    return false;
}

/* The list does not change when a busy machine's row gets a new name, and an edge that is no peer
 * learns of that name a moment later. */
static void await_reports(const struct watch *w)
{
    const Fly__V1__SlicesRequest ask = FLY__V1__SLICES_REQUEST__INIT;
    const int64_t until_ms = fly_clock_boot_ms() + REPORT_MS;
    size_t renamed = 0;
    bool is_behind = false;

    for (size_t i = 0; i < w->export.file.n_rows; i++) {
        const json_t *change = json_object_get(w->changes, w->export.file.rows[i]->name);
        renamed += w->sightings[i].is_renamed;
        is_behind |= w->sightings[i].is_renamed && (w->all_changed || json_is_true(change));
    }
    while (is_behind) {
        struct rpc_reply reply = {0};
        is_behind = call(w, &rpc_admin_slices, &ask.base, &reply) &&
                    ((const Fly__V1__SlicesReply *)reply.message)->waiting_row_count < renamed &&
                    fly_clock_boot_ms() < until_ms && session_pause(PAUSE_MS);
        rpc_reply_fini(&reply);
    }
}

static int compare_owners(const void *a, const void *b)
{
    return strverscmp((*(Fly__V1__SliceInfo *const *)a)->owner,
                      (*(Fly__V1__SliceInfo *const *)b)->owner);
}

/* After a takeover, one peer has several slices. */
static json_t *count_by_peer(const struct watch *w, const Fly__V1__SlicesReply *all)
{
    json_t *peers = json_object();

    if (all->n_slices > 0) {
        qsort((void *)all->slices, all->n_slices, sizeof(void *), compare_owners);
    }
    for (size_t i = 0; i < all->n_slices; i++) {
        const Fly__V1__SliceInfo *slice = all->slices[i];
        const char *name = slice->owner[0] != '\0' ? slice->owner : slice->slice;
        json_int_t count = json_integer_value(json_object_get(peers, name));
        for (size_t k = 0; k < w->export.file.n_rows; k++) {
            count += strcmp(w->sightings[k].slice, slice->slice) == 0;
        }
        if (count > 0) {
            (void)json_object_set_new(peers, name, json_integer(count));
        }
    }
    return peers;
}

void machines_division_await(struct session *session, int64_t timeout_ms,
                             const Fly__V1__ApplyMachinesReply *applied,
                             struct machines_division *out)
{
    const Fly__V1__SlicesRequest ask = FLY__V1__SLICES_REQUEST__INIT;
    struct watch w = {.session = session,
                      .timeout_ms = timeout_ms,
                      .rows = json_object(),
                      .changes = json_object()};
    struct rpc_reply slices = {0};
    struct failure failure = {0};
    size_t waiting = 0;

    *out = (struct machines_division){.peers = NULL};
    session_limit(session, timeout_ms, LOOK_BYTES);
    if (call(&w, &rpc_admin_slices, &ask.base, &slices) &&
        machines_file_export(session, timeout_ms, &w.export, &failure) == FLY_OK &&
        w.export.file.version == applied->version) {
        w.sightings = calloc(w.export.file.n_rows + 1, sizeof w.sightings[0]);
        FLY_CHECK(w.sightings != NULL);
        index_rows(&w, applied);
        if (await_machines(&w, &waiting)) {
            await_reports(&w);
            out->peers = count_by_peer(&w, (const Fly__V1__SlicesReply *)slices.message);
            out->waiting = waiting;
        }
    }
    if (out->peers != NULL && call(&w, &rpc_admin_slices, &ask.base, &out->reply)) {
        out->told = (const Fly__V1__SlicesReply *)out->reply.message;
    }
    free(w.sightings);
    json_decref(w.rows);
    json_decref(w.changes);
    machines_export_fini(&w.export);
    rpc_reply_fini(&slices);
    failure_fini(&failure);
}

void machines_division_add_json(json_t *result, const struct machines_division *division)
{
    const Fly__V1__SlicesReply *told = division->told;
    const bool observed = division->peers != NULL;
    json_t *rows = told != NULL ? json_array() : json_null();

    for (size_t i = 0; told != NULL && i < told->n_waiting_rows; i++) {
        (void)json_array_append_new(rows, waiting_row_json(told->waiting_rows[i]));
    }
    (void)json_object_set(result, "peers", observed ? division->peers : json_null());
    (void)json_object_set_new(result, "waiting",
                              observed ? json_integer((json_int_t)division->waiting) : json_null());
    (void)json_object_set_new(result, "waiting_rows", rows);
}

void machines_division_fini(struct machines_division *division)
{
    json_decref(division->peers);
    rpc_reply_fini(&division->reply);
}
