#include "proto/events/event.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/events/event_glance.h"
#include "proto/events/event_parts.h"
#include "proto/events/mp.h"
#include "proto/model/devices.h"

enum {
    FIELD_SEQ = 1,
    FIELD_TYPE = 2,
    FIELD_TIME = 3,
    FIELD_VM = 4,
    FIELD_NAME = 5,
    FIELD_MACHINE = 6,
    FIELD_REGION = 7,
    FIELD_CORES = 8,
    FIELD_MEMORY = 9,
    FIELD_STATE = 10,
    FIELD_CORES_FREE = 11,
    FIELD_MEMORY_FREE = 12,
    FIELD_PORT = 13,
    FIELD_EXIT_CODE = 14,
    FIELD_SIGNAL = 15,
    FIELD_REASON = 16,
    FIELD_RESTARTS = 17,
    FIELD_HEALTHY = 18,
    FIELD_TURN = 19,
    FIELD_WANT = 20,
    FIELD_BY = 21,
    FIELD_PROCESS = 22,
    FIELD_RESERVED_MILLICORES = 23,
    FIELD_RESERVED_MEMORY = 24,
    FIELD_EXTRA_MILLICORES_FREE = 25,
    FIELD_MACHINE_LABELS = 26,
    FIELD_MACHINE_ADDRESS = 27,
    FIELD_ENDS = 28,
    FIELD_REVOKED = 29,
    FIELD_DEVICES = 30,
    FIELD_DEVICES_FREE = 31,
    FIELD_NOTE = 32,
    FIELD_LEASE = 33,
    FIELD_MACHINE_LEASES = 34,
    FIELD_DEVICE_KINDS = 35,
    FIELD_OWNER = 40,
    FIELD_END_CAUSE = 41,
    FIELD_RESERVED = 42,
    FIELD_WHOLE = 43,
    FIELD_HELD_DEVICES = 44,
    FIELD_LABELS = 45,
    FIELD_STARTED = 46,
    FIELD_WAITED = 47,
    FIELD_CLEAN = 50,
    FIELD_CARE_STATE = 51,
    FIELD_CARE_PHASE = 52,
    FIELD_CARE_SINCE = 53,
    FIELD_CARE_FAILURES = 54,
    FIELD_CARE_LAST_VM = 55,
    FIELD_CARE_CHANGE = 56,
    FIELD_CARE_LAST_OWNER = 57,
    FIELD_CARE_OUTPUT = 58,
    FIELD_STARTS = 60,
    FIELD_MACHINE_BOOKED = 61,
    FIELD_SHORTENED = 62,
    FIELD_ACCESS_CHANGE = 63,
    FIELD_OTHER_VM = 64,
    FIELD_ACCESS_USER = 65,
    FIELD_MAINTENANCE = 70,
    FIELD_IDLE = 71,
};

enum { KIND_ITEMS = 3 }; /* of each array in FIELD_DEVICE_KINDS */

/* --- writing: msgpack-c into the caller's bytes --- */

static int pack_into(void *context, const char *data, size_t size)
{
    struct fly_writer *w = context;

    fly_put_bytes(w, data, size);
    return w->failed ? -1 : 0;
}

void event_pack_head(msgpack_packer *packer, struct fly_writer *w, size_t pairs)
{
    msgpack_packer_init(packer, w, pack_into);
    (void)msgpack_pack_map(packer, pairs);
}

void event_pack_pair(msgpack_packer *packer, unsigned key, uint64_t value)
{
    (void)msgpack_pack_unsigned_int(packer, key);
    (void)msgpack_pack_uint64(packer, value);
}

/* What is 0 or "" is left out of a map. */
struct number_field {
    unsigned key;
    uint64_t value;
};

struct text_field {
    unsigned key;
    const char *text;
    size_t max;
};

