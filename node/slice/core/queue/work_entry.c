#include "node/slice/core/queue/work_entry.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/model/local_cron.h"

enum { MAGIC = 0xf2, VERSION = 1, COMMAND_HEAD_SIZE = 3, AWAY = 1, TIME_MAX_S = 2000000000 };

bool work_entry_is(const uint8_t *data, size_t size)
{
    return size > 0 && data[0] == MAGIC;
}

void work_entry_head_put(struct fly_writer *w, const struct batch_head *head)
{
    fly_put_u8(w, MAGIC);
    fly_put_u8(w, VERSION);
    batch_head_put(w, head->count, head);
}

static void put_data(struct fly_writer *w, const struct work_command *c)
{
    FLY_CHECK(c->data.size <= WORK_INLINE_MAX);
    fly_put_u8(w, c->away ? AWAY : 0);
    fly_put_u16(w, (uint16_t)c->data.size);
    fly_put_bytes(w, c->data.data, c->data.size);
}

static void get_data(struct fly_reader *r, struct work_command *c)
{
    const uint8_t flags = fly_get_u8(r);

    c->away = flags == AWAY;
    c->data.size = fly_get_u16(r);
    c->data.data = fly_get_bytes(r, c->data.size);
    r->failed = r->failed || flags > AWAY || c->data.size > WORK_INLINE_MAX;
}

static void put_settings(struct fly_writer *w, const struct work_settings *set)
{
    fly_put_u32(w, set->attempts);
    fly_put_u32(w, set->lease_s);
    fly_put_u32(w, set->results_s);
    fly_put_u32(w, set->failed_s);
    fly_put_u32(w, set->jobs_max);
}

static void get_settings(struct fly_reader *r, struct work_settings *set)
{
    set->attempts = fly_get_u32(r);
    set->lease_s = fly_get_u32(r);
    set->results_s = fly_get_u32(r);
    set->failed_s = fly_get_u32(r);
    set->jobs_max = fly_get_u32(r);
    r->failed = r->failed || set->attempts > WORK_ATTEMPTS_MAX || set->lease_s > TIME_MAX_S ||
                set->results_s > TIME_MAX_S || set->failed_s > TIME_MAX_S;
}

static void put_job(struct fly_writer *w, const struct work_command *c)
{
    fly_put_string8(w, c->queue);
    fly_put_string8(w, c->who);
    fly_put_bytes(w, c->key, sizeof c->key);
    fly_put_u8(w, c->priority);
    fly_put_u8(w, c->attempts);
    fly_put_u64(w, c->ms);
    put_data(w, c);
}

static void get_job(struct fly_reader *r, struct work_command *c)
{
    char nearest[WORK_NAME_SIZE];

    fly_get_string8(r, c->queue, sizeof c->queue);
    fly_get_string8(r, c->who, sizeof c->who);
    fly_get_copy(r, c->key, sizeof c->key);
    c->priority = fly_get_u8(r);
    c->attempts = fly_get_u8(r);
    c->ms = fly_get_u64(r);
    get_data(r, c);
    r->failed = r->failed || !work_name_ok(c->queue, nearest) || c->priority > WORK_LOW;
}

static void put_body(struct fly_writer *w, const struct work_command *c)
{
    switch (c->type) {
    case WORK_PUT:
        put_job(w, c);
        break;
    case WORK_PLAN:
        put_job(w, c);
        fly_put_string8(w, c->plan);
        fly_put_string8(w, c->times);
        break;
    case WORK_LEASE:
        fly_put_string8(w, c->queue);
        fly_put_string8(w, c->who);
        fly_put_u64(w, c->lease);
        fly_put_u64(w, c->ms);
        break;
    case WORK_SET:
        fly_put_string8(w, c->queue);
        put_settings(w, &c->set);
        break;
    case WORK_BOUND:
    case WORK_RETRY:
    case WORK_CANCEL:
        fly_put_u64(w, c->number);
        break;
    case WORK_CANCEL_BY:
        fly_put_u64(w, c->number);
        fly_put_string8(w, c->who);
        break;
    case WORK_EXTEND:
    case WORK_DUE:
    case WORK_GIVE_BACK:
        fly_put_u64(w, c->number);
        fly_put_u64(w, c->lease);
        fly_put_u64(w, c->ms);
        break;
    case WORK_DONE:
    case WORK_LATER:
    case WORK_NEVER:
        fly_put_u64(w, c->number);
        fly_put_u64(w, c->lease);
        fly_put_u64(w, c->ms);
        put_data(w, c);
        break;
    default:
        FLY_UNREACHABLE();
    }
}

