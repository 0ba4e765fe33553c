#include "node/admin/front_settings.h"

#include <math.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/admin/admin.h"
#include "node/admin/feature_state.h"
#include "node/admin/front_teams.h"
#include "node/admin/quota_devices.h"
#include "node/auth/auth.h"
#include "node/config/config.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/destroy_policy.h"
#include "proto/model/ports/audience.h"
#include "proto/model/workload.h"
#include "proto/wire/validate.h"

enum { ARENA_SIZE = 1024 };

/* A node that was away for longer brings back a quota that was removed. */
#define REMOVED_MS (INT64_C(31) * 24 * 3600 * 1000)

/* Until the next one; NULL: it was taken back, or makes no sense. */
static const ProtobufCMessage *unpack(const struct token_note *note,
                                      const ProtobufCMessageDescriptor *type)
{
    static _Alignas(16) uint8_t memory[ARENA_SIZE]; /* the loop's thread only */
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);

    if (note == NULL || note->setting_size == 0) {
        return NULL;
    }
    const struct fly_bytes bytes = {note->setting, note->setting_size};
    return validate_message(type, bytes, sizeof memory, NULL, NULL) == FLY_OK
               ? validate_unpack(type, bytes, &arena)
               : NULL;
}

static const Fly__V1__Use *find_quota(const struct front *f, const char *subject)
{
    const struct token_book *book = f->config.gate.book;

    return token_book_settings_version(book) == 0
               ? NULL
               : (const Fly__V1__Use *)unpack(token_book_find(book, TOKEN_NOTE_QUOTA, subject),
                                              &fly__v1__use__descriptor);
}

bool front_own_quota(const struct front *f, const char *subject, struct quota *out)
{
    const Fly__V1__Use *use = find_quota(f, subject);
    struct fly_error error;

    *out = (struct quota){.ttl_s = 0};
    if (use != NULL) {
        out->max.vms = use->vms;
        out->max.millicores = (use->cores < UINT32_MAX ? use->cores : UINT32_MAX) * MILLICORES;
        out->max.memory_bytes = use->memory_bytes;
        (void)device_counts_read(&out->max.devices, use->devices, &error);
        out->ttl_s = use->ttl_s;
    }
    return use != NULL;
}

/* The cluster's own backups are no user, so the default does not cover them. */
bool front_quota_of(const struct front *f, const char *subject, struct quota *out)
{
    if (!front_own_quota(f, subject, out) && strcmp(subject, TOKEN_BACKUP_SUBJECT) != 0) {
        out->inherited = front_own_quota(f, TOKEN_DEFAULT_QUOTA, out);
    }
    return out->max.vms != 0 || out->ttl_s != 0 || quota_limits_sizes(out);
}

uint32_t front_quota_ttl_s(const struct front *f, const char *subject)
{
    struct quota quota;

    return front_quota_of(f, subject, &quota) ? quota.ttl_s : 0;
}

static bool has_quotas(const struct token_book *book)
{
    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == TOKEN_NOTE_QUOTA && note->setting_size > 0) {
            return true;
        }
    }
    return false;
}

/* --- audiences: who reaches automatic ports, and who destroys allocations --- */

#define AUDIENCE_SUBJECT "automatic-ports"
#define LAN_ONLY_FILE "lan-only"
#define DESTROY_SUBJECT "destroy"

static const struct token_note *find_audience(const struct front *f, const char *subject)
{
    const struct token_book *book = f->config.gate.book;

    return token_book_settings_version(book) == 0
               ? NULL
               : token_book_find(book, TOKEN_NOTE_AUDIENCE, subject);
}

static void note_audience(const char *subject, const char *name, struct token_note *note)
{
    note->kind = TOKEN_NOTE_AUDIENCE;
    (void)fly_copy_string(note->value, sizeof note->value, subject);
    note->setting_size = (uint8_t)strlen(name);
    memcpy(note->setting, name, note->setting_size);
}

