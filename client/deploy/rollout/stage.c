#include "client/deploy/rollout/stage.h"

#include <stdio.h>
#include <string.h>

#include "client/deploy/rollout/spec.h"
#include "client/lib/advice.h"
#include "fly/v1/apps.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/compat/sentences.h"

enum { HOSTS_WANTED = 2, HOSTS_TRIED_MAX = 8, PAUSE_MAX_MS = 200, CALL_MS = 15000 };

struct staging {
    struct deploy_target *t;
    struct deploy_staged *staged;
    struct failure refusal; /* the first one */
    const char *why;        /* a second host does not store the release; NULL: there is none */
};

int deploy_fail(struct command *command, struct failure *failure)
{
    if (failure->reason == FLY__V1__REASON__REASON_FOLDER_MISSING) {
        (void)snprintf(failure->message, sizeof failure->message,
                       "no reachable host has the files of this release");
        (void)snprintf(failure->hint, sizeof failure->hint, "deploy the app again");
    }
    return app_fail(command, failure);
}

enum fly_status deploy_stage_call(struct command *command, const Fly__V1__StageRequest *request,
                                  struct failure *failure)
{
    const int64_t since_ms = fly_clock_boot_ms();

    for (;;) {
        struct rpc_reply reply = {0};
        const enum fly_status status =
            session_call_again(&command->session, &rpc_apps_stage, &request->base,
                               request->runs ? CALL_MS : command->timeout_ms, &reply, failure);
        const bool fetching =
            status == FLY_OK && ((const Fly__V1__StageReply *)reply.message)->fetching;
        const int64_t pause_ms = 2 + (fly_clock_boot_ms() - since_ms) / 8;
        rpc_reply_fini(&reply);
        if (!fetching) {
            return status;
        }
        if (!session_pause(pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS)) {
            return failure_set(failure, FLY_CANCELLED, "interrupted");
        }
    }
}

static enum fly_status stage_process(struct deploy_target *t, struct deploy_process *p,
                                     uint32_t slice, bool runs, struct failure *failure)
{
    Fly__V1__StageRequest request = FLY__V1__STAGE_REQUEST__INIT;
    const struct fly_bytes workload = program_bytes(p->program);
    /* During the first upload, a full host may delete an unused layer that it had reported. */
    int uploads_left = p->files->image.layer_count > 0 ? 2 : p->files->dir.archive != NULL;

    request.slice = slice;
    request.owner = t->owner;
    request.workload = (ProtobufCBinaryData){workload.size, (uint8_t *)(uintptr_t)workload.data};
    request.runs = runs;
    request.arch = p->program->workload.release->arch;
    for (;;) {
        enum fly_status status = deploy_stage_call(t->command, &request, failure);
        if (status == FLY_OK || uploads_left-- == 0 ||
            failure->reason != FLY__V1__REASON__REASON_FOLDER_MISSING) {
            return status;
        }
        failure_fini(failure);
        status = program_send(p->files, t->command, slice, failure);
        if (status != FLY_OK) {
            return status;
        }
    }
}

/* Whether the host is to check that it can run the process. */
static bool may_run(const struct deploy_process *p, const Fly__V1__AppHost *host, bool candidate)
{
    for (size_t i = 0; i < p->refusal_count; i++) {
        if (p->refused_by[i] == host->slice) {
            return false;
        }
    }
    if (p->program->workload.n_volumes > 0 || deploy_spec_is_host_bound(&p->program->workload)) {
        return p->slice != 0 ? p->slice == host->slice : host->required != 0;
    }
    return candidate && p->count > 0;
}

/* A host that names a fault, or that lacks fewer settings, is the one that the user has prepared.
 */
static size_t distance(const struct failure *denial)
{
    return compat_missing_access(denial->message);
}

/* True: placement will avoid the host for this service. */
static bool take_denial(const struct staging *s, struct deploy_process *p, uint32_t slice,
                        struct failure *failure)
{
    if (failure->reason != FLY__V1__REASON__REASON_HOST_ACCESS || p->slice != 0 ||
        p->program->workload.service == NULL || p->refusal_count == DEPLOY_REFUSALS_MAX) {
        return false;
    }
    p->refused_by[p->refusal_count++] = slice;
    s->staged->replans = true;
    if (s->staged->denial.status == FLY_OK || distance(failure) < distance(&s->staged->denial)) {
        failure_fini(&s->staged->denial);
        s->staged->denial = *failure;
    } else {
        failure_fini(failure);
    }
    *failure = (struct failure){0};
    return true;
}

static enum fly_status stage_on(struct staging *s, const Fly__V1__AppHost *host, bool candidate,
                                struct failure *failure)
{
    struct deploy_target *t = s->t;
    enum fly_status status = FLY_OK;

    for (size_t i = 0; i < t->process_count && status == FLY_OK; i++) {
        struct deploy_process *p = &t->processes[i];
        status = stage_process(t, p, host->slice, may_run(p, host, candidate), failure);
        if (status != FLY_OK && take_denial(s, p, host->slice, failure)) {
            status = stage_process(t, p, host->slice, false, failure);
        }
    }
    if (status == FLY_OK && t->release_command.program != NULL) {
        status = stage_process(t, &t->release_command, host->slice, false, failure);
    }
    if (status == FLY_OK && s->staged->count < FLY_ARRAY_COUNT(s->staged->slices)) {
        s->staged->slices[s->staged->count++] = host->slice;
    }
    return status;
}

