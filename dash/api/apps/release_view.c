#include "dash/api/apps/release_view.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/reservation.h"
#include "proto/base/start_script.h"
#include "proto/base/time.h"
#include "proto/model/app_cron.h"
#include "proto/model/container/env_names.h"
#include "proto/model/ports/published.h"
#include "proto/model/workload.h"

#define INTERNAL "FLYLIGHT_"

/* A shorter secret, such as "true", would also match unrelated text. */
enum { SECRET_SEARCH_MIN = 6, HASH_SIZE = 16 };

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Also finds the secret as a shell word quotes it. */
static bool contains(const char *text, const char *secret)
{
    static const char apostrophe[] = "'\\''";

    for (const char *from = text; *from != '\0' && strchr(secret, '\'') != NULL; from++) {
        const char *rest = secret;
        for (const char *at = from; *rest != '\0' && *at == *rest; rest++) {
            at += begins(at, apostrophe) ? strlen(apostrophe) : 1;
        }
        if (*rest == '\0') {
            return true;
        }
    }
    return strstr(text, secret) != NULL;
}

/* Whether a text contains a secret of the release, as a database URL may. */
static bool reveals(const struct release_view *release, const char *text)
{
    for (size_t i = 0; i < release->count; i++) {
        const Fly__V1__Workload *all = release->processes[i].variables;
        for (size_t k = 0; k < all->n_env; k++) {
            const Fly__V1__Variable *v = all->env[k];
            if (v->secret && strlen(v->value) >= SECRET_SEARCH_MIN && contains(text, v->value)) {
                return true;
            }
        }
    }
    return false;
}

/* Whether a secret of any length fills the process's command (client/redeploy/filled.h). */
static bool has_secret_command(const Fly__V1__Workload *all)
{
    bool found = false;

    for (size_t i = 0; i < all->n_env; i++) {
        if (strcmp(all->env[i]->name, ENV_SERVICE_RECORD) == 0) {
            json_t *record = json_loads(all->env[i]->value, 0, NULL);
            found = json_is_true(json_object_get(record, "secret_command"));
            json_decref(record);
        }
    }
    return found;
}

/* shape_text cuts long texts, and the page sends a value back when the user edits it. */
static json_t *whole_text(const char *text)
{
    json_t *whole = json_string(text);

    return whole != NULL ? whole : shape_text(text);
}

static json_t *visible(const struct release_view *release, const char *text)
{
    return reveals(release, text) ? json_null() : whole_text(text);
}

/* The user's command at the end of a start script. NULL: the text is no such script. */
static const char *script_command(const char *script)
{
    static const char marker[] = "|| exec \"$@\"; ";
    static const char exec[] = "exec env ";
    const char *at = start_script_is(script) ? strstr(script, marker) : NULL;

    at = at != NULL ? at + strlen(marker) : NULL;
    return at != NULL && begins(at, exec) ? at + strlen(exec) : at;
}