void work_command_put(struct fly_writer *w, const struct work_command *c)
{
    const size_t start = w->size;

    fly_put_u8(w, (uint8_t)c->type);
    fly_put_u16(w, 0);
    put_body(w, c);
    FLY_CHECK(!w->failed);
    const size_t size = w->size - start - COMMAND_HEAD_SIZE;
    w->data[start + 1] = (uint8_t)size;
    w->data[start + 2] = (uint8_t)(size >> 8);
}

/* False: a type of a newer node. */
static bool get_body(struct fly_reader *r, struct work_command *c)
{
    static const uint8_t none[WORK_KEY_NAME_SIZE];
    char nearest[WORK_NAME_SIZE];
    struct local_cron cron;

    switch (c->type) {
    case WORK_PUT:
        get_job(r, c);
        return true;
    case WORK_PLAN:
        get_job(r, c);
        fly_get_string8(r, c->plan, sizeof c->plan);
        fly_get_string8(r, c->times, sizeof c->times);
        r->failed = r->failed || memcmp(c->key, none, sizeof none) == 0 ||
                    !local_cron_parse(c->times, &cron);
        return true;
    case WORK_LEASE:
        fly_get_string8(r, c->queue, sizeof c->queue);
        fly_get_string8(r, c->who, sizeof c->who);
        c->lease = fly_get_u64(r);
        c->ms = fly_get_u64(r);
        r->failed = r->failed || c->lease == 0;
        return true;
    case WORK_SET:
        fly_get_string8(r, c->queue, sizeof c->queue);
        get_settings(r, &c->set);
        r->failed = r->failed || !work_name_ok(c->queue, nearest);
        return true;
    case WORK_BOUND:
    case WORK_RETRY:
    case WORK_CANCEL:
        c->number = fly_get_u64(r);
        return true;
    case WORK_CANCEL_BY:
        c->number = fly_get_u64(r);
        fly_get_string8(r, c->who, sizeof c->who);
        return true;
    case WORK_EXTEND:
    case WORK_DUE:
    case WORK_GIVE_BACK:
        c->number = fly_get_u64(r);
        c->lease = fly_get_u64(r);
        c->ms = fly_get_u64(r);
        return true;
    case WORK_DONE:
    case WORK_LATER:
    case WORK_NEVER:
        c->number = fly_get_u64(r);
        c->lease = fly_get_u64(r);
        c->ms = fly_get_u64(r);
        get_data(r, c);
        return true;
    default:
        return false;
    }
}

enum fly_status work_entry_head_get(struct fly_reader *r, struct batch_head *out,
                                    struct fly_error *error)
{
    const uint8_t magic = fly_get_u8(r);

    out->version = fly_get_u8(r);
    if (r->failed || magic != MAGIC || out->version == 0) {
        return fly_error_set(error, FLY_DATA_LOSS, "not a batch of queue commands");
    }
    if (out->version > VERSION) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "batch version %u for queues is newer than this node's %d: upgrade "
                             "flynode",
                             out->version, VERSION);
    }
    return batch_head_get(r, WORK_BATCH_MAX, out, error);
}

enum fly_status work_command_get(struct fly_reader *r, struct work_command *out,
                                 struct fly_error *error)
{
    const unsigned type = fly_get_u8(r);
    const size_t size = fly_get_u16(r);
    const uint8_t *body = fly_get_bytes(r, size);

    if (body == NULL) {
        return fly_error_set(error, FLY_DATA_LOSS, "command is truncated");
    }
    struct fly_reader b = fly_reader_over(body, size);
    *out = (struct work_command){.type = (enum work_command_type)type};
    if (!get_body(&b, out)) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "command type %u for queues is not known to this node: upgrade "
                             "flynode",
                             type);
    }
    if (!fly_reader_done(&b) || out->ms > SLICE_TIME_MAX) {
        return fly_error_set(error, FLY_DATA_LOSS, "command of type %u for queues is malformed",
                             type);
    }
    return FLY_OK;
}
