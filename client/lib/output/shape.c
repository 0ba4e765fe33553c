#include "client/lib/output/shape.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/lib/output/event_words.h"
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
#include "proto/model/teams.h"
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
    {FLY__V1__EVENT_TYPE__EVENT_VM_ACCESS, "vm_access"},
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

static json_t *number(uint64_t value)
{
    return json_integer(value <= INT64_MAX ? (json_int_t)value : INT64_MAX);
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
    struct json_out out = {.makes_tree = true};

    json_out_labels(&out, NULL, list);
    return json_out_take_tree(&out);
}

json_t *shape_teams_if_any(const char *list)
{
    return list[0] != '\0' ? shape_labels(list) : NULL;
}

static void put_labels_if_any(struct json_out *out, const char *key, const char *list)
{
    if (list != NULL && list[0] != '\0') {
        json_out_labels(out, key, list);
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
    put_if_any(&object, "teams", shape_teams_if_any(machine->teams));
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

enum { INCARNATION_SIZE = 17 };

/* As cursors have it, 16 hex digits: JSON's numbers cannot hold it. */
static const char *incarnation_text(uint64_t incarnation, char out[static INCARNATION_SIZE])
{
    (void)snprintf(out, INCARNATION_SIZE, "%016llx", (unsigned long long)incarnation);
    return out;
}

json_t *shape_slice(const Fly__V1__SliceInfo *slice)
{
    json_t *object = json_object();
    char incarnation[INCARNATION_SIZE];

    put(&object, "slice", shape_text(slice->slice));
    put(&object, "owner", shape_text_or_null(slice->owner));
    put(&object, "state", shape_text(slice->state));
    put(&object, "reason", shape_text_or_null(slice->reason));
    put(&object, "incarnation", json_string(incarnation_text(slice->incarnation, incarnation)));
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

static void put_reservation(struct json_out *out, struct reservation reservation)
{
    if (reservation_is_partial(reservation)) {
        json_t *members = json_object();
        check(&members, shape_reservation(members, reservation));
        json_out_members(out, members);
    }
}

static void put_tenure(struct json_out *out, const Fly__V1__Vm *vm)
{
    json_out_bool(out, "reserved", true);
    json_out_bool(out, "whole_machine", vm->whole_machine);
    json_out_bool(out, "held", vm->held);
    json_out_value_if_any(out, "fixed_end", vm->fixed_end ? json_true() : NULL);
    json_out_time_if_any(out, "limit_at", vm->limit_at_ms);
    json_out_time_if_any(out, "starts_at", vm->starts_at_ms);
    json_out_value_if_any(out, "missed", vm->missed ? json_true() : NULL);
    json_out_value_if_any(out, "maintenance", vm->maintenance ? json_true() : NULL);
    json_out_time_if_any(out, "former_end_at", vm->former_end_at_ms);
    json_out_value_if_any(out, "formerly_endless", vm->formerly_endless ? json_true() : NULL);
    json_out_value_if_any(out, "devices", shape_device_numbers(vm->devices));
    put_labels_if_any(out, "guests", vm->guests);
    json_out_text_if_any(out, "offered_to", vm->offered_to);
    json_out_text_if_any(out, "continues", vm->continues);
}

void shape_put_vm(struct json_out *out, const Fly__V1__Vm *vm, enum shape_reader reader)
{
    void (*put_name)(struct json_out *, const char *, const char *) =
        reader == SHAPE_FOR_HTTP ? json_out_text : json_out_text_or_null;
    json_t *running = json_object();

    json_out_text(out, "id", vm->id);
    put_name(out, "name", vm->name);
    json_out_text(out, "region", vm->region);
    put_name(out, "machine", vm->machine);
    json_out_number(out, "cores", vm->cores);
    json_out_number(out, "memory_bytes", vm->memory_bytes);
    put_reservation(out, RESERVATION_OF(vm));
    json_out_text(out, "state", shape_vm_state((uint32_t)vm->state));
    json_out_text(out, "slice", vm->slice);
    if (reader != SHAPE_FOR_HTTP) {
        json_out_number(out, "seq", vm->seq);
        json_out_value(out, "key", key_of(vm->key));
    }
    put_name(out, "subject", vm->subject);
    put_labels_if_any(out, "labels", vm->labels);
    put_labels_if_any(out, "where", vm->where);
    put_labels_if_any(out, "not_with", vm->not_with);
    if (vm->machine_address != NULL && vm->machine_address[0] != '\0') {
        json_out_text(out, "machine_address", vm->machine_address);
    }
    json_out_time_or_null(out, "created_at", vm->created_at_ms);
    if (vm->replaced_by != NULL && vm->replaced_by[0] != '\0') {
        json_out_text(out, "replaced_by", vm->replaced_by);
    }
    if (vm->ends_at_ms != 0) {
        json_out_time(out, "ends_at", vm->ends_at_ms);
    }
    if (vm->reserved) {
        put_tenure(out, vm);
    }
    json_out_text_if_any(out, "revoked_by", vm->revoked_by);
    json_out_text_if_any(out, "end_reason", vm->end_reason);
    check(&running, running_put_vm_json(vm, running));
    json_out_members(out, running);
}

json_t *shape_vm(const Fly__V1__Vm *vm)
{
    struct json_out out = {.makes_tree = true};

    json_out_object(&out, NULL);
    shape_put_vm(&out, vm, SHAPE_FOR_COMMAND);
    json_out_close(&out);
    return json_out_take_tree(&out);
}

static void put_event_tenure(struct json_out *out, const Fly__V1__Event *event)
{
    json_out_bool(out, "reserved", true);
    json_out_bool(out, "whole_machine", event->whole_machine);
    json_out_value_if_any(out, "devices", shape_device_numbers(event->devices));
    put_labels_if_any(out, "labels", event->labels);
    json_out_time_if_any(out, "started_at", event->started_at_ms);
    json_out_time_if_any(out, "starts_at", event->starts_at_ms);
    if (event->type == FLY__V1__EVENT_TYPE__EVENT_VM_STARTED) {
        json_out_number(out, "waited_ms", event->waited_ms);
    }
    json_out_text_if_any(out, "access_change", access_change_name(event->access_change));
    json_out_text_if_any(out, "access_user", event->access_user);
    json_out_text_if_any(out, "predecessor", event->predecessor);
    json_out_text_if_any(out, "successor", event->successor);
}

void shape_put_event(struct json_out *out, const Fly__V1__Event *event, const char *cursor)
{
    const struct running running = running_of_event(event);
    json_t *of_program = json_object();
    char incarnation[INCARNATION_SIZE];

    json_out_object(out, NULL);
    json_out_text(out, "slice", event->slice);
    json_out_text(out, "incarnation", incarnation_text(event->incarnation, incarnation));
    json_out_number(out, "seq", event->seq);
    json_out_text(out, "type", shape_event_type((uint32_t)event->type));
    json_out_text(out, "kind", event_kind_name(event_kind_of_message(event)));
    json_out_time(out, "time", event->time_ms);
    json_out_text_or_null(out, "vm", event->vm);
    json_out_text_or_null(out, "machine", event->machine);
    json_out_text_or_null(out, "region", event->region);
    if (event->vm != NULL && event->vm[0] != '\0') {
        json_out_text_or_null(out, "name", event->name);
        json_out_text(out, "state", shape_vm_state((uint32_t)event->state));
    }
    json_out_number(out, "cores", event->cores);
    json_out_number(out, "memory_bytes", event->memory_bytes);
    put_reservation(out, RESERVATION_OF(event));
    json_out_number(out, "machine_cores_free", event->machine_cores_free);
    json_out_number(out, "machine_memory_free_bytes", event->machine_memory_free_bytes);
    put_labels_if_any(out, "machine_labels", labels_without_teams(event->machine_labels));
    json_out_teams(out, "machine_teams", event->machine_labels);
    if (event->machine_address != NULL && event->machine_address[0] != '\0') {
        json_out_text(out, "machine_address", event->machine_address);
    }
    json_out_value_if_any(out, "machine_devices",
                          shape_device_shares(event->machine_devices, event->machine_devices_free));
    json_out_value_if_any(out, "machine_clean_s", shape_clean_time(event->machine_clean_s));
    json_out_value_if_any(out, "machine_care", shape_care(event->machine_care));
    json_out_value_if_any(out, "care_change", json_string(care_change_name(event->care_change)));
    json_out_time_if_any(out, "machine_booked_at", event->machine_booked_at_ms);
    json_out_time_if_any(out, "ends_at", event->ends_at_ms);
    json_out_value_if_any(out, "revoked", event->revoked ? json_true() : NULL);
    json_out_value_if_any(out, "shortened", event->shortened ? json_true() : NULL);
    json_out_value_if_any(out, "idle", event->idle ? json_true() : NULL);
    json_out_value_if_any(out, "maintenance", event->maintenance ? json_true() : NULL);
    json_out_value_if_any(out, "lease_s", event->lease_s != 0 ? number(event->lease_s) : NULL);
    check(&of_program, running_put_json(&running, of_program));
    json_out_members(out, of_program);
    json_out_text_if_any(out, "by", event->by);
    json_out_text_if_any(out, "cordon_reason", event->cordon_reason);
    json_out_text_if_any(out, "end_reason", event->end_reason);
    json_out_text_if_any(out, "end_cause", end_cause_name(event->end_cause));
    json_out_text_if_any(out, "owner", event->owner);
    if (event->reserved) {
        put_event_tenure(out, event);
    }
    if (cursor != NULL) {
        json_out_value(out, "cursor", shape_cursor(cursor));
    }
    json_out_close(out);
}

json_t *shape_event(const Fly__V1__Event *event, const char *cursor)
{
    struct json_out out = {.makes_tree = true};

    shape_put_event(&out, event, cursor);
    return json_out_take_tree(&out);
}