/* The command as a user wrote it, without the start script around it. The caller frees it. */
static char *command_text(const Fly__V1__Workload *w)
{
    const char *start =
        w->image == NULL && w->n_command == 3 ? script_command(w->command[2]) : NULL;
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    (void)fputs(start != NULL ? start : "", out);
    for (size_t i = 0; start == NULL && i < w->n_command; i++) {
        (void)fputs(i > 0 ? " " : "", out);
        text_put_shell_word(out, w->command[i]);
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

struct schedule {
    char times[APP_QUEUE_SIZE];
    const char *command;
};

/* False: the variable is no schedule (proto/model/app_cron.h). */
static bool read_schedule(const Fly__V1__Variable *v, struct schedule *out)
{
    const char *line = strchr(v->value, '\n');

    if (!begins(v->name, APP_CRON_VARIABLE) || !begins(v->value, "# ") || line == NULL) {
        return false;
    }
    (void)snprintf(out->times, sizeof out->times, "%.*s", (int)(line - v->value) - 2, v->value + 2);
    const char *command = script_command(line + 1);
    out->command = command != NULL ? command : line + 1;
    return true;
}

/* --- the configuration --- */

/* FLYLIGHT_ENV lists the names that later releases keep, with spaces between them. */
static bool persists(const Fly__V1__Workload *all, const char *name)
{
    for (size_t i = 0; i < all->n_env; i++) {
        const char *at = strcmp(all->env[i]->name, INTERNAL "ENV") == 0 ? all->env[i]->value : "";
        for (size_t size = 0; *at != '\0'; at += size + (at[size] != '\0')) {
            size = strcspn(at, " ");
            if (size == strlen(name) && strncmp(at, name, size) == 0) {
                return true;
            }
        }
    }
    return false;
}

static json_t *process_json(const struct release_view *release, const struct release_process *p)
{
    const Fly__V1__Workload *w = p->workload;
    json_t *env = json_array();
    json_t *secrets = json_array();
    json_t *mounts = json_array();
    char *command = command_text(w);

    for (size_t i = 0; i < p->variables->n_env; i++) {
        const Fly__V1__Variable *v = p->variables->env[i];
        if (v->secret && !begins(v->name, INTERNAL)) {
            (void)json_array_append_new(secrets, shape_text(v->name));
        } else if (!begins(v->name, INTERNAL)) {
            (void)json_array_append_new(env,
                                        json_pack("{s:o,s:o,s:b}", "name", shape_text(v->name),
                                                  "value", visible(release, v->value), "persistent",
                                                  persists(p->variables, v->name)));
        }
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *v = w->volumes[i];
        (void)json_array_append_new(
            mounts, json_pack("{s:o,s:o,s:b}", "volume", shape_text(v->name), "path",
                              shape_text(v->path), "read_only", v->read_only));
    }
    json_t *object =
        json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "name", shape_text(p->name), "image",
                  w->image != NULL ? shape_text(w->image->name) : json_null(), "command",
                  has_secret_command(p->variables) ? json_null() : visible(release, command),
                  "port", w->port != 0 ? json_integer(w->port) : json_null(), "env", env, "secrets",
                  secrets, "mounts", mounts);
    free(command);
    return object;
}

json_t *release_view_config(const struct release_view *release)
{
    const Fly__V1__Workload *first = release->processes[0].variables;
    json_t *processes = json_array();
    json_t *schedules = json_array();
    struct schedule schedule;

    for (size_t i = 0; i < release->count; i++) {
        (void)json_array_append_new(processes, process_json(release, &release->processes[i]));
    }
    for (size_t i = 0; i < first->n_env; i++) {
        const Fly__V1__Variable *v = first->env[i];
        if (read_schedule(v, &schedule)) {
            (void)json_array_append_new(schedules,
                                        json_pack("{s:o,s:o,s:o,s:b}", "name",
                                                  shape_text(v->name + strlen(APP_CRON_VARIABLE)),
                                                  "times", shape_text(schedule.times), "command",
                                                  visible(release, schedule.command), "persistent",
                                                  persists(first, v->name)));
        }
    }
    return json_pack("{s:I,s:o,s:o}", "release", (json_int_t)release->number, "processes",
                     processes, "schedules", schedules);
}

/* --- facts: one process as an object that maps "KIND NAME" to [kind, name, hash, text] --- */

struct facts {
    json_t *all;
    const struct release_view *releases[2]; /* whose secrets stay hidden */
};

/* `text` is NULL if only the fact of a change may be shown. */
static void add_data(struct facts *f, const char *kind, const char *name, const void *data,
                     size_t size, const char *text)
{
    uint8_t hash[HASH_SIZE];
    char hex[2 * HASH_SIZE + 1];
    char *key = NULL;
    const bool searched = strcmp(kind, "variable") == 0 || strcmp(kind, "command") == 0 ||
                          strcmp(kind, "schedule") == 0;
    const bool hidden =
        text == NULL ||
        (searched && (reveals(f->releases[0], text) || reveals(f->releases[1], text)));

    (void)crypto_generichash(hash, sizeof hash, data, size, NULL, 0);
    (void)sodium_bin2hex(hex, sizeof hex, hash, sizeof hash);
    /* a variable that becomes a secret is the same fact */
    FLY_CHECK(asprintf(&key, "%s %s", strcmp(kind, "secret") == 0 ? "variable" : kind, name) >= 0);
    (void)json_object_set_new_nocheck(f->all, key,
                                      json_pack("[s,o,s,o]", kind, shape_text(name), hex,
                                                hidden ? json_null() : whole_text(text)));
    free(key);
}

static void add_text(struct facts *f, const char *kind, const char *name, const char *text)
{
    if (text[0] != '\0' || strcmp(kind, "variable") == 0) {
        add_data(f, kind, name, text, strlen(text), text);
    }
}

static void add_variables(struct facts *f, const Fly__V1__Workload *all, bool main_process)
{
    struct schedule schedule;
    char *text = NULL;

    for (size_t i = 0; i < all->n_env; i++) {
        const Fly__V1__Variable *v = all->env[i];
        if (main_process && read_schedule(v, &schedule)) {
            FLY_CHECK(asprintf(&text, "%s %s", schedule.times, schedule.command) >= 0);
            add_text(f, "schedule", v->name + strlen(APP_CRON_VARIABLE), text);
            free(text);
        } else if (!begins(v->name, INTERNAL)) {
            add_data(f, v->secret ? "secret" : "variable", v->name, v->value, strlen(v->value),
                     v->secret ? NULL : v->value);
        }
    }
}

static void add_code(struct facts *f, const Fly__V1__Workload *w, bool secret_command)
{
    uint8_t hash[HASH_SIZE];
    crypto_generichash_state state;
    char *command = command_text(w);

    if (command[0] != '\0') {
        add_data(f, "command", "", command, strlen(command), secret_command ? NULL : command);
    }
    free(command);
    if (w->folder.len > 0) {
        add_data(f, "files", "", w->folder.data, w->folder.len, NULL);
    }
    if (w->image != NULL) {
        (void)crypto_generichash_init(&state, NULL, 0, sizeof hash);
        (void)crypto_generichash_update(&state, (const uint8_t *)w->image->name,
                                        strlen(w->image->name));
        for (size_t i = 0; i < w->image->n_layers; i++) {
            const ProtobufCBinaryData digest = w->image->layers[i]->digest;
            (void)crypto_generichash_update(&state, digest.data, digest.len);
        }
        (void)crypto_generichash_final(&state, hash, sizeof hash);
        add_data(f, "image", "", hash, sizeof hash, w->image->name);
        add_text(f, "setting", "user", w->image->user);
        add_text(f, "setting", "directory", w->image->folder);
    }
}

static void add_resources(struct facts *f, const Fly__V1__Workload *w)
{
    char name[PUBLISHED_TEXT_SIZE];
    char text[WORKLOAD_PATH_MAX + FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < w->n_publish; i++) {
        (void)snprintf(name, sizeof name, "%u/%s", w->publish[i]->port,
                       published_protocol(w->publish[i]->udp));
        (void)snprintf(text, sizeof text, "%u", w->publish[i]->target);
        add_text(f, "port", name, text);
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        (void)snprintf(text, sizeof text, "%s%s", w->volumes[i]->path,
                       w->volumes[i]->read_only ? ":ro" : "");
        add_text(f, "volume", w->volumes[i]->name, text);
    }
    if (w->release != NULL) {
        const uint32_t millicores = w->release->reserved_millicores;
        fly_size_format(w->release->memory_bytes, text);
        add_text(f, "setting", "memory", text);
        add_text(
            f, "setting", "cores",
            millicores_format(millicores != 0 ? millicores : w->release->cores * MILLICORES, text));
        add_text(f, "setting", "region", w->release->region);
    }
}

/* Compares a repeated, message or bytes field by its encoding. */
static void add_encoded(struct facts *f, const Fly__V1__Workload *w,
                        const ProtobufCFieldDescriptor *field)
{
    const bool repeated = field->label == PROTOBUF_C_LABEL_REPEATED;
    const bool bytes = !repeated && field->type == PROTOBUF_C_TYPE_BYTES;
    Fly__V1__Workload only = FLY__V1__WORKLOAD__INIT;

    memcpy((char *)&only + field->offset, (const char *)w + field->offset,
           bytes ? sizeof(ProtobufCBinaryData) : sizeof(void *));
    if (repeated) {
        memcpy((char *)&only + field->quantifier_offset, (const char *)w + field->quantifier_offset,
               sizeof(size_t));
    }
    uint8_t *packed = malloc(fly__v1__workload__get_packed_size(&only) + 1);
    FLY_CHECK(packed != NULL);
    const size_t size = fly__v1__workload__pack(&only, packed);
    if (size > 0) {
        add_data(f, "setting", field->name, packed, size, NULL);
    }
    free(packed);
}

/* Any other field of Workload, so that a new field needs no code here. */
static void add_field(struct facts *f, const Fly__V1__Workload *w,
                      const ProtobufCFieldDescriptor *field)
{
    const void *at = (const char *)w + field->offset;
    const ProtobufCType type = field->type;
    const bool wide = type == PROTOBUF_C_TYPE_UINT64 || type == PROTOBUF_C_TYPE_INT64 ||
                      type == PROTOBUF_C_TYPE_FIXED64;
    char text[32];

    if (field->label == PROTOBUF_C_LABEL_REPEATED || type == PROTOBUF_C_TYPE_MESSAGE ||
        type == PROTOBUF_C_TYPE_BYTES) {
        add_encoded(f, w, field);
    } else if (type == PROTOBUF_C_TYPE_STRING) {
        add_text(f, "setting", field->name, *(char *const *)at);
    } else {
        const uint64_t value = wide ? *(const uint64_t *)at : *(const uint32_t *)at;
        const ProtobufCEnumValue *named =
            type == PROTOBUF_C_TYPE_ENUM
                ? protobuf_c_enum_descriptor_get_value(field->descriptor, (int)value)
                : NULL;
        (void)snprintf(text, sizeof text, "%" PRIu64, value);
        add_text(f, "setting", field->name,
                 value == 0                     ? ""
                 : named != NULL                ? named->name
                 : type == PROTOBUF_C_TYPE_BOOL ? "true"
                                                : text);
    }
}

static json_t *facts_of(const struct release_view *release, const struct release_view *other,
                        const struct release_process *p)
{
    static const char covered[] =
        " command env env_commitment folder image volumes publish owner release ";
    struct facts f = {json_object(), {release, other}};
    char word[80];

    add_code(&f, p->workload, has_secret_command(p->variables));
    add_variables(&f, p->variables, p == &release->processes[0]);
    add_resources(&f, p->workload);
    for (unsigned i = 0; i < fly__v1__workload__descriptor.n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &fly__v1__workload__descriptor.fields[i];
        (void)snprintf(word, sizeof word, " %s ", field->name);
        if (strstr(covered, word) == NULL) {
            add_field(&f, p->workload, field);
        }
    }
    return f.all;
}

/* --- differences --- */

static bool is_secret(const json_t *fact)
{
    return fact != NULL && strcmp(json_string_value(json_array_get(fact, 0)), "secret") == 0;
}

/* One of the facts may be NULL. */
static void add_change(json_t *changes, const char *process, const json_t *from, const json_t *to)
{
    const json_t *any = to != NULL ? to : from;
    const bool secret = is_secret(from) || is_secret(to);

    if (is_secret(from) == is_secret(to) &&
        json_equal(json_array_get(from, 2), json_array_get(to, 2))) {
        return;
    }
    (void)json_array_append_new(
        changes, json_pack("{s:o,s:s,s:O,s:s,s:O?,s:O?}", "process", shape_text(process), "kind",
                           secret ? "secret" : json_string_value(json_array_get(any, 0)), "name",
                           json_array_get(any, 1), "change",
                           from == NULL ? "added"
                           : to == NULL ? "removed"
                                        : "changed",
                           "from", secret ? NULL : json_array_get(from, 3), "to",
                           secret ? NULL : json_array_get(to, 3)));
}

/* Takes both objects over. */
static void compare(json_t *changes, const char *process, json_t *from, json_t *to)
{
    const char *key = NULL;
    const json_t *fact = NULL;

    json_object_foreach(to, key, fact)
    {
        add_change(changes, process, json_object_get(from, key), fact);
    }
    json_object_foreach(from, key, fact)
    {
        if (json_object_get(to, key) == NULL) {
            add_change(changes, process, fact, NULL);
        }
    }
    json_decref(from);
    json_decref(to);
}

static const struct release_process *find(const struct release_view *release, const char *name)
{
    for (size_t i = 0; i < release->count; i++) {
        if (strcmp(release->processes[i].name, name) == 0) {
            return &release->processes[i];
        }
    }
    return NULL;
}

static void add_process(json_t *changes, const char *name, const char *change)
{
    (void)json_array_append_new(
        changes, json_pack("{s:o,s:s,s:o,s:s,s:n,s:n}", "process", shape_text(name), "kind",
                           "process", "name", shape_text(name), "change", change, "from", "to"));
}

json_t *release_view_diff(const struct release_view *from, const struct release_view *to)
{
    json_t *changes = json_array();

    for (size_t i = 0; i < to->count; i++) {
        const struct release_process *now = &to->processes[i];
        const struct release_process *before = find(from, now->name);
        if (before == NULL) {
            add_process(changes, now->name, "added");
        } else {
            compare(changes, now->name, facts_of(from, to, before), facts_of(to, from, now));
        }
    }
    for (size_t i = 0; i < from->count; i++) {
        if (find(to, from->processes[i].name) == NULL) {
            add_process(changes, from->processes[i].name, "removed");
        }
    }
    return changes;
}
