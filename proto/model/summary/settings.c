/* settings - compares the size, the code and the other settings of a process. */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/time.h"
#include "proto/model/summary/parts.h"
#include "proto/model/summary/wording.h"

enum { HASH_SIZE = 16, VALUE_SIZE = 32, FIELD_WORD_SIZE = 80 };

/* --- the size --- */

static const char *cores_of(const struct summary_process *p, char out[static CORES_TEXT_SIZE])
{
    const uint32_t reserved = p->reservation.millicores;

    return millicores_format(reserved != 0 ? reserved : (uint64_t)p->cores * MILLICORES, out);
}

static bool shares_memory(const struct summary_process *p)
{
    return reservation_is_partial(p->reservation) && p->reservation.memory_bytes < p->memory_bytes;
}

static const char *reservation_of(const struct summary_process *p)
{
    if (reservation_shares_cpu(p->reservation)) {
        return shares_memory(p) ? "shared cores and memory" : "shared cores";
    }
    return shares_memory(p) ? "shared memory" : "reserved cores and memory";
}

static void compare_reservation(const struct comparison *c)
{
    const bool shares_cores = reservation_shares_cpu(c->is->reservation);
    const bool of_cores = shares_cores != reservation_shares_cpu(c->was->reservation);
    const bool of_memory = shares_memory(c->is) != shares_memory(c->was);
    const char *cores = shares_cores ? "shares its cores" : "reserves its cores";
    const char *memory = shares_memory(c->is) ? "shares its memory" : "reserves its memory";
    struct summary_entry entry = SUMMARY_ENTRY(SUMMARY_CHANGED, "setting", "reservation");

    entry.from = reservation_of(c->was);
    entry.to = reservation_of(c->is);
    if (of_cores || of_memory) {
        summary_report(c, entry, "%s now %s%s%s", c->service[0] != '\0' ? c->service : "the app",
                       of_cores ? cores : "", of_cores && of_memory ? " and " : "",
                       of_memory ? memory : "");
    }
}

/* The first volume that the process can write to; NULL: there is none. */
static const char *find_writable_volume(const struct summary_process *p)
{
    for (size_t i = 0; p->workload != NULL && i < p->workload->n_volumes; i++) {
        if (!p->workload->volumes[i]->read_only) {
            return p->workload->volumes[i]->name;
        }
    }
    for (size_t i = 0; p->workload == NULL && i < p->record->n_volumes; i++) {
        bool writes = true;
        for (size_t k = 0; k < p->record->n_read_only_volumes; k++) {
            writes = writes && strcmp(p->record->read_only_volumes[k], p->record->volumes[i]) != 0;
        }
        if (writes) {
            return p->record->volumes[i];
        }
    }
    return NULL;
}

/* See proto/model/app/extra_server.h. A plan has only the live record. */
static bool gets_temporary_directories(const struct comparison *c)
{
    const Fly__V1__AppProcess *was = c->was->record;
    const Fly__V1__AppProcess *is = c->is->record != NULL ? c->is->record : was;

    return is != NULL && is->anonymous_data &&
           (is->starts_database || is->runs_database || (was != NULL && was->runs_database));
}

static void compare_count(const struct comparison *c)
{
    const char *volume =
        c->is->count > 1 && !gets_temporary_directories(c) ? find_writable_volume(c->is) : NULL;
    char from[sizeof "4294967295"];
    char to[sizeof from];
    char worded[SUMMARY_TEXT_SIZE];

    (void)snprintf(from, sizeof from, "%u", c->was->count);
    (void)snprintf(to, sizeof to, "%u", c->is->count);
    if (volume == NULL) {
        summary_report_setting(c, "replicas", from, to);
        return;
    }
    (void)snprintf(worded, sizeof worded, "%s, which share the volume %s", to, volume);
    summary_report_worded(c, (struct summary_setting){"replicas", from, to},
                          (struct summary_setting){"replicas", from, worded});
}

static void compare_size(const struct comparison *c)
{
    char from[FLY_TIME_TEXT_SIZE + CORES_TEXT_SIZE];
    char to[FLY_TIME_TEXT_SIZE + CORES_TEXT_SIZE];

    compare_count(c);
    fly_size_format(c->was->memory_bytes, from);
    fly_size_format(c->is->memory_bytes, to);
    summary_report_setting(c, "memory", from, to);
    summary_report_setting(c, "cores", cores_of(c->was, from), cores_of(c->is, to));
    compare_reservation(c);
}