/* Only secrets leave the app's regions. With a lease they stay, or replicas could follow them. */
static bool may_leave_region(const struct deploy_target *t)
{
    bool has_secrets = t->secrets_change;

    for (size_t i = 0; i < t->process_count; i++) {
        const struct variables *v = &t->processes[i].program->variables;
        has_secrets = has_secrets || variables_without_secrets(v).count < v->count;
    }
    return t->failover != FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE && has_secrets;
}

static void try_host(struct staging *s, const Fly__V1__AppHost *host, bool candidate)
{
    struct failure failure = {0};
    const enum fly_status status = stage_on(s, host, candidate, &failure);

    if (status == FLY_RESOURCE_EXHAUSTED) {
        s->why = "the other hosts have too little free disk for the app";
    } else if (status != FLY_OK && status != FLY_PERMISSION_DENIED && s->why == NULL) {
        s->why = "no other host accepted the release";
    }
    if (status != FLY_OK && s->refusal.status == FLY_OK) {
        s->refusal = failure;
    } else {
        failure_fini(&failure);
    }
}

/* After a host has refused, another one must confirm that it can run the release. */
static bool needs_candidate(const struct staging *s)
{
    return s->refusal.status != FLY_OK && s->staged->count == 0;
}

static void try_other_hosts(struct staging *s, const Fly__V1__ChangeAppReply *plan, bool in_region)
{
    size_t tried = 0;

    for (size_t i = 0; i < plan->n_hosts && tried < HOSTS_TRIED_MAX && !session_interrupted();
         i++) {
        const Fly__V1__AppHost *host = plan->hosts[i];
        const bool candidate = in_region && (host->planned || needs_candidate(s));
        if (!host->required && deploy_regions_allow(s->t->of.region, host->region) == in_region &&
            (s->staged->count < HOSTS_WANTED ||
             (candidate && s->staged->denial.status != FLY_OK))) {
            try_host(s, host, candidate);
            tried++;
        }
    }
}

static int check_second_host(const struct staging *s, const Fly__V1__ChangeAppReply *plan)
{
    const struct deploy_target *t = s->t;
    char why[RPC_TEXT_SIZE];

    if (s->staged->count >= HOSTS_WANTED || (s->why == NULL && plan->n_unreachable == 0)) {
        return EXIT_DONE;
    }
    (void)snprintf(why, sizeof why, "%s%s", s->why != NULL ? s->why : plan->unreachable[0],
                   s->why != NULL ? "" : " does not answer");
    if (t->secrets_change && !t->allow_single_host) {
        return deploy_refuse(t->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                             "secrets must be stored on two hosts, but %s; %s changes them anyway",
                             why, ADVISE_SETTING("allow-single-host", NULL));
    }
    command_say(t->command, "only one host has release %u: %s", t->of.number, why);
    return EXIT_DONE;
}

int deploy_stage(struct deploy_target *t, const Fly__V1__ChangeAppReply *plan,
                 struct deploy_staged *staged)
{
    struct staging s = {.t = t, .staged = staged};
    struct failure failure = {0};
    int code = EXIT_DONE;

    staged->count = 0;
    staged->replans = false;
    for (size_t i = 0; i < plan->n_hosts && code == EXIT_DONE; i++) {
        if (plan->hosts[i]->required && stage_on(&s, plan->hosts[i], true, &failure) != FLY_OK) {
            code = deploy_fail(t->command, &failure);
        }
    }
    failure_fini(&failure);
    if (code != EXIT_DONE) {
        return code;
    }
    try_other_hosts(&s, plan, true);
    if (!needs_candidate(&s) && may_leave_region(t)) {
        try_other_hosts(&s, plan, false);
    }
    if (session_interrupted()) {
        code = EXIT_INTERRUPTED;
    } else if (s.refusal.status != FLY_OK && staged->count == 0) {
        code = deploy_fail(t->command, &s.refusal);
    } else if (staged->count == 0) {
        code =
            deploy_refuse(t->command, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL,
                          "no host in region %s can store the release", t->of.region);
    }
    code = code == EXIT_DONE ? check_second_host(&s, plan) : code;
    failure_fini(&s.refusal);
    return code;
}

static bool has_digest(const Fly__V1__AppRelease *release, const char *digest)
{
    return release != NULL && release->n_processes > 0 &&
           strcmp(release->processes[0]->digest, digest) == 0;
}

void deploy_stage_undo(struct deploy_target *t)
{
    const bool interrupted = session_resume();
    const char *digest = t->processes[0].digest;
    struct app_view view = {0};
    struct failure failure = {0};

    /* Another command may have deployed the very same release. */
    if (app_try_get(t->command, t->owner, t->name, &view, &failure) == FLY_OK &&
        view.app->last_number <= t->of.number &&
        !(view.app->last_number == t->of.number &&
          (has_digest(view.app->current, digest) ||
           (view.app->rollout != NULL && has_digest(view.app->rollout->release, digest))))) {
        for (size_t i = 0; i < t->process_count; i++) {
            deploy_releases_drop(t->command, t->owner, t->name, t->of.number,
                                 t->processes[i].digest);
        }
        if (t->release_command.program != NULL) {
            deploy_releases_drop(t->command, t->owner, t->name, t->of.number,
                                 t->release_command.digest);
        }
    }
    failure_fini(&failure);
    app_view_fini(&view);
    if (interrupted) {
        session_interrupt();
    }
}
