#include "client/lib/output/shape.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/lib/output/exits.h"
#include "client/lib/output/shape_care.h"
#include "client/lib/output/shape_devices.h"
#include "client/lib/output/shape_size.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/text.h"
#include "proto/base/time.h"
#include "proto/model/care_wire.h"
#include "proto/model/key.h"
#include "proto/model/machine.h"
#include "proto/model/placement.h"
#include "proto/model/word_list.h"

static const struct {
    uint32_t value;
    const char *name;
} vm_states[] = {
    {FLY__V1__VM_STATE__VM_STATE_CREATING, "creating"},
    {FLY__V1__VM_STATE__VM_STATE_STARTED, "started"},
    {FLY__V1__VM_STATE__VM_STATE_STOPPING, "stopping"},
    {FLY__V1__VM_STATE__VM_STATE_STOPPED, "stopped"},
    {FLY__V1__VM_STATE__VM_STATE_DESTROYING, "destroying"},
    {FLY__V1__VM_STATE__VM_STATE_DESTROYED, "destroyed"},
    {FLY__V1__VM_STATE__VM_STATE_FAILED, "failed"},
    {FLY__V1__VM_STATE__VM_STATE_BOOKED, "booked"},
};

const char *shape_vm_state(uint32_t state)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(vm_states); i++) {
        if (vm_states[i].value == state) {
            return vm_states[i].name;
        }
    }
    return "unknown";
}

const char *shape_vm_word(const struct running *r)
{
    if (r->reason == FLY__V1__VM_REASON__VM_REASON_HOST &&
        r->state == FLY__V1__VM_STATE__VM_STATE_STARTED) {
        return "unknown";
    }
    return r->state == FLY__V1__VM_STATE__VM_STATE_STARTED &&
                   r->reason == FLY__V1__VM_REASON__VM_REASON_SLEEPING
               ? "sleeping"
               : shape_vm_state((uint32_t)r->state);
}

void shape_vm_words(const struct running *r, char out[static SHAPE_VM_WORDS_SIZE])
{
    char why[RUNNING_WHY_SIZE];

    running_why(r, why);
    (void)snprintf(out, SHAPE_VM_WORDS_SIZE, "%s%s%s", shape_vm_word(r), why[0] != '\0' ? ": " : "",
                   why);
}

const char *shape_member_state(const Fly__V1__Member *member)
{
    switch ((int)member->state) {
    case FLY__V1__MEMBER_STATE__MEMBER_ALIVE:
        return member->serving ? "alive" : "stalled";
    case FLY__V1__MEMBER_STATE__MEMBER_SUSPECT:
        return "suspect";
    case FLY__V1__MEMBER_STATE__MEMBER_DEAD:
        return "dead";
    case FLY__V1__MEMBER_STATE__MEMBER_LEFT:
        return "left";
    default:
        return "unknown";
    }
}

const char *shape_member_address(const Fly__V1__Member *member)
{
    const char *url = member->rpc[0] != '\0' ? member->rpc : member->gossip;
    const char *host = strstr(url, "://");

    return host != NULL ? host + 3 : url;
}

bool shape_vm_state_find(const char *name, uint32_t *out)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(vm_states); i++) {
        if (strcasecmp(vm_states[i].name, name) == 0) {
            *out = vm_states[i].value;
            return true;
        }
    }
    return false;
}

static const struct {
    uint32_t value;
    const char *name;
} event_types[] = {
    {FLY__V1__EVENT_TYPE__EVENT_VM_STARTED, "vm_started"},
    {FLY__V1__EVENT_TYPE__EVENT_VM_DESTROYED, "vm_destroyed"},
    {FLY__V1__EVENT_TYPE__EVENT_VM_CHANGED, "vm_changed"},
    {FLY__V1__EVENT_TYPE__EVENT_VM_BOOKED, "vm_booked"},
    {FLY__V1__EVENT_TYPE__EVENT_VM_UNBOOKED, "vm_unbooked"},
    {FLY__V1__EVENT_TYPE__EVENT_MACHINE_ADDED, "machine_added"},
    {FLY__V1__EVENT_TYPE__EVENT_MACHINE_RESIZED, "machine_resized"},
    {FLY__V1__EVENT_TYPE__EVENT_MACHINE_REMOVED, "machine_removed"},
    {FLY__V1__EVENT_TYPE__EVENT_MACHINE_CORDONED, "machine_cordoned"},
    {FLY__V1__EVENT_TYPE__EVENT_MACHINE_UNCORDONED, "machine_uncordoned"},
    {FLY__V1__EVENT_TYPE__EVENT_MACHINE_CHANGED, "machine_changed"},
};

