#include "node/admin/slice_uses.h"

#include <string.h>

#include "node/admin/front_settings.h"
#include "node/cluster/peers/device_wire.h"
#include "proto/base/check.h"

enum { SLICE_SUBJECTS_MAX = 4096 }; /* of an answer about all of them */

static struct quota_span span_of(const struct slice_state *state, const struct slice_stay *stay,
                                 const struct quota_use *kinds)
{
    struct quota_span span = {.vm = stay->vm,
                              .from_ms = stay->from_ms,
                              .until_ms = stay->until_ms,
                              .booked = stay->booked,
                              .open_ended = stay->open_ended,
                              .use = quota_nothing(&(struct quota){.max = *kinds})};

    quota_add_vms(&span.use, 1, stay->amount.millicores, stay->amount.memory_bytes, NULL);
    slice_count_devices_at(state, stay->slot, &span.use.devices);
    if (stay->booked) {
        memcpy(span.machine, slice_machine_at(state, stay->machine)->name, sizeof span.machine);
    }
    return span;
}

void slice_uses_add(const struct slice_state *state, const char *subject, bool with_ends,
                    size_t spans_max, struct timetable *sum)
{
    const struct slice_use use = slice_use_of(state, subject);
    const size_t count_max = sum->count + spans_max;
    struct slice_stay stay = {.vm = 0};

    sum->always.vms += use.vms;
    sum->always.millicores += use.millicores;
    sum->always.memory_bytes += use.memory_bytes;
    slice_count_devices(state, subject, &sum->always.devices);
    if (!with_ends && !slice_has_bookings_of(state, subject)) {
        return;
    }
    while (sum->count < count_max && slice_next_stay(state, subject, &stay)) {
        const struct quota_span span = span_of(state, &stay, &sum->always);
        quota_subtract(&sum->always, &span.use);
        timetable_put(sum, &span);
    }
}

/* --- the owner's answer --- */

Fly__V1__Use *use_message(const struct quota_use *use, struct pool *pool)
{
    Fly__V1__Use *m = pool_message(pool, &fly__v1__use__descriptor);

    m->vms = use->vms;
    m->cores = cores_rounded_up(use->millicores);
    m->millicores = use->millicores;
    m->memory_bytes = use->memory_bytes;
    return m;
}

Fly__V1__DeviceKinds *use_kinds_message(const struct device_counts *counts, struct pool *pool)
{
    return counts->kind_count == 0
               ? pool_message(pool, &fly__v1__device_kinds__descriptor)
               : device_counts_message_fill(pool_take(pool, 1, sizeof(struct devices_message)),
                                            counts);
}

static Fly__V1__UseSpan *span_message(const struct quota_span *span, size_t subject,
                                      struct pool *pool)
{
    Fly__V1__UseSpan *m = pool_message(pool, &fly__v1__use_span__descriptor);

    m->subject = (uint32_t)subject;
    m->vm = span->vm;
    m->from_ms = span->from_ms;
    m->until_ms = span->until_ms;
    m->booked = span->booked;
    m->open_ended = span->open_ended;
    m->machine = pool_text(pool, span->machine);
    m->use = use_message(&span->use, pool);
    m->devices = use_kinds_message(&span->use.devices, pool);
    return m;
}

static size_t list_subjects(const struct slice_state *state, char ***out, struct pool *pool)
{
    char subject[FLY_SUBJECT_SIZE];
    size_t count = 0;

    for (uint32_t at = 0; count <= SLICE_SUBJECTS_MAX && slice_next_subject(state, &at, subject);) {
        count++;
    }
    *out = (char **)pool_take(pool, count + 1, sizeof(char *));
    uint32_t at = 0;
    for (size_t i = 0; i < count && slice_next_subject(state, &at, subject); i++) {
        (*out)[i] = pool_text(pool, subject);
    }
    return count;
}

