#include "client/deploy/rollout/preset.h"

#include <sodium.h>

#include "client/cli/print.h"
#include "client/deploy/builder/build_log.h"
#include "client/deploy/rollout/first_limits.h"
#include "client/deploy/rollout/former_secrets.h"
#include "client/deploy/rollout/rollout.h"
#include "client/deploy/rollout/stage.h"
#include "proto/base/id.h"

static Fly__V1__ChangeAppRequest new_request(struct deploy_target *t)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.name = t->view.app->name;
    request.owner = t->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_PRESET;
    request.revision = t->view.app->revision;
    return request;
}

/* The workload is not a main process, so no list of releases shows it. */
static Fly__V1__AppPreset describe(struct deploy_target *t)
{
    static char *never_runs[] = {"false"};
    const Fly__V1__App *app = t->view.app;
    const int64_t now_ms = session_wall_ms(&t->command->session);
    struct deploy_process *p = &t->processes[0];
    Fly__V1__Workload *w = &p->program->workload;
    Fly__V1__AppPreset preset = FLY__V1__APP_PRESET__INIT;
    uint8_t random[DEPLOY_DIGEST_SIZE / 2];

    randombytes_buf(random, sizeof random);
    fly_hex_encode(random, sizeof random, p->digest);
    t->of.number = app->last_number + 1;
    (void)fly_copy_string(t->of.region, sizeof t->of.region, "any");
    w->command = never_runs;
    w->n_command = 1;
    w->release = deploy_allocate(sizeof *w->release);
    fly__v1__release__init(w->release);
    w->release->app = app->name;
    w->release->process = p->name;
    w->release->number = preset.number = t->of.number;
    w->release->digest = preset.digest = p->digest;
    w->release->time_ms = now_ms > app->destroyed_ms ? now_ms : app->destroyed_ms + 1;
    preset.links = (char **)deploy_allocate(w->n_links * sizeof(char *));
    for (; preset.n_links < w->n_links; preset.n_links++) {
        preset.links[preset.n_links] = w->links[preset.n_links]->name;
    }
    return preset;
}

/* `staged` NULL: a dry run. */
static int submit(struct deploy_target *t, Fly__V1__AppPreset *preset, struct deploy_staged *staged,
                  struct rpc_reply *reply)
{
    Fly__V1__ChangeAppRequest request = new_request(t);
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.preset = preset;
    request.dry_run = staged == NULL;
    if (staged != NULL) {
        request.staged = staged->slices;
        request.n_staged = staged->count;
    }
    if (app_try_change(t->command, &request, reply, &failure) != FLY_OK) {
        code = app_is_busy(&failure) ? DEPLOY_CONFLICT : deploy_fail(t->command, &failure);
    }
    failure_fini(&failure);
    return code;
}

void preset_report(const struct deploy_target *t)
{
    if (t->command->json) {
        json_t *result = json_pack("{s:s,s:b}", "name", t->name, "awaits_deploy", true);
        (void)json_object_update(result, t->result);
        command_put_json(result);
    } else {
        command_put_line("name", t->name);
        command_put_line("release", "none yet: the next deploy uses this change");
    }
}

int preset_store(struct deploy_target *t)
{
    Fly__V1__AppPreset preset = describe(t);
    struct deploy_staged staged = {.count = 0};
    struct rpc_reply plan = {0};
    struct rpc_reply reply = {0};
    int code = former_secrets_record(t);

    code = code == EXIT_DONE ? submit(t, &preset, NULL, &plan) : code;
    if (code == EXIT_DONE) {
        code = deploy_stage(t, (const Fly__V1__ChangeAppReply *)plan.message, &staged);
        const bool is_staged = code == EXIT_DONE;
        code = is_staged ? submit(t, &preset, &staged, &reply) : code;
        if (!is_staged || code == DEPLOY_CONFLICT) { /* after other failures it may be in use */
            deploy_stage_undo(t);
        }
    }
    if (code == EXIT_DONE && !t->hides_result) {
        preset_report(t);
    }
    rpc_reply_fini(&plan);
    rpc_reply_fini(&reply);
    return code;
}

/* The release has a number once it is complete. Any later failure is a refusal or a rollout's.
 * A refusal or an interruption leaves a record only if the retry could otherwise open the app. */
void preset_record_failure(struct deploy_target *t, int code)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    const bool build_failed = code == EXIT_ERROR && t->of.number == 0;

    if (code == EXIT_DONE || t->view.app == NULL || app_has_release(t->view.app) ||
        t->current != NULL || (!build_failed && !first_limits_are_new(t))) {
        return;
    }
    Fly__V1__ChangeAppRequest request = new_request(t);
    const char *cause =
        code == EXIT_INTERRUPTED ? "it was interrupted" : "its rollout could not start";
    request.failure = (char *)(uintptr_t)(build_failed ? "its release could not be built" : cause);
    request.first_limits = first_limits_collect(t);
    request.build_log = build_failed ? build_log_text() : request.build_log;
    (void)app_try_change(t->command, &request, &reply, &failure);
    failure_fini(&failure);
    rpc_reply_fini(&reply);
}