/* --- any field of a message, so that a new field needs no code here --- */

struct digest {
    ProtobufCBuffer buffer;
    crypto_generichash_state *state;
};

static void add_bytes(ProtobufCBuffer *buffer, size_t size, const uint8_t *bytes)
{
    (void)crypto_generichash_update(((struct digest *)buffer)->state, bytes, size);
}

/* Hashes the encoding of a repeated, message or bytes field. Returns whether the field is set. */
static bool hash_field(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                       uint8_t out[static HASH_SIZE])
{
    const bool repeated = field->label == PROTOBUF_C_LABEL_REPEATED;
    const bool bytes = !repeated && field->type == PROTOBUF_C_TYPE_BYTES;
    union {
        ProtobufCMessage base;
        Fly__V1__Workload workload;
        Fly__V1__Container container;
        Fly__V1__Service service;
    } only;
    crypto_generichash_state state;
    struct digest digest = {{add_bytes}, &state};

    protobuf_c_message_init(message->descriptor, &only);
    memcpy((char *)&only + field->offset, (const char *)message + field->offset,
           bytes ? sizeof(ProtobufCBinaryData) : sizeof(void *));
    if (repeated) {
        memcpy((char *)&only + field->quantifier_offset,
               (const char *)message + field->quantifier_offset, sizeof(size_t));
    }
    (void)crypto_generichash_init(&state, NULL, 0, HASH_SIZE);
    const size_t size = protobuf_c_message_pack_to_buffer(&only.base, &digest.buffer);
    (void)crypto_generichash_final(&state, out, HASH_SIZE);
    return size > 0;
}

static uint64_t number_of(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const void *at = (const char *)message + field->offset;
    const bool wide = field->type == PROTOBUF_C_TYPE_UINT64 ||
                      field->type == PROTOBUF_C_TYPE_INT64 ||
                      field->type == PROTOBUF_C_TYPE_FIXED64;

    return wide ? *(const uint64_t *)at : *(const uint32_t *)at;
}

/* "": the field has its default. */
static const char *value_of(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                            char out[static VALUE_SIZE])
{
    const ProtobufCType type = field->type;

    if (type == PROTOBUF_C_TYPE_STRING) {
        const char *text = *(char *const *)(const void *)((const char *)message + field->offset);
        return text != NULL ? text : "";
    }
    const uint64_t value = number_of(message, field);
    const ProtobufCEnumValue *named =
        type == PROTOBUF_C_TYPE_ENUM
            ? protobuf_c_enum_descriptor_get_value(field->descriptor, (int)value)
            : NULL;
    (void)snprintf(out, VALUE_SIZE, "%" PRIu64, value);
    return value == 0                     ? ""
           : named != NULL                ? named->name
           : type == PROTOBUF_C_TYPE_BOOL ? "true"
                                          : out;
}

static void compare_field(const struct comparison *c, const ProtobufCMessage *before,
                          const ProtobufCMessage *after, const ProtobufCFieldDescriptor *field)
{
    uint8_t hashes[2][HASH_SIZE];
    char values[2][VALUE_SIZE];
    char words[2][WORDING_VALUE_SIZE];
    const struct wording *wording = wording_find(field->name);

    if (field->label != PROTOBUF_C_LABEL_REPEATED && field->type != PROTOBUF_C_TYPE_MESSAGE &&
        field->type != PROTOBUF_C_TYPE_BYTES) {
        const struct summary_setting stored = {field->name, value_of(before, field, values[0]),
                                               value_of(after, field, values[1])};
        struct summary_setting worded = {wording->name != NULL ? wording->name : field->name,
                                         wording_of_value(field->name, stored.from),
                                         wording_of_value(field->name, stored.to)};
        if (wording->format != NULL) {
            wording->format(number_of(before, field), words[0]);
            wording->format(number_of(after, field), words[1]);
            worded.from = words[0];
            worded.to = words[1];
        }
        summary_report_worded(c, stored, worded);
        return;
    }
    const bool had = hash_field(before, field, hashes[0]);
    const bool has = hash_field(after, field, hashes[1]);
    if (memcmp(hashes[0], hashes[1], HASH_SIZE) != 0) {
        const enum summary_action action = !had   ? SUMMARY_ADDED
                                           : !has ? SUMMARY_REMOVED
                                                  : SUMMARY_CHANGED;
        summary_report(c, SUMMARY_ENTRY(action, "setting", field->name), "%s %s the setting %s",
                       c->service,
                       !had   ? "gets"
                       : !has ? "drops"
                              : "changes",
                       wording->name != NULL ? wording->name : field->name);
    }
}