/* A value from a later version counts as a limit. */
static bool is_limited(const struct token_note *note, const char *open, bool if_unset)
{
    if (note == NULL) {
        return if_unset;
    }
    return note->setting_size != strlen(open) ||
           memcmp(note->setting, open, note->setting_size) != 0;
}

bool front_lan_only(const struct front *f)
{
    return is_limited(find_audience(f, AUDIENCE_SUBJECT), audience_name(AUDIENCE_EVERYONE),
                      admin_state(f)->remembers_lan_only);
}

bool front_only_owners_destroy(const struct front *f)
{
    return is_limited(find_audience(f, DESTROY_SUBJECT), DESTROY_POLICY_EVERYONE, true);
}

bool front_destroy_policy_is_default(const struct front *f)
{
    return find_audience(f, DESTROY_SUBJECT) == NULL;
}

Fly__V1__AudienceSetting *front_audience_tell(const struct front *f, Fly__V1__AudienceSetting *out)
{
    const struct token_note *note = find_audience(f, AUDIENCE_SUBJECT);

    if (note == NULL) {
        return NULL;
    }
    fly__v1__audience_setting__init(out);
    out->lan_only = front_lan_only(f);
    out->set_ms = note->set_ms;
    return out;
}

void front_audience_learn(struct front *f, const Fly__V1__AudienceSetting *setting)
{
    if (setting != NULL && setting->set_ms > 0 && setting->set_ms < INT64_MAX / 2) {
        struct token_note note = {.set_ms = setting->set_ms, .expires_ms = INT64_MAX};
        note_audience(AUDIENCE_SUBJECT,
                      audience_name(setting->lan_only ? AUDIENCE_LAN : AUDIENCE_EVERYONE), &note);
        front_tokens_learn(f, &note);
    }
}

static const struct folder *state_directory(const struct front *f)
{
    const struct identity *identity = f->config.identity;

    return identity != NULL && identity->folder.fd > 0 ? &identity->folder : NULL;
}

void front_settings_load(struct front *f)
{
    admin_state(f)->remembers_lan_only =
        state_directory(f) != NULL && folder_has(state_directory(f), LAN_ONLY_FILE);
}

/* A node starts without a book that it cannot read, which must not end the limit. */
static void remember_lan_only(struct front *f)
{
    const struct folder *directory = state_directory(f);
    const bool limited = front_lan_only(f);
    struct fly_error error;

    if (directory == NULL || limited == admin_state(f)->remembers_lan_only) {
        return;
    }
    if ((limited ? folder_write(directory, LAN_ONLY_FILE, "", 0, &error)
                 : folder_remove(directory, LAN_ONLY_FILE, &error)) == FLY_OK) {
        admin_state(f)->remembers_lan_only = limited;
    } else {
        fly_log_warn("audience.not_stored", F_STR("error", error.text));
    }
}

/* --- regions --- */

static bool has_control(const char *text)
{
    for (; *text != '\0'; text++) {
        if ((uint8_t)*text < ' ' || *text == 0x7f) {
            return true;
        }
    }
    return false;
}

/* What is wrong with it; NULL: nothing. */
static const char *read_region(const Fly__V1__Region *r, struct catalog_region *out)
{
    static const char *const statuses[] = {"operational", "degraded", "maintenance", "offline"};
    bool known = false;

    *out = (struct catalog_region){
        .latitude = r->latitude, .longitude = r->longitude, .has_position = r->has_position};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(statuses); i++) {
        known = known || strcmp(r->status, statuses[i]) == 0;
    }
    if (!config_take_code(r->code, out->code) || strcmp(r->code, out->code) != 0 ||
        region_is_any(r->code)) {
        return "a region code must be 2 to 8 letters and digits, and cannot be ANY";
    }
    if (!fly_copy_string(out->city, sizeof out->city, r->city) || has_control(r->city) ||
        !fly_copy_string(out->country, sizeof out->country, r->country) ||
        has_control(r->country)) {
        return "a region's name and country must each be one line of at most 63 bytes";
    }
    if (!known || !fly_copy_string(out->status, sizeof out->status, r->status)) {
        return "region status must be operational, degraded, maintenance or offline";
    }
    return fabs(r->latitude) <= 90 && fabs(r->longitude) <= 180
               ? NULL
               : "latitude must be from -90 to 90, and longitude from -180 to 180";
}

