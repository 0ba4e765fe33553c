/* flyrpc add - creates a private database, and gives an app its link and its URL. */
#include <stdio.h>
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_databases.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/node_command.h"
#include "client/cli/print.h"
#include "client/command/apps/orders.h"
#include "client/command/apps/secret_references.h"
#include "client/command/database/project_files.h"
#include "client/command/database/server_care.h"
#include "client/deploy/compose/stack.h"
#include "client/deploy/kept/attached.h"
#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/rollout/rollout.h"
#include "client/lib/advice.h"
#include "proto/base/id.h"
#include "proto/model/app/databases.h"
#include "proto/model/mounts.h"

enum {
    KEY_TO = 0x200,
    KEY_NAME,
    KEY_VARIABLE,
    KEY_IMAGE,
    KEY_PRINT_URL,
    KEY_PRINT_COMPOSE,
    KEY_SINGLE_HOST,
    KEY_DOWNTIME,
};

#define REFUSED FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE

struct addition {
    struct command command;
    const char *to;
    const char *service; /* of a node's order; a command line has it in `to` */
    const char *name;
    const char *variable;
    bool prints_url;
    bool prints_compose;
    struct database database;
    struct deploy_target app;
    struct secrets_process processes[DEPLOY_PROCESSES_MAX];
    struct service_secrets secrets;
};

/* --- the app that gets the database --- */

/* A URL may have any query, because users add their drivers' options. */
static bool is_own_url(const struct addition *a, const char *value)
{
    const char *url = a->database.url;

    return url != NULL && strcspn(value, "?") == strlen(url) &&
           strncmp(value, url, strlen(url)) == 0;
}

/* `value` may be NULL. */
static bool is_other_value(const struct addition *a, const char *value)
{
    return value != NULL && value[0] != '\0' && !is_own_url(a, value);
}

static const char *value_in(const json_t *variables, const char *name)
{
    return json_string_value(json_array_get(json_object_get(variables, name), 0));
}

/* A secret for the whole app would also replace what is kept for removed and new services. */
static bool keeps_other_value(const struct addition *a)
{
    bool found = is_other_value(a, value_in(a->secrets.defaults, a->variable));
    const char *service = NULL;
    const json_t *entry = NULL;

    json_object_foreach(a->secrets.removed, service, entry)
    {
        const json_t *variables = service_secrets_of_removed(&a->secrets, service);
        found = found || is_other_value(a, value_in(variables, a->variable));
    }
    return found && a->app.service == NULL;
}

static int refuse_other_value(const struct addition *a)
{
    const struct deploy_target *t = &a->app;
    const char *command = keeps_other_value(a) ? "secrets" : NULL;

    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Variable *old =
            variables_get(&t->processes[i].program->variables, a->variable);
        if (old != NULL && is_other_value(a, old->value) &&
            deploy_target_includes(t, &t->processes[i])) {
            command = old->secret ? "secrets" : "env";
        }
    }
    if (command == NULL) {
        return EXIT_DONE;
    }
    return deploy_refuse(
        t->command, REFUSED,
        "%s already has another %s: choose another %s, or first run `flyrpc %s unset %s %s`", a->to,
        a->variable, ADVISE_ACTION(ADVICE_CHOOSE_URL_SECRET), command, a->to, a->variable);
}

