#include "client/command/trash/restore_app.h"

#include <sodium.h>
#include <string.h>

#include "client/apps/app_audience.h"
#include "client/command/database/password.h"
#include "client/command/trash/restore.h"
#include "client/deploy/rollout/preset.h"
#include "client/deploy/rollout/rollout.h"
#include "client/lib/absent_host.h"
#include "client/lib/advice.h"
#include "client/lib/output/shape_summary.h"
#include "fly/v1/domains.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/trash.rpc.h"
#include "proto/base/check.h"
#include "proto/model/compat/sentences.h"

#define NO_REASON FLY__V1__REASON__REASON_NONE

enum { DOMAIN_MS = 30000 };

struct revival {
    struct deploy_target target;
    const Fly__V1__TrashEntry *entry;
    struct rpc_reply record;
    const Fly__V1__TrashedApp *app; /* in `record` */
    struct deploy_release stored;   /* its main process */
    bool lacks_password;            /* a domain that had one has not returned */
};

/* --- reading --- */

static int refuse_missing(const struct command *command, const Fly__V1__TrashReply *told,
                          const char *what)
{
    const char *absent = ABSENT_HOST(told);

    if (absent != NULL) {
        return deploy_refuse(command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                             "no reachable host has %s, and host %s does not answer", what, absent);
    }
    return deploy_refuse(command, FLY_NOT_FOUND, NO_REASON, "no host has %s any more", what);
}

static int read_record(struct revival *r)
{
    Fly__V1__ReadTrashRequest request = FLY__V1__READ_TRASH_REQUEST__INIT;
    int code = EXIT_DONE;

    request.id = r->entry->id;
    const Fly__V1__TrashReply *told =
        trash_call(r->target.command, &rpc_trash_read, &request.base, &r->record, &code);
    if (told == NULL) {
        return code;
    }
    for (size_t i = 0; i < told->n_contents; i++) {
        const Fly__V1__TrashedApp *app = told->contents[i]->app;
        if (app != NULL && app->release != NULL && app->release->n_processes > 0 &&
            app->release->n_processes <= DEPLOY_PROCESSES_MAX) {
            r->app = app;
            return EXIT_DONE;
        }
    }
    return refuse_missing(r->target.command, told, "the app");
}

/* Reads the workload and the secrets of one process. */
static int read_process(struct revival *r, const Fly__V1__AppProcess *was, struct deploy_process *p)
{
    Fly__V1__ReadTrashRequest request = FLY__V1__READ_TRASH_REQUEST__INIT;
    struct deploy_keys keys;
    struct rpc_reply reply = {0};
    bool found = false;
    int code = EXIT_DONE;

    *p = (struct deploy_process){.count = was->count,
                                 .cores = was->cores,
                                 .memory_bytes = was->memory_bytes,
                                 .reserved = VM_SIZE_RESERVED_OF(was),
                                 .destroyed = was};
    (void)fly_copy_string(p->name, sizeof p->name, was->name);
    p->program = p->files = deploy_allocate(sizeof *p->program);
    program_init(p->program);
    FLY_CHECK(crypto_box_keypair(keys.own, keys.secret) == 0);
    request.id = r->entry->id;
    request.digest = was->digest;
    request.key = (ProtobufCBinaryData){sizeof keys.own, keys.own};
    const Fly__V1__TrashReply *told =
        trash_call(r->target.command, &rpc_trash_read, &request.base, &reply, &code);
    for (size_t i = 0; told != NULL && i < told->n_contents && !found; i++) {
        found = deploy_release_open(p->program, &keys, told->contents[i]->workload,
                                    told->contents[i]->env) &&
                p->program->workload.release != NULL;
    }
    if (told != NULL && !found) {
        char what[2 * DEPLOY_PROCESS_NAME_SIZE];
        (void)snprintf(what, sizeof what, "the app's process %s", p->name);
        code = refuse_missing(r->target.command, told, what);
    }
    sodium_memzero(&keys, sizeof keys);
    rpc_reply_fini(&reply);
    return code;
}

/* --- volumes --- */

