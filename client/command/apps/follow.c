/*
 * flyrpc follow - the git branch that the cluster deploys for an app.
 *
 * `status`, `webhook` and `stop` are for users. Nodes order the other steps
 * (node/platform/apps/deploys/).
 */
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_calls.h"
#include "client/apps/app_dashboard.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/node_command.h"
#include "client/cli/print.h"
#include "client/command/apps/orders.h"
#include "client/deploy/follow/handover.h"
#include "client/lib/output/shape_reply.h"
#include "client/source/credentials/private_git.h"
#include "fly/v1/deploys.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/text.h"
#include "proto/base/time.h"
#include "proto/model/compat/sentences.h"
#include "proto/model/git_source.h"

/* AppFollow.failure begins with this while the commit will be tried again. */
#define RETRYING "retrying: "

enum { KEY_ROTATE = 0x200, FAILURE_SIZE = 200, OPTION_SIZE = 320 };
enum { HOOK_MS = 5000, ROTATE_TRIES = 100, ROTATE_PAUSE_MS = 100 };

static struct command command;
static struct app_view view;

static int end(int code)
{
    app_view_fini(&view);
    return command_end(&command, code);
}

static int get_app(const char *name)
{
    const int code = app_get(&command, "", name, &view);

    return code == EXIT_DONE && !app_has_release(view.app) ? app_fail_missing(&command, name)
                                                           : code;
}

static int send_change(Fly__V1__AppChange change, Fly__V1__AppFollow *follow)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name = view.app->name;
    request.owner = view.app->owner;
    request.change = change;
    request.any_revision = true;
    request.follow = follow;
    const int code = app_send_change(&command, &request, &reply);
    rpc_reply_fini(&reply);
    return code;
}

/* NULL stops following. */
static int set_follow(Fly__V1__AppFollow *follow)
{
    return send_change(FLY__V1__APP_CHANGE__APP_CHANGE_FOLLOW, follow);
}

/* --- for users --- */

static void put_delivery(const Fly__V1__FollowHook *hook)
{
    char time[FLY_TIME_TEXT_SIZE];
    char text[OPTION_SIZE];

    fly_time_format(hook->delivered_ms, time);
    if (hook->delivered_ms != 0) {
        (void)snprintf(text, sizeof text, "last %s at %s", hook->ping ? "ping" : "delivery", time);
    } else {
        (void)snprintf(text, sizeof text, "no delivery seen by node %.64s since it started",
                       hook->node);
    }
    command_put_line("webhook", text);
}

/* Why the cluster does not poll the branch; NULL: it does. */
static const char *pause_cause(const Fly__V1__App *app)
{
    bool member = strcmp(app->owner, app->follow->by) == 0;

    for (size_t i = 0; i < app->n_collaborators; i++) {
        member = member || strcmp(app->collaborators[i], app->follow->by) == 0;
    }
    return compat_follow_failure(app->follow) == CAUSE(TOKEN_REVOKED) ? GIT_FOLLOW_REVOKED
           : !member      ? "the user who began following is not the owner or a collaborator"
           : app->stopped ? "the app is stopped"
                          : NULL;
}