void front_settings_tick(struct front *f)
{
    const struct token_book *book = f->config.gate.book;

    if (admin_state(f)->settings_taken == token_book_settings_version(book)) {
        return;
    }
    admin_state(f)->settings_taken = token_book_settings_version(book);
    admin_state(f)->has_quotas = has_quotas(book);
    remember_lan_only(f);
    front_put_custom_regions(f);
}

void front_put_custom_regions(struct front *f)
{
    const struct token_book *book = f->config.gate.book;
    struct catalog_region region;

    admin_state(f)->regions_version++;
    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        const ProtobufCMessage *set =
            note->kind == TOKEN_NOTE_REGION ? unpack(note, &fly__v1__region__descriptor) : NULL;
        if (set != NULL && read_region((const Fly__V1__Region *)set, &region) == NULL &&
            catalog_put_region(f->config.catalog, &region) != FLY_OK) {
            fly_log_warn("catalog.full", F_STR("region", region.code));
        }
    }
}

uint64_t front_regions_version(const struct front *f)
{
    return admin_state(f)->regions_version;
}

/* --- Set --- */

static void pack(struct token_note *note, const char *value, const ProtobufCMessage *setting)
{
    FLY_CHECK(fly_copy_string(note->value, sizeof note->value, value) &&
              protobuf_c_message_get_packed_size(setting) <= sizeof note->setting);
    note->setting_size = (uint8_t)protobuf_c_message_pack(setting, note->setting);
}

static bool has_size(const Fly__V1__Use *max)
{
    return max->vms != 0 || max->cores != 0 || max->memory_bytes != 0;
}

/* A client that does not know a limit leaves it as it is, unless it removes the whole quota. */
static const char *note_quota(const struct front *f, const Fly__V1__SetRequest *request,
                              struct token_note *note, struct fly_error *error)
{
    static const Fly__V1__Use none = FLY__V1__USE__INIT;
    const Fly__V1__Quota *q = request->quota;
    const Fly__V1__Use *asked = q->max != NULL ? q->max : &none;
    const char *subject = q->is_default ? TOKEN_DEFAULT_QUOTA : q->subject;
    const bool limits = has_size(asked) || asked->devices[0] != '\0' || q->max_ttl_s != 0;
    Fly__V1__Use max = FLY__V1__USE__INIT;
    char devices[QUOTA_DEVICES_TEXT_SIZE];
    struct quota quota;

    if (q->is_default && (q->subject[0] != '\0' || q->unlimited)) {
        return "the default quota has no subject, and cannot be unlimited";
    }
    if (!q->is_default && !fly_name_ok(q->subject)) {
        return "a subject must be 1 to 63 characters from a-z, 0-9 and -";
    }
    if (q->max_ttl_s > WORKLOAD_TTL_MAX_S) {
        return "the longest time of a reservation is at most 366 days";
    }
    if (q->unlimited && limits) {
        return "an unlimited quota cannot have a limit";
    }
    (void)front_own_quota(f, subject, &quota);
    if (request->sets_devices || asked->devices[0] != '\0' || !limits) {
        quota.max.devices.kind_count = 0;
    }
    if (device_counts_read(&quota.max.devices, asked->devices, error) != FLY_OK) {
        return error->text;
    }
    (void)device_counts_format(&quota.max.devices, devices);
    max.vms = asked->vms;
    max.cores = asked->cores;
    max.memory_bytes = asked->memory_bytes;
    max.devices = devices;
    max.ttl_s = request->sets_ttl || q->max_ttl_s != 0 || !limits ? q->max_ttl_s : quota.ttl_s;
    max.unlimited = q->unlimited;
    note->kind = TOKEN_NOTE_QUOTA;
    pack(note, subject, &max.base);
    return NULL;
}