const char *shape_event_type(uint32_t type)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(event_types); i++) {
        if (event_types[i].value == type) {
            return event_types[i].name;
        }
    }
    return "unknown";
}

bool shape_event_type_find(const char *name, uint32_t *out, const char **near)
{
    const char *names[FLY_ARRAY_COUNT(event_types)];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(event_types); i++) {
        names[i] = event_types[i].name;
        if (strcasecmp(name, names[i]) == 0) {
            *out = event_types[i].value;
            return true;
        }
    }
    *near = text_nearest(name, names, FLY_ARRAY_COUNT(names));
    return false;
}

void shape_event_types(char out[static SHAPE_EVENT_TYPES_TEXT])
{
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < FLY_ARRAY_COUNT(event_types); i++) {
        int put = snprintf(out + used, SHAPE_EVENT_TYPES_TEXT - used, "%s%s", i > 0 ? ", " : "",
                           event_types[i].name);
        FLY_CHECK(put > 0 && (size_t)put < SHAPE_EVENT_TYPES_TEXT - used);
        used += (size_t)put;
    }
}

json_t *shape_text(const char *text)
{
    char clean[RPC_TEXT_SIZE];

    fly_text_copy(text != NULL ? text : "", clean, sizeof clean, FLY_TEXT_ALL);
    return json_string(clean);
}

json_t *shape_cursor(const char *text)
{
    const size_t size = strlen(text) + 1;
    char *clean = malloc(size);

    FLY_CHECK(clean != NULL);
    fly_text_copy(text, clean, size, FLY_TEXT_ALL);
    json_t *value = json_string(clean);
    free(clean);
    return value;
}

/* One character of JSON. Of what is unsafe only line ends stand in it as they are, between values.
 */
static size_t take_character(const char *at, uint32_t *c, bool *unsafe)
{
    size_t size = fly_text_next(at, SIZE_MAX, c);

    FLY_CHECK(size > 0); /* jansson takes nothing but UTF-8 */
    *unsafe = *c != '\n' && fly_text_unsafe(*c);
    return size;
}

char *shape_dump(const json_t *value, size_t flags)
{
    enum { ESCAPE_SIZE = 6 };
    char *plain = value != NULL ? json_dumps(value, flags) : NULL;
    size_t count = 0;
    uint32_t c = 0;
    bool unsafe = false;

    for (const char *at = plain; at != NULL && *at != '\0'; count += unsafe) {
        at += take_character(at, &c, &unsafe);
    }
    if (count == 0) {
        return plain;
    }
    char *text = malloc(strlen(plain) + count * ESCAPE_SIZE + 1);
    FLY_CHECK(text != NULL);
    char *to = text;
    for (const char *at = plain; *at != '\0';) {
        size_t size = take_character(at, &c, &unsafe);
        if (unsafe) {
            (void)snprintf(to, ESCAPE_SIZE + 1, "\\u%04X", (unsigned)(c & 0xffff));
            to += ESCAPE_SIZE;
        } else {
            memcpy(to, at, size);
            to += size;
        }
        at += size;
    }
    *to = '\0';
    free(plain);
    return text;
}

static json_t *number(uint64_t value)
{
    return json_integer(value <= INT64_MAX ? (json_int_t)value : INT64_MAX);
}

json_t *shape_text_or_null(const char *text)
{
    return text == NULL || text[0] == '\0' ? json_null() : shape_text(text);
}

static json_t *time_of(int64_t unix_ms)
{
    char text[FLY_TIME_TEXT_SIZE];

    fly_time_format(unix_ms, text);
    return json_string(text);
}

json_t *shape_time_or_null(int64_t unix_ms)
{
    return unix_ms != 0 ? time_of(unix_ms) : json_null();
}

