#include "client/apps/app_move.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_calls.h"
#include "client/apps/trash/written.h"
#include "client/cli/say.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"
#include "proto/model/host/host_tie.h"
#include "proto/model/service.h"

struct move {
    const Fly__V1__Vm *vm;
    uint32_t slice;
    int64_t until_ms; /* for the replacement to become healthy */
    struct app_progress progress;
};

static const Fly__V1__AppReplica *find_replica(const Fly__V1__AppStatus *status, const char *id)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && strcmp(vm->id, id) == 0) {
            return status->replicas[i];
        }
    }
    return NULL;
}

/* NULL: the live release does not have the replica's process. */
static const Fly__V1__AppProcess *find_process(const Fly__V1__AppStatus *status, const char *id)
{
    const Fly__V1__AppReplica *replica = find_replica(status, id);
    const Fly__V1__AppRelease *release = status->app->current;

    for (size_t i = 0; replica != NULL && release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *process = release->processes[i];
        if (strcmp(process->digest, replica->digest) == 0) {
            return process;
        }
    }
    return NULL;
}

/* False: nothing but volumes ties the process to its host. */
static bool explain_tie(const Fly__V1__AppProcess *p, bool moves_with_volume,
                        char why[static RPC_TEXT_SIZE])
{
    char tie[HOST_TIE_SIZE];

    if ((p->machine[0] != '\0' || !moves_with_volume) && host_tie_describe(p, tie) != NULL) {
        (void)snprintf(why, RPC_TEXT_SIZE, "%s: %s", tie,
                       p->machine[0] != '\0'
                           ? "change or unset that setting with 'flyrpc apps set'"
                           : "choose another host with 'flyrpc apps set --machine'");
    }
    return why[0] != '\0';
}

/* A service moves with the volumes of any service whose network it shares. NULL: there is none. */
static const char *find_volume(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p)
{
    if (p->n_volumes > 0) {
        return p->volumes[0];
    }
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *other = release->processes[i];
        if (other->n_volumes > 0 && service_share_a_network(p->service, other->service)) {
            return other->volumes[0];
        }
    }
    return NULL;
}

/* Whether the record still gives the host a replica that could move. */
static bool is_assigned(const Fly__V1__App *app, uint32_t slice)
{
    for (size_t i = 0; i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        bool pinned = false;
        for (size_t k = 0; app->current != NULL && k < app->current->n_processes; k++) {
            const Fly__V1__AppProcess *process = app->current->processes[k];
            const bool is_tied =
                process->n_volumes > 0 || process->host_bound || process->machine[0] != '\0';
            pinned = pinned || (is_tied && strcmp(process->digest, slot->digest) == 0);
        }
        if (slot->slice == slice && slot->state != FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST &&
            !pinned) {
            return true;
        }
    }
    return false;
}

/* The successor of such a replica starts only after the replica has left. */
static bool awaits_successor(const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppRelease *release = status->app->current;

    for (size_t i = 0; release != NULL && i < release->n_processes && i < status->n_processes;
         i++) {
        if (release->processes[i]->stop_first &&
            status->processes[i]->healthy < status->processes[i]->desired) {
            return true;
        }
    }
    return false;
}

static bool has_left(const struct move *move, const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppReplica *replica = find_replica(status, move->vm->id);

    return !is_assigned(status->app, move->slice) && !awaits_successor(status) &&
           (replica == NULL || replica->vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST);
}

/* A replica that is stopping has its stop timeout, so only the time before that is limited. */
static bool move_has_ended(void *user, const Fly__V1__AppStatus *status)
{
    struct move *move = user;
    const Fly__V1__AppReplica *replica = find_replica(status, move->vm->id);

    if (has_left(move, status)) {
        return true;
    }
    if (replica != NULL && replica->vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPING) {
        app_say_stopping(&move->progress, status);
        move->until_ms = fly_clock_boot_ms() + app_start_limit_ms(status->app);
    }
    return fly_clock_boot_ms() >= move->until_ms;
}