static size_t count_texts(const struct text_field *texts, size_t count)
{
    size_t pairs = 0;

    for (size_t i = 0; i < count; i++) {
        size_t size = strnlen(texts[i].text, texts[i].max);
        FLY_CHECK(size < texts[i].max && mp_text_ok(texts[i].text, size));
        pairs += size != 0;
    }
    return pairs;
}

static size_t count_numbers(const struct number_field *numbers, size_t count)
{
    size_t pairs = 0;

    for (size_t i = 0; i < count; i++) {
        pairs += numbers[i].value != 0;
    }
    return pairs;
}

static void pack_texts(msgpack_packer *packer, const struct text_field *texts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t size = strlen(texts[i].text);
        if (size != 0) {
            (void)msgpack_pack_unsigned_int(packer, texts[i].key);
            (void)msgpack_pack_str(packer, size);
            (void)msgpack_pack_str_body(packer, texts[i].text, size);
        }
    }
}

static void pack_numbers(msgpack_packer *packer, const struct number_field *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (numbers[i].value != 0) {
            event_pack_pair(packer, numbers[i].key, numbers[i].value);
        }
    }
}

/* The pairs from FIELD_ENDS on, which most events lack. */
static size_t count_rare(const struct event *event)
{
    return (size_t)(event->ends_ms > 0) + event->revoked + devices_given(&event->machine_devices) +
           (event->note[0] != '\0') + (event->lease_s != 0) + (event->machine_leases != 0);
}

static void pack_device_kinds(msgpack_packer *packer, const struct devices *devices)
{
    const size_t count = devices_kind_count(devices);

    (void)msgpack_pack_unsigned_int(packer, FIELD_DEVICE_KINDS);
    (void)msgpack_pack_array(packer, count);
    for (size_t i = 0; i < count; i++) {
        const struct device_kind *kind = &devices->kinds[i];
        (void)msgpack_pack_array(packer, KIND_ITEMS);
        (void)msgpack_pack_str(packer, strlen(kind->name));
        (void)msgpack_pack_str_body(packer, kind->name, strlen(kind->name));
        (void)msgpack_pack_uint32(packer, kind->count);
        (void)msgpack_pack_uint64(packer, device_kind_told(kind));
    }
}

__attribute__((noinline)) static void pack_rare(msgpack_packer *packer, const struct event *event)
{
    const struct number_field numbers[] = {
        {FIELD_ENDS, event->ends_ms > 0 ? (uint64_t)event->ends_ms : 0},
        {FIELD_REVOKED, event->revoked},
    };
    const struct text_field note = {FIELD_NOTE, event->note, sizeof event->note};
    const struct number_field leases[] = {
        {FIELD_LEASE, event->lease_s},
        {FIELD_MACHINE_LEASES, event->machine_leases},
    };

    FLY_CHECK(note_ok(event->note));
    pack_numbers(packer, numbers, FLY_ARRAY_COUNT(numbers));
    pack_texts(packer, &note, 1);
    pack_numbers(packer, leases, FLY_ARRAY_COUNT(leases));
    if (devices_given(&event->machine_devices)) {
        pack_device_kinds(packer, &event->machine_devices);
    }
}

static size_t count_tenure(const struct event_tenure *t)
{
    return !t->reserved ? 0
                        : 1 + (size_t)t->whole + devices_given(&t->devices) +
                              (t->labels[0] != '\0') + (t->started_ms > 0) + (t->waited_ms != 0);
}

/* The kinds are not named again, so that no body outgrows the buffers of earlier releases. */
static void pack_held_devices(msgpack_packer *packer, const struct event *event)
{
    const struct device_kind *kinds = event->machine_devices.kinds;
    const size_t count = devices_kind_count(&event->machine_devices);

    (void)msgpack_pack_unsigned_int(packer, FIELD_HELD_DEVICES);
    (void)msgpack_pack_array(packer, count);
    for (size_t i = 0; i < count; i++) {
        const struct device_kind *held = devices_find(&event->tenure.devices, kinds[i].name);
        (void)msgpack_pack_uint64(packer, held != NULL ? held->numbers : 0);
    }
}

