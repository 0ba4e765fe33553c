#include "node/admin/known_uses.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/admin/feature_state.h"
#include "node/admin/front_settings.h"
#include "node/cluster/peers/device_wire.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum {
    ROUND_MS = 500,
    ROUND_PER_SLICE_MS = 20, /* so an edge makes at most 50 calls a second */
    SETTLING_MS = 5000,      /* until every owner has heard of a new quota */
};

struct known_row {
    char subject[FLY_SUBJECT_SIZE]; /* first, so that a row compares as its subject */
    struct quota_use use;
};

struct known_slice {
    uint32_t tag;
    bool asking;
    bool answered; /* ever */
    bool current;  /* the rows were asked for after this event */
    uint64_t incarnation;
    uint64_t seq;
    struct known_row *rows; /* sorted */
    size_t row_count;
};

struct known_uses {
    uint64_t settings_version;
    int64_t settled_ms;
    int64_t due_ms;
    struct known_slice slices[STREAMS_MAX]; /* in the order of the streams */
};

bool use_read(const Fly__V1__UsesReply *told, size_t i, struct quota_use *out)
{
    const Fly__V1__Use *message = told->uses[i];

    *out = (struct quota_use){.vms = message->vms,
                              .millicores = message->millicores != 0 ? message->millicores
                                                                     : message->cores * MILLICORES,
                              .memory_bytes = message->memory_bytes};
    return device_counts_message_read(i < told->n_devices ? told->devices[i] : NULL, &out->devices);
}

static int by_subject(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* The catalog has heard the slice, and nothing was reserved there. */
static bool was_empty(const struct catalog *catalog, uint32_t slice)
{
    struct catalog_slice_sums sums;

    return catalog_slice_sums(catalog, slice, &sums) && !catalog_slice_unheard(catalog, slice) &&
           sums.cores_free == sums.cores_total && sums.memory_free_bytes == sums.memory_total_bytes;
}

bool known_uses_add(const struct front *f, uint32_t slice, const char *subject,
                    struct quota_use *sum)
{
    const struct known_uses *known = admin_state(f)->known_uses;
    const struct stream *st = streams_find(f->config.streams, slice);
    const struct known_slice *s = NULL;

    for (uint32_t i = 0; known != NULL && st != NULL && s == NULL && i < STREAMS_MAX; i++) {
        s = known->slices[i].tag == slice ? &known->slices[i] : NULL;
    }
    if (s == NULL || !s->answered) {
        return was_empty(f->config.catalog, slice);
    }
    const struct known_row *row =
        bsearch(subject, s->rows, s->row_count, sizeof *s->rows, by_subject);
    return row == NULL || quota_add(sum, &row->use);
}

static void take_rows(struct known_slice *s, const Fly__V1__UsesReply *told)
{
    struct known_row *rows = calloc(told->n_uses + 1, sizeof *rows);
    bool valid = told->n_subjects == told->n_uses;

    FLY_CHECK(rows != NULL);
    for (size_t i = 0; valid && i < told->n_uses; i++) {
        valid = fly_copy_string(rows[i].subject, sizeof rows[i].subject, told->subjects[i]) &&
                use_read(told, i, &rows[i].use);
    }
    if (!valid) {
        free(rows);
        return;
    }
    qsort(rows, told->n_uses, sizeof *rows, by_subject);
    free(s->rows);
    s->rows = rows;
    s->row_count = told->n_uses;
    s->answered = s->current = true;
}

/* `context`: the slice's tag, and its place in the lower half. */
static void on_told(void *front, uint64_t context, struct rpc_reply *reply)
{
    struct known_uses *known = admin_state(front)->known_uses;
    struct known_slice *s = known != NULL ? &known->slices[(uint32_t)context] : NULL;

    if (s != NULL && s->asking && s->tag == context >> 32) {
        s->asking = false;
        if (reply->status == FLY_OK) {
            take_rows(s, (const Fly__V1__UsesReply *)reply->message);
        }
    }
    rpc_reply_fini(reply);
}

static void refresh(struct front *f, uint32_t place, bool anyway)
{
    struct known_slice *s = &admin_state(f)->known_uses->slices[place];
    const struct stream *st = streams_at(f->config.streams, place);
    Fly__V1__UsesRequest request = FLY__V1__USES_REQUEST__INIT;
    uint64_t first = 0;
    uint64_t last = 0;

    if (s->tag != st->tag || st->forgotten || router_owner(f->config.router, st->tag) != NULL) {
        free(s->rows); /* a slice that is led here is counted directly */
        *s = (struct known_slice){.tag = st->tag};
        return;
    }
    stream_range(st, &first, &last);
    if (s->asking ||
        (!anyway && s->current && s->incarnation == st->incarnation && s->seq == last)) {
        return;
    }
    request.slice = st->tag;
    request.all = true;
    const struct remote_call remote = {.to = directory_owner(f->config.directory, st->tag),
                                       .method = &rpc_slice_uses,
                                       .request = &request.base,
                                       .timeout_ms = ROUTER_CALL_MS};
    s->current = false;
    s->incarnation = st->incarnation;
    s->seq = last;
    s->asking = front_send(f, &remote, on_told, f, (uint64_t)st->tag << 32 | place);
}

void known_uses_turn(struct front *f, int64_t now_ms)
{
    struct admin_state *state = admin_state(f);

    if (!state->has_quotas || f->stopping || f->config.links == NULL ||
        (f->config.roles & NODE_ROLE_EDGE) == 0) {
        known_uses_destroy(f);
        return;
    }
    if (state->known_uses == NULL) {
        state->known_uses = calloc(1, sizeof *state->known_uses);
        FLY_CHECK(state->known_uses != NULL);
    }
    struct known_uses *known = state->known_uses;
    if (known->settings_version != state->settings_taken) {
        known->settings_version = state->settings_taken;
        known->settled_ms = now_ms + SETTLING_MS;
        known->due_ms = now_ms;
    }
    if (now_ms < known->due_ms) {
        return;
    }
    const uint32_t count = streams_count(f->config.streams);
    known->due_ms = now_ms + ROUND_MS + (int64_t)count * ROUND_PER_SLICE_MS;
    for (uint32_t i = 0; i < count; i++) {
        refresh(f, i, now_ms < known->settled_ms);
    }
}

int64_t known_uses_deadline(const struct front *f)
{
    return admin_state(f)->known_uses != NULL ? admin_state(f)->known_uses->due_ms : INT64_MAX;
}

void known_uses_destroy(struct front *f)
{
    struct known_uses *known = admin_state(f)->known_uses;

    for (uint32_t i = 0; known != NULL && i < STREAMS_MAX; i++) {
        free(known->slices[i].rows);
    }
    free(known);
    admin_state(f)->known_uses = NULL;
}
