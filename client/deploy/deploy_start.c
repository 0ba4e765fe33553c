#include "client/deploy/deploy_start.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/hangup.h"
#include "client/command/vm/launch_wait.h"
#include "client/deploy/deploy_conflict.h"
#include "client/deploy/deploy_files.h"
#include "client/deploy/deploy_smoke.h"
#include "client/deploy/deploy_stop.h"
#include "client/deploy/deploy_unfinished.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/failover.h"

enum {
    INSTALL_MS = 600000, /* with packages from the internet */
    SETTLE_MS = 1000,    /* a program without a health check must run so long */
    TAKEOVER_MS = 10000, /* for a command that stopped a replica to start its own */
    TRANSFERS_MAX = 16,  /* of a release's files to hosts that lack them */
};

struct fly_bytes deploy_pack(struct deploy_rollout *r, struct release *release)
{
    static Fly__V1__Release of;
    struct launch_input *input = r->input;
    char label[RELEASE_LABEL_SIZE];

    release_label(release, label);
    (void)snprintf(input->labels, sizeof input->labels,
                   r->failover_s != 0 ? "%s," FAILOVER_LABEL "%u" : "%s", label, r->failover_s);
    if (input->program.workload.n_volumes > 0 && r->current != NULL &&
        r->current->number < release->number) {
        (void)snprintf(input->labels, sizeof input->labels, "%s," UNFINISHED_LABEL "%u", label,
                       r->current->number);
    }
    fly__v1__release__init(&of);
    of.app = (char *)(uintptr_t)input->name;
    of.number = release->number;
    of.digest = release->digest;
    of.time_ms = session_wall_ms(&r->command->session);
    of.source = r->of.source;
    of.made_of = (ProtobufCBinaryData){sizeof r->of.made_of, r->of.made_of};
    of.region = input->region;
    of.arch = (char *)(uintptr_t)(input->program.arch != NULL ? input->program.arch : "");
    of.address = r->of.address;
    of.branch = r->of.branch;
    of.cores = input->cores;
    of.memory_bytes = input->memory_bytes;
    input->program.workload.release = &of;
    return program_bytes(&input->program);
}

/* An edge words its hints for `flyrpc launch`. */
static void reword(const struct command *command, struct failure *failure)
{
    static const struct {
        const char *option;
        const char *hint;
    } hints[] = {
        {"--partial", "request fewer or smaller replicas; new replicas need capacity while the old "
                      "ones still run"},
        {"--disk", "free disk space on the host, or deploy the app with a smaller disk"},
        {"--name", "deploy the app under another name"},
    };

    command_explain_old(command, failure);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(hints); i++) {
        if (strstr(failure->hint, hints[i].option) != NULL &&
            (i == 0 || strcmp(command->name, "flyrpc deploy") != 0)) {
            (void)fly_copy_string(failure->hint, sizeof failure->hint, hints[i].hint);
        }
    }
    if (failure->reason == FLY__V1__REASON__REASON_FOLDER_MISSING) {
        (void)snprintf(failure->message, sizeof failure->message,
                       "no host with free capacity has the files of this release");
        (void)snprintf(failure->hint, sizeof failure->hint, "deploy the app again");
    }
}

int deploy_fail(const struct command *command, struct failure *failure)
{
    reword(command, failure);
    return command_fail(command, failure);
}

struct launched {
    struct rollout_copy *copies;
    size_t count;
    bool in_doubt; /* the launch with `key` may have made more */
    struct fly_key key;
};

static void add(struct launched *l, Fly__V1__Vm *const *vms, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        l->copies = reallocarray(l->copies, l->count + 1, sizeof l->copies[0]);
        FLY_CHECK(l->copies != NULL);
        struct rollout_copy *copy = &l->copies[l->count++];
        *copy = (struct rollout_copy){.state = ROLLOUT_STARTING, .ends = true};
        (void)fly_copy_string(copy->id, sizeof copy->id, vms[i]->id);
    }
}

/* True: the launch was refused for lack of the release's files, and can now succeed. */
static bool supply_files(struct deploy_rollout *r, const struct failure *failure)
{
    const Fly__V1__Image *image = r->input->program.workload.image;

    if (failure->reason != FLY__V1__REASON__REASON_FOLDER_MISSING || failure->refusal == NULL) {
        return false;
    }
    return image != NULL ? deploy_files_pull_layers(r->command, image, failure->refusal->slice)
                         : deploy_files_adopt(r);
}

/* Each on a machine of its own, as long as there are any with capacity. */
static int launch(struct deploy_rollout *r, struct release *release, size_t missing,
                  struct launched *l)
{
    struct fly_bytes workload = deploy_pack(r, release);
    size_t transfers = 0;
    bool apart =
        r->input->program.workload.n_volumes == 0 && (missing > 1 || r->copies.latest_count > 0);
    char label[RELEASE_LABEL_SIZE];
    int code = EXIT_DONE;

