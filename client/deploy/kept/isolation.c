#include "client/deploy/kept/isolation.h"

#include <string.h>

#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/app/copy_names.h"
#include "proto/model/app_cron.h"
#include "proto/model/container/host_access.h"

#define ORIGINALS "copy_of"
#define APPEND(array, ...) ((void)json_array_append_new(array, json_sprintf(__VA_ARGS__)))

/* Takes the JSON string over. */
static char *lasting(json_t *string)
{
    FLY_CHECK(string != NULL);
    return (char *)(uintptr_t)json_string_value(persistent_hold(string));
}

/* Takes the record over. */
static char *record_text(json_t *record)
{
    char *text = json_dumps(record, JSON_COMPACT | JSON_SORT_KEYS);
    char *held = lasting(json_string(text));

    free(text);
    json_decref(record);
    return held;
}

/* --- restoring --- */

char *isolation_mark_record(char *record, const char *original)
{
    json_t *parsed = json_loads(record, 0, NULL);

    if (!json_is_object(parsed)) {
        json_decref(parsed);
        return record;
    }
    if (!json_is_array(json_object_get(parsed, ORIGINALS))) {
        (void)json_object_set_new(parsed, ORIGINALS, json_array());
    }
    APPEND(json_object_get(parsed, ORIGINALS), "%s", original);
    (void)json_object_del(json_object_get(parsed, "options"), "publish");
    (void)json_object_del(json_object_get(parsed, "options"), "open");
    json_t *services = json_object_get(
        json_object_get(json_object_get(parsed, "options"), RECORD_COMPOSE), RECORD_SERVICES);
    const char *name = NULL;
    json_t *options = NULL;
    json_object_foreach(services, name, options)
    {
        (void)json_object_del(options, "open");
    }
    return record_text(parsed);
}

/* Even a read-only path can have a socket, through which the copy could write. */
static void close_container(Fly__V1__Container *container, json_t *left_out)
{
    size_t paths = 0;
    size_t names = 0;

    for (size_t i = 0; i < container->n_host_paths; i++) {
        Fly__V1__HostPath *p = container->host_paths[i];
        if (host_access_is_harmless(p)) {
            container->host_paths[paths++] = p;
        } else {
            APPEND(left_out, "the host path %s", p->source);
        }
    }
    for (size_t i = 0; i < container->n_devices; i++) {
        APPEND(left_out, "the device %s", container->devices[i]->source);
    }
    for (size_t i = 0; i < container->n_extra_hosts; i++) {
        char *entry = container->extra_hosts[i];
        if (strstr(entry, "=host-gateway") == NULL) {
            container->extra_hosts[names++] = entry;
        } else {
            APPEND(left_out, "the host name %s", entry);
        }
    }
    if (container->privileged) {
        APPEND(left_out, "the privileged mode");
    }
    if (container->host_network) {
        APPEND(left_out, "the host's network");
    }
    container->n_host_paths = paths;
    container->n_extra_hosts = names;
    container->n_devices = 0;
    container->privileged = container->host_network = false;
}

void isolation_close(Fly__V1__Workload *w, json_t *left_out)
{
    size_t kept = 0;

    for (size_t i = 0; i < w->n_publish; i++) {
        APPEND(left_out, "the published port %u%s", w->publish[i]->port,
               w->publish[i]->udp ? "/udp" : "");
    }
    w->n_publish = 0;
    w->open = false;
    /* Each later release of the copy would get its schedules from these variables. */
    for (size_t i = 0; i < w->n_env; i++) {
        if (strncmp(w->env[i]->name, APP_CRON_VARIABLE, strlen(APP_CRON_VARIABLE)) != 0) {
            w->env[kept++] = w->env[i];
        }
    }
    w->n_env = kept;
    if (w->container != NULL) {
        close_container(w->container, left_out);
    }
}

bool isolation_owns_network(const char *app, const char *network)
{
    return strncmp(network, app, strlen(app)) == 0 && network[strlen(app)] == '_';
}

