/* event_message - ranges of events, and heartbeats: what stands around bodies. */
#include "proto/base/check.h"
#include "proto/events/event.h"
#include "proto/events/event_parts.h"
#include "proto/events/mp.h"

enum {
    KEY_FORM = 0,
    KEY_SLICE = 1,
    KEY_INCARNATION = 2,
    KEY_FROM = 3,
    KEY_TO = 4,
    KEY_EVENTS = 5,
};

size_t event_head_encode(uint32_t slice, uint64_t incarnation, uint64_t from, uint64_t to,
                         uint8_t out[static EVENT_HEAD_BYTES_MAX])
{
    struct fly_writer w = fly_writer_over(out, EVENT_HEAD_BYTES_MAX);
    msgpack_packer packer;

    FLY_CHECK(slice <= FLY_TAG_MAX && from >= 1 && from <= to && to - from < EVENT_RANGE_MAX);
    event_pack_head(&packer, &w, 6);
    event_pack_pair(&packer, KEY_FORM, EVENT_FORM_EVENTS);
    event_pack_pair(&packer, KEY_SLICE, slice);
    event_pack_pair(&packer, KEY_INCARNATION, incarnation);
    event_pack_pair(&packer, KEY_FROM, from);
    event_pack_pair(&packer, KEY_TO, to);
    (void)msgpack_pack_unsigned_int(&packer, KEY_EVENTS);
    (void)msgpack_pack_array(&packer, (size_t)(to - from + 1));
    FLY_CHECK(!w.failed);
    return w.size;
}

size_t event_heartbeat_encode(uint32_t slice, uint64_t incarnation, uint64_t to,
                              uint8_t out[static EVENT_HEAD_BYTES_MAX])
{
    struct fly_writer w = fly_writer_over(out, EVENT_HEAD_BYTES_MAX);
    msgpack_packer packer;

    FLY_CHECK(slice <= FLY_TAG_MAX);
    event_pack_head(&packer, &w, 4);
    event_pack_pair(&packer, KEY_FORM, EVENT_FORM_HEARTBEAT);
    event_pack_pair(&packer, KEY_SLICE, slice);
    event_pack_pair(&packer, KEY_INCARNATION, incarnation);
    event_pack_pair(&packer, KEY_TO, to);
    FLY_CHECK(!w.failed);
    return w.size;
}

/* Passes the array: bodies, which must be from..to without a gap. */
static void get_items(struct fly_reader *r, struct event_message *message)
{
    size_t count = mp_get_array(r);
    struct event event = {0};

    if (message->from == 0 || message->to < message->from || count == 0 ||
        message->to - message->from != count - 1) {
        r->failed = true;
        return;
    }
    message->bodies = *r;
    message->left = count;
    for (size_t i = 0; i < count && !r->failed; i++) {
        event_get_body(r, message->slice, message->incarnation, &event);
        r->failed = r->failed || event.seq != message->from + i;
    }
}

enum fly_status event_message_decode(const void *data, size_t size, struct event_message *out,
                                     struct fly_error *error)
{
    struct fly_reader r = fly_reader_over(data, size);
    struct event_message message = {0};
    size_t pairs = size <= EVENT_MESSAGE_BYTES_MAX ? mp_get_map(&r) : 0;
    unsigned seen = 0;
    int64_t last = -1;

    for (size_t i = 0; i < pairs && !r.failed; i++) {
        unsigned key = event_get_key(&r, &last);
        if (r.failed) {
            break;
        }
        seen |= key <= KEY_EVENTS ? 1U << key : 0;
        switch (key) {
        case KEY_FORM: {
            uint64_t form = mp_get_uint(&r);
            if (!r.failed && form != EVENT_FORM_EVENTS && form != EVENT_FORM_HEARTBEAT) {
                return fly_error_set(
                    error, FLY_UNIMPLEMENTED,
                    "event message: format %llu is newer than this program supports",
                    (unsigned long long)form);
            }
            message.form = (enum event_form)form;
            break;
        }
        case KEY_SLICE:
            message.slice = (uint32_t)mp_get_uint_max(&r, FLY_TAG_MAX);
            break;
        case KEY_INCARNATION:
            message.incarnation = mp_get_uint(&r);
            break;
        case KEY_FROM:
            message.from = mp_get_uint(&r);
            break;
        case KEY_TO:
            message.to = mp_get_uint(&r);
            break;
        case KEY_EVENTS:
            get_items(&r, &message);
            break;
        default:
            mp_skip(&r);
        }
    }
    const unsigned heartbeat =
        1U << KEY_FORM | 1U << KEY_SLICE | 1U << KEY_INCARNATION | 1U << KEY_TO;
    const unsigned range = heartbeat | 1U << KEY_FROM | 1U << KEY_EVENTS;
    if (!fly_reader_done(&r) ||
        seen != (message.form == EVENT_FORM_HEARTBEAT ? heartbeat : range)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "event message: malformed near byte %zu of %zu", r.offset, size);
    }
    *out = message;
    return FLY_OK;
}

bool event_message_next(struct event_message *message, struct event *out)
{
    if (message->left == 0 || message->form != EVENT_FORM_EVENTS) {
        return false;
    }
    event_get_body(&message->bodies, message->slice, message->incarnation, out);
    FLY_CHECK(!message->bodies.failed); /* the decode looked at every body */
    message->left--;
    return true;
}