static json_t *key_of(ProtobufCBinaryData key)
{
    char text[FLY_KEY_TEXT_SIZE];

    if (key.len != FLY_KEY_SIZE) {
        return json_null();
    }
    fly_hex_encode(key.data, FLY_KEY_SIZE, text);
    return json_string(text);
}

/* Takes the value over. A NULL (no memory) spoils the whole object: it becomes NULL. */
static void put(json_t **object, const char *key, json_t *value)
{
    if (*object == NULL) {
        json_decref(value);
    } else if (json_object_set_new(*object, key, value) != 0) { /* it has freed the value */
        json_decref(*object);
        *object = NULL;
    }
}

/* Of something that was put without `put`: false spoils the whole object as well. */
static void check(json_t **object, bool good)
{
    if (!good) {
        json_decref(*object);
        *object = NULL;
    }
}

json_t *shape_region(const Fly__V1__Region *region)
{
    /* a place on the globe: JSON has no word for what is no number */
    bool known = region->has_position != 0 && region->latitude >= -90 && region->latitude <= 90 &&
                 region->longitude >= -180 && region->longitude <= 180;
    json_t *object = json_object();

    put(&object, "code", shape_text(region->code));
    put(&object, "city", shape_text_or_null(region->city));
    put(&object, "status", shape_text(region->status));
    put(&object, "latitude", known ? json_real(region->latitude) : json_null());
    put(&object, "longitude", known ? json_real(region->longitude) : json_null());
    put(&object, "machines", number(region->machines));
    put(&object, "cores_total", number(region->cores_total));
    put(&object, "cores_free", number(region->cores_free));
    put(&object, "millicores_free", number(MILLICORES_FREE(region)));
    put(&object, "memory_total_bytes", number(region->memory_total_bytes));
    put(&object, "memory_free_bytes", number(region->memory_free_bytes));
    put(&object, "stale_ms", number(region->stale_ms));
    put(&object, "cordoned", number(region->cordoned));
    put(&object, "unreachable", number(region->unreachable));
    return object;
}

json_t *shape_host(const Fly__V1__Host *host)
{
    json_t *runtimes = json_object();
    json_t *object = json_object();

    for (size_t i = 0; i < host->n_runtimes; i++) {
        char name[64];
        text_clean(host->runtimes[i]->name, name, sizeof name);
        put(&runtimes, name, shape_text_or_null(host->runtimes[i]->version));
    }
    put(&object, "arch", shape_text_or_null(host->arch));
    put(&object, "model", shape_text_or_null(host->model));
    put(&object, "cores", number(host->cores));
    put(&object, "load", json_real(host->load));
    put(&object, "memory_bytes", number(host->memory_bytes));
    put(&object, "memory_free_bytes", number(host->memory_free_bytes));
    put(&object, "disk_bytes", host->disk_bytes != 0 ? number(host->disk_bytes) : json_null());
    put(&object, "disk_free_bytes",
        host->disk_bytes != 0 ? number(host->disk_free_bytes) : json_null());
    put(&object, "millicores_free",
        host->millicores_free != 0 ? number(host->millicores_free) : json_null());
    put(&object, "uptime_s", number(host->uptime_s));
    put(&object, "runtimes", runtimes);
    return object;
}

json_t *shape_labels(const char *list)
{
    json_t *array = json_array();

    for (const char *at = list; at != NULL && *at != '\0'; at += *at == ',') {
        char label[FLY_MACHINE_LABELS_SIZE];
        const size_t size = strcspn(at, ",");
        (void)snprintf(label, sizeof label, "%.*s", (int)size, at);
        (void)json_array_append_new(array, shape_text(label));
        at += size;
    }
    return array;
}

static void put_labels_if_any(json_t **object, const char *key, const char *list)
{
    if (list != NULL && list[0] != '\0') {
        put(object, key, shape_labels(list));
    }
}

/* `value` may be NULL. */
static void put_if_any(json_t **object, const char *key, json_t *value)
{
    if (value != NULL) {
        put(object, key, value);
    }
}

static json_t *time_if_any(int64_t ms)
{
    return ms != 0 ? time_of(ms) : NULL;
}