/* A volume that was removed after the app returns with it. */
static int bring_volume(struct revival *r, char *name)
{
    Fly__V1__VolumesRequest volumes = FLY__V1__VOLUMES_REQUEST__INIT;
    Fly__V1__ListTrashRequest list = FLY__V1__LIST_TRASH_REQUEST__INIT;
    struct command *command = r->target.command;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    volumes.name = name;
    volumes.subject = list.subject = r->entry->subject;
    const bool missing =
        command_call(command, &rpc_edge_volumes, &volumes.base, false, &reply, &code) == FLY_OK &&
        ((const Fly__V1__VolumesReply *)reply.message)->n_volumes == 0;
    const Fly__V1__TrashEntry *entry =
        missing ? trash_newest(trash_call(command, &rpc_trash_list, &list.base, &reply, &code),
                               FLY__V1__TRASH_KIND__TRASH_KIND_VOLUME, name)
                : NULL;
    if (entry != NULL && entry->evicted_ms == 0 && entry->deleted_ms >= r->entry->deleted_ms) {
        code = trash_restore_data(command, entry, "");
        if (code == EXIT_DONE) {
            command_say(command, "the app's volume %s is restored from the trash too", name);
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

static int bring_volumes(struct revival *r)
{
    const Fly__V1__AppRelease *release = r->app->release;
    int code = EXIT_DONE;

    for (size_t i = 0; i < release->n_processes; i++) {
        for (size_t k = 0; k < release->processes[i]->n_volumes && code == EXIT_DONE; k++) {
            code = bring_volume(r, release->processes[i]->volumes[k]);
        }
    }
    return code;
}

/* --- the deploy --- */

/* Whether a password closed the app's own addresses; with `domain`, one of that domain. */
static bool had_password(const struct revival *r, const char *domain)
{
    for (size_t i = 0; i < r->app->n_routes && !r->app->public_ports; i++) {
        const Fly__V1__AppRoute *route = r->app->routes[i];
        if (route->user[0] != '\0' && route->redirect[0] == '\0' &&
            (domain == NULL || strcmp(route->domain, domain) == 0)) {
            return true;
        }
    }
    return false;
}

static int want_release(struct revival *r)
{
    struct deploy_target *t = &r->target;
    const Fly__V1__AppRelease *release = r->app->release;
    int code = EXIT_DONE;

    t->process_count = release->n_processes;
    for (size_t i = 0; i < release->n_processes && code == EXIT_DONE; i++) {
        code = read_process(r, release->processes[i], &t->processes[i]);
    }
    if (code != EXIT_DONE) {
        return code;
    }
    r->stored = t->of = deploy_release_describe(t->processes[0].program->workload.release);
    t->current = &r->stored; /* its volumes may have grown since it stated their sizes */
    t->processes[0].external = release->external_volumes;
    t->processes[0].external_count = release->n_external_volumes;
    t->failover = release->failover;
    t->failover_s = release->failover_s;
    t->begins_stopped = t->stays_stopped = had_password(r, NULL);
    t->hides_result = t->begins_stopped && !r->app->stopped;
    t->protection = t->hides_result ? NULL : r->app->protection;
    if (r->app->public_ports) {
        t->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;
    }
    t->purpose = APP_PURPOSE(TRASH_RESTORE);
    (void)snprintf(t->what, sizeof t->what, "restored from the trash");
    return EXIT_DONE;
}

/* The deploy prints the result, and the command mentions these entries when it applies them. */
static void summarise_access(const struct revival *r)
{
    for (size_t i = 0; i < r->app->n_collaborators; i++) {
        const char *user = r->app->collaborators[i];
        const struct summary_entry entry = {
            .action = SUMMARY_ADDED, .kind = "access", .service = "", .name = user};
        (void)shape_summary_add(
            r->target.ignored, entry,
            "%s becomes a collaborator again, who can change the app and read its secrets", user);
    }
}

static int change_record(const struct revival *r, Fly__V1__ChangeAppRequest request)
{
    struct rpc_reply reply = {0};

    request.name = r->entry->name;
    request.owner = r->entry->subject;
    request.any_revision = true;
    const int code = app_send_change(r->target.command, &request, &reply);
    rpc_reply_fini(&reply);
    return code;
}

/* An app that had no release gets its values back, for its first deploy. */
static int restore_pending(struct revival *r)
{
    Fly__V1__ChangeAppRequest create = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct deploy_target *t = &r->target;
    const bool has_values = r->app->release->number != 0;
    int code =
        has_values ? read_process(r, r->app->release->processes[0], &t->processes[0]) : EXIT_DONE;

    if (code == EXIT_DONE &&
        (r->app->created ? !t->view.app->created : !app_is_pending(t->view.app))) {
        create.trashed_ms = r->app->created ? 0 : r->app->destroyed_ms;
        create.change = FLY__V1__APP_CHANGE__APP_CHANGE_CREATE;
        code = change_record(r, create);
        return code == EXIT_DONE ? DEPLOY_CONFLICT : code; /* the record has a new revision */
    }
    if (!has_values) {
        preset_report(t);
        return EXIT_DONE;
    }
    t->process_count = 1;
    t->edits_preset = true;
    code = code == EXIT_DONE ? database_password_catch_up(t) : code;
    return code == EXIT_DONE ? deploy_rollout_run(t) : code;
}

/* The release replaces saved values, which must stay recoverable. A token that may not destroy can
 * still restore. */
static int trash_saved_values(const struct deploy_target *t)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = DEPLOY_CONFLICT; /* the record has a new revision */

    if (t->view.app->preset == NULL) {
        return EXIT_DONE;
    }
    request.name = t->view.app->name;
    request.owner = t->view.app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY;
    request.revision = t->view.app->revision;
    const enum fly_status status = app_try_change(t->command, &request, &reply, &failure);
    if (status == FLY_OK) {
        command_say(t->command, "the saved values of app %s go to the trash", t->name);
    } else if (status == FLY_PERMISSION_DENIED) {
        command_say(t->command, "the restored release replaces the saved values of app %s",
                    t->name);
        code = EXIT_DONE;
    } else {
        code = command_fail(t->command, &failure);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

static int deploy_once(struct revival *r)
{
    struct deploy_target *t = &r->target;
    char why[RPC_TEXT_SIZE];
    int code = deploy_target_read(t, DEPLOY_TO_CHANGE);

    if (code != EXIT_DONE) {
        return code;
    }
    if (deploy_target_name_taken(t, why)) {
        return deploy_refuse(t->command, FLY_FAILED_PRECONDITION, NO_REASON, "%s", why);
    }
    /* The restore would replace the values of a pending app, or show secrets to its collaborators.
     * A release still replaces what was saved after a failed deploy. */
    const Fly__V1__App *live = t->view.app;
    if (app_has_release(live) || live->n_collaborators > 0 ||
        (live->preset != NULL && (live->created || r->app->pending))) {
        return deploy_refuse(
            t->command, FLY_FAILED_PRECONDITION, NO_REASON,
            "an app %s exists again: destroy it first, which puts it into the trash", t->name);
    }
    if (r->app->pending) {
        return restore_pending(r);
    }
    code = want_release(r);
    code = code == EXIT_DONE ? trash_saved_values(t) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    summarise_access(r);
    code = database_password_catch_up(t);
    code = code == EXIT_DONE ? bring_volumes(r) : code;
    return code == EXIT_DONE ? deploy_rollout_run(t) : code;
}

/* --- what a release does not include --- */

static int stop_again(const struct revival *r)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    const Fly__V1__AppRelease *release = r->app->release;
    char *services[DEPLOY_PROCESSES_MAX];

    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_STOP;
    request.services = services;
    for (size_t i = 0; i < release->n_processes && !r->app->stopped; i++) {
        if (release->processes[i]->stopped) {
            command_say(r->target.command, "stopping the service %s, because it was stopped before",
                        release->processes[i]->name);
            services[request.n_services++] = release->processes[i]->name;
        }
    }
    if (r->app->stopped) {
        command_say(r->target.command, "stopping the app, because it was stopped before");
    }
    return r->app->stopped || request.n_services > 0 ? change_record(r, request) : EXIT_DONE;
}

static int share_again(const struct revival *r)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_COLLABORATORS;
    request.add = r->app->collaborators;
    request.n_add = r->app->n_collaborators;
    const int code = request.n_add > 0 ? change_record(r, request) : EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < request.n_add; i++) {
        command_say(r->target.command, "%s is a collaborator again", request.add[i]);
    }
    return code;
}

static void say_written(const struct revival *r)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.subject = r->entry->subject;
    request.with_written = true;
    const Fly__V1__TrashReply *told =
        command_try(r->target.command, &rpc_trash_list, &request.base, &reply, NULL) == FLY_OK
            ? (const Fly__V1__TrashReply *)reply.message
            : NULL;
    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        if (e->evicted_ms != 0 || strcmp(e->name, r->entry->name) != 0) {
            continue;
        }
        if (e->kind == FLY__V1__TRASH_KIND__TRASH_KIND_DATABASE) {
            command_say(r->target.command,
                        "warning: the app has started without the database %s, which was in no "
                        "volume. To get it as a volume, run: flyrpc trash restore %s",
                        e->detail, e->id);
        } else if (e->kind == FLY__V1__TRASH_KIND__TRASH_KIND_WRITTEN) {
            command_say(r->target.command,
                        "warning: the app has started without the files that it had written to %s. "
                        "To bring them back in a volume, run: flyrpc apps keep %s --from %s",
                        e->detail, e->name, e->id);
        }
    }
    rpc_reply_fini(&reply);
}

