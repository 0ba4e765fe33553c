/*
 * flyrpc database password - gives a database and the apps that use it a new password.
 *
 * The database's secret changes first, then the server, and then each app. No step needs the old
 * password, and the database remembers the earlier ones, by which it finds the apps' variables. So
 * a later run repairs any interrupted one.
 */
#include <string.h>

#include "client/apps/app_databases.h"
#include "client/apps/app_list.h"
#include "client/apps/database_secrets.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/command/database/commands.h"
#include "client/command/database/database.h"
#include "client/command/database/password.h"
#include "client/command/database/password_text.h"
#include "client/deploy/compose/stack.h"
#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/rollout/rollout.h"
#include "proto/base/check.h"
#include "proto/model/app/databases.h"
#include "proto/model/compat/sentences.h"

enum { KEY_SINGLE_HOST = 0x200, KEY_DOWNTIME, EARLIER_MAX = 16, UNCHANGED = -2 };

struct rotation {
    struct command command;
    struct database database;
    bool allow_single_host;
    bool allow_downtime;
    struct password_change change;
    const char *earlier[2 * EARLIER_MAX]; /* the database's, and then those in the apps' URLs */
    struct secrets_process processes[DEPLOY_PROCESSES_MAX];
    struct service_secrets secrets;
};

/* --- editing the secrets of a release --- */

static void read_secrets(struct rotation *r, struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        struct deploy_process *p = &t->processes[i];
        r->processes[i] = (struct secrets_process){.name = p->name, .program = p->program};
    }
    service_secrets_read(&r->secrets, t->name, r->processes, t->process_count);
    for (size_t i = 0; i < t->process_count; i++) {
        filled_clear(t->processes[i].program);
    }
}

static int begin_edit(struct rotation *r, struct deploy_target *t)
{
    const int code = deploy_target_load(t);

    if (code == EXIT_DONE) {
        read_secrets(r, t);
    }
    return code;
}

static void end_edit(struct rotation *r, struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        (void)filled_apply(t->processes[i].program);
    }
    t->record_changes = service_secrets_write(&r->secrets, r->processes, t->process_count);
}

static void set_secret(struct program *program, const char *name, const char *value)
{
    Fly__V1__Variable secret = FLY__V1__VARIABLE__INIT;

    secret.name = (char *)(uintptr_t)name;
    secret.value = (char *)(uintptr_t)value;
    secret.secret = true;
    persistent_set(&program->variables, &secret);
}

static int roll_out(struct rotation *r, const char *name,
                    int (*apply)(struct deploy_target *t, void *user))
{
    struct deploy_target *t = deploy_allocate(sizeof *t);

    deploy_target_init(t, &r->command, name);
    (void)fly_copy_string(t->owner, sizeof t->owner, r->database.app.owner);
    t->secrets_change = t->hides_result = t->stays_stopped = true;
    t->needs_no_release = true;
    t->allow_single_host = r->allow_single_host;
    t->allow_downtime = r->allow_downtime;
    t->purpose = APP_PURPOSE(PASSWORD_CHANGE);
    (void)snprintf(t->what, sizeof t->what, "database password changed");
    return deploy_rollout_change(t, apply, r);
}

/* --- the database --- */

/* Returns the value of DATABASE_EARLIER_SECRET. */
static const char *remember_password(struct rotation *r, const struct variables *v)
{
    const Fly__V1__Variable *live = variables_get(v, r->database.kind->secrets[0]);
    const Fly__V1__Variable *stored = variables_get(v, DATABASE_EARLIER_SECRET);
    json_t *list = persistent_hold(json_array());
    json_t *before = stored != NULL ? json_loads(stored->value, 0, NULL) : NULL;

    (void)json_array_append_new(list, live != NULL ? json_string(live->value) : NULL);
    for (size_t i = 0; json_is_string(json_array_get(before, i)) && i + 1 < EARLIER_MAX; i++) {
        (void)json_array_append(list, json_array_get(before, i));
    }
    json_decref(before);
    r->change.earlier = r->earlier;
    r->change.earlier_count = json_array_size(list);
    for (size_t i = 0; i < json_array_size(list); i++) {
        r->earlier[i] = json_string_value(json_array_get(list, i));
    }
    const size_t size = json_dumpb(list, NULL, 0, JSON_COMPACT);
    char *text = deploy_allocate(size + 1);
    (void)json_dumpb(list, text, size, JSON_COMPACT);
    return text;
}