json_t *shape_machine(const Fly__V1__Machine *machine)
{
    json_t *object = json_object();

    put(&object, "name", shape_text(machine->name));
    put(&object, "region", shape_text(machine->region));
    put(&object, "slice", shape_text(machine->slice));
    put(&object, "cores", number(machine->cores));
    put(&object, "cores_free", number(machine->cores_free));
    put(&object, "millicores_free", number(MILLICORES_FREE(machine)));
    put(&object, "memory_bytes", number(machine->memory_bytes));
    put(&object, "memory_free_bytes", number(machine->memory_free_bytes));
    put(&object, "cordoned", json_boolean(machine->cordoned));
    if (machine->cordoned) {
        put(&object, "cordoned_by", shape_text_or_null(machine->cordoned_by));
        put(&object, "cordon_reason", shape_text_or_null(machine->cordon_reason));
    }
    put(&object, "state", shape_text_or_null(machine->state));
    put(&object, "labels", shape_labels(machine->labels));
    put(&object, "address", shape_text_or_null(machine->address));
    put_if_any(&object, "devices", shape_device_shares(machine->devices, machine->devices_free));
    put_if_any(&object, "clean_s", shape_clean_time(machine->clean_s));
    put_if_any(&object, "care", shape_care(machine->care));
    put_if_any(&object, "booked_at", time_if_any(machine->booked_at_ms));
    if (machine->host != NULL) {
        put(&object, "host", shape_host(machine->host));
        put(&object, "programs", json_boolean(machine->programs));
    }
    return object;
}

static json_t *texts(char *const *items, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count && array != NULL; i++) {
        if (json_array_append_new(array, shape_text(items[i])) != 0) {
            json_decref(array);
            array = NULL;
        }
    }
    return array;
}

static json_t *slices_of(const Fly__V1__Member *member)
{
    json_t *array = json_array();

    for (size_t i = 0; i < member->n_slices && array != NULL; i++) {
        json_t *object = json_object();
        put(&object, "slice", shape_text(member->slices[i]->slice));
        put(&object, "epoch", number(member->slices[i]->epoch));
        if (json_array_append_new(array, object) != 0) {
            json_decref(array);
            array = NULL;
        }
    }
    return array;
}

json_t *shape_member(const Fly__V1__Member *member)
{
    json_t *object = json_object();

    put(&object, "id", shape_text(member->id));
    put(&object, "name", shape_text(member->name));
    put(&object, "region", shape_text_or_null(member->region));
    put(&object, "roles", texts(member->roles, member->n_roles));
    put(&object, "state", json_string(shape_member_state(member)));
    put(&object, "serving", json_boolean(member->serving));
    put(&object, "since_ms", number(member->since_ms));
    put(&object, "gossip", shape_text_or_null(member->gossip));
    put(&object, "rpc", shape_text_or_null(member->rpc));
    put(&object, "pub", shape_text_or_null(member->pub));
    put(&object, "http", shape_text_or_null(member->http));
    put(&object, "nng", shape_text_or_null(member->nng));
    put(&object, "rtt_us", member->rtt_us != 0 ? number(member->rtt_us) : json_null());
    put(&object, "slices", slices_of(member));
    put(&object, "generation", number(member->generation));
    put(&object, "version", number(member->version));
    put(&object, "software", shape_text_or_null(member->version_text));
    put(&object, "too_old", json_boolean(member->too_old));
    put(&object, "self", json_boolean(member->self));
    put(&object, "notes", texts(member->notes, member->n_notes));
    put(&object, "credential_expires_at",
        member->credential_expires_at_ms != 0 ? time_of(member->credential_expires_at_ms)
                                              : json_null());
    put(&object, "clock_ahead_ms",
        member->clock_known ? json_integer(member->clock_ahead_ms) : json_null());
    return object;
}

/* As cursors have it, 16 hex digits: JSON's numbers cannot hold it. */
static json_t *incarnation_of(uint64_t incarnation)
{
    char text[17];

    (void)snprintf(text, sizeof text, "%016llx", (unsigned long long)incarnation);
    return json_string(text);
}

