#include "client/deploy/prepare/whole_app.h"
#include "client/deploy/rollout/additions.h"

#include <string.h>

#include "client/apps/app_audience.h"
#include "client/apps/standby/options.h"
#include "client/apps/trash/written.h"
#include "client/cli/cluster_runtimes.h"
#include "client/cli/say.h"
#include "client/deploy/kept/isolation.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/planned_links.h"
#include "client/deploy/prepare/redeploy.h"
#include "client/deploy/rollout/first_limits.h"
#include "client/deploy/rollout/network.h"
#include "client/lib/advice.h"
#include "client/lib/app_output/shape_audience.h"
#include "client/lib/output/shape_summary.h"
#include "fly/v1/admin.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/auth/token_claims.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

/* --- reading --- */

static int read_app(struct deploy_target *t, enum deploy_purpose purpose)
{
    const int code = deploy_target_read(t, purpose);

    return code == EXIT_DONE ? deploy_target_read_previous(t) : code;
}

/* Spares the user a build and an upload that no machine could run. */
static int require_runtime(struct command *command)
{
    const Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    const Fly__V1__Member *peer = NULL;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    if (command_try(command, &rpc_admin_members, &request.base, &reply, NULL) == FLY_OK) {
        peer = cluster_without_runtime((const Fly__V1__MembersReply *)reply.message);
    }
    if (peer != NULL) {
        code = deploy_refuse(command, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_REGION_FULL,
                             "no machine runs programs; on %s: %s", peer->name,
                             peer->runtime_obstacle);
    }
    rpc_reply_fini(&reply);
    return code;
}

int deploy_read_app(struct deploy *d)
{
    const int code = read_app(&d->target, DEPLOY_TO_CHANGE);

    return code == EXIT_DONE ? require_runtime(d->command) : code;
}

void deploy_look_up(struct deploy *d)
{
    const bool json = d->command->json;
    struct failure failure = {0};
    const bool was_unreachable = d->is_unreachable;

    d->command->json = false;
    d->is_unreachable =
        was_unreachable ||
        session_connect(&d->command->session, d->command->timeout_ms, &failure) != FLY_OK;
    const bool found = !d->is_unreachable && read_app(&d->target, DEPLOY_TO_READ) == EXIT_DONE;
    if (!found && d->inherit.only_plan && !was_unreachable) {
        command_say(
            d->command,
            "cannot look up the app, so this plan omits the settings kept from earlier deploys");
    }
    if (!found) {
        d->target.current = NULL;
        d->target.live = NULL;
    }
    failure_fini(&failure);
    d->command->json = json;
    d->found = found;
}

/* --- the release --- */

void deploy_describe_source(struct deploy *d)
{
    struct deploy_release *of = &d->target.of;

    *of = (struct deploy_release){.number = 0};
    deploy_source_tell(&d->plan.source, of->source, of->commit);
    if (!git_commit_ok(of->commit) || d->inherit.only_plan) {
        of->commit[0] = '\0';
    }
    if (!fly_copy_string(of->region, sizeof of->region, d->plan.input.region)) {
        command_usage("--region: the list is limited to %zu bytes", sizeof of->region - 1);
    }
    /* an SSH address is kept only if the cluster has cloned it, and can therefore redeploy it */
    const bool cluster_cloned = d->plan.isolated && d->plan.trust == REQUEST_OWN_SOURCE;
    if (d->plan.word != NULL && (cluster_cloned || deploy_source_is_open(d->plan.word))) {
        const char *branch = d->plan.branch != NULL ? d->plan.branch : "";
        (void)fly_copy_string(of->address, sizeof of->address, d->plan.word);
        (void)fly_copy_string(of->branch, sizeof of->branch, branch);
    }
}

static bool is_same_value(const json_t *a, const json_t *b)
{
    return a == b || json_equal(a, b);
}

/* Whether a setting changes that only the record holds, so that no digest shows the change. */
static bool changes_recorded_setting(const struct variables *before, const struct variables *after)
{
    json_t *was = record_read(before);
    json_t *is = record_read(after);
    bool changes = false;

    for (size_t i = 0; i < app_setting_count && !changes; i++) {
        const struct app_setting *setting = &app_settings[i];
        changes = setting->records_file_value && setting->field == NULL &&
                  !is_same_value(record_value(was, setting), record_value(is, setting));
    }
    json_decref(was);
    json_decref(is);
    return changes;
}