__attribute__((noinline)) static void pack_tenure(msgpack_packer *packer, const struct event *event)
{
    const struct event_tenure *t = &event->tenure;
    const struct number_field kind[] = {{FIELD_RESERVED, 1}, {FIELD_WHOLE, t->whole}};
    const struct text_field labels = {FIELD_LABELS, t->labels, sizeof t->labels};
    const struct number_field times[] = {
        {FIELD_STARTED, t->started_ms > 0 ? (uint64_t)t->started_ms : 0},
        {FIELD_WAITED, t->waited_ms},
    };

    (void)count_texts(&labels, 1);
    pack_numbers(packer, kind, FLY_ARRAY_COUNT(kind));
    if (devices_given(&t->devices)) {
        pack_held_devices(packer, event);
    }
    pack_texts(packer, &labels, 1);
    pack_numbers(packer, times, FLY_ARRAY_COUNT(times));
}

/* The pairs from FIELD_OWNER on. */
static size_t count_ownership(const struct event *event)
{
    const struct text_field owner = {FIELD_OWNER, event->owner, sizeof event->owner};

    return count_texts(&owner, 1) + (event->end_cause != 0) + count_tenure(&event->tenure);
}

static void pack_ownership(msgpack_packer *packer, const struct event *event)
{
    const struct text_field owner = {FIELD_OWNER, event->owner, sizeof event->owner};
    const struct number_field cause = {FIELD_END_CAUSE, event->end_cause};

    pack_texts(packer, &owner, 1);
    pack_numbers(packer, &cause, 1);
    if (event->tenure.reserved) {
        pack_tenure(packer, event);
    }
}

/* Returns the number of pairs, and only counts them if `packer` is NULL. */
__attribute__((noinline)) static size_t pack_care(msgpack_packer *packer, const struct event *event)
{
    const struct machine_care *care = &event->care;
    const struct number_field numbers[] = {
        {FIELD_CLEAN, care->clean_s},
        {FIELD_CARE_STATE, care->state},
        {FIELD_CARE_PHASE, care->phase},
        {FIELD_CARE_SINCE, (uint64_t)care->since_ms},
        {FIELD_CARE_FAILURES, care->failures},
        {FIELD_CARE_LAST_VM, care->last_vm},
        {FIELD_CARE_CHANGE, event->care_change},
    };
    const struct text_field texts[] = {
        {FIELD_CARE_LAST_OWNER, care->last_owner, sizeof care->last_owner},
        {FIELD_CARE_OUTPUT, care->output, sizeof care->output},
    };

    FLY_CHECK(note_ok(care->output));
    if (packer != NULL) {
        pack_numbers(packer, numbers, FLY_ARRAY_COUNT(numbers));
        pack_texts(packer, texts, FLY_ARRAY_COUNT(texts));
    }
    return count_numbers(numbers, FLY_ARRAY_COUNT(numbers)) + count_texts(texts, 1) +
           (care->output[0] != '\0');
}

/* Likewise. */
static size_t pack_bookings(msgpack_packer *packer, const struct event *event)
{
    const struct number_field bookings[] = {
        {FIELD_STARTS, event->starts_s},     {FIELD_MACHINE_BOOKED, event->machine_booked_s},
        {FIELD_SHORTENED, event->shortened}, {FIELD_ACCESS_CHANGE, event->access_change},
        {FIELD_OTHER_VM, event->other_vm},
    };
    const struct text_field user = {FIELD_ACCESS_USER, event->access_user,
                                    sizeof event->access_user};
    const struct number_field marks[] = {
        {FIELD_MAINTENANCE, event->maintenance},
        {FIELD_IDLE, event->idle},
    };

    if (packer != NULL) {
        pack_numbers(packer, bookings, FLY_ARRAY_COUNT(bookings));
        pack_texts(packer, &user, 1);
        pack_numbers(packer, marks, FLY_ARRAY_COUNT(marks));
    }
    return count_numbers(bookings, FLY_ARRAY_COUNT(bookings)) + count_texts(&user, 1) +
           count_numbers(marks, FLY_ARRAY_COUNT(marks));
}