json_t *shape_slice(const Fly__V1__SliceInfo *slice)
{
    json_t *object = json_object();

    put(&object, "slice", shape_text(slice->slice));
    put(&object, "owner", shape_text_or_null(slice->owner));
    put(&object, "state", shape_text(slice->state));
    put(&object, "reason", shape_text_or_null(slice->reason));
    put(&object, "incarnation", incarnation_of(slice->incarnation));
    put(&object, "seq", number(slice->seq));
    put(&object, "stale_ms", number(slice->stale_ms));
    put(&object, "machines", number(slice->machines));
    put(&object, "cordoned", number(slice->cordoned));
    put(&object, "cores_total", number(slice->cores_total));
    put(&object, "cores_free", number(slice->cores_free));
    put(&object, "memory_total_bytes", number(slice->memory_total_bytes));
    put(&object, "memory_free_bytes", number(slice->memory_free_bytes));
    put(&object, "node", shape_text_or_null(slice->node));
    put(&object, "retired", json_boolean(slice->retired));
    put(&object, "left_behind", json_boolean(slice->left_behind));
    return object;
}

json_t *shape_join_token(const Fly__V1__JoinTokenInfo *token, const char *state)
{
    json_t *object = json_object();

    put(&object, "id", shape_text(token->id));
    put(&object, "roles", texts(token->roles, token->n_roles));
    put(&object, "state", json_string(state));
    put(&object, "used", number(token->used));
    put(&object, "uses_left", number(token->uses_left));
    put(&object, "created_at", time_of(token->created_at_ms));
    put(&object, "expires_at", time_of(token->expires_at_ms));
    return object;
}

json_t *shape_words(const char *list)
{
    char word[WORD_LIST_WORD_SIZE];
    json_t *array = json_array();

    for (const char *at = list; word_list_next(&at, word);) {
        (void)json_array_append_new(array, shape_text(word));
    }
    return array;
}

static json_t *text_if_any(const char *text)
{
    return text != NULL && text[0] != '\0' ? shape_text(text) : NULL;
}

static void put_tenure(json_t **object, const Fly__V1__Vm *vm)
{
    put(object, "reserved", json_true());
    put(object, "whole_machine", json_boolean(vm->whole_machine));
    put(object, "held", json_boolean(vm->held));
    put_if_any(object, "fixed_end", vm->fixed_end ? json_true() : NULL);
    put_if_any(object, "limit_at", time_if_any(vm->limit_at_ms));
    put_if_any(object, "starts_at", time_if_any(vm->starts_at_ms));
    put_if_any(object, "missed", vm->missed ? json_true() : NULL);
    put_if_any(object, "devices", shape_device_numbers(vm->devices));
}

json_t *shape_vm(const Fly__V1__Vm *vm)
{
    json_t *object = json_object();

    put(&object, "id", shape_text(vm->id));
    put(&object, "name", shape_text_or_null(vm->name));
    put(&object, "region", shape_text(vm->region));
    put(&object, "machine", shape_text_or_null(vm->machine));
    put(&object, "cores", number(vm->cores));
    put(&object, "memory_bytes", number(vm->memory_bytes));
    check(&object, shape_reservation(object, RESERVATION_OF(vm)));
    put(&object, "state", json_string(shape_vm_state((uint32_t)vm->state)));
    put(&object, "slice", shape_text(vm->slice));
    put(&object, "seq", number(vm->seq));
    put(&object, "key", key_of(vm->key));
    put(&object, "subject", shape_text_or_null(vm->subject));
    put_labels_if_any(&object, "labels", vm->labels);
    put_labels_if_any(&object, "where", vm->where);
    put_labels_if_any(&object, "not_with", vm->not_with);
    if (vm->machine_address != NULL && vm->machine_address[0] != '\0') {
        put(&object, "machine_address", shape_text(vm->machine_address));
    }
    put(&object, "created_at", shape_time_or_null(vm->created_at_ms));
    if (vm->replaced_by != NULL && vm->replaced_by[0] != '\0') {
        put(&object, "replaced_by", shape_text(vm->replaced_by));
    }
    if (vm->ends_at_ms != 0) {
        put(&object, "ends_at", time_of(vm->ends_at_ms));
    }
    if (vm->reserved) {
        put_tenure(&object, vm);
    }
    put_if_any(&object, "revoked_by", text_if_any(vm->revoked_by));
    put_if_any(&object, "end_reason", text_if_any(vm->end_reason));
    check(&object, running_put_vm_json(vm, object));
    return object;
}