/* `covered` has a space on both sides of each name that other code compares. */
static void compare_fields(const struct comparison *c, const ProtobufCMessage *before,
                           const ProtobufCMessage *after, const char *covered)
{
    char word[FIELD_WORD_SIZE];

    for (unsigned i = 0; i < before->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &before->descriptor->fields[i];
        (void)snprintf(word, sizeof word, " %s ", field->name);
        if (strstr(covered, word) == NULL) {
            compare_field(c, before, after, field);
        }
    }
}

/* --- the image and the links --- */

static bool have_same_layers(const Fly__V1__Image *a, const Fly__V1__Image *b)
{
    bool same = a->n_layers == b->n_layers;

    for (size_t i = 0; same && i < a->n_layers; i++) {
        const ProtobufCBinaryData x = a->layers[i]->digest;
        same = x.len == b->layers[i]->digest.len &&
               (x.len == 0 || memcmp(x.data, b->layers[i]->digest.data, x.len) == 0);
    }
    return same;
}

static void compare_image(const struct comparison *c)
{
    static const Fly__V1__Image none = FLY__V1__IMAGE__INIT;
    const Fly__V1__Image *was = c->was->workload->image != NULL ? c->was->workload->image : &none;
    const Fly__V1__Image *is = c->is->workload->image != NULL ? c->is->workload->image : &none;
    struct summary_entry entry = SUMMARY_ENTRY(SUMMARY_CHANGED, "setting", "image");

    summary_report_setting(c, "image", was->name, is->name);
    if (strcmp(was->name, is->name) == 0 && !have_same_layers(was, is)) {
        entry.from = entry.to = is->name;
        summary_report(c, entry, "%s gets another version of the image %s", c->service, is->name);
    }
    summary_report_setting(c, "user", was->user, is->user);
    summary_report_setting(c, "directory", was->folder, is->folder);
}

/* Reports the links of `own` that `other` lacks. */
static void report_links(const struct comparison *c, const Fly__V1__Workload *own,
                         const Fly__V1__Workload *other, enum summary_action action)
{
    for (size_t i = 0; i < own->n_links; i++) {
        const char *name = own->links[i]->name;
        bool shared = false;
        for (size_t k = 0; k < other->n_links && !shared; k++) {
            shared = strcmp(other->links[k]->name, name) == 0;
        }
        struct summary_entry entry = SUMMARY_ENTRY(action, "setting", "links");
        *(action == SUMMARY_ADDED ? &entry.to : &entry.from) = name;
        if (!shared) {
            summary_report(c, entry, "%s %s its link to %s", c->service,
                           action == SUMMARY_ADDED ? "gets" : "drops", name);
        }
    }
}

void summary_compare_settings(const struct comparison *c)
{
    static const Fly__V1__Container no_container = FLY__V1__CONTAINER__INIT;
    static const Fly__V1__Service no_service = FLY__V1__SERVICE__INIT;
    const Fly__V1__Workload *was = c->was->workload;
    const Fly__V1__Workload *is = c->is->workload;

    compare_size(c);
    if (was == NULL || is == NULL) {
        if (c->was->record != NULL && c->is->record != NULL &&
            strcmp(c->was->record->digest, c->is->record->digest) != 0) {
            summary_report(c, SUMMARY_ENTRY(SUMMARY_CHANGED, "service", c->service),
                           "%s gets a new version, whose code and variables were not compared",
                           c->service);
        }
        return;
    }
    compare_image(c);
    report_links(c, was, is, SUMMARY_REMOVED);
    report_links(c, is, was, SUMMARY_ADDED);
    compare_fields(c, &was->base, &is->base,
                   " env env_commitment folder image volumes files publish unpublished links owner "
                   "release container service subnet signals_main finds_port ");
    compare_fields(c, was->container != NULL ? &was->container->base : &no_container.base,
                   is->container != NULL ? &is->container->base : &no_container.base,
                   " host_paths ");
    compare_fields(c, was->service != NULL ? &was->service->base : &no_service.base,
                   is->service != NULL ? &is->service->base : &no_service.base, " app process ");
}