static const char *or_null(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

/* `hook` NULL: nothing is known about the webhook. */
static void put_status(const Fly__V1__App *app, const Fly__V1__AppFollow *follow,
                       const Fly__V1__FollowHook *hook)
{
    const char *paused = follow != NULL ? pause_cause(app) : NULL;
    const char *waiting = follow != NULL && paused == NULL ? follow->waiting_commit : "";

    if (command.json) {
        json_t *details =
            follow == NULL ? json_null()
                           : json_pack("{s:s,s:s,s:s,s:s?,s:s?,s:s?,s:s?}", "url", follow->url,
                                       "branch", follow->branch, "by", follow->by, "commit",
                                       or_null(follow->commit), "failure", or_null(follow->failure),
                                       "paused", paused, "waiting_commit", or_null(waiting));
        if (follow != NULL) {
            (void)json_object_set_new(details, "webhook",
                                      hook != NULL ? shape_follow_hook(&hook->base) : json_null());
        }
        command_put_json(json_pack("{s:s,s:o}", "name", app->name, "follow", details));
        return;
    }
    if (follow == NULL) {
        (void)printf("%s follows no branch\n", app->name);
        return;
    }
    command_put_line("url", follow->url);
    command_put_line("branch", follow->branch);
    command_put_line("as", follow->by);
    command_put_line("commit", follow->commit[0] != '\0' ? follow->commit : "none yet");
    if (paused != NULL) {
        command_put_line("paused", paused);
    } else if (follow->failure[0] != '\0') {
        command_put_line("failure", follow->failure);
    }
    if (waiting[0] != '\0') {
        char line[OPTION_SIZE];
        (void)snprintf(line, sizeof line, "%s, until another deploy of %s ends", waiting,
                       follow->by);
        command_put_line("waiting", line);
    }
    if (hook != NULL) {
        put_delivery(hook);
    }
}

static int begin_for_user(const char *name, const char *doc, int argc, char **argv)
{
    const struct command_spec spec = {.name = name,
                                      .args_doc = "APP",
                                      .app = &app_argument,
                                      .doc = doc,
                                      .words_min = 1,
                                      .words_max = 1};

    command_begin(&command, &spec, argc, argv);
    return get_app(command_plain(command.words[0]));
}

static int status(int argc, char **argv)
{
    const int code = begin_for_user(
        "flyrpc follow status",
        "Shows the branch that the cluster deploys for an app, and the last commit.", argc, argv);

    if (code != EXIT_DONE) {
        return end(code);
    }
    Fly__V1__GetFollowHookRequest request = FLY__V1__GET_FOLLOW_HOOK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    request.app = view.app->name;
    const bool known = view.app->follow != NULL && view.got->may_change &&
                       session_call(&command.session, &rpc_deploys_get_hook, &request.base, HOOK_MS,
                                    &reply, NULL) == FLY_OK;
    put_status(view.app, view.app->follow,
               known ? (const Fly__V1__FollowHook *)reply.message : NULL);
    rpc_reply_fini(&reply);
    return end(EXIT_DONE);
}

/* The caller finishes `reply`. */
static int get_hook(struct rpc_reply *reply)
{
    Fly__V1__GetFollowHookRequest request = FLY__V1__GET_FOLLOW_HOOK_REQUEST__INIT;
    int code = EXIT_DONE;

    request.app = view.app->name;
    request.with_secret = true;
    (void)command_call(&command, &rpc_deploys_get_hook, &request.base, false, reply, &code);
    return code;
}

/* The key holder that answers may get the changed record a moment later. */
static int rotate_hook(struct rpc_reply *reply)
{
    char old[OPTION_SIZE];

    (void)snprintf(old, sizeof old, "%s", ((const Fly__V1__FollowHook *)reply->message)->secret);
    int code = send_change(FLY__V1__APP_CHANGE__APP_CHANGE_ROTATE_HOOK, NULL);
    for (int i = 0; code == EXIT_DONE && i < ROTATE_TRIES; i++) {
        rpc_reply_fini(reply);
        code = get_hook(reply);
        if (code != EXIT_DONE ||
            strcmp(((const Fly__V1__FollowHook *)reply->message)->secret, old) != 0) {
            return code;
        }
        code = session_pause(ROTATE_PAUSE_MS) ? EXIT_DONE : EXIT_INTERRUPTED;
    }
    return code != EXIT_DONE ? code
                             : command_fail_text(&command, "the key holders still have the old "
                                                           "secret: run the command again");
}

static void put_hook(const char *dashboard, const Fly__V1__FollowHook *hook)
{
    const bool is_known = dashboard[0] != '\0';
    char url[APP_DASHBOARD_URL_SIZE + OPTION_SIZE];

    (void)snprintf(url, sizeof url, "%s/v1/hooks/%s", is_known ? dashboard : "https://DASHBOARD",
                   view.app->name);
    if (command.json) {
        json_t *result =
            json_pack("{s:s,s:s?}", "name", view.app->name, "url", is_known ? url : NULL);
        (void)json_object_update_new(result, shape_follow_hook(&hook->base));
        command_put_json(result);
        return;
    }
    command_put_line("url", url);
    command_put_line("secret", hook->secret);
    put_delivery(hook);
    if (hook->delivered_ms == 0) {
        command_say(&command, "Gitea and Forgejo deliver to a private address only if "
                              "ALLOWED_HOST_LIST under [webhook] in their app.ini allows it");
    }
}

static int webhook(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"rotate", KEY_ROTATE, NULL, 0, "First replace the secret; the old one stops working", 0},
        {0}};
    bool rotate = false;
    const struct command_spec spec = {
        .name = "flyrpc follow webhook",
        .args_doc = "APP",
        .app = &app_argument,
        .doc = "Shows the URL and secret of the webhook for an app's branch.\v"
               "Enter both in the repository's settings at GitHub, GitLab or Gitea. The cluster "
               "then checks the branch at once after each push.",
        .options = options,
        .take = command_take_flag,
        .user = &rotate,
        .words_min = 1,
        .words_max = 1};
    struct app_dashboard dashboard = {0};
    struct rpc_reply reply = {0};

    command_begin(&command, &spec, argc, argv);
    int code = get_app(command_plain(command.words[0]));
    code = code == EXIT_DONE ? get_hook(&reply) : code;
    code = code == EXIT_DONE ? app_dashboard_find(&command, &dashboard) : code;
    code = code == EXIT_DONE && rotate ? rotate_hook(&reply) : code;
    if (code == EXIT_DONE) {
        put_hook(dashboard.url, (const Fly__V1__FollowHook *)reply.message);
    }
    rpc_reply_fini(&reply);
    return end(code);
}