/* Loads the app's release, and checks that it can get the database. */
static int load_app(struct addition *a)
{
    struct deploy_target *t = &a->app;
    bool reaches = false;

    /* Links lead to the apps of the same owner. */
    if (strcmp(t->owner, deploy_claims(t->command).subject) != 0) {
        return deploy_refuse(t->command, FLY_PERMISSION_DENIED,
                             FLY__V1__REASON__REASON_SCOPE_MISSING,
                             "only %s, who owns %s, can add a database to it", t->owner, t->name);
    }
    if (t->view.app != NULL && databases_kind(t->view.app) != NULL) {
        return deploy_refuse(
            t->command, REFUSED,
            "%s is a database itself, and with a link it would no longer be "
            "restored or fail over with an app: add the new database to the app instead",
            t->name);
    }
    if (t->service != NULL && !app_service_is_project(t->live)) {
        command_usage("only the services of a Compose project have variables of their own");
    }
    const int code = deploy_target_load(t);
    if (code != EXIT_DONE) {
        return code;
    }
    for (size_t i = 0; i < t->process_count; i++) {
        struct deploy_process *p = &t->processes[i];
        const Fly__V1__Service *service = p->program->workload.service;
        a->processes[i] = (struct secrets_process){.name = p->name, .program = p->program};
        reaches =
            reaches || (deploy_target_includes(t, p) && (service == NULL || !service->internal));
    }
    service_secrets_read(&a->secrets, t->name, a->processes, t->process_count);
    return reaches
               ? refuse_other_value(a)
               : deploy_refuse(t->command, REFUSED,
                               "%s has only internal networks, so it reaches no other app", a->to);
}

static int check_app(struct addition *a)
{
    struct deploy_target *t = &a->app;
    int code = deploy_target_read(t, DEPLOY_TO_CHANGE);

    if (code == EXIT_DONE && !app_has_release(t->view.app) && !t->edits_preset) {
        code = app_fail_missing(t->command, t->name);
        command_say(t->command, "hint: %s", DEPLOY_CREATE_HINT);
    } else if (code == EXIT_DONE && !t->view.got->may_change) {
        code = app_fail_not_shared(t->command, t->view.app);
    }
    code = code == EXIT_DONE ? deploy_target_require(t) : code;
    return code == EXIT_DONE ? load_app(a) : code;
}

/* A script may repeat the command, and must get the same URL. */
static char *whole_url(const struct database *d)
{
    return stack_format("%s%s", d->url, d->has_query ? d->kind->query : "");
}

/* A URL that the app has already stays as it is. */
static char *choose_url(const struct addition *a)
{
    for (size_t i = 0; i < a->app.process_count; i++) {
        const struct deploy_process *p = &a->app.processes[i];
        const Fly__V1__Variable *old = variables_get(&p->program->variables, a->variable);
        if (old != NULL && is_own_url(a, old->value) && deploy_target_includes(&a->app, p)) {
            return stack_format("%s", old->value);
        }
    }
    return whole_url(&a->database);
}

static void give_secret(struct addition *a)
{
    struct deploy_target *t = &a->app;
    Fly__V1__Variable url = FLY__V1__VARIABLE__INIT;

    url.name = (char *)(uintptr_t)a->variable;
    url.value = choose_url(a);
    url.secret = true;
    if (t->service != NULL) {
        service_secrets_separate(&a->secrets, a->variable);
    } else {
        (void)service_secrets_share(&a->secrets, a->variable);
    }
    for (size_t i = 0; i < t->process_count; i++) {
        struct deploy_process *p = &t->processes[i];
        filled_clear(p->program);
        if (deploy_target_includes(t, p)) {
            persistent_set(&p->program->variables, &url);
        }
        secret_references_say(t, p, filled_apply(p->program), a->variable, true);
    }
    t->record_changes = service_secrets_write(&a->secrets, a->processes, t->process_count);
}

static int connect_app(struct deploy_target *t, void *user)
{
    struct addition *a = user;
    Fly__V1__Link link = FLY__V1__LINK__INIT;
    Fly__V1__Link *links[] = {&link};
    Fly__V1__Workload linked = FLY__V1__WORKLOAD__INIT;
    const int code = load_app(a);
    bool links_change = false;

    if (code != EXIT_DONE) {
        return code;
    }
    give_secret(a);
    link.name = (char *)(uintptr_t)a->name;
    linked.links = links;
    linked.n_links = 1;
    for (size_t i = 0; i < t->process_count; i++) {
        links_change = attached_add_links(&t->processes[i].program->workload, &linked,
                                          deploy_allocate(sizeof(struct vm_links))) ||
                       links_change;
    }
    if (links_change && !app_service_is_project(t->live)) { /* a service's digest has its links */
        deploy_release_mix(&t->of, a->name, strlen(a->name));
    }
    return EXIT_DONE;
}

