#include "client/deploy/follow/handover.h"

#include <string.h>

#include "client/apps/app_calls.h"
#include "client/deploy/deploy_calls.h"
#include "fly/v1/deploys.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/model/git_source.h"

enum { WAIT_MS = 1000, CALL_MS = 10000, ABBREVIATED_MIN = 7 };

static bool refuse(char why[static RPC_TEXT_SIZE], const char *text)
{
    (void)snprintf(why, RPC_TEXT_SIZE, "%s", text);
    return false;
}

static bool refuse_failure(char why[static RPC_TEXT_SIZE], struct failure *failure)
{
    (void)refuse(why, failure->message);
    failure_fini(failure);
    return false;
}

/* --- the check --- */

static bool call(struct command *command, const struct rpc_method *method,
                 const ProtobufCMessage *request, struct rpc_reply *reply, struct failure *failure)
{
    struct session *session = &command->session;

    rpc_reply_fini(reply);
    session_limit(session, session->limits.time_ms, session->limits.bytes);
    return session_call_again(session, method, request, CALL_MS, reply, failure) == FLY_OK;
}

static bool take_plan(const Fly__V1__Deploy *deploy, char name[static FLY_NAME_SIZE],
                      char why[static RPC_TEXT_SIZE])
{
    json_t *plan = json_loads(deploy->result, 0, NULL);
    const char *planned = json_string_value(json_object_get(plan, "name"));
    const bool good = deploy->state == FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED &&
                      planned != NULL && fly_copy_string(name, FLY_NAME_SIZE, planned);

    json_decref(plan);
    return good || refuse(why, deploy->error);
}

/* These options choose the files to read, so the plan needs them before it knows the app. */
static void add_source_options(Fly__V1__StartDeployRequest *start, const json_t *options)
{
    static const char *const names[] = {"subdirectory", "submodules", "private-submodule"};
    const size_t most =
        FLY_ARRAY_COUNT(names) + json_array_size(json_object_get(options, "private-submodule"));

    start->options = (Fly__V1__DeployOption **)deploy_allocate(most * sizeof(void *));
    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        const json_t *value = json_object_get(options, names[i]);
        const bool is_single = json_is_string(value);
        for (size_t k = 0; k < (is_single ? 1 : json_array_size(value)); k++) {
            Fly__V1__DeployOption *option = deploy_allocate(sizeof *option);
            fly__v1__deploy_option__init(option);
            option->name = (char *)(uintptr_t)names[i];
            option->value =
                (char *)(uintptr_t)json_string_value(is_single ? value : json_array_get(value, k));
            start->options[start->n_options++] = option;
        }
    }
}

bool handover_check(struct command *command, const struct branch *branch, const json_t *options,
                    char name[static FLY_NAME_SIZE], char why[static RPC_TEXT_SIZE])
{
    Fly__V1__StartDeployRequest start = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__GetDeployRequest get = FLY__V1__GET_DEPLOY_REQUEST__INIT;
    struct failure failure = {0};
    struct rpc_reply reply = {0};
    char id[FLY_NAME_SIZE];

    if (!git_url_is_allowed(branch->url)) {
        return refuse(why,
                      "the cluster clones only https URLs without a user name, and SSH addresses");
    }
    start.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_PLAN;
    start.app = name;
    start.git_url = (char *)(uintptr_t)branch->url;
    start.branch = (char *)(uintptr_t)branch->name;
    add_source_options(&start, options);
    get.id = id;
    get.from_line = UINT64_MAX;
    get.wait_ms = WAIT_MS;
    bool answered = call(command, &rpc_deploys_start, &start.base, &reply, &failure);
    const Fly__V1__Deploy *deploy = (const Fly__V1__Deploy *)reply.message;
    while (answered && deploy->state < FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED) {
        (void)fly_copy_string(id, sizeof id, deploy->id);
        answered = call(command, &rpc_deploys_get, &get.base, &reply, &failure);
        deploy = (const Fly__V1__Deploy *)reply.message;
    }
    const bool good = answered ? take_plan(deploy, name, why) : refuse_failure(why, &failure);
    rpc_reply_fini(&reply);
    return good;
}

/* --- the record --- */

/* Only a node with issuer.key follows branches. Such a node refuses this empty request as invalid,
 * or because the token is narrowed; without one, the edge answers otherwise. */
static bool has_follower(struct command *command, char why[static RPC_TEXT_SIZE])
{
    const Fly__V1__CreateTokenRequest request = FLY__V1__CREATE_TOKEN_REQUEST__INIT;
    struct failure failure = {0};
    struct rpc_reply reply = {0};

    (void)call(command, &rpc_edge_create_token, &request.base, &reply, &failure);
    rpc_reply_fini(&reply);
    if (failure.status != FLY_INVALID_ARGUMENT && failure.status != FLY_PERMISSION_DENIED) {
        return refuse_failure(why, &failure);
    }
    failure_fini(&failure);
    return true;
}

static bool may_follow(const struct command *command, const Fly__V1__App *app,
                       char why[static RPC_TEXT_SIZE])
{
    struct token_claims claims = {0};

    if (app->current == NULL) {
        return refuse(why, "the app has no release");
    }
    (void)token_claims_peek(command->settings.token, &claims);
    for (size_t i = 0; i < app->n_collaborators; i++) {
        if (strcmp(app->collaborators[i], claims.subject) == 0) {
            return true;
        }
    }
    return strcmp(app->owner, claims.subject) == 0 ||
           refuse(why, "the cluster follows a branch only for the app's owner or a collaborator");
}

/* The branch's newest commit if the current release was made from it. Otherwise empty, and the
 * cluster deploys the branch once more. */
static void find_deployed(const struct branch *branch, const Fly__V1__App *app,
                          char commit[static BRANCH_COMMIT_SIZE])
{
    const char *source = app->current->source;
    const size_t size = strspn(source, "0123456789abcdef");

    if (!branch_head(branch, commit) || size < ABBREVIATED_MIN ||
        strncmp(commit, source, size) != 0) {
        commit[0] = '\0';
    }
}

static bool set_follow(struct command *command, const Fly__V1__App *app, Fly__V1__AppFollow *follow,
                       struct failure *failure)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name = app->name;
    request.owner = app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_FOLLOW;
    request.any_revision = true;
    request.follow = follow;
    const bool done = app_try_change(command, &request, &reply, failure) == FLY_OK;
    rpc_reply_fini(&reply);
    return done;
}

bool handover_record(struct command *command, const struct branch *branch, const char *name,
                     char why[static RPC_TEXT_SIZE])
{
    Fly__V1__AppFollow follow = FLY__V1__APP_FOLLOW__INIT;
    char commit[BRANCH_COMMIT_SIZE];
    struct failure failure = {0};
    struct app_view view = {0};

    if (app_try_get(command, "", name, &view, &failure) != FLY_OK) {
        return refuse_failure(why, &failure);
    }
    bool done = may_follow(command, view.app, why) && has_follower(command, why);
    if (done) {
        find_deployed(branch, view.app, commit);
        follow.url = (char *)(uintptr_t)branch->url;
        follow.branch = (char *)(uintptr_t)branch->name;
        follow.commit = commit;
        done = set_follow(command, view.app, &follow, &failure) || refuse_failure(why, &failure);
    }
    app_view_fini(&view);
    return done;
}
