#include "node/admin/known_uses.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/admin/feature_state.h"
#include "node/admin/front_settings.h"
#include "node/admin/slice_uses.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum {
    ROUND_MS = 500,
    ROUND_PER_SLICE_MS = 20, /* so an edge makes at most 50 calls a second */
    SETTLING_MS = 5000,      /* until every owner has heard of a new quota */
};

struct known_row {
    char subject[FLY_SUBJECT_SIZE]; /* first, so that a row compares as its subject */
    struct timetable table;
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
    uint64_t rows_incarnation; /* the rows know the events up to this one */
    uint64_t rows_seq;
    uint64_t read_seq;   /* the search for later bookings has come this far */
    uint64_t booked_seq; /* and has found this one */
};

struct known_uses {
    uint64_t settings_version;
    int64_t settled_ms;
    int64_t due_ms;
    struct known_slice slices[STREAMS_MAX]; /* in the order of the streams */
};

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
                    struct timetable *sum)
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
    return row == NULL || timetable_add(sum, &row->table);
}

/* Reads each event at most once. One that is gone may have been a booking. */
static bool has_new_booking(struct known_slice *s, const struct stream *st)
{
    uint64_t first = 0;
    uint64_t last = 0;
    struct event event;

    stream_range(st, &first, &last);
    s->read_seq = s->read_seq > s->rows_seq ? s->read_seq : s->rows_seq;
    while (s->booked_seq <= s->rows_seq && s->read_seq < last) {
        if (!stream_event(st, ++s->read_seq, &event) || event.type == EVENT_VM_BOOKED) {
            s->booked_seq = s->read_seq;
        }
    }
    return s->booked_seq > s->rows_seq;
}

bool known_uses_may_have_bookings(const struct front *f, uint32_t place, const char *subject)
{
    struct known_uses *known = admin_state(f)->known_uses;
    const struct stream *st = streams_at(f->config.streams, place);
    struct known_slice *s = known != NULL ? &known->slices[place] : NULL;

    if (s == NULL || s->tag != st->tag || !s->answered || s->rows_incarnation != st->incarnation) {
        return true;
    }
    const struct known_row *row =
        bsearch(subject, s->rows, s->row_count, sizeof *s->rows, by_subject);
    return (row != NULL && row->table.bookings > 0) || has_new_booking(s, st);
}

static void free_rows(struct known_slice *s)
{
    for (size_t i = 0; i < s->row_count; i++) {
        timetable_free(&s->rows[i].table);
    }
    free(s->rows);
}

static void take_rows(struct known_slice *s, const Fly__V1__UsesReply *told)
{
    struct timetable *tables = calloc(told->n_uses + 1, sizeof *tables);
    bool valid = told->n_subjects == told->n_uses;

    FLY_CHECK(tables != NULL);
    for (size_t i = 0; valid && i < told->n_uses; i++) {
        valid = strlen(told->subjects[i]) < FLY_SUBJECT_SIZE;
    }
    if (valid && slice_uses_read(told, tables)) {
        free_rows(s);
        s->rows = calloc(told->n_uses + 1, sizeof *s->rows);
        FLY_CHECK(s->rows != NULL);
        for (size_t i = 0; i < told->n_uses; i++) {
            (void)fly_copy_string(s->rows[i].subject, FLY_SUBJECT_SIZE, told->subjects[i]);
            s->rows[i].table = tables[i];
        }
        qsort(s->rows, told->n_uses, sizeof *s->rows, by_subject);
        s->row_count = told->n_uses;
        s->answered = s->current = true;
        s->rows_incarnation = s->incarnation;
        s->rows_seq = s->seq;
        s->read_seq = s->booked_seq = 0;
    }
    free(tables);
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
        free_rows(s); /* a slice that is led here is counted directly */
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
    request.spans_max = SLICE_SPANS_MAX;
    const struct remote_call remote = {.to = directory_owner(f->config.directory, st->tag),
                                       .method = &rpc_slice_uses,
                                       .request = &request.base,
                                       .timeout_ms = ROUTER_CALL_MS};
    s->current = false;
    s->incarnation = st->incarnation;
    s->seq = last;
    s->asking = front_send(f, &remote, on_told, f, (uint64_t)st->tag << 32 | place);
}

void known_uses_tick(struct front *f, int64_t now_ms)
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
        free_rows(&known->slices[i]);
    }
    free(known);
    admin_state(f)->known_uses = NULL;
}
