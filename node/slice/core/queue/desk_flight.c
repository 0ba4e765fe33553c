/*
 * desk_flight - commands on their way through the log, and answers on their way to who asked.
 */
#include <string.h>

#include "node/slice/core/queue/desk_parts.h"
#include "proto/base/check.h"

/* --- answers --- */

void desk_answer_put(struct desk *d, uint64_t cookie, const struct work_result *r, uint64_t lease)
{
    if (cookie == 0) {
        return;
    }
    FLY_CHECK(d->answer_end - d->answer_first < DESK_ANSWERS_MAX);
    d->answers[d->answer_end++ % DESK_ANSWERS_MAX] = (struct desk_answer){
        .cookie = cookie, .code = r->code, .slot = r->slot, .number = r->number, .lease = lease};
}

void desk_refuse(struct desk *d, uint64_t cookie, enum work_code code)
{
    const struct work_result r = {.code = code, .slot = UINT32_MAX};

    desk_answer_put(d, cookie, &r, 0);
}

bool desk_next_answer(struct desk *d, struct desk_answer *out)
{
    if (d->answer_first == d->answer_end) {
        d->answer_first = 0;
        d->answer_end = 0;
        return false;
    }
    *out = d->answers[d->answer_first++ % DESK_ANSWERS_MAX];
    return true;
}

/* --- commands on their way --- */

struct desk_flight *desk_flight_at(struct desk *d, uint32_t at)
{
    return &d->flights[at % DESK_FLIGHTS_MAX];
}

/* NULL: too many are under way. */
struct desk_flight *desk_propose(struct desk *d, const struct work_command *c, uint64_t cookie)
{
    if (d->first == d->end) { /* the ring starts again, so that it touches few pages */
        d->first = 0;
        d->sent = 0;
        d->end = 0;
    }
    if (d->end - d->first >= DESK_FLIGHTS_MAX) {
        return NULL;
    }
    if (DESK_BYTES_MAX - d->bytes_to < WORK_COMMAND_BYTES_MAX && d->bytes_from > 0) {
        memmove(d->bytes, d->bytes + d->bytes_from, d->bytes_to - d->bytes_from);
        d->bytes_to -= d->bytes_from;
        d->bytes_from = 0;
    }
    if (DESK_BYTES_MAX - d->bytes_to < WORK_COMMAND_BYTES_MAX) {
        return NULL;
    }
    struct fly_writer w = fly_writer_over(d->bytes + d->bytes_to, WORK_COMMAND_BYTES_MAX);
    work_command_put(&w, c);
    d->bytes_to += (uint32_t)w.size;
    struct desk_flight *f = desk_flight_at(d, d->end++);
    *f = (struct desk_flight){.cookie = cookie, .lease = c->lease, .type = (uint8_t)c->type};
    return f;
}

size_t desk_next_batch(struct desk *d, struct batch_head *head, uint8_t *out, size_t max)
{
    size_t size = ENTRY_HEAD_SIZE;
    uint32_t from = d->bytes_from;

    head->count = 0;
    while (from < d->bytes_to && head->count < WORK_BATCH_MAX) {
        const uint8_t *c = d->bytes + from;
        const size_t bytes = 3 + ((size_t)c[1] | (size_t)c[2] << 8);
        if (size + bytes > max) {
            break;
        }
        memcpy(out + size, c, bytes);
        size += bytes;
        from += (uint32_t)bytes;
        desk_flight_at(d, d->sent++)->batch = head->batch;
        head->count++;
    }
    if (head->count == 0) {
        return 0;
    }
    d->bytes_from = from;
    if (d->bytes_from == d->bytes_to) {
        d->bytes_from = 0;
        d->bytes_to = 0;
    }
    struct fly_writer w = fly_writer_over(out, ENTRY_HEAD_SIZE);
    work_entry_head_put(&w, head);
    FLY_CHECK(!w.failed);
    return size;
}