static void put_use(Fly__V1__UsesReply *reply, const struct timetable *table, struct pool *pool)
{
    const size_t i = reply->n_uses++;

    reply->uses[i] = use_message(&table->always, pool);
    reply->devices[i] = use_kinds_message(&table->always.devices, pool);
    reply->n_devices = table->always.devices.kind_count > 0 ? i + 1 : reply->n_devices;
    if (table->count > 0 && reply->spans == NULL) {
        reply->spans = (Fly__V1__UseSpan **)pool_take(pool, SLICE_SPANS_MAX, sizeof(void *));
    }
    for (size_t k = 0; k < table->count; k++) {
        reply->spans[reply->n_spans++] = span_message(&table->spans[k], i, pool);
    }
}

void slice_uses_serve(struct front *f, const struct front_request *in)
{
    const Fly__V1__UsesRequest *q = in->message;
    struct owner *owner = front_leader(f, in->call, q->slice);
    Fly__V1__UsesReply reply = FLY__V1__USES_REPLY__INIT;
    struct pool pool = {0};

    if (owner == NULL) {
        return;
    }
    if (q->all) {
        reply.n_subjects = list_subjects(owner_state(owner), &reply.subjects, &pool);
    }
    char **subjects = q->all ? reply.subjects : q->subjects;
    const size_t count = q->all ? reply.n_subjects : q->n_subjects;
    const size_t spans_max = q->spans_max < SLICE_SPANS_MAX ? q->spans_max : SLICE_SPANS_MAX;
    if (count > SLICE_SUBJECTS_MAX) {
        front_refuse_overloaded(in->call, "users");
        pool_free(&pool);
        return;
    }
    reply.uses = (Fly__V1__Use **)pool_take(&pool, count + 1, sizeof(void *));
    reply.devices = (Fly__V1__DeviceKinds **)pool_take(&pool, count + 1, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        struct quota quota = {.ttl_s = 0};
        const bool is_limited = !q->all || front_quota_of(f, subjects[i], &quota);
        if (!q->all && i < q->n_devices) {
            (void)device_counts_message_read(q->devices[i], &quota.max.devices);
        }
        struct timetable table = {.always = quota_nothing(&quota)};
        slice_uses_add(owner_state(owner), subjects[i], q->with_ends,
                       is_limited ? spans_max - reply.n_spans : 0, &table);
        put_use(&reply, &table, &pool);
        timetable_free(&table);
    }
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

/* --- as an edge reads it --- */

static bool use_read(const Fly__V1__Use *message, const Fly__V1__DeviceKinds *devices,
                     struct quota_use *out)
{
    *out = (struct quota_use){.vms = message->vms,
                              .millicores = message->millicores != 0 ? message->millicores
                                                                     : message->cores * MILLICORES,
                              .memory_bytes = message->memory_bytes};
    return device_counts_message_read(devices, &out->devices);
}

static bool span_read(const Fly__V1__UseSpan *m, struct quota_span *out)
{
    *out = (struct quota_span){.vm = m->vm,
                               .from_ms = m->from_ms,
                               .until_ms = m->until_ms,
                               .booked = m->booked,
                               .open_ended = m->open_ended};
    return m->use != NULL && m->from_ms >= 0 && m->until_ms >= 0 &&
           use_read(m->use, m->devices, &out->use) &&
           fly_copy_string(out->machine, sizeof out->machine, m->machine);
}

bool slice_uses_read(const Fly__V1__UsesReply *told, struct timetable *out)
{
    struct quota_span span;
    bool valid = true;

    for (size_t i = 0; i < told->n_uses; i++) {
        out[i] = (struct timetable){.count = 0};
        valid = valid && use_read(told->uses[i], i < told->n_devices ? told->devices[i] : NULL,
                                  &out[i].always);
    }
    for (size_t i = 0; valid && i < told->n_spans; i++) {
        valid = told->spans[i]->subject < told->n_uses && span_read(told->spans[i], &span);
        if (valid) {
            timetable_put(&out[told->spans[i]->subject], &span);
        }
    }
    for (size_t i = 0; !valid && i < told->n_uses; i++) {
        timetable_free(&out[i]);
    }
    return valid;
}