static int stop(int argc, char **argv)
{
    int code =
        begin_for_user("flyrpc follow stop",
                       "Stops deploying an app's branch. The app keeps running.", argc, argv);

    if (code == EXIT_DONE && view.app->follow != NULL) {
        code = set_follow(NULL);
    }
    if (code == EXIT_DONE) {
        put_status(view.app, NULL, NULL);
    }
    return end(code);
}

/* --- for nodes --- */

static int record(const Fly__Worker__Follow *order)
{
    const struct branch branch = {order->git_url, order->branch, true};
    char why[RPC_TEXT_SIZE];

    if (branch.url[0] == '-') { /* git would get it */
        command_usage("the source in the request begins with -");
    }
    if (!handover_record(&command, &branch, order->app, why)) {
        return command_fail_text(&command, why);
    }
    command_say(&command, "the cluster now follows branch %s", branch.name);
    return EXIT_DONE;
}

/* Reads the app. Its `follow` is the caller's if the result is EXIT_DONE. */
static int get_own_follow(const char *app_name)
{
    struct token_claims claims = {0};
    const int code = get_app(app_name);

    (void)token_claims_peek(command.settings.token, &claims);
    return code == EXIT_DONE &&
                   (view.app->follow == NULL || strcmp(view.app->follow->by, claims.subject) != 0)
               ? command_fail_text(&command, "the app follows no branch for this user")
               : code;
}

/* Updates the `follow` that was read. The cluster refuses if a user has stopped or replaced it in
 * the meantime. `commit` NULL: it stays. */
static int store(const char *commit, Fly__V1__Cause kind, const char *failure)
{
    const Fly__V1__AppFollow *old = view.app->follow;
    Fly__V1__AppFollow follow = *old;
    char text[FAILURE_SIZE];

    fly_text_copy(failure, text, sizeof text, FLY_TEXT_LINE);
    follow.commit = commit != NULL ? (char *)(uintptr_t)commit : follow.commit;
    follow.failure = text;
    follow.failure_kind = kind;
    follow.waiting_commit = (char *)(uintptr_t) "";
    return strcmp(follow.commit, old->commit) != 0 || strcmp(text, old->failure) != 0
               ? set_follow(&follow)
               : EXIT_DONE;
}

/* `commit` "": none waits. */
static int store_waiting(const char *commit)
{
    Fly__V1__AppFollow follow = *view.app->follow;

    if (strcmp(follow.waiting_commit, commit) == 0) {
        return EXIT_DONE;
    }
    follow.waiting_commit = (char *)(uintptr_t)commit;
    return set_follow(&follow);
}