/* Flattened: the compiler then sees through the packer's callback. */
__attribute__((flatten)) size_t event_encode(const struct event *event,
                                             uint8_t out[static EVENT_BODY_BYTES_MAX])
{
    const struct number_field numbers[] = {
        {FIELD_CORES, event->cores},
        {FIELD_MEMORY, event->memory_bytes},
        {FIELD_STATE, event->state},
        {FIELD_CORES_FREE, event->machine_cores_free},
        {FIELD_MEMORY_FREE, event->machine_memory_free_bytes},
        {FIELD_PORT, event->seen.port},
        {FIELD_EXIT_CODE, event->seen.exit_code},
        {FIELD_SIGNAL, event->seen.signal},
        {FIELD_REASON, event->seen.reason},
        {FIELD_RESTARTS, event->seen.restarts},
        {FIELD_HEALTHY, event->seen.healthy},
        {FIELD_TURN, event->turn},
        {FIELD_WANT, event->want},
    };
    const struct text_field texts[] = {
        {FIELD_NAME, event->name, sizeof event->name},
        {FIELD_MACHINE, event->machine, sizeof event->machine},
        {FIELD_REGION, event->region, sizeof event->region},
    };
    const struct text_field by = {FIELD_BY, event->by, sizeof event->by};
    const struct number_field process = {FIELD_PROCESS, event->process};
    const struct number_field reserved[] = {
        {FIELD_RESERVED_MILLICORES, event->reservation.millicores},
        {FIELD_RESERVED_MEMORY, event->reservation.memory_bytes},
        {FIELD_EXTRA_MILLICORES_FREE, event->machine_extra_millicores_free},
    };
    const struct text_field details[] = {
        {FIELD_MACHINE_LABELS, event->details.labels, sizeof event->details.labels},
        {FIELD_MACHINE_ADDRESS, event->details.address, sizeof event->details.address},
    };
    const bool has_care = machine_care_given(&event->care) || event->care_change != 0;
    struct fly_writer w = fly_writer_over(out, EVENT_BODY_BYTES_MAX);
    msgpack_packer packer;

    FLY_CHECK(event->seq != 0 && event->type != 0);
    event_pack_head(&packer, &w,
                    2 + (size_t)(event->time_ms != 0) + (size_t)(event->vm != 0) +
                        count_texts(texts, FLY_ARRAY_COUNT(texts)) +
                        count_numbers(numbers, FLY_ARRAY_COUNT(numbers)) + count_texts(&by, 1) +
                        count_numbers(&process, 1) +
                        count_numbers(reserved, FLY_ARRAY_COUNT(reserved)) +
                        count_texts(details, FLY_ARRAY_COUNT(details)) + count_rare(event) +
                        count_ownership(event) + (has_care ? pack_care(NULL, event) : 0) +
                        pack_bookings(NULL, event));
    event_pack_pair(&packer, FIELD_SEQ, event->seq);
    event_pack_pair(&packer, FIELD_TYPE, event->type);
    if (event->time_ms != 0) {
        (void)msgpack_pack_unsigned_int(&packer, FIELD_TIME);
        (void)msgpack_pack_int64(&packer, event->time_ms);
    }
    if (event->vm != 0) {
        event_pack_pair(&packer, FIELD_VM, event->vm);
    }
    pack_texts(&packer, texts, FLY_ARRAY_COUNT(texts));
    pack_numbers(&packer, numbers, FLY_ARRAY_COUNT(numbers));
    pack_texts(&packer, &by, 1);
    pack_numbers(&packer, &process, 1);
    pack_numbers(&packer, reserved, FLY_ARRAY_COUNT(reserved));
    pack_texts(&packer, details, FLY_ARRAY_COUNT(details));
    if (count_rare(event) > 0) {
        pack_rare(&packer, event);
    }
    pack_ownership(&packer, event);
    if (has_care) {
        (void)pack_care(&packer, event);
    }
    (void)pack_bookings(&packer, event);
    FLY_CHECK(!w.failed);
    return w.size;
}