/* --- the command --- */

static int add_to_app(struct addition *a)
{
    struct deploy_target *t = &a->app;
    char region[sizeof t->of.region];
    int code = database_read(&a->database);

    code = code == EXIT_DONE ? check_app(a) : code;
    memcpy(region, t->of.region, sizeof region);
    a->database.region = region;
    a->database.beside = t->name;
    code = code == EXIT_DONE ? database_provide(&a->database) : code;
    a->database.region = NULL;
    if (code != EXIT_DONE) {
        return code;
    }
    server_care_offer_tls(&a->database);
    t->secrets_change = t->stays_stopped = true;
    t->result =
        persistent_hold(json_pack("{s:s,s:s}", "database", a->name, "variable", a->variable));
    (void)snprintf(t->what, sizeof t->what, "%s added", a->database.kind->name);
    code = deploy_rollout_change(t, connect_app, a);
    if (code != EXIT_DONE) {
        command_say(&a->command, "the database %s stays: repeat this command to connect %s to it",
                    a->name, t->name);
    } else if (!a->command.json) {
        command_put_line("database", stack_format("%s, in the secret %s", a->name, a->variable));
    }
    return code;
}

static int print_url(struct addition *a)
{
    int code = database_read(&a->database);

    code = code == EXIT_DONE ? database_provide(&a->database) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    server_care_offer_tls(&a->database);
    const char *url = whole_url(&a->database);
    if (a->command.json) {
        command_put_json(json_pack("{s:s,s:s}", "database", a->name, "url", url));
    } else {
        (void)puts(url);
    }
    return code;
}

static int print_compose(struct addition *a)
{
    const struct database_kind *kind = a->database.kind;

    if (a->to != NULL || a->variable != NULL || a->database.image != NULL || a->prints_url ||
        a->command.json) {
        command_usage("--print-compose can be combined only with --name");
    }
    if (a->name != NULL) {
        return database_file_print(&a->command, kind, a->name);
    }
    command_say(&a->command, "this is the file of a new database: for an existing one, add --name");
    (void)fputs(kind->template, stdout);
    return EXIT_DONE;
}

static void take(int key, const char *value, void *user)
{
    struct addition *a = user;

    if (key == KEY_TO || key == KEY_NAME || key == KEY_VARIABLE || key == KEY_IMAGE) {
        *(key == KEY_TO         ? &a->to
          : key == KEY_NAME     ? &a->name
          : key == KEY_VARIABLE ? &a->variable
                                : &a->database.image) = command_plain(value);
    } else if (key == KEY_SINGLE_HOST) {
        a->app.allow_single_host = a->database.allow_single_host = true;
    } else {
        *(key == KEY_DOWNTIME    ? &a->app.allow_downtime
          : key == KEY_PRINT_URL ? &a->prints_url
                                 : &a->prints_compose) = true;
    }
}

/* Without -a. "": the command changes no app. */
static const char *find_app(struct command *command, const struct command_spec *spec)
{
    const struct addition *a = spec->user;

    if (command->word_count != 1) {
        command_usage("give one of postgres, mariadb, redis");
    }
    (void)database_kind_find(command->words[0]);
    return a->to != NULL                        ? a->to
           : a->prints_url || a->prints_compose ? ""
                                                : app_argument.find(command, spec);
}