static int change_database(struct deploy_target *t, void *user)
{
    struct rotation *r = user;
    const char *secret = r->database.kind->secrets[0];
    const int code = begin_edit(r, t);

    if (code != EXIT_DONE) {
        return code;
    }
    const char *earlier = remember_password(r, &t->processes[0].program->variables);
    for (size_t i = 0; i < t->process_count; i++) {
        if (variables_get(&t->processes[i].program->variables, secret) != NULL) {
            set_secret(t->processes[i].program, secret, r->change.password);
            set_secret(t->processes[i].program, DATABASE_EARLIER_SECRET, earlier);
        }
    }
    end_edit(r, t);
    return EXIT_DONE;
}

/* The script gets the password from its container, so no command line has it. */
static int run_in_server(const struct rotation *r, const char *script)
{
    return script != NULL ? database_run_script(&r->database.app, script) : EXIT_DONE;
}

/* --- the apps --- */

/* Those that a project keeps for removed and new services. Returns whether one has changed. */
static bool change_kept(const struct rotation *r, json_t *variables)
{
    const char *name = NULL;
    json_t *pair = NULL;
    bool changed = false;

    json_object_foreach(variables, name, pair)
    {
        const char *old = json_string_value(json_array_get(pair, 0));
        char *value = old != NULL ? password_replace(&r->change, name, old) : NULL;
        if (value != NULL) {
            changed = json_array_set_new(pair, 0, json_string(value)) == 0 || changed;
        }
    }
    return changed;
}

static bool change_process(const struct rotation *r, const struct deploy_target *t,
                           const struct deploy_process *p)
{
    struct variables *v = &p->program->variables;
    json_t *values = persistent_hold(json_object());
    const char *name = NULL;
    const json_t *value = NULL;

    for (size_t i = 0; i < v->count; i++) {
        const Fly__V1__Variable *old = v->list[i];
        const char *changed = persistent_is_internal(old->name)
                                  ? NULL
                                  : password_replace(&r->change, old->name, old->value);
        if (changed != NULL && !old->secret && !persistent_has(v, old->name)) {
            command_say(t->command,
                        "warning: %s of %s becomes a secret: remove the old password from the "
                        "app's files",
                        old->name, t->name);
        }
        if (changed != NULL) {
            (void)json_object_set_new(values, old->name, json_string_nocheck(changed));
        }
    }
    json_object_foreach(values, name, value)
    {
        set_secret(p->program, name, json_string_value(value));
    }
    return json_object_size(values) > 0;
}

/* A database that was restored from a backup does not know the passwords that it had later. */
static void learn_passwords(struct rotation *r, const struct variables *v)
{
    for (size_t i = 0; i < v->count && r->change.earlier_count < FLY_ARRAY_COUNT(r->earlier); i++) {
        const char *password = password_in_url(&r->change, v->list[i]->value);
        if (password != NULL && !persistent_is_internal(v->list[i]->name) &&
            !deploy_has_name((char *const *)(uintptr_t)r->earlier, r->change.earlier_count,
                             password)) {
            r->earlier[r->change.earlier_count++] = password;
        }
    }
}

static void learn_other_databases(struct rotation *r, const Fly__V1__AppStatus *status)
{
    const size_t count = status->n_databases + status->n_shared_databases;
    const char **others = (const char **)deploy_allocate((count + 1) * sizeof(char *));

    r->change.others = others;
    r->change.other_count = 0;
    for (size_t i = 0; i < count; i++) {
        const char *name = i < status->n_databases
                               ? status->databases[i]
                               : status->shared_databases[i - status->n_databases];
        if (strcmp(name, r->change.database) != 0) {
            others[r->change.other_count++] = name;
        }
    }
}

/* After read_secrets. Returns whether a variable had the password. */
static bool replace_passwords(struct rotation *r, struct deploy_target *t)
{
    const char *service = NULL;
    const json_t *entry = NULL;

    for (size_t i = 0; i < t->process_count; i++) {
        learn_passwords(r, &t->processes[i].program->variables);
    }
    bool changed = change_kept(r, r->secrets.defaults);
    json_object_foreach(r->secrets.removed, service, entry)
    {
        changed = change_kept(r, service_secrets_of_removed(&r->secrets, service)) || changed;
    }
    for (size_t i = 0; i < t->process_count; i++) {
        changed = change_process(r, t, &t->processes[i]) || changed;
    }
    end_edit(r, t);
    return changed;
}