static const char *note_region(const Fly__V1__Region *r, struct token_note *note)
{
    Fly__V1__Region set = FLY__V1__REGION__INIT;
    struct catalog_region region;
    const char *wrong = read_region(r, &region);

    if (wrong == NULL) {
        set.code = region.code;
        set.city = region.city;
        set.country = region.country;
        set.status = region.status;
        set.latitude = region.latitude;
        set.longitude = region.longitude;
        set.has_position = region.has_position;
        note->kind = TOKEN_NOTE_REGION;
        pack(note, region.code, &set.base);
    }
    return wrong;
}

static const char *note_request(const struct front *f, const Fly__V1__SetRequest *q,
                                struct token_note *note, struct fly_error *error)
{
    const bool sets_ports = q->automatic_ports[0] != '\0';
    const bool sets_policy = q->destroy_policy[0] != '\0';

    if ((q->quota != NULL) + (q->region != NULL) + sets_ports + sets_policy != 1) {
        return "the request must set either a quota or a region, or automatic_ports, or "
               "destroy_policy";
    }
    if (sets_policy) {
        if (!destroy_policy_valid(q->destroy_policy)) {
            return "destroy_policy must be owner or everyone";
        }
        note_audience(DESTROY_SUBJECT, q->destroy_policy, note);
        return NULL;
    }
    if (q->quota != NULL || q->region != NULL) {
        return q->quota != NULL ? note_quota(f, q, note, error) : note_region(q->region, note);
    }
    for (enum audience audience = AUDIENCE_LAN; audience <= AUDIENCE_EVERYONE; audience++) {
        if (strcmp(q->automatic_ports, audience_name(audience)) == 0) {
            note_audience(AUDIENCE_SUBJECT, q->automatic_ports, note);
            return NULL;
        }
    }
    return "automatic_ports must be lan or everyone";
}

static void front_set(struct front *f, const struct front_request *in)
{
    const Fly__V1__SetRequest *q = in->message;
    const struct gate_peer by = *in->user;
    struct token_note note = {.set_ms = front_wall_ms(f, in->now)};
    struct fly_error error;
    const char *wrong = note_request(f, q, &note, &error);
    const bool sets_audience = note.kind == TOKEN_NOTE_AUDIENCE;
    const bool sets_policy = q->destroy_policy[0] != '\0';

    if (wrong != NULL) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "%s", wrong);
        return;
    }
    if (q->quota != NULL && !q->confirmed) {
        struct quota present;
        (void)front_quota_of(f, note.value, &present);
        if (!quota_devices_check(f, in->call, q->quota, &present.max.devices)) {
            return;
        }
    }
    const struct token_note *before = token_book_find(f->config.gate.book, note.kind, note.value);
    if (before != NULL && before->set_ms >= note.set_ms) { /* by a clock that was ahead */
        note.set_ms = before->set_ms + 1;
    }
    note.expires_ms = note.setting_size > 0 ? INT64_MAX : note.set_ms + REMOVED_MS;
    if (front_tokens_note(f, in->call, &note, in->now)) {
        fly_log_info(sets_policy                     ? "destroy_policy.set"
                     : sets_audience                 ? "audience.set"
                     : note.kind == TOKEN_NOTE_QUOTA ? "quota.set"
                                                     : "region.set",
                     F_STR("of", sets_audience ? (const char *)note.setting : note.value),
                     F_STR("by", by.subject));
        front_settings_tick(f);
    }
}

const struct front_method setting_methods[] = {
    {&rpc_edge_set, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE, .handle = front_set},
    {&rpc_edge_teams, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .handle = front_teams},
    {&rpc_edge_change_team, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .handle = front_change_team},
    {.method = NULL},
};