static bool is_variable_name(const char *text)
{
    static const char usual[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";

    return text[0] != '\0' && strspn(text, usual) == strlen(text);
}

static void check_options(struct addition *a)
{
    const char *image = a->database.image;

    if (a->prints_url && (a->to != NULL || a->variable != NULL || a->name == NULL)) {
        command_usage("--print-url changes no app: give --name, and neither --to nor --variable");
    }
    if (!a->prints_url) {
        deploy_target_init_word(&a->app, &a->command, a->service);
    }
    a->name =
        a->name != NULL ? a->name : stack_format("%s-%s", a->app.name, a->database.kind->name);
    if (!fly_name_ok(a->name) ||
        strlen(a->name) + sizeof DATABASE_VOLUME_SUFFIX > VOLUME_NAME_SIZE ||
        (a->to != NULL && strcmp(a->name, a->app.name) == 0)) {
        command_usage("the database cannot be named '%.80s': give a %s of up to %zu lower-case "
                      "letters, digits and -",
                      a->name, ADVISE_ACTION(ADVICE_CHOOSE_NAME),
                      VOLUME_NAME_SIZE - sizeof DATABASE_VOLUME_SUFFIX);
    }
    a->variable = a->variable != NULL ? a->variable : a->database.kind->variable;
    if (!is_variable_name(a->variable) || strspn(a->variable, "0123456789") > 0 ||
        persistent_is_internal(a->variable) || strncmp(a->variable, "FLY_", strlen("FLY_")) == 0) {
        command_usage("%s needs a name such as CACHE_URL; names that begin with FLY_ or FLYLIGHT_ "
                      "are reserved",
                      ADVISE_ACTION(ADVICE_CHOOSE_URL_SECRET));
    }
    if (image != NULL) {
        database_check_image(image);
    }
}

static int run(struct addition *a)
{
    check_options(a);
    deploy_target_init(&a->database.app, &a->command, a->name);
    return command_end(&a->command, a->prints_url ? print_url(a) : add_to_app(a));
}

COMMAND_MAIN(command_add)
{
    static struct addition a;
    static const struct argp_option options[] = {
        {"to", KEY_TO, "APP[/SERVICE]", 0, "The app that gets the link and the secret", 0},
        {"name", KEY_NAME, "NAME", 0, "The database's app (default: APP-KIND)", 0},
        {"variable", KEY_VARIABLE, "NAME", 0, "The secret (default: DATABASE_URL or REDIS_URL)", 0},
        {"image", KEY_IMAGE, "IMAGE", 0, "Use another version or variant of the official image", 0},
        {"print-url", KEY_PRINT_URL, NULL, 0,
         "Print the URL with its password, instead of changing an app", 0},
        {"print-compose", KEY_PRINT_COMPOSE, NULL, 0,
         "Only print the Compose file of the database --name, or of a new one", 0},
        DEPLOY_SINGLE_HOST_OPTION(KEY_SINGLE_HOST),
        DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME),
        {0}};
    static const struct command_app app = {"The same as --to (default: the app of this directory)",
                                           find_app};
    const struct command_spec spec = {
        .name = "flyrpc databases add",
        .args_doc = "postgres|mariadb|redis --to APP[/SERVICE]",
        .doc = "Creates a private database, and gives an app its link and its URL as a secret.\v"
               "The database is an app of its own, with a volume, a health check and a generated "
               "password. If it exists, it is used as it is, so the command is safe to repeat.",
        .usual = " to name variable image print-url ",
        .app = &app,
        .words_min = 2,
        .words_max = 2,
        .options = options,
        .take = take,
        .user = &a,
    };

    command_begin(&a.command, &spec, argc, argv);
    if (a.to != NULL && (a.to[0] == '\0' || a.to != a.command.words[0])) {
        command_usage("--to needs the name of an app, and cannot be combined with -a");
    }
    a.to = a.command.words[0][0] != '\0' ? a.command.words[0] : NULL;
    a.database.kind = database_kind_find(a.command.words[1]);
    a.app.needs_no_release = true;
    if (a.prints_compose) {
        return command_end(&a.command, print_compose(&a));
    }
    return run(&a);
}

static const char *given(const char *text)
{
    return text[0] != '\0' ? command_plain(text) : NULL;
}

int add_order_main(const Fly__V1__StartDeployRequest *order)
{
    static struct addition a;

    command_begin_for_node(&a.command, "flyrpc databases add", order->app);
    a.to = order->app;
    a.service = given(order->process);
    a.name = given(order->database->name);
    a.variable = given(order->database->variable);
    a.app.allow_downtime = order->allow_downtime;
    a.app.needs_no_release = true;
    a.app.may_create = order->new_app;
    a.database.image = given(order->image);
    a.database.kind = database_kind_find(order->database->kind);
    return run(&a);
}