/* --- reading --- */

unsigned event_get_key(struct fly_reader *r, int64_t *last)
{
    uint64_t key = mp_get_uint_max(r, UINT32_MAX);

    r->failed = r->failed || (int64_t)key <= *last;
    *last = (int64_t)key;
    return (unsigned)key;
}

static void get_seen(struct fly_reader *r, unsigned key, struct vm_seen *seen)
{
    switch (key) {
    case FIELD_PORT:
        seen->port = (uint16_t)mp_get_uint_max(r, UINT16_MAX);
        break;
    case FIELD_EXIT_CODE:
        seen->exit_code = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_SIGNAL:
        seen->signal = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_REASON:
        seen->reason = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_RESTARTS:
        seen->restarts = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_HEALTHY:
        seen->healthy = mp_get_uint_max(r, 1) == 1;
        break;
    default:
        mp_skip(r);
    }
}

static void get_device_text(struct fly_reader *r, bool free, struct devices *out)
{
    char counts[DEVICE_COUNTS_SIZE];
    char text[DEVICE_COUNTS_SIZE] = "";
    struct fly_error error;

    mp_get_text(r, text, sizeof text);
    if (free) {
        r->failed = r->failed || !devices_parse_machine(devices_format(out, counts), text, out);
    } else {
        r->failed = r->failed || devices_parse(text, out, &error) != FLY_OK;
    }
}

static void get_device_kinds(struct fly_reader *r, struct event *event)
{
    const size_t kinds = mp_get_array(r);

    r->failed = r->failed || devices_given(&event->machine_devices); /* no event has both forms */
    for (size_t i = 0; i < kinds && !r->failed; i++) {
        char name[FLY_DEVICE_KIND_SIZE] = "";
        const size_t items = mp_get_array(r);
        mp_get_text(r, name, sizeof name);
        const uint32_t count = (uint32_t)mp_get_uint_max(r, DEVICES_MAX);
        const uint64_t numbers = mp_get_uint(r);
        r->failed = r->failed || items != KIND_ITEMS ||
                    !devices_add_kind(&event->machine_devices, name, count, numbers);
    }
}

static void get_held_devices(struct fly_reader *r, struct event *event)
{
    const size_t count = mp_get_array(r);
    struct device_kind *held = event->tenure.devices.kinds;

    r->failed = r->failed || count > FLY_DEVICE_KINDS_MAX;
    for (size_t i = 0; i < count && !r->failed; i++) {
        const struct device_kind *kind = &event->machine_devices.kinds[i];
        const uint64_t numbers = mp_get_uint(r); /* the row may have gaps */
        if (numbers != 0) {
            *held = *kind;
            held->numbers = numbers;
            held->count = 0;
            for (uint64_t rest = numbers; rest != 0; rest &= rest - 1) {
                held->count++;
            }
            r->failed = r->failed || held->count > kind->count;
            held++;
        }
    }
}

static void get_tenure(struct fly_reader *r, unsigned key, struct event *event)
{
    struct event_tenure *t = &event->tenure;

    r->failed = r->failed || !t->reserved;
    switch (key) {
    case FIELD_WHOLE:
        t->whole = mp_get_uint_max(r, 1) == 1;
        break;
    case FIELD_HELD_DEVICES:
        get_held_devices(r, event);
        break;
    case FIELD_LABELS:
        mp_get_text(r, t->labels, sizeof t->labels);
        break;
    case FIELD_STARTED:
        t->started_ms = (int64_t)mp_get_uint_max(r, INT64_MAX);
        break;
    default:
        t->waited_ms = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
    }
}