static int ask(struct command *command, const struct move *move, struct app_view *view,
               char why[static RPC_TEXT_SIZE])
{
    const struct app_wait wait = {.done = app_has_no_rollout};
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    int code = EXIT_DONE;

    request.name = move->vm->name;
    request.owner = move->vm->subject;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_MOVE;
    request.slice = move->slice;
    request.any_revision = true;
    for (bool busy = true; busy && code == EXIT_DONE;) {
        struct rpc_reply reply = {0};
        struct failure failure = {0};
        const bool refused = app_try_change(command, &request, &reply, &failure) != FLY_OK;
        busy = refused && app_is_busy(&failure);
        if (busy) {
            command_step(command, "wait_for_rollout", request.name,
                         "waiting for the rollout of %s to end", request.name);
            code = app_wait(command, request.owner, request.name, &wait, view);
        } else if (refused && failure_cause(&failure) == CAUSE(NEEDS_UPGRADE)) {
            code = app_fail(command, &failure);
        } else if (refused) {
            (void)snprintf(why, RPC_TEXT_SIZE, "%s", failure.message);
        }
        rpc_reply_fini(&reply);
        failure_fini(&failure);
    }
    return code;
}

static int wait_for_move(struct command *command, struct move *move, struct app_view *view,
                         char why[static RPC_TEXT_SIZE])
{
    const struct app_wait wait = {.done = move_has_ended, .user = move, .replica = move->vm};

    move->until_ms = fly_clock_boot_ms() + app_start_limit_ms(view->app);
    const int code = app_wait(command, move->vm->subject, move->vm->name, &wait, view);
    if (code == EXIT_DONE && !has_left(move, view->status)) {
        (void)snprintf(why, RPC_TEXT_SIZE,
                       "its replacement is not healthy yet, and the cluster keeps trying: see "
                       "'flyrpc apps show %.63s'",
                       move->vm->name);
    } else if (code == EXIT_DONE) {
        app_say_killed(command, move->vm);
    }
    return code;
}

static bool is_gone(void *user, const Fly__V1__AppStatus *status)
{
    return find_replica(status, ((const struct move *)user)->vm->id) == NULL;
}

/* The replica has already stopped, and its host only has to destroy it. */
static int wait_for_removal(struct command *command, struct move *move, struct app_view *view)
{
    const struct app_wait wait = {.done = is_gone,
                                  .user = move,
                                  .replica = move->vm,
                                  .timeout_ms = app_start_limit_ms(view->app)};
    const int code = app_wait(command, move->vm->subject, move->vm->name, &wait, view);

    return code == EXIT_DEADLINE ? EXIT_DONE : code;
}

int app_move(struct command *command, const Fly__V1__Vm *vm, volume_mover *move_volume,
             bool keeps_trash, char why[static RPC_TEXT_SIZE])
{
    struct move move = {
        .vm = vm, .slice = (uint32_t)strtoul(vm->slice, NULL, 16), .progress.command = command};
    struct app_view view = {0};
    struct rpc_reply written = {0};

    why[0] = '\0';
    int code = app_get(command, vm->subject, vm->name, &view);
    const Fly__V1__AppProcess *process =
        code == EXIT_DONE ? find_process(view.status, vm->id) : NULL;
    const char *volume = process != NULL ? find_volume(view.status->app->current, process) : NULL;
    if (process != NULL && explain_tie(process, volume != NULL, why)) {
        app_view_fini(&view);
        return EXIT_DONE;
    }
    written_find(command, code == EXIT_DONE && keeps_trash ? view.status : NULL, &written);
    if (volume != NULL) {
        code = move_volume(command, vm->subject, volume, move.slice, why);
        code = code == EXIT_DONE && why[0] == '\0' ? wait_for_removal(command, &move, &view) : code;
    } else if (code == EXIT_DONE) {
        /* Without a record, the refusal says why the cluster cannot move the replica. */
        if (is_assigned(view.app, move.slice) || view.app->revision == 0 || view.app->unmanaged) {
            code = ask(command, &move, &view, why);
        }
        if (code == EXIT_DONE && why[0] == '\0') {
            code = wait_for_move(command, &move, &view, why);
        }
    }
    if (code == EXIT_DONE && why[0] == '\0') {
        const struct written_change change = {
            .status = view.status, .next = view.app->current, .vm = vm->id};
        written_warn(command, &written, &change);
    }
    rpc_reply_fini(&written);
    app_view_fini(&view);
    return code;
}