void deploy_write_record(struct deploy *d, json_t *options, json_t *runtime)
{
    struct deploy_target *t = &d->target;
    struct variables *variables = &t->processes[0].program->variables;
    json_t *names = json_array();

    for (size_t i = 0; i < t->process_count; i++) {
        FLY_CHECK(json_array_append_new(names, json_string(t->processes[i].name)) == 0);
    }
    record_write(variables, options, d->plan.source.origin, d->plan.source.repository, names,
                 runtime);
    redeploy_note_options(d, variables);
    t->record_changes = isolation_keep(variables, &t->previous->variables, d->inherit.unset) ||
                        changes_recorded_setting(&t->previous->variables, variables);
    json_decref(names);
}

/* --- failover, protection and audiences --- */

static void doubt_failover(struct command *command)
{
    if (standby_lacks_quorum(command)) {
        command_say(command, "failover is not active yet: it needs three peers that run etcd "
                             "members (see 'flyrpc cluster store')");
    }
}

static void take_failover(struct deploy *d)
{
    if (d->failover_given) {
        d->target.failover = d->failover;
        d->target.failover_s = d->failover_s;
    }
}

void deploy_choose_failover(struct deploy *d)
{
    take_failover(d);
    if (d->target.failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE) {
        doubt_failover(d->command);
    }
}

enum wish { WISH_NONE, WISH_ON, WISH_OFF };

/* What the app's file says about a setting that a copy lacks. The request takes precedence. */
static enum wish deploy_wish(const struct deploy *d, const char *name)
{
    const json_t *value = json_object_get(d->wishes, name);

    FLY_CHECK(app_setting_named(name)->in_copy == SETTING_COPY_LACKS);
    return json_is_true(value) ? WISH_ON : json_is_false(value) ? WISH_OFF : WISH_NONE;
}

/* Only `flyrpc protect --off` ends the protection. */
static void choose_protection(struct deploy *d)
{
    static Fly__V1__AppProtection wanted = FLY__V1__APP_PROTECTION__INIT;
    const Fly__V1__App *app = d->target.view.app;

    wanted.sync = d->protects_sync || deploy_wish(d, "protect-sync") == WISH_ON;
    d->target.protection =
        d->protects || wanted.sync || deploy_wish(d, "protect") == WISH_ON ? &wanted : NULL;
    if (deploy_wish(d, "protect-sync") == WISH_OFF && app != NULL && app->protection != NULL &&
        app->protection->sync) {
        command_note(
            d->command,
            "protect_sync is false, but %s stays synchronous until 'flyrpc protect %s --no-sync'",
            app->name, app->name);
    }
    if (deploy_wish(d, "protect") == WISH_OFF && app != NULL && app->protection != NULL) {
        command_note(d->command,
                     "protect is false, but %s stays protected until 'flyrpc protect %s --off'",
                     app->name, app->name);
    }
}

/* Applies --public, or else the `public` of the app's file. */
static void choose_public(struct deploy *d)
{
    struct deploy_target *t = &d->target;
    const Fly__V1__Workload *w = &t->processes[0].program->workload;
    const bool given = d->public_ports != FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP;
    const bool is_public = t->view.app != NULL && t->view.app->public_ports;

    t->public_ports = given                                  ? d->public_ports
                      : deploy_wish(d, "public") == WISH_ON  ? FLY__V1__APP_PUBLIC__APP_PUBLIC_ON
                      : deploy_wish(d, "public") == WISH_OFF ? FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF
                                                             : FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP;
    const bool opens = t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;
    if (w->unpublished && w->service == NULL) {
        if (opens && given) {
            command_usage("--public: the app is private; add %s, or remove `private` from its "
                          "configuration file",
                          ADVISE_SETTING("unset", "private"));
        } else if (opens) {
            command_note(d->command, "public is true, but has no effect: the app is private");
        }
        t->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF;
    } else if (opens && !given && !is_public && deploy_target_is_shared(t)) {
        command_note(d->command, "public is true, but only %s or an admin can make %s public",
                     t->owner, t->name);
        t->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP;
    } else if (is_public && t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP) {
        command_say(d->command,
                    "keeping --public: only %s, or public set to false in the app's file, ends it",
                    ADVISE_SETTING("unset", "public"));
    }
}