char *isolation_network_name(const char *original, const char *copy, const char *network)
{
    return lasting(isolation_owns_network(original, network)
                       ? json_sprintf("%s%s", copy, network + strlen(original))
                       : json_sprintf("%s.%s", copy, network));
}

/* --- deploying --- */

json_t *isolation_originals(const json_t *record, const json_t *unset)
{
    json_t *names = json_object_get(record, ORIGINALS);
    bool valid = json_array_size(names) > 0 && json_object_get(unset, ISOLATION_SETTING) == NULL;

    for (size_t i = 0; valid && i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        valid = name != NULL && fly_name_ok(name);
    }
    return valid ? persistent_hold(json_incref(names)) : NULL;
}

static char *volume_name(const char *original, const char *copy, const char *volume)
{
    const struct copy_mount mount = {original, copy, "", ""};
    char name[VOLUME_NAME_SIZE];

    if (!copy_name_derive(&mount, volume, name)) {
        copy_name_invent(copy, volume, name);
    }
    return lasting(json_string_nocheck(name));
}

const char *isolation_name(const json_t *originals, const char *copy, const char *name,
                           bool is_volume)
{
    for (size_t i = 0; i < json_array_size(originals); i++) {
        const char *from = json_string_value(json_array_get(originals, i));
        const char *next = json_string_value(json_array_get(originals, i + 1));
        name = (is_volume ? volume_name : isolation_network_name)(from, next != NULL ? next : copy,
                                                                  name);
    }
    return name;
}

/* `mount` is "NAME:/PATH:SIZE". */
static bool has_volume_at(const Fly__V1__Workload *w, const char *mount)
{
    const char *path = mount + strcspn(mount, "/");
    const size_t size = strcspn(path, ":");

    for (size_t i = 0; i < w->n_volumes; i++) {
        if (strlen(w->volumes[i]->path) == size && strncmp(w->volumes[i]->path, path, size) == 0) {
            return true;
        }
    }
    return false;
}

bool isolation_drop_wish(json_t *wishes, char key[static SETTING_KEY_SIZE])
{
    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        if (setting->in_copy == SETTING_COPY_LACKS &&
            json_is_true(json_object_get(wishes, setting->name))) {
            (void)json_object_del(wishes, setting->name);
            (void)app_setting_key(setting, key);
            return true;
        }
    }
    return false;
}

void isolation_close_files(struct app *app, const Fly__V1__Workload *live)
{
    if (app->published.count > 0) {
        APPEND(app->notes, ISOLATION_NOTE, "the published ports of its files", ISOLATION_END);
        app->published.count = 0;
    }
    if (json_object_size(app->cron) > 0) {
        APPEND(app->notes, ISOLATION_NOTE, "the schedules of its files", ISOLATION_END);
        (void)json_object_clear(app->cron);
    }
    for (char key[SETTING_KEY_SIZE]; isolation_drop_wish(app->scalars, key);) {
        char what[2 * SETTING_KEY_SIZE];
        (void)snprintf(what, sizeof what, "the key %s", key);
        APPEND(app->notes, ISOLATION_NOTE, what, ISOLATION_END);
    }
    /* The deploy keeps the copy's own volume there, as it keeps one of --volume. */
    for (size_t i = json_array_size(app->mounts); live != NULL && i-- > 0;) {
        if (has_volume_at(live, json_string_value(json_array_get(app->mounts, i)))) {
            (void)json_array_remove(app->mounts, i);
        }
    }
}

bool isolation_keep(struct variables *now, const struct variables *before, const json_t *unset)
{
    json_t *earlier = record_read(before);
    json_t *originals = isolation_originals(earlier, unset);
    json_t *record = originals != NULL ? record_read(now) : NULL;
    const bool ends = originals == NULL && json_object_get(earlier, ORIGINALS) != NULL;
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;

    json_decref(earlier);
    if (record != NULL) {
        (void)json_object_set(record, ORIGINALS, originals);
        variable.name = (char *)(uintptr_t)RECORD_VARIABLE;
        variable.value = record_text(record);
        variables_replace(now, &variable);
    }
    return ends;
}