/* Exits 0 after a broken commit too, because only a temporary failure makes the node back off. */
static int deploy_commit(const struct branch *branch, const char *commit)
{
    char name[OPTION_SIZE];
    char option[OPTION_SIZE];
    char text[2 * RPC_TEXT_SIZE];

    (void)snprintf(name, sizeof name, "--name=%s", view.app->name);
    (void)snprintf(option, sizeof option, "--branch=%s", branch->name);
    const char *const argv[] = {"flyrpc", "deploy", "--json",    "--isolated",
                                name,     option,   branch->url, NULL};
    struct branch_outcome outcome = branch_deploy(&command, branch, argv, true);
    if (outcome.exit_code != EXIT_DONE && outcome.error[0] == '\0') {
        (void)snprintf(outcome.error, sizeof outcome.error, "flyrpc deploy exited with code %d",
                       outcome.exit_code);
    }
    if (!outcome.temporary) {
        return store(commit, CAUSE(OTHER), outcome.error);
    }
    (void)snprintf(text, sizeof text, RETRYING "commit %.*s: %s", BRANCH_SHORT_COMMIT, commit,
                   outcome.error);
    (void)store(NULL, CAUSE(TEMPORARY), text);
    command_say(&command, "%s", text);
    return EXIT_TRY_AGAIN;
}

/* Without `has_turn`, it only records a new commit as waiting. */
static int sync_branch(const Fly__V1__AppFollow *follow, bool has_turn)
{
    const struct branch branch = {follow->url, follow->branch, true};
    const bool retrying = compat_follow_failure(follow) == CAUSE(TEMPORARY);
    char commit[BRANCH_COMMIT_SIZE];

    if (!git_url_is_allowed(branch.url) || !git_branch_ok(branch.name)) {
        return store(NULL, CAUSE(OTHER), "the cluster cannot follow this URL or branch");
    }
    if (!branch_head(&branch, commit)) {
        char unreadable[RPC_TEXT_SIZE];
        (void)snprintf(unreadable, sizeof unreadable, RETRYING "cannot read the branch: %s",
                       private_git_advice(branch.url));
        if (retrying || follow->failure[0] == '\0') { /* a broken commit's failure stays */
            (void)store(NULL, CAUSE(TEMPORARY), unreadable);
        }
        command_say(&command, "%s", unreadable);
        return EXIT_TRY_AGAIN;
    }
    const bool is_new = strcmp(commit, follow->commit) != 0;
    const int code = store_waiting(is_new && !has_turn ? commit : "");
    if (code != EXIT_DONE || !has_turn) {
        return code;
    }
    if (is_new) {
        return deploy_commit(&branch, commit);
    }
    return retrying ? store(NULL, CAUSE(OTHER), "") : EXIT_DONE;
}

int follow_order_main(const Fly__Worker__Follow *order)
{
    command_begin_for_node(&command, "flyrpc follow", NULL);
    if (order->step == FLY__WORKER__FOLLOW__STEP__RECORD) {
        return end(record(order));
    }
    const bool has_turn = order->step == FLY__WORKER__FOLLOW__STEP__SYNC;
    const bool syncs = has_turn || order->step == FLY__WORKER__FOLLOW__STEP__QUEUE;
    if (!syncs && order->step != FLY__WORKER__FOLLOW__STEP__REVOKED) {
        command_usage("flyrpc does not know the node's action");
    }
    const int code = get_own_follow(order->app);
    if (code != EXIT_DONE) {
        return end(code);
    }
    return end(syncs ? sync_branch(view.app->follow, has_turn)
                     : store(NULL, CAUSE(TOKEN_REVOKED), GIT_FOLLOW_REVOKED));
}

COMMAND_MAIN(command_follow)
{
    static const struct command_entry commands[] = {
        {"status list", status, "Show the branch and its last commit", "shop"},
        {"webhook", webhook, "Show or rotate the secret of the branch's webhook", "shop"},
        {"stop", stop, "Stop following the branch", "shop"},
    };

    return command_dispatch("flyrpc follow",
                            "Manages the git branch that the cluster deploys for an app.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}