/* A plan does not read an image, so it assumes that a program other than a worker has a port. */
static bool plans_address(const struct deploy *d)
{
    const Fly__V1__Workload *w = &d->target.processes[0].program->workload;

    return !w->unpublished &&
           (w->service != NULL
                ? w->port != 0
                : w->port != 0 ||
                      (!d->plan.app.worker && json_object_get(d->plan.options, "worker") == NULL));
}

static void add_audiences(const struct deploy *d, json_t *summary)
{
    const struct deploy_target *t = &d->target;
    const Fly__V1__AppAddress *address = t->view.status != NULL ? t->view.status->address : NULL;
    struct entrance automatic = {.kind = ENTRANCE_STABLE_PORT,
                                 .lan_only = app_is_lan_only(t->view.status),
                                 .is_public = deploy_target_is_public(t),
                                 .guarded = address != NULL && address->guarded &&
                                            !deploy_target_is_public(t)};
    json_t *list = json_array();

    if (plans_address(d)) {
        shape_audience_add_names(list, address);
        shape_audience_add(list, automatic, NULL, NULL);
        automatic.kind = ENTRANCE_HOST_PORT;
        shape_audience_add(list, automatic, NULL, t->processes[0].name);
    }
    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = &t->processes[i].program->workload;
        shape_audience_add_published(list, w->publish, w->n_publish, t->processes[i].name);
        if (w->container != NULL && w->container->host_network) {
            shape_audience_add(list, (struct entrance){.kind = ENTRANCE_HOST_NETWORK}, NULL,
                               t->processes[i].name);
        }
        if (w->open) {
            shape_audience_add(list, (struct entrance){.kind = ENTRANCE_OPEN}, NULL,
                               t->processes[i].name);
        }
    }
    deploy_links_plan(d, list);
    (void)json_object_set_new(summary, "public", json_boolean(automatic.is_public));
    (void)json_object_set_new(summary, "audiences", list);
}

static void check_first_limits(const struct deploy *d)
{
    if (!d->unsets_private) {
        first_limits_check(&d->target, d->inherit.only_plan);
    }
}

void deploy_choose_app_settings(struct deploy *d)
{
    deploy_network_choose(&d->target);
    deploy_choose_failover(d);
    choose_protection(d);
    choose_public(d);
    check_first_limits(d);
}

/* --- plans --- */

/* An image completes such a setting, or it acts on the build or the rollout. */
static bool is_beyond_plan(const struct app_setting *setting)
{
    return setting->from_image ||
           (setting->field == NULL && setting->kept == SETTING_KEPT_AS_OPTION);
}

static bool may_change(const struct deploy *d, const json_t *live,
                       const struct app_setting *setting)
{
    return json_object_get(d->inherit.unset, setting->name) != NULL ||
           !is_same_value(record_value(live, setting),
                          json_object_get(d->plan.options, setting->name));
}

static void add_uncompared_settings(const struct deploy *d, json_t *summary)
{
    json_t *live = record_read(&d->target.previous->variables);
    char names[APP_SETTINGS_MAX * (SETTING_KEY_SIZE + 2)];
    size_t used = 0;

    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        if (is_beyond_plan(setting) && may_change(d, live, setting)) {
            fly_text_append(names, sizeof names, &used, "%s%s", used > 0 ? ", " : "",
                            setting->name);
        }
    }
    if (used > 0) {
        shape_summary_limit(summary, "a plan cannot know what these settings change: %s", names);
    }
    json_decref(live);
}

json_t *deploy_summarise(struct deploy *d, deploy_outline *outline, void *user)
{
    deploy_network_choose(&d->target);
    take_failover(d);
    choose_protection(d);
    choose_public(d);
    check_first_limits(d);
    (void)additions_keep(&d->target, d->plan.kept);
    json_t *summary = deploy_target_summarise_plan(&d->target, outline, user);
    if (d->target.live != NULL) {
        add_uncompared_settings(d, summary);
    }
    add_audiences(d, summary);
    written_plan(d->command, d->target.live != NULL ? d->target.view.status : NULL, summary);
    return summary;
}

json_t *deploy_summary_unknown(void)
{
    json_t *summary = shape_summary_empty();

    shape_summary_limit(summary, "the app was not read, so it is not known what a deploy changes");
    return summary;
}