const char *shape_end_cause(Fly__V1__EndCause cause)
{
    static const char *const names[] = {
        [FLY__V1__END_CAUSE__END_CAUSE_UNKNOWN] = "",
        [FLY__V1__END_CAUSE__END_CAUSE_EXPIRED] = "expired",
        [FLY__V1__END_CAUSE__END_CAUSE_RELEASED] = "released",
        [FLY__V1__END_CAUSE__END_CAUSE_LEASE_LOST] = "lease_lost",
        [FLY__V1__END_CAUSE__END_CAUSE_DESTROYED] = "destroyed",
        [FLY__V1__END_CAUSE__END_CAUSE_MISSED] = "missed",
    };

    return (size_t)cause < FLY_ARRAY_COUNT(names) ? names[cause] : "";
}

static void put_event_tenure(json_t **object, const Fly__V1__Event *event)
{
    put(object, "reserved", json_true());
    put(object, "whole_machine", json_boolean(event->whole_machine));
    put_if_any(object, "devices", shape_device_numbers(event->devices));
    put_labels_if_any(object, "labels", event->labels);
    put_if_any(object, "started_at", time_if_any(event->started_at_ms));
    put_if_any(object, "starts_at", time_if_any(event->starts_at_ms));
    if (event->type == FLY__V1__EVENT_TYPE__EVENT_VM_STARTED) {
        put(object, "waited_ms", number(event->waited_ms));
    }
}

json_t *shape_event(const Fly__V1__Event *event, const char *cursor)
{
    const struct running running = running_of_event(event);
    json_t *object = json_object();

    put(&object, "slice", shape_text(event->slice));
    put(&object, "incarnation", incarnation_of(event->incarnation));
    put(&object, "seq", number(event->seq));
    put(&object, "type", json_string(shape_event_type((uint32_t)event->type)));
    put(&object, "time", time_of(event->time_ms));
    put(&object, "vm", shape_text_or_null(event->vm));
    put(&object, "machine", shape_text_or_null(event->machine));
    put(&object, "region", shape_text_or_null(event->region));
    if (event->vm != NULL && event->vm[0] != '\0') {
        put(&object, "name", shape_text_or_null(event->name));
        put(&object, "state", json_string(shape_vm_state((uint32_t)event->state)));
    }
    put(&object, "cores", number(event->cores));
    put(&object, "memory_bytes", number(event->memory_bytes));
    check(&object, shape_reservation(object, RESERVATION_OF(event)));
    put(&object, "machine_cores_free", number(event->machine_cores_free));
    put(&object, "machine_memory_free_bytes", number(event->machine_memory_free_bytes));
    put_labels_if_any(&object, "machine_labels", event->machine_labels);
    if (event->machine_address != NULL && event->machine_address[0] != '\0') {
        put(&object, "machine_address", shape_text(event->machine_address));
    }
    put_if_any(&object, "machine_devices",
               shape_device_shares(event->machine_devices, event->machine_devices_free));
    put_if_any(&object, "machine_clean_s", shape_clean_time(event->machine_clean_s));
    put_if_any(&object, "machine_care", shape_care(event->machine_care));
    put_if_any(&object, "care_change", json_string(care_change_name(event->care_change)));
    put_if_any(&object, "machine_booked_at", time_if_any(event->machine_booked_at_ms));
    put_if_any(&object, "ends_at", time_if_any(event->ends_at_ms));
    put_if_any(&object, "revoked", event->revoked ? json_true() : NULL);
    put_if_any(&object, "lease_s", event->lease_s != 0 ? number(event->lease_s) : NULL);
    check(&object, running_put_json(&running, object));
    put_if_any(&object, "by", text_if_any(event->by));
    put_if_any(&object, "cordon_reason", text_if_any(event->cordon_reason));
    put_if_any(&object, "end_reason", text_if_any(event->end_reason));
    put_if_any(&object, "end_cause", text_if_any(shape_end_cause(event->end_cause)));
    put_if_any(&object, "owner", text_if_any(event->owner));
    if (event->reserved) {
        put_event_tenure(&object, event);
    }
    if (cursor != NULL) {
        put(&object, "cursor", shape_cursor(cursor));
    }
    return object;
}