static void get_care(struct fly_reader *r, unsigned key, struct event *event)
{
    struct machine_care *care = &event->care;

    switch (key) {
    case FIELD_CLEAN:
        care->clean_s = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_CARE_STATE:
        care->state = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_CARE_PHASE:
        care->phase = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_CARE_SINCE:
        care->since_ms = (int64_t)mp_get_uint_max(r, INT64_MAX);
        break;
    case FIELD_CARE_FAILURES:
        care->failures = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_CARE_LAST_VM:
        care->last_vm = mp_get_uint_max(r, (UINT64_C(1) << 60) - 1);
        break;
    case FIELD_CARE_CHANGE:
        event->care_change = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_CARE_LAST_OWNER:
        mp_get_text(r, care->last_owner, sizeof care->last_owner);
        break;
    case FIELD_CARE_OUTPUT:
        mp_get_string(r, care->output, sizeof care->output);
        r->failed = r->failed || !note_ok(care->output);
        break;
    default:
        get_seen(r, key, &event->seen);
    }
}

static void get_access(struct fly_reader *r, unsigned key, struct event *event)
{
    switch (key) {
    case FIELD_ACCESS_CHANGE:
        event->access_change = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_OTHER_VM:
        event->other_vm = mp_get_uint_max(r, (UINT64_C(1) << 60) - 1);
        break;
    case FIELD_ACCESS_USER:
        mp_get_text(r, event->access_user, sizeof event->access_user);
        break;
    default:
        get_care(r, key, event);
    }
}

