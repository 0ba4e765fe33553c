#include "client/lib/release/view.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_summary.h"
#include "client/lib/output/text.h"
#include "client/lib/release/effective.h"
#include "client/lib/release/secrecy.h"
#include "proto/base/check.h"
#include "proto/base/reservation.h"
#include "proto/base/shell_word.h"
#include "proto/base/start_script.h"
#include "proto/model/app_cron.h"
#include "proto/model/container/env_names.h"

#define INTERNAL "FLYLIGHT_"

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Whether a text contains a secret of the release, as a database URL may. */
static bool reveals(const struct release_view *release, const char *text)
{
    for (size_t i = 0; i < release->count; i++) {
        const Fly__V1__Workload *all = release->processes[i].variables;
        if (secrecy_reveals((struct secrecy_env){all->env, all->n_env}, text)) {
            return true;
        }
    }
    return false;
}

/* The JSON in a variable, which the caller owns. NULL: there is none. */
static json_t *read_record(const Fly__V1__Workload *all, const char *name)
{
    for (size_t i = 0; i < all->n_env; i++) {
        if (strcmp(all->env[i]->name, name) == 0) {
            return json_loads(all->env[i]->value, 0, NULL);
        }
    }
    return NULL;
}

/* Whether a secret of any length fills the process's command (client/deploy/kept/filled.h). */
static bool has_secret_command(const Fly__V1__Workload *all)
{
    json_t *record = read_record(all, ENV_SERVICE_RECORD);
    const bool found = json_is_true(json_object_get(record, "secret_command"));

    json_decref(record);
    return found;
}