static int change_app(struct deploy_target *t, void *user)
{
    struct rotation *r = user;
    const int code = begin_edit(r, t);

    if (code != EXIT_DONE) {
        return code;
    }
    learn_other_databases(r, t->view.status);
    return replace_passwords(r, t) ? EXIT_DONE : UNCHANGED;
}

static int list_users(struct rotation *r, json_t *names)
{
    struct failure failure = {0};
    const enum fly_status status =
        database_secrets_list_users(&r->command, r->database.app.view.app, names, &failure);
    const int code = status == FLY_OK ? EXIT_DONE : app_fail(&r->command, &failure);

    failure_fini(&failure);
    return code;
}

/* An app that fails does not keep the others from getting the password. */
static int change_apps(struct rotation *r, const json_t *users, json_t *changed)
{
    int result = EXIT_DONE;

    for (size_t i = 0; i < json_array_size(users) && !session_interrupted(); i++) {
        const char *name = json_string_value(json_array_get(users, i));
        const bool json = r->command.json;
        command_step(&r->command, "set_password", name, "giving %s the new password", name);
        r->command.json = json && result == EXIT_DONE; /* stdout gets only the first failure */
        const int code = roll_out(r, name, change_app);
        r->command.json = json;
        if (code == UNCHANGED) {
            command_say(
                &r->command,
                "warning: %s links to the database, but none of its variables has the "
                "password: `flyrpc databases add %s --name %s --print-url` prints the new one",
                name, r->database.kind->name, r->database.app.name);
        } else if (code == EXIT_DONE) {
            (void)json_array_append_new(changed, json_string(name));
        } else {
            command_say(&r->command, "%s may still have the old password", name);
            result = result == EXIT_DONE ? code : result;
        }
    }
    return session_interrupted() ? EXIT_INTERRUPTED : result;
}

/* --- an app from the trash --- */

static bool has_outdated_password(const struct rotation *r, const struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const struct variables *v = &t->processes[i].program->variables;
        for (size_t k = 0; k < v->count; k++) {
            const char *value =
                persistent_is_internal(v->list[k]->name)
                    ? NULL
                    : password_replace(&r->change, v->list[k]->name, v->list[k]->value);
            if (value != NULL && strcmp(value, v->list[k]->value) != 0) {
                return true;
            }
        }
    }
    return false;
}

/* The first of the names is that of the database. */
static int catch_up_with(struct deploy_target *t, const char *const *names, size_t count)
{
    struct rotation *r = deploy_allocate(sizeof *r);
    struct database *d = &r->database;

    deploy_target_init(&d->app, t->command, names[0]);
    (void)fly_copy_string(d->app.owner, sizeof d->app.owner, t->owner);
    int code = deploy_target_read(&d->app, DEPLOY_TO_CHANGE);
    code = code == EXIT_DONE ? deploy_target_read_previous(&d->app) : code;
    d->kind = code == EXIT_DONE && d->app.live != NULL
                  ? database_kind_named(d->app.live->processes[0]->name)
                  : NULL;
    const Fly__V1__Variable *password =
        d->kind != NULL ? variables_get(&d->app.previous->variables, d->kind->secrets[0]) : NULL;
    /* The server lacks a password that `flyrpc secrets set` has given only to its app. */
    if (password == NULL || !database_password_is_generated(password->value)) {
        return code;
    }
    r->change = (struct password_change){.database = names[0],
                                         .user = d->kind->user,
                                         .password = password->value,
                                         .others = names + 1,
                                         .other_count = count - 1};
    (void)remember_password(r, &d->app.previous->variables);
    if (has_outdated_password(r, t)) {
        read_secrets(r, t);
        (void)replace_passwords(r, t);
        command_say(t->command, "%s gets the current password of its database %s", t->name,
                    names[0]);
    }
    return EXIT_DONE;
}

static bool wants_link(const struct deploy_target *t, const char *name)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = &t->processes[i].program->workload;
        for (size_t k = 0; k < w->n_links; k++) {
            if (strcmp(w->links[k]->name, name) == 0) {
                return true;
            }
        }
    }
    return false;
}

