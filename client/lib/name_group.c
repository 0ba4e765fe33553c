#include "client/lib/name_group.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/lib/input/keytext.h"
#include "client/lib/input/nametext.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

enum { VMS_PER_PAGE = 1000 };

/* Only those of the highest rank form the group. */
enum rank { RANK_NONE, RANK_MISSED, RANK_BOOKED, RANK_RESERVED };

static enum rank rank_of(const Fly__V1__Vm *vm, const struct name_query *query)
{
    if (!vm->reserved || strcasecmp(vm->name, query->name) != 0) {
        return RANK_NONE;
    }
    if (vm->state != FLY__V1__VM_STATE__VM_STATE_BOOKED ||
        (vm->maintenance && !vm->missed && vm->starts_at_ms <= query->due_by_ms)) {
        return RANK_RESERVED;
    }
    return vm->missed && !query->with_missed ? RANK_MISSED : RANK_BOOKED;
}

static enum fly_status refuse_partial(const char *name, const Fly__V1__ListReply *page,
                                      struct failure *failure)
{
    const char *node = page->n_absent > 0 ? page->absent[0]->node : "";

    (void)failure_set(failure, FLY_UNAVAILABLE, "");
    failure->reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
    failure->retryable = true;
    (void)snprintf(failure->message, sizeof failure->message,
                   "cannot resolve the name '%.63s': some VMs%s%.63s could not be listed", name,
                   node[0] != '\0' ? " of " : "", node);
    (void)snprintf(failure->hint, sizeof failure->hint,
                   "try again when all peers answer, or use an id");
    return FLY_UNAVAILABLE;
}

static struct rpc_reply *next_reply(struct name_group *group)
{
    group->replies = reallocarray(group->replies, group->reply_count + 1, sizeof *group->replies);
    FLY_CHECK(group->replies != NULL);
    group->replies[group->reply_count] = (struct rpc_reply){0};
    return &group->replies[group->reply_count++];
}

/* Takes every VM that has a rank. */
static enum fly_status list_named(struct name_group *out, struct session *session,
                                  const struct name_query *query, struct failure *failure)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.name_prefix = (char *)(uintptr_t)query->name;
    request.subject = (char *)(uintptr_t)query->user;
    request.state = query->only_booked ? FLY__V1__VM_STATE__VM_STATE_BOOKED : request.state;
    request.with_booked = !query->only_booked;
    request.reserved = true;
    request.limit = VMS_PER_PAGE;
    do {
        struct rpc_reply *reply = next_reply(out);
        if (session_call_again(session, &rpc_edge_list, &request.base, query->timeout_ms, reply,
                               failure) != FLY_OK) {
            return failure->status;
        }
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply->message;
        if (page->n_unreachable > 0) {
            return refuse_partial(query->name, page, failure);
        }
        out->vms = (const Fly__V1__Vm **)reallocarray(
            (void *)out->vms, out->count + page->n_vms + 1, sizeof(const Fly__V1__Vm *));
        FLY_CHECK(out->vms != NULL);
        for (size_t i = 0; i < page->n_vms; i++) {
            out->vms[out->count] = page->vms[i];
            out->count += rank_of(page->vms[i], query) != RANK_NONE;
        }
        request.after = page->next;
    } while (request.after != 0);
    return FLY_OK;
}

static void keep_highest(struct name_group *group, const struct name_query *query)
{
    enum rank highest = RANK_NONE;
    size_t kept = 0;

    for (size_t i = 0; i < group->count; i++) {
        const enum rank rank = rank_of(group->vms[i], query);
        highest = rank > highest ? rank : highest;
    }
    for (size_t i = 0; i < group->count; i++) {
        const enum rank rank = rank_of(group->vms[i], query);
        group->hidden_bookings += highest == RANK_RESERVED && rank == RANK_BOOKED;
        group->vms[kept] = group->vms[i];
        kept += rank == highest;
    }
    group->count = kept;
    group->is_booked = highest == RANK_BOOKED || highest == RANK_MISSED;
}

static int by_start(const void *a, const void *b)
{
    const Fly__V1__Vm *x = *(const Fly__V1__Vm *const *)a;
    const Fly__V1__Vm *y = *(const Fly__V1__Vm *const *)b;

    if (x->starts_at_ms != y->starts_at_ms) {
        return x->starts_at_ms < y->starts_at_ms ? -1 : 1;
    }
    const int order = strcmp(x->machine, y->machine);
    return order != 0 ? order : strcmp(x->id, y->id);
}

const Fly__V1__Machine *name_find_machine(const char *name, const struct rpc_reply *reply)
{
    const Fly__V1__ListMachinesReply *page = (const Fly__V1__ListMachinesReply *)reply->message;

    for (size_t i = 0; i < page->n_machines; i++) {
        if (strcasecmp(page->machines[i]->name, name) == 0) {
            return page->machines[i];
        }
    }
    return NULL;
}