/* Whether a template of the health check names one of the process's secrets. */
static bool has_secret_check(const Fly__V1__Workload *all)
{
    json_t *record = read_record(all, ENV_SERVICE_RECORD);
    char *templates = json_dumps(json_object_get(record, "health"), 0);
    bool found = false;

    for (size_t i = 0; templates != NULL && i < all->n_env; i++) {
        found = found || (all->env[i]->secret && strstr(templates, all->env[i]->name) != NULL);
    }
    free(templates);
    json_decref(record);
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

/* The shell text `start`, or else the quoted words. The caller frees it. */
static char *shell_text(const char *start, char *const *words, size_t count)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    (void)fputs(start != NULL ? start : "", out);
    for (size_t i = 0; start == NULL && i < count; i++) {
        (void)fputs(i > 0 ? " " : "", out);
        text_put_shell_word(out, words[i]);
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

/* The command as a user wrote it, without the start script around it. The caller frees it. */
static char *command_text(const Fly__V1__Workload *w)
{
    return shell_text(w->image == NULL && w->n_command == 3 ? script_command(w->command[2]) : NULL,
                      w->command, w->n_command);
}

/* The same for the command of the health check. */
static char *check_text(const Fly__V1__HealthSettings *check)
{
    if (check == NULL) {
        return shell_text("", NULL, 0);
    }
    const bool is_script = check->n_command == 3 && strcmp(check->command[0], "/bin/sh") == 0 &&
                           strcmp(check->command[1], "-c") == 0;
    const char *script = is_script ? check->command[2] : NULL;
    const char *own = is_script ? script_command(script) : NULL;
    return shell_text(own != NULL ? own : script, check->command, check->n_command);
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

static bool persists(const Fly__V1__Workload *all, const char *name)
{
    return summary_persists(&(struct summary_process){.env = all->env, .env_count = all->n_env},
                            name);
}

/* A kept option is a text or a list of texts. It is null if it contains a secret. */
static void add_options(json_t *out, const struct release_view *release, json_t *options)
{
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(options, name, value)
    {
        bool hidden = json_is_string(value) && reveals(release, json_string_value(value));
        for (size_t i = 0; i < json_array_size(value); i++) {
            const char *text = json_string_value(json_array_get(value, i));
            hidden = hidden || text == NULL || reveals(release, text);
        }
        if (json_is_string(value) || json_is_array(value)) {
            (void)json_object_set(out, name, hidden ? json_null() : value);
        }
    }
}

/* The options that later deploys keep (client/deploy/kept/record.h). */
static json_t *options_json(const struct release_view *release, const struct release_process *p)
{
    json_t *record = read_record(release->processes[0].variables, INTERNAL "DEPLOY");
    json_t *options = json_object_get(record, "options");
    json_t *services = json_object_get(json_object_get(options, "compose"), "services");
    json_t *out = json_object();

    add_options(out, release, options);
    add_options(out, release, json_object_get(services, p->name));
    json_decref(record);
    return out;
}

static const Fly__V1__AppProcess *find_live(const struct release_view *release, const char *name)
{
    for (size_t i = 0; release->live != NULL && i < release->live->n_processes; i++) {
        if (strcmp(release->live->processes[i]->name, name) == 0) {
            return release->live->processes[i];
        }
    }
    return NULL;
}

static json_t *secret_names(const Fly__V1__Workload *all)
{
    json_t *names = json_array();

    for (size_t i = 0; i < all->n_env; i++) {
        if (all->env[i]->secret && !begins(all->env[i]->name, INTERNAL)) {
            (void)json_array_append_new(names, shape_text(all->env[i]->name));
        }
    }
    return names;
}

json_t *release_view_settings(const struct release_view *release, const struct release_process *p)
{
    const Fly__V1__AppProcess *process = find_live(release, p->name);

    if (process == NULL) {
        return json_array();
    }
    json_t *record = read_record(release->processes[0].variables, INTERNAL "DEPLOY");
    json_t *options = options_json(release, p);
    char *command = command_text(p->workload);
    char *check = check_text(p->workload->check);
    json_t *secrets = secret_names(p->variables);
    json_t *rows = effective_settings(
        &(struct effective_input){.release = release->live,
                                  .process = process,
                                  .workload = p->workload,
                                  .record = record,
                                  .options = options,
                                  .secret_names = secrets,
                                  .protection = shape_app_protection(release->status),
                                  .is_public = release->status->app->public_ports,
                                  .command = has_secret_command(p->variables) ? NULL : command,
                                  .check_command = has_secret_check(p->variables) ? NULL : check});
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        const char *value = json_string_value(json_object_get(row, "value"));
        if (value != NULL && reveals(release, value)) {
            (void)json_object_set_new(row, "value", json_null());
        }
    }
    free(check);
    json_decref(secrets);
    free(command);
    json_decref(options);
    json_decref(record);
    return rows;
}

static json_t *process_json(const struct release_view *release, const struct release_process *p)
{
    const Fly__V1__Workload *w = p->workload;
    json_t *env = json_array();
    json_t *secrets = secret_names(p->variables);
    json_t *mounts = json_array();
    char *command = command_text(w);

    for (size_t i = 0; i < p->variables->n_env; i++) {
        const Fly__V1__Variable *v = p->variables->env[i];
        if (!v->secret && !begins(v->name, INTERNAL)) {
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
        json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "name", shape_text(p->name), "image",
                  w->image != NULL ? shape_text(w->image->name) : json_null(), "command",
                  has_secret_command(p->variables) ? json_null() : visible(release, command),
                  "port", w->port != 0 ? json_integer(w->port) : json_null(), "env", env, "secrets",
                  secrets, "mounts", mounts, "options", options_json(release, p), "settings",
                  release_view_settings(release, p));
    free(command);
    return object;
}

json_t *release_view_config(const struct release_view *release)
{
    const Fly__V1__Workload *first = release->count > 0 ? release->processes[0].variables : NULL;
    json_t *processes = json_array();
    json_t *schedules = json_array();
    struct schedule schedule;

    for (size_t i = 0; i < release->count; i++) {
        (void)json_array_append_new(processes, process_json(release, &release->processes[i]));
    }
    for (size_t i = 0; first != NULL && i < first->n_env; i++) {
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

/* --- differences --- */

struct diff {
    const struct release_view *releases[3]; /* whose secrets stay hidden */
    json_t *changes;
};

static void describe(const struct release_view *release, struct summary_app *out)
{
    for (; out->count < release->count; out->count++) {
        const struct release_process *p = &release->processes[out->count];
        const Fly__V1__Release *of = p->workload->release;
        struct summary_process *one = &out->processes[out->count];
        *one = (struct summary_process){.name = p->name,
                                        .count = 1, /* a release does not record it */
                                        .workload = p->workload,
                                        .env = p->variables->env,
                                        .env_count = p->variables->n_env};
        if (of != NULL) {
            one->cores = of->cores;
            one->memory_bytes = of->memory_bytes;
            one->reservation = RESERVATION_OF(of);
            out->region = of->region;
        }
    }
}

static bool is(const struct summary_entry *e, const char *kind, const char *name)
{
    return strcmp(e->kind, kind) == 0 && (name == NULL || strcmp(e->name, name) == 0);
}

/* A value that a summary leaves out, because only those who may read the settings see it. The
 * caller frees it. NULL: the process has none, or it is secret. */
static char *private_value(const struct summary_entry *e, const struct summary_process *p)
{
    const Fly__V1__Workload all = {.env = (Fly__V1__Variable **)(uintptr_t)p->env,
                                   .n_env = p->env_count};
    char name[sizeof APP_CRON_VARIABLE + APP_CRON_NAME_SIZE];
    struct schedule schedule;
    char *text = NULL;

    if (is(e, "setting", "command")) {
        return has_secret_command(&all) || p->workload->n_command == 0 ? NULL
                                                                       : command_text(p->workload);
    }
    (void)snprintf(name, sizeof name, APP_CRON_VARIABLE "%s", e->name);
    const Fly__V1__Variable *v = summary_variable(p, is(e, "schedule", NULL) ? name : e->name);
    if (v != NULL && is(e, "variable", NULL)) {
        FLY_CHECK(asprintf(&text, "%s", v->value) >= 0);
    } else if (v != NULL && is(e, "schedule", NULL) && read_schedule(v, &schedule)) {
        FLY_CHECK(asprintf(&text, "%s %s", schedule.times, schedule.command) >= 0);
    }
    return text;
}

/* Whether the variable has become a secret. That may be too short for a search. */
static bool has_as_secret(const struct release_view *release, const char *name, const char *value)
{
    for (size_t i = 0; i < release->count; i++) {
        const Fly__V1__Workload *all = release->processes[i].variables;
        const Fly__V1__Variable *v = summary_variable(
            &(struct summary_process){.env = all->env, .env_count = all->n_env}, name);
        if (v != NULL && v->secret && strcmp(v->value, value) == 0) {
            return true;
        }
    }
    return false;
}

static json_t *value_of(const struct diff *d, const struct summary_entry *e,
                        const struct summary_process *p, const char *public)
{
    if (public != NULL) {
        return whole_text(public);
    }
    char *text = p != NULL ? private_value(e, p) : NULL;
    bool is_hidden = text == NULL;
    for (size_t i = 0; !is_hidden && i < FLY_ARRAY_COUNT(d->releases); i++) {
        is_hidden = reveals(d->releases[i], text) || has_as_secret(d->releases[i], e->name, text);
    }
    json_t *value = is_hidden ? json_null() : whole_text(text);
    free(text);
    return value;
}

/* Whether a user has set the variable or schedule after a deploy, in either release. */
static bool is_persistent(const struct summary_entry *e)
{
    char name[sizeof APP_CRON_VARIABLE + APP_CRON_NAME_SIZE];

    (void)snprintf(name, sizeof name, APP_CRON_VARIABLE "%s", e->name);
    const char *variable = is(e, "schedule", NULL)   ? name
                           : is(e, "variable", NULL) ? e->name
                                                     : NULL;
    return variable != NULL &&
           (summary_persists(e->before, variable) || summary_persists(e->after, variable));
}

/* Writes an entry of the summary in the older form of `changes`, which has one entry for a process
 * that comes or goes. */
static void add_change(void *user, const struct summary_entry *e)
{
    struct diff *d = user;
    const bool own_kind = is(e, "setting", "command") || is(e, "setting", "image");
    const bool stays = is(e, "secret", NULL) && summary_variable(e->after, e->name) != NULL &&
                       summary_variable(e->before, e->name) != NULL;
    const char *kind = is(e, "service", NULL) ? "process"
                       : is(e, "file", "")    ? "files"
                       : is(e, "file", NULL)  ? "setting"
                       : own_kind             ? e->name
                                              : e->kind;

    if ((e->before == NULL || e->after == NULL) && !is(e, "service", NULL)) {
        return;
    }
    (void)json_array_append_new(
        d->changes,
        json_pack("{s:o,s:s,s:o,s:s,s:o,s:o,s:b}", "process",
                  shape_text(e->after != NULL ? e->after->name : e->service), "kind", kind, "name",
                  shape_text(own_kind ? "" : e->name), "change",
                  stays || e->action == SUMMARY_IGNORED ? "changed"
                                                        : summary_action_name(e->action),
                  "from", value_of(d, e, e->before, e->from), "to", value_of(d, e, e->after, e->to),
                  "persistent", is_persistent(e)));
}

json_t *release_view_diff(const struct release_view *from, const struct release_view *to,
                          const struct release_view *live)
{
    struct summary_app *sides = calloc(2, sizeof *sides);
    struct diff d = {{from, to, live}, json_array()};

    FLY_CHECK(sides != NULL);
    describe(from, &sides[0]);
    describe(to, &sides[1]);
    summary_compare(&sides[0], &sides[1], add_change, &d);
    json_t *result = shape_summary(&sides[0], &sides[1]);
    (void)json_object_set_new(result, "changes", d.changes);
    free(sides);
    return result;
}