    release_label(release, label);
    while (missing > 0 && code == EXIT_DONE) {
        struct launching_spec spec = launch_spec(r->input, r->command, workload);
        struct launching_result result;
        spec.count = apart ? 1 : (uint32_t)missing;
        spec.not_with = apart ? label : NULL;
        program_launch(&r->input->program, r->command, &spec, &result);
        if (result.end == OUTCOME_OK) {
            add(l, result.many != NULL ? result.many->vms : &result.launched->vm,
                result.many != NULL ? result.many->n_vms : 1);
            missing -= spec.count;
        } else if (result.end == OUTCOME_UNKNOWN) {
            l->in_doubt = result.has_key;
            l->key = result.key;
            reword(r->command, &result.failure);
            code = command_fail_as(r->command, &result.failure, EXIT_TRY_AGAIN);
        } else if (apart) {
            apart = transfers++ < TRANSFERS_MAX && supply_files(r, &result.failure);
            workload = deploy_pack(r, release); /* a download packs another workload */
        } else {
            code = conflict_check_replica(r, "", 0);
            code = code == EXIT_DONE ? deploy_fail(r->command, &result.failure) : code;
        }
        launching_result_fini(&result);
    }
    return code;
}

/* Cancels the launch in doubt, or learns which VMs it made. */
static void settle_doubt(struct command *command, struct launched *l)
{
    Fly__V1__CancelRequest request = FLY__V1__CANCEL_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.key = (ProtobufCBinaryData){sizeof l->key.bytes, l->key.bytes};
    if (l->in_doubt &&
        command_try(command, &rpc_edge_cancel, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__CancelReply *told = (const Fly__V1__CancelReply *)reply.message;
        add(l, &told->vm, told->launched && told->vm != NULL ? 1 : 0);
        add(l, told->others, told->n_others);
    }
    rpc_reply_fini(&reply);
}

static bool is_checked(const Fly__V1__Workload *w)
{
    return strcmp(workload_health(w), "none") != 0 || (w->check != NULL && w->check->n_command > 0);
}

static int wait_until_healthy(struct deploy_rollout *r, char *id)
{
    struct command *command = r->command;
    const int64_t given_ms = command->timeout_given_ms;
    const Fly__V1__HealthSettings *check = r->input->program.workload.check;
    const bool checked = is_checked(&r->input->program.workload);
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    struct launch_wait wait;

    if (given_ms == 0) {
        command->timeout_given_ms = r->installs               ? INSTALL_MS
                                    : r->worker_after_ms != 0 ? r->worker_after_ms
                                                              : DEPLOY_START_MS;
        command->timeout_given_ms += check != NULL ? check->start_period_ms : 0;
    }
    vm.id = id;
    launch_wait_init(&wait, command, &vm);
    launch_wait(&wait, command, 0);
    command->timeout_given_ms = given_ms;
    const bool silent = wait.code == EXIT_TRY_AGAIN && wait.failure.status == FLY_OK;
    if (silent && r->worker_after_ms != 0 && wait.vm->restarts == 0) {
        r->is_worker = true;
        wait.code = EXIT_DONE; /* nothing to show */
        (void)launch_wait_end(&wait, command);
        return EXIT_ERROR;
    }
    const bool exited = wait.vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPED;
    if (wait.code == EXIT_DONE && exited && !checked && r->copies.count == 0) {
        command_say(command, "replica %s has already exited, with code 0", id);
    } else if (silent ||
               (wait.code == EXIT_DONE && (exited || (!checked && wait.vm->restarts > 0)))) {
        wait.code = EXIT_ERROR;
    }
    return launch_wait_end(&wait, command);
}

static int wait_for_all(struct deploy_rollout *r, const struct launched *l)
{
    int code = EXIT_DONE;

    for (size_t i = 0; i < l->count && code == EXIT_DONE; i++) {
        code = wait_until_healthy(r, l->copies[i].id);
    }
    return code;
}

/* Whether another command stopped or destroyed the replica. */
static bool was_stopped(struct command *command, const char *id)
{
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = deploy_status(command, id, &reply);
    const bool stopped = vm != NULL && (vm->want == FLY__V1__VM_WANT__VM_WANT_STOP ||
                                        vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED);

    rpc_reply_fini(&reply);
    return stopped;
}

int deploy_start(struct deploy_rollout *r, struct release *release, size_t count)
{
    const Fly__V1__Workload *workload = &r->input->program.workload;
    struct launched l = {.count = 0};
    int code = launch(r, release, count, &l);

    code = code == EXIT_DONE ? wait_for_all(r, &l) : code;
    if (code == EXIT_DONE && !is_checked(workload)) {
        code = session_pause(SETTLE_MS) ? wait_for_all(r, &l) : EXIT_INTERRUPTED;
    } else if (code == EXIT_DONE && r->copies.count > 0 && !workload_is_site(workload) &&
               release_compare(release, &r->copies.latest) != 0) {
        code = deploy_smoke_test(r, l.copies, l.count);
    }
    hangup_disarm();
    if (code != EXIT_DONE) {
        if (session_resume()) {
            command_say(r->command, "interrupted: undoing the change; interrupt again to quit now");
            code = EXIT_INTERRUPTED;
        }
        const bool json = r->command->json;
        r->command->json = false; /* the first failure is the result */
        settle_doubt(r->command, &l);
        const bool stopped = l.count == 1 && was_stopped(r->command, l.copies[0].id);
        if (deploy_retire(r->command, l.copies, l.count, workload) != EXIT_DONE) {
            command_say(r->command, "a new replica may be left: the next deploy removes it");
        }
        if (stopped && conflict_check_replica(r, l.copies[0].id, TAKEOVER_MS) != EXIT_DONE) {
            code = EXIT_TRY_AGAIN;
        }
        r->command->json = json;
    }
    free(l.copies);
    return code;
}

void deploy_start_again(struct deploy_rollout *r, struct release *release)
{
    struct launched l = {.count = 0};

    if (launch(r, release, 1, &l) == EXIT_DONE) {
        (void)wait_for_all(r, &l);
    }
    free(l.copies);
}