static void say_route(const struct command *command, const char *app,
                      const Fly__V1__AppRoute *route, bool beside_password)
{
    char port[16] = "";

    if (route->port != 0) {
        (void)snprintf(port, sizeof port, ":%u", route->port);
    }
    command_say(command, "to use its domain again, run: flyrpc domains add %s%s%s%s '%s%s'%s%s%s%s",
                app, route->service[0] != '\0' ? "/" : "", route->service, port, route->domain,
                route->path, route->redirect[0] != '\0' ? " --redirect " : "", route->redirect,
                route->user[0] != '\0' ? " --password --user "
                : beside_password      ? " --no-password"
                                       : "",
                route->user);
}

/* Protected paths come first, or the other routes would serve them meanwhile. */
static void say_how_to_add(const struct revival *r, const char *domain)
{
    const struct command *command = r->target.command;
    bool has_password = false;
    bool has_route = false;

    for (int protected = 1; protected >= 0; protected --) {
        for (size_t i = 0; i < r->app->n_routes; i++) {
            const Fly__V1__AppRoute *route = r->app->routes[i];
            if (strcmp(route->domain, domain) == 0 && (route->user[0] != '\0') == protected) {
                has_password = has_password || protected;
                has_route = true;
                say_route(command, r->entry->name, route, has_password);
            }
        }
    }
    if (!has_route) {
        command_say(command, "to use its domain again, run: flyrpc domains add %s '%s'",
                    r->entry->name, domain);
    }
    command_say(command,
                "if the domain had --cert, --dns or --no-https, add that option too, or the "
                "cluster orders a public certificate");
    if (has_route) {
        command_say(command, "the same applies to --passthrough, --strip-prefix and --exempt");
    }
}