int database_password_catch_up(struct deploy_target *t)
{
    const char *names[2 * DATABASES_MAX]; /* twice, so that the others follow each name */
    struct failure failure = {0};
    struct app_list list = {0};
    size_t count = 0;
    int code = app_list_records(t->command, &list, &failure) == FLY_OK
                   ? EXIT_DONE
                   : app_fail(t->command, &failure);

    for (size_t i = 0; code == EXIT_DONE && i < list.count && count < DATABASES_MAX; i++) {
        const Fly__V1__App *app = list.apps[i]->app;
        if (strcmp(app->owner, t->owner) == 0 && databases_kind(app) != NULL &&
            wants_link(t, app->name)) {
            names[count++] = stack_format("%s", app->name);
        }
    }
    memcpy((void *)(names + count), (const void *)names, count * sizeof names[0]);
    for (size_t i = 0; i < count && code == EXIT_DONE; i++) {
        code = catch_up_with(t, names + i, count);
    }
    failure_fini(&failure);
    app_list_fini(&list);
    return code;
}

/* --- the command --- */

static int check(struct rotation *r)
{
    const struct database *d = &r->database;
    int code = database_refuse_upgrading(d);

    code = code == EXIT_DONE ? database_require_owner(d) : code;
    code = code == EXIT_DONE ? database_require_running(d) : code;
    if (code == EXIT_DONE &&
        variables_get(&d->app.previous->variables, d->kind->secrets[0]) == NULL) {
        return deploy_refuse(&r->command, DATABASE_REFUSED,
                             "%s does not take its password from %s, so nothing was changed",
                             d->app.name, d->kind->secrets[0]);
    }
    if (code == EXIT_DONE && run_in_server(r, d->kind->login_script) != EXIT_DONE) {
        return deploy_refuse(&r->command, DATABASE_REFUSED,
                             "cannot sign in to the server of %s as its administrator, so nothing "
                             "was changed",
                             d->app.name);
    }
    return code;
}

static void put_result(const struct rotation *r, json_t *apps)
{
    if (r->command.json) {
        command_put_json(json_pack("{s:s,s:O}", "database", r->database.app.name, "apps", apps));
        return;
    }
    command_put_line("database", stack_format("%s has a new password", r->database.app.name));
    for (size_t i = 0; i < json_array_size(apps); i++) {
        command_put_line("app", json_string_value(json_array_get(apps, i)));
    }
}

static int rotate(struct rotation *r)
{
    const struct database *d = &r->database;
    json_t *users = persistent_hold(json_array());
    json_t *changed = persistent_hold(json_array());
    int code = check(r);

    code = code == EXIT_DONE ? list_users(r, users) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    r->change.database = d->app.name;
    r->change.user = d->kind->user;
    r->change.password = database_new_password();
    command_step(&r->command, "set_password", d->app.name, "giving %s a new password", d->app.name);
    code = roll_out(r, d->app.name, change_database);
    if (code == EXIT_DONE && run_in_server(r, d->kind->password_script) != EXIT_DONE) {
        code = command_fail_text(&r->command, "the server may still have the old password");
    }
    code = code == EXIT_DONE ? change_apps(r, users, changed) : code;
    if (code == EXIT_DONE) {
        put_result(r, changed);
    } else {
        command_say(&r->command, "the change is unfinished: repeat `flyrpc databases password %s`",
                    d->app.name);
    }
    return code;
}

static void take(int key, const char *value, void *user)
{
    struct rotation *r = user;

    (void)value;
    *(key == KEY_SINGLE_HOST ? &r->allow_single_host : &r->allow_downtime) = true;
}

int database_password_command(int argc, char **argv)
{
    static struct rotation r;
    static const struct argp_option options[] = {
        DEPLOY_SINGLE_HOST_OPTION(KEY_SINGLE_HOST), DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME), {0}};
    const struct command_spec spec = {
        .name = "flyrpc databases password",
        .args_doc = "DATABASE",
        .doc = "Gives a database a new generated password, and updates every app that uses it.\v"
               "The database and those apps restart, and connections with the old password end. "
               "A stopped app stays stopped. After an interruption, repeat the command.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &r,
    };

    command_begin(&r.command, &spec, argc, argv);
    const int code = database_open(&r.database, &r.command, r.command.words[0], DEPLOY_TO_CHANGE);
    return command_end(&r.command, code == EXIT_DONE ? rotate(&r) : code);
}