static enum fly_status drop_if_machine(struct name_group *group, struct session *session,
                                       const struct name_query *query, struct failure *failure)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name_prefix = (char *)(uintptr_t)query->name;
    const enum fly_status status = session_call_again(session, &rpc_edge_machines, &request.base,
                                                      query->timeout_ms, &reply, failure);
    if (status == FLY_OK && name_find_machine(query->name, &reply) != NULL) {
        name_group_fini(group);
    }
    rpc_reply_fini(&reply);
    return status;
}

enum fly_status name_group_fetch(struct name_group *out, struct session *session,
                                 const struct name_query *query, struct failure *failure)
{
    name_group_fini(out);
    if (query->user[0] == '\0') { /* an empty filter would match every user */
        return failure_set(failure, FLY_UNAUTHENTICATED, "the token does not name its user");
    }
    enum fly_status status = list_named(out, session, query, failure);

    if (status == FLY_OK) {
        keep_highest(out, query);
        qsort((void *)out->vms, out->count, sizeof(const Fly__V1__Vm *), by_start);
        status = out->is_booked ? drop_if_machine(out, session, query, failure) : FLY_OK;
    }
    if (status != FLY_OK) {
        name_group_fini(out);
    }
    return status;
}

static enum fly_status fetch_id(struct name_group *out, struct session *session, char *id,
                                int64_t timeout_ms, struct failure *failure)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;

    name_group_fini(out);
    struct rpc_reply *reply = next_reply(out);

    request.vm = id;
    if (session_call_again(session, &rpc_edge_status, &request.base, timeout_ms, reply, failure) !=
        FLY_OK) {
        return failure->status;
    }
    const Fly__V1__Vm *vm = ((const Fly__V1__StatusReply *)reply->message)->vm;
    if (vm == NULL) {
        return FLY_NOT_FOUND;
    }
    out->vms = (const Fly__V1__Vm **)calloc(1, sizeof(const Fly__V1__Vm *));
    FLY_CHECK(out->vms != NULL);
    out->vms[out->count++] = vm;
    out->is_booked = vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED;
    return FLY_OK;
}

/* A mistyped name may look like the beginning of another user's id, but not like all of it. */
enum fly_status name_group_fetch_word(struct name_group *out, struct session *session,
                                      const struct name_query *query, struct failure *failure)
{
    struct name_query named = *query;
    struct fly_error error;
    char name[FLY_NAME_SIZE];
    char id[VMID_TEXT_SIZE];
    const bool may_be_id = keytext_vm(query->name, id);
    const bool is_whole = may_be_id && strlen(id) == VMID_DIGITS;
    enum fly_status status =
        is_whole ? fetch_id(out, session, id, query->timeout_ms, failure) : FLY_NOT_FOUND;

    named.name = name;
    if (status == FLY_NOT_FOUND && nametext_read(query->name, name, &error) == FLY_OK) {
        failure_fini(failure);
        status = name_group_fetch(out, session, &named, failure);
        status = status == FLY_OK && out->count == 0 ? FLY_NOT_FOUND : status;
    }
    if (status == FLY_NOT_FOUND && may_be_id && !is_whole) {
        status = fetch_id(out, session, id, query->timeout_ms, failure);
        status = status == FLY_OK && strcmp(out->vms[0]->subject, query->user) != 0 ? FLY_NOT_FOUND
                                                                                    : status;
    }
    if (status == FLY_NOT_FOUND) {
        failure_fini(failure);
        (void)failure_set(failure, FLY_NOT_FOUND, "");
        failure->reason = FLY__V1__REASON__REASON_NOT_FOUND;
        (void)snprintf(failure->message, sizeof failure->message,
                       "you have no booking with the name or the id '%.63s'", query->name);
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "'flyrpc list --booked' shows those that have not started");
    }
    return status;
}

void name_group_fini(struct name_group *group)
{
    for (size_t i = 0; i < group->reply_count; i++) {
        rpc_reply_fini(&group->replies[i]);
    }
    free(group->replies);
    free((void *)group->vms);
    *group = (struct name_group){.count = 0};
}

bool name_group_has_one_time(const struct name_group *group)
{
    for (size_t i = 1; i < group->count; i++) {
        if (group->vms[i]->starts_at_ms != group->vms[0]->starts_at_ms ||
            group->vms[i]->ends_at_ms != group->vms[0]->ends_at_ms) {
            return false;
        }
    }
    return true;
}

void name_group_keep_next(struct name_group *group)
{
    while (group->is_booked &&
           group->vms[group->count - 1]->starts_at_ms != group->vms[0]->starts_at_ms) {
        group->count--;
    }
}