/* False: the outcome is unknown, or a later attempt may succeed. */
static bool restore_domain(struct revival *r, char *domain)
{
    Fly__V1__ChangeDomainRequest request = FLY__V1__CHANGE_DOMAIN_REQUEST__INIT;
    struct command *command = r->target.command;
    struct failure failure = {0};
    struct rpc_reply reply = {0};

    request.change = FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_RESTORE;
    request.app = r->entry->name;
    request.owner = r->entry->subject;
    request.name = domain;
    request.app_generation = r->app->generation;
    request.id = fly_rng_next(&command->session.rng) | 1;
    const enum fly_status status = session_call_again(&command->session, &rpc_domains_change,
                                                      &request.base, DOMAIN_MS, &reply, &failure);
    if (status == FLY_OK) {
        command_say(command, "the domain %s is restored", domain);
    } else {
        command_say(command, "warning: the domain %s is not restored: %s", domain, failure.message);
        r->lacks_password = r->lacks_password || had_password(r, domain);
    }
    if (status != FLY_OK && status != FLY_ALREADY_EXISTS) {
        say_how_to_add(r, domain);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return status != FLY_UNAVAILABLE && status != FLY_DEADLINE_EXCEEDED;
}

/* The routes of one domain are adjacent. Returns whether the entry is no longer needed for them. */
static bool restore_domains(struct revival *r)
{
    Fly__V1__AppRoute *const *routes = r->app->routes;
    bool settled = true;

    for (size_t i = 0; i < r->app->n_domains; i++) {
        settled = restore_domain(r, r->app->domains[i]) && settled;
    }
    for (size_t i = 0; i < r->app->n_routes; i++) {
        if (i == 0 || strcmp(routes[i]->domain, routes[i - 1]->domain) != 0) {
            settled = restore_domain(r, routes[i]->domain) && settled;
        }
    }
    return settled;
}

static int start_behind_password(struct revival *r)
{
    struct deploy_target *t = &r->target;
    int code = EXIT_DONE;

    t->stays_stopped = r->lacks_password;
    t->begins_stopped = t->hides_result = false;
    do {
        code = deploy_target_read(t, DEPLOY_TO_CHANGE);
        t->protection = r->app->protection;
        code = code == EXIT_DONE ? deploy_rollout_run(t) : code;
    } while (code == DEPLOY_CONFLICT);
    return code == EXIT_DONE && !r->lacks_password ? stop_again(r) : code;
}

static void say_entrances(const struct revival *r)
{
    struct command *command = r->target.command;
    struct failure failure = {0};
    struct app_view view = {0};

    if (app_try_get(command, r->entry->subject, r->entry->name, &view, &failure) == FLY_OK) {
        app_say_restored_entrances(command, view.status);
    } else {
        command_say(command, "warning: cannot list the app's entrances: see `flyrpc apps show %s`",
                    r->entry->name);
    }
    failure_fini(&failure);
    app_view_fini(&view);
}

static void say_what_is_left_out(const struct revival *r)
{
    const struct command *command = r->target.command;

    if (r->app->follow != NULL) {
        command_say(command, "the app no longer follows %s: deploy it with %s again",
                    r->app->follow->url, ADVISE_SETTING("follow", NULL));
    }
    if (r->app->had_standby && r->app->protection == NULL) {
        command_say(command, "its volumes have no standby any more: see `flyrpc volume standby`");
    }
}

static void delete_entry(const struct revival *r)
{
    Fly__V1__EmptyTrashRequest request = FLY__V1__EMPTY_TRASH_REQUEST__INIT;
    struct command *command = r->target.command;
    struct rpc_reply reply = {0};
    char *id = r->entry->id;

    request.ids = &id;
    request.n_ids = 1;
    if (command_try(command, &rpc_trash_empty, &request.base, &reply, NULL) != FLY_OK) {
        command_say(command, "the entry %s stays in the trash until it expires", id);
    }
    rpc_reply_fini(&reply);
}

int trash_restore_app(struct command *command, const Fly__V1__TrashEntry *entry)
{
    static struct revival r;

    r.entry = entry;
    deploy_target_init(&r.target, command, entry->name);
    (void)fly_copy_string(r.target.owner, sizeof r.target.owner, entry->subject);
    int code = read_record(&r);
    if (code == EXIT_DONE) {
        do {
            code = deploy_once(&r);
        } while (code == DEPLOY_CONFLICT);
    }
    const bool begins_stopped = r.target.begins_stopped;
    code = code == EXIT_DONE && !begins_stopped ? stop_again(&r) : code;
    code = code == EXIT_DONE ? share_again(&r) : code;
    if (code == EXIT_DONE) {
        const bool settled = restore_domains(&r);
        if (r.lacks_password) {
            command_say(command,
                        "warning: %s would be open without its password: add a domain with one "
                        "before you start the app",
                        entry->name);
        }
        code = begins_stopped && !r.app->stopped ? start_behind_password(&r) : code;
        say_entrances(&r);
        say_written(&r);
        say_what_is_left_out(&r);
        if (settled && code == EXIT_DONE) {
            delete_entry(&r);
        } else {
            command_say(command, "the entry %s stays in the trash, with the app's settings",
                        entry->id);
        }
    }
    rpc_reply_fini(&r.record);
    return code;
}
