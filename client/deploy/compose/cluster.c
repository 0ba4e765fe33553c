#include "client/deploy/compose/cluster.h"

#include <string.h>

#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/container/container.h"

enum { HTTPS_PORT = 443 };

/* The names of a project's volumes depend on those that exist. */
static int list_volumes(struct stack *stack, struct deploy_target *t)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    json_decref(stack->volumes);
    stack->volumes = json_object();
    stack->target = t;
    request.subject = (char *)(uintptr_t)t->owner;
    if (command_call(t->command, &rpc_edge_volumes, &request.base, false, &reply, &code) ==
        FLY_OK) {
        const Fly__V1__VolumesReply *list = (const Fly__V1__VolumesReply *)reply.message;
        for (size_t i = 0; i < list->n_volumes; i++) {
            (void)json_object_set_new(stack->volumes, list->volumes[i]->name, json_false());
        }
        for (size_t i = 0; i < list->n_missing; i++) {
            (void)json_object_set_new(stack->volumes, list->missing[i]->name, json_false());
        }
        (void)fly_copy_string(t->unlisted_host, sizeof t->unlisted_host,
                              !list->all_recorded && list->n_unreachable > 0 ? list->unreachable[0]
                                                                             : "");
    }
    rpc_reply_fini(&reply);
    return code;
}

void cluster_take_address(struct stack *stack, const Fly__V1__AppRelease *live)
{
    for (size_t i = 0; live != NULL && i < live->n_processes; i++) {
        const Fly__V1__AppProcess *process = live->processes[i];
        if (process->web && process->service != NULL) {
            (void)snprintf(stack->web_service, sizeof stack->web_service, "%s", process->name);
            stack->web_port = process->port;
        }
    }
}

/* The host of a volume that is in use may be unreachable. */
static void take_live(struct stack *stack, const Fly__V1__AppProcess *live)
{
    for (size_t i = 0; i < live->n_volumes; i++) {
        (void)json_object_set_new(stack->volumes, live->volumes[i], json_true());
    }
    for (size_t i = 0; i < live->n_publish; i++) {
        stack->may_publish_https = stack->may_publish_https ||
                                   (live->publish[i]->port == HTTPS_PORT && !live->publish[i]->udp);
    }
}

/* Asks with a dry run of a release that has nothing but this port. */
static int ask_about_https(const struct deploy_target *t, bool *is_free)
{
    Fly__V1__PublishedPort port = FLY__V1__PUBLISHED_PORT__INIT;
    Fly__V1__AppProcess process = FLY__V1__APP_PROCESS__INIT;
    Fly__V1__AppRelease release = FLY__V1__APP_RELEASE__INIT;
    Fly__V1__AppRollout rollout = FLY__V1__APP_ROLLOUT__INIT;
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    Fly__V1__PublishedPort *ports[] = {&port};
    Fly__V1__AppProcess *processes[] = {&process};
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    port.port = port.target = HTTPS_PORT;
    process.name = stack_format("web");
    process.digest = stack_format("%016d", 0);
    process.release = release.number = t->view.app->last_number + 1;
    process.cores = 1;
    process.memory_bytes = VM_SIZE_RESERVED;
    process.publish = ports;
    process.n_publish = release.n_processes = 1;
    release.processes = processes;
    release.region = stack_format("any");
    rollout.release = &release;
    request.name = (char *)(uintptr_t)t->name;
    request.owner = (char *)(uintptr_t)t->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY;
    request.revision = t->view.app->revision;
    request.dry_run = true;
    request.rollout = &rollout;
    const enum fly_status status = app_try_change(t->command, &request, &reply, &failure);
    const bool undecided =
        status != FLY_OK && (failure.refusal == NULL || status == FLY_UNAVAILABLE);
    const int code = undecided ? app_fail(t->command, &failure) : EXIT_DONE;
    *is_free = status == FLY_OK;
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

int cluster_describe(struct stack *stack, struct deploy_target *t)
{
    int code = list_volumes(stack, t);
    const Fly__V1__App *app = t->view.app;

    stack->last_event_ms = app != NULL && app->n_history > 0 ? app->history[0]->time_ms : 0;
    stack->seals = stack_get(STACK_KEY(stack, "secrets")) != NULL ||
                   stack_get(STACK_KEY(stack, "configs")) != NULL;
    cluster_take_address(stack, t->live);
    for (size_t i = 0; t->live != NULL && i < t->live->n_processes; i++) {
        take_live(stack, t->live->processes[i]);
    }
    if (code == EXIT_DONE && stack->wants_https && !stack->may_publish_https &&
        t->view.app != NULL) {
        code = ask_about_https(t, &stack->may_publish_https);
    }
    return code;
}
