#include "client/apps/trash/written.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/trash/calls.h"
#include "client/cli/print.h"
#include "client/lib/app_output/shape_trash.h"
#include "fly/v1/trash.rpc.h"
#include "proto/base/clock.h"

enum { LOOK_MS = 15000, REVIEW_MS = 1500 };

/* --- asking --- */

static enum fly_status predict(struct command *command, const Fly__V1__AppStatus *status,
                               int64_t timeout_ms, struct rpc_reply *reply)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;

    if (status == NULL || status->n_replicas == 0) {
        return FLY_OK;
    }
    request.subject = status->app->owner;
    request.predict_app = status->app->name;
    request.with_written = true;
    const enum fly_status result =
        session_call(&command->session, &rpc_trash_list, &request.base, timeout_ms, reply, NULL);
    if (result != FLY_OK) {
        rpc_reply_fini(reply);
        *reply = (struct rpc_reply){0};
    }
    return result;
}

static const Fly__V1__TrashReply *entries_of(const struct rpc_reply *reply)
{
    return (const Fly__V1__TrashReply *)reply->message;
}

static bool is_incomplete(const Fly__V1__AppStatus *status, const struct rpc_reply *reply)
{
    return written_text_silent_host(entries_of(reply), status) != NULL;
}

void written_find(struct command *command, const Fly__V1__AppStatus *status,
                  struct rpc_reply *reply)
{
    const enum fly_status result = predict(command, status, LOOK_MS, reply);

    if ((result != FLY_OK || is_incomplete(status, reply)) && !session_interrupted()) {
        command_say(command, WRITTEN_UNKNOWN);
    }
}

/* --- changes --- */

static void say_losses(const struct command *command, const Fly__V1__TrashReply *told,
                       const struct written_change *change)
{
    json_t *lines = written_text_of_change(told, change);

    for (size_t i = 0; i < json_array_size(lines); i++) {
        command_say(command, "%s", json_string_value(json_array_get(lines, i)));
    }
    json_decref(lines);
}

void written_warn(const struct command *command, const struct rpc_reply *found,
                  const struct written_change *change)
{
    say_losses(command, entries_of(found), change);
}

static bool has_entry_of(const Fly__V1__TrashReply *told, const char *vm)
{
    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        if (told->entries[i]->written != NULL && strcmp(told->entries[i]->written->vm, vm) == 0) {
            return true;
        }
    }
    return false;
}

/* `vm` NULL: any replica. */
static bool is_unannounced(const Fly__V1__AppStatus *status, const struct rpc_reply *found,
                           const char *vm)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *replica = status->replicas[i]->vm;
        if (replica != NULL && (vm == NULL || strcmp(replica->id, vm) == 0) &&
            !has_entry_of(entries_of(found), replica->id)) {
            return true;
        }
    }
    return false;
}

static void wait_until_saved(struct command *command, const Fly__V1__AppStatus *status)
{
    const int64_t until_ms = fly_clock_boot_ms() + REVIEW_MS;
    bool is_busy = true;

    while (is_busy) {
        struct rpc_reply reply = {0};
        (void)predict(command, status, REVIEW_MS, &reply);
        is_busy = false;
        for (size_t i = 0; entries_of(&reply) != NULL && i < entries_of(&reply)->n_entries; i++) {
            is_busy = is_busy || entries_of(&reply)->entries[i]->busy;
        }
        rpc_reply_fini(&reply);
        is_busy = is_busy && fly_clock_boot_ms() < until_ms && session_pause(TRASH_PAUSE_MS);
    }
}

void written_review(struct command *command, const struct rpc_reply *found,
                    const struct written_change *change)
{
    const Fly__V1__AppStatus *status = change->status;
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (entries_of(found) == NULL || entries_of(found)->n_unreachable > 0 ||
        !is_unannounced(status, found, NULL)) {
        return;
    }
    wait_until_saved(command, status);
    request.subject = status->app->owner;
    request.with_written = true;
    if (session_call(&command->session, &rpc_trash_list, &request.base, REVIEW_MS, &reply, NULL) ==
        FLY_OK) {
        const Fly__V1__TrashReply *all = entries_of(&reply);
        for (size_t i = 0; i < all->n_entries; i++) {
            Fly__V1__TrashEntry entry = *all->entries[i];
            Fly__V1__TrashEntry *pointer = &entry;
            const Fly__V1__TrashReply one = {.n_entries = 1, .entries = &pointer};
            if (entry.written != NULL && entry.evicted_ms == 0 &&
                is_unannounced(status, found, entry.written->vm)) {
                entry.process = entry.written->process;
                say_losses(command, &one, change);
            }
        }
    }
    rpc_reply_fini(&reply);
}

void written_plan(struct command *command, const Fly__V1__AppStatus *status, json_t *summary)
{
    struct rpc_reply reply = {0};

    (void)predict(command, status, LOOK_MS, &reply);
    written_text_add_to_plan(entries_of(&reply), status, summary);
    rpc_reply_fini(&reply);
}

/* --- status --- */

json_t *written_read(struct command *command, const Fly__V1__AppStatus *status)
{
    struct rpc_reply reply = {0};
    const bool is_known =
        predict(command, status, TRASH_LOOK_MS, &reply) == FLY_OK && !is_incomplete(status, &reply);
    json_t *list =
        is_known ? shape_written((const Fly__V1__TrashReply *)reply.message) : json_null();

    rpc_reply_fini(&reply);
    return list;
}

void written_put(struct command *command, const Fly__V1__AppStatus *status)
{
    struct rpc_reply reply = {0};
    const enum fly_status result = predict(command, status, TRASH_LOOK_MS, &reply);

    written_text_put_status(stdout, entries_of(&reply), status);
    if (result == FLY_DEADLINE_EXCEEDED || is_incomplete(status, &reply)) {
        (void)printf(
            "\nIt is not known whether a replica has written files that no volume keeps.\n");
    }
    rpc_reply_fini(&reply);
}