static void get_rare(struct fly_reader *r, unsigned key, struct event *event)
{
    switch (key) {
    case FIELD_ENDS:
        event->ends_ms = (int64_t)mp_get_uint_max(r, INT64_MAX);
        break;
    case FIELD_REVOKED:
    case FIELD_SHORTENED:
        *(key == FIELD_REVOKED ? &event->revoked : &event->shortened) = mp_get_uint_max(r, 1) == 1;
        break;
    case FIELD_MAINTENANCE:
    case FIELD_IDLE:
        *(key == FIELD_IDLE ? &event->idle : &event->maintenance) = mp_get_uint_max(r, 1) == 1;
        break;
    case FIELD_DEVICES:
    case FIELD_DEVICES_FREE:
        get_device_text(r, key == FIELD_DEVICES_FREE, &event->machine_devices);
        break;
    case FIELD_DEVICE_KINDS:
        get_device_kinds(r, event);
        break;
    case FIELD_NOTE:
        mp_get_string(r, event->note, sizeof event->note);
        r->failed = r->failed || !note_ok(event->note);
        break;
    case FIELD_LEASE:
        event->lease_s = (uint32_t)mp_get_uint_max(r, FLY_LEASE_MAX_S);
        break;
    case FIELD_MACHINE_LEASES:
        event->machine_leases = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_STARTS:
    case FIELD_MACHINE_BOOKED:
        *(key == FIELD_STARTS ? &event->starts_s : &event->machine_booked_s) =
            (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_OWNER:
        mp_get_text(r, event->owner, sizeof event->owner);
        break;
    case FIELD_END_CAUSE:
        event->end_cause = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_RESERVED:
        event->tenure.reserved = mp_get_uint_max(r, 1) == 1;
        break;
    case FIELD_WHOLE:
    case FIELD_HELD_DEVICES:
    case FIELD_LABELS:
    case FIELD_STARTED:
    case FIELD_WAITED:
        get_tenure(r, key, event);
        break;
    default:
        get_access(r, key, event);
    }
}

static void get_field(struct fly_reader *r, unsigned key, struct event *event)
{
    switch (key) {
    case FIELD_SEQ:
        event->seq = mp_get_uint(r);
        break;
    case FIELD_TYPE:
        event->type = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_TIME:
        event->time_ms = mp_get_int(r);
        break;
    case FIELD_VM:
        event->vm = mp_get_uint(r);
        break;
    case FIELD_NAME:
        mp_get_text(r, event->name, sizeof event->name);
        break;
    case FIELD_MACHINE:
        mp_get_text(r, event->machine, sizeof event->machine);
        break;
    case FIELD_REGION:
        mp_get_text(r, event->region, sizeof event->region);
        break;
    case FIELD_CORES:
        event->cores = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_MEMORY:
        event->memory_bytes = mp_get_uint(r);
        break;
    case FIELD_STATE:
        event->state = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_CORES_FREE:
        event->machine_cores_free = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_MEMORY_FREE:
        event->machine_memory_free_bytes = mp_get_uint(r);
        break;
    case FIELD_TURN:
        event->turn = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_WANT:
        event->want = (uint8_t)mp_get_uint_max(r, UINT8_MAX);
        break;
    case FIELD_PROCESS:
        event->process = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_BY:
        mp_get_text(r, event->by, sizeof event->by);
        break;
    case FIELD_RESERVED_MILLICORES:
        event->reservation.millicores = (uint32_t)mp_get_uint_max(r, UINT32_MAX);
        break;
    case FIELD_RESERVED_MEMORY:
        event->reservation.memory_bytes = mp_get_uint(r);
        break;
    case FIELD_EXTRA_MILLICORES_FREE:
        event->machine_extra_millicores_free = (uint16_t)mp_get_uint_max(r, MILLICORES - 1);
        break;
    case FIELD_MACHINE_LABELS:
        mp_get_text(r, event->details.labels, sizeof event->details.labels);
        break;
    case FIELD_MACHINE_ADDRESS:
        mp_get_text(r, event->details.address, sizeof event->details.address);
        break;
    default:
        get_rare(r, key, event);
    }
}

void event_get_body(struct fly_reader *r, uint32_t slice, uint64_t incarnation, struct event *out)
{
    struct event event = {.slice = slice, .incarnation = incarnation};
    size_t pairs = mp_get_map(r);
    int64_t last = -1;

    for (size_t i = 0; i < pairs && !r->failed; i++) {
        unsigned key = event_get_key(r, &last);
        if (!r->failed) {
            get_field(r, key, &event);
        }
    }
    if (!machine_care_given(&event.care)) { /* the encoder would omit the rest */
        event.care = (struct machine_care){.clean_s = 0};
    }
    r->failed = r->failed || event.seq == 0 || event.type == 0;
    if (!r->failed) {
        *out = event;
    }
}

enum fly_status event_decode(const void *data, size_t size, uint32_t slice, uint64_t incarnation,
                             struct event *out, struct fly_error *error)
{
    struct fly_reader r = fly_reader_over(data, size);
    struct event event;

    FLY_CHECK(slice <= FLY_TAG_MAX);
    event_get_body(&r, slice, incarnation, &event);
    if (!fly_reader_done(&r)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "event: malformed near byte %zu of %zu",
                             r.offset, size);
    }
    *out = event;
    return FLY_OK;
}

void event_glance(struct fly_bytes body, struct event_glance *out)
{
    struct fly_reader r = fly_reader_over(body.data, body.size);
    int64_t last = -1;

    *out = (struct event_glance){.seq = 0};
    for (size_t pairs = mp_get_map(&r); pairs > 0 && last < FIELD_MACHINE && !r.failed; pairs--) {
        switch (event_get_key(&r, &last)) {
        case FIELD_SEQ:
            out->seq = mp_get_uint(&r);
            break;
        case FIELD_TYPE:
            out->type = (uint8_t)mp_get_uint_max(&r, UINT8_MAX);
            break;
        case FIELD_TIME:
            out->time_ms = mp_get_int(&r);
            break;
        case FIELD_MACHINE:
            mp_get_text(&r, out->machine, sizeof out->machine);
            break;
        default:
            mp_skip(&r);
        }
    }
    FLY_CHECK(!r.failed && out->seq != 0);
}
