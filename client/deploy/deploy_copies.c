#include "client/deploy/deploy_copies.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/lib/output/running.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token.h"
#include "proto/auth/token_chain.h"
#include "proto/model/failover.h"

enum {
    PAGE_SIZE = 1000,
    RESTARTS_MAX = 3, /* without ever being well */
};

enum rollout_state deploy_state(const Fly__V1__Vm *vm)
{
    if (vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST) {
        return ROLLOUT_DEAD; /* its state is only the last one that the host reported */
    }
    switch ((int)vm->state) {
    case FLY__V1__VM_STATE__VM_STATE_STARTED:
        return vm->healthy ? ROLLOUT_WELL : ROLLOUT_UNHEALTHY;
    case FLY__V1__VM_STATE__VM_STATE_CREATING:
        return vm->restarts >= RESTARTS_MAX ? ROLLOUT_DEAD : ROLLOUT_STARTING;
    default:
        return ROLLOUT_DEAD;
    }
}

static bool take_copy(void *user, const Fly__V1__Vm *vm)
{
    struct deploy_copies *found = user;
    struct release release;

    if (strcmp(vm->name, found->app) != 0) {
        return true;
    }
    const bool deployed = release_of(vm->labels, &release);
    if (found->subject[0] != '\0' && strcmp(vm->subject, found->subject) != 0) {
        if (deployed || !found->other_deployed) {
            found->several_others =
                found->several_others ||
                (found->other_deployed && strcmp(found->other, vm->subject) != 0);
            found->other_deployed = deployed;
            (void)fly_copy_string(found->other, sizeof found->other, vm->subject);
        }
        return true;
    }
    if (!deployed) {
        (void)snprintf(found->foreign, sizeof found->foreign, "%s", vm->id);
        return true;
    }
    if (found->count == DEPLOY_COPIES_MAX) {
        return false;
    }
    found->stopped += vm->want == FLY__V1__VM_WANT__VM_WANT_STOP;
    found->unobserved += vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST;
    struct rollout_copy *copy = &found->copies[found->count++];
    *copy = (struct rollout_copy){.release = release, .state = deploy_state(vm)};
    (void)snprintf(copy->id, sizeof copy->id, "%s", vm->id);
    const int order = release_compare(&release, &found->latest);
    if (order >= 0) {
        found->latest = release;
        found->latest_count = order > 0 ? 1 : found->latest_count + 1;
        found->cores = vm->cores;
        found->failover_s = failover_seconds(vm->labels);
        found->memory_bytes = vm->memory_bytes;
    }
    return true;
}

/* All who deploy see them in one order, whichever slice answers first. */
static int by_id(const void *a, const void *b)
{
    return strcmp(((const struct rollout_copy *)a)->id, ((const struct rollout_copy *)b)->id);
}

int deploy_each_vm(struct command *command, const char *prefix,
                   bool (*take)(void *user, const Fly__V1__Vm *vm), void *user,
                   char missing[static DEPLOY_SLICE_SIZE])
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    int code = EXIT_DONE;
    bool more = true;

    missing[0] = '\0';
    request.name_prefix = (char *)(uintptr_t)prefix;
    request.limit = PAGE_SIZE;
    while (more && code == EXIT_DONE) {
        struct rpc_reply reply = {0};
        if (command_call(command, &rpc_edge_list, &request.base, false, &reply, &code) == FLY_OK) {
            const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply.message;
            bool goes_on = true;
            if (page->n_unreachable > 0) {
                (void)snprintf(missing, DEPLOY_SLICE_SIZE, "%s", page->unreachable[0]);
            }
            for (size_t i = 0; i < page->n_vms && goes_on; i++) {
                goes_on = page->vms[i]->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED ||
                          take(user, page->vms[i]);
            }
            if (!goes_on || (page->next != 0 && page->next <= request.after)) {
                code = command_fail_text(command, "too many VMs have this name");
            }
            more = page->next != 0;
            request.after = page->next;
        }
        rpc_reply_fini(&reply);
    }
    return code;
}

/* What the token says of itself, which the edge will judge; all zero: nothing that can be read. */
static struct token_claims read_token(const struct command *command)
{
    struct token_claims claims = {.scopes = 0};

    (void)token_claims_peek(command->settings.token, &claims);
    return claims;
}

uint32_t deploy_scopes(const struct command *command)
{
    return read_token(command).scopes;
}

int deploy_refuse(const struct command *command, enum fly_status status, Fly__V1__Reason reason,
                  const char *format, ...)
{
    struct failure failure = {.status = status, .reason = reason, .connected = true};
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(failure.message, sizeof failure.message, format, arguments);
    va_end(arguments);
    return command_fail(command, &failure);
}

int deploy_need_scope(const struct command *command, uint32_t scope, const char *name,
                      const char *purpose)
{
    const uint32_t scopes = deploy_scopes(command); /* 0: the edge explains what is wrong */

    return scopes == 0 || (scopes & scope) != 0
               ? EXIT_DONE
               : deploy_refuse(
                     command, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                     "your token needs the scope %s to %s; nothing was changed", name, purpose);
}

int deploy_copies_find(struct deploy_copies *found, struct command *command, const char *app,
                       const char *owner)
{
    const struct token_claims claims = read_token(command);

    found->app = app;
    (void)fly_copy_string(found->subject, sizeof found->subject,
                          owner != NULL ? owner : claims.subject);
    found->count = found->unobserved = found->stopped = 0;
    found->failover_s = 0;
    found->latest = (struct release){.number = 0};
    found->latest_count = 0;
    found->foreign[0] = found->other[0] = '\0';
    found->other_deployed = found->several_others = false;
    const int code = deploy_each_vm(command, app, take_copy, found, found->missing);
    qsort(found->copies, found->count, sizeof found->copies[0], by_id);
    return code;
}

bool deploy_copies_has(const struct deploy_copies *copies, const char *id)
{
    for (size_t i = 0; i < copies->count; i++) {
        if (strcmp(copies->copies[i].id, id) == 0) {
            return true;
        }
    }
    return false;
}

const Fly__V1__Vm *deploy_status(struct command *command, const char *id, struct rpc_reply *reply)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;

    request.vm = (char *)(uintptr_t)id;
    const bool told = command_try(command, &rpc_edge_status, &request.base, reply, NULL) == FLY_OK;
    return told ? ((const Fly__V1__StatusReply *)reply->message)->vm : NULL;
}

void deploy_address(struct command *command, const char *id, char out[static DEPLOY_ADDRESS_SIZE])
{
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = deploy_status(command, id, &reply);
    const char *place = vm != NULL ? command_place(command, vm) : NULL;
    char url[RUNNING_URL_SIZE] = "";

    if (vm != NULL && place == NULL) {
        (void)running_url(vm, url);
    }
    (void)snprintf(out, DEPLOY_ADDRESS_SIZE, "%s", place != NULL ? place : url);
    rpc_reply_fini(&reply);
}

int deploy_copies_end_one(struct command *command, const char *id)
{
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.vm = (char *)(uintptr_t)id;
    if (command_try(command, &rpc_edge_destroy, &request.base, &reply, &failure) != FLY_OK &&
        failure.status != FLY_NOT_FOUND) {
        code = command_fail_vm(command, &failure, true);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}
