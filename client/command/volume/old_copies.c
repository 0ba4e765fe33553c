#include "client/command/volume/old_copies.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/confirm.h"
#include "client/cli/print.h"
#include "client/lib/app_output/shape_standby.h"
#include "client/lib/output/shape.h"
#include "fly/v1/standby.rpc.h"
#include "proto/model/compat/sentences.h"

enum { REMOVE_MS = 120000 };

/* The trash around a removal. NULL: it is not known. */
struct trash_change {
    const Fly__V1__TrashReply *before;
    const Fly__V1__TrashReply *after;
};

static bool is_new(const struct trash_change *trash, const Fly__V1__TrashEntry *entry)
{
    for (size_t i = 0; i < trash->before->n_entries; i++) {
        if (strcmp(trash->before->entries[i]->id, entry->id) == 0) {
            return false;
        }
    }
    return compat_trash_is_old_copy(entry);
}

static void say_kept(const struct command *command, const Fly__V1__TrashEntry *e)
{
    command_say(command,
                "%s (%s) is in the trash for up to 7 days: flyrpc trash restore %s --name NEW",
                e->name, e->detail, e->id);
    if (compat_trash_is_held(e)) {
        command_say(command,
                    "for one day, %s keeps that entry even if it needs the disk space, for example "
                    "for a standby; to free the space now: flyrpc trash empty %s",
                    e->machine, e->id);
    } else {
        command_say(command, "warning: %s deletes that entry as soon as it needs the disk space",
                    e->machine);
    }
}

/* Returns the ids of the entries that the copy's host has made. */
static json_t *find_entries(const struct command *command, const struct trash_change *trash,
                            const Fly__V1__VolumeCopy *copy, bool says)
{
    json_t *ids = json_array();
    bool any = false;

    for (size_t i = 0; trash->before != NULL && trash->after != NULL && i < trash->after->n_entries;
         i++) {
        const Fly__V1__TrashEntry *e = trash->after->entries[i];
        if (e->slice != copy->slice || !is_new(trash, e)) {
            continue;
        }
        any = true;
        if (e->evicted_ms == 0) {
            (void)json_array_append_new(ids, shape_text(e->id));
        }
        if (says && e->evicted_ms == 0) {
            say_kept(command, e);
        } else if (says) {
            command_say(command,
                        "warning: %s (%s) cannot be restored, because %s needed its disk space",
                        e->name, e->detail, e->machine);
        }
    }
    if (says && !any) {
        command_say(command,
                    "warning: it is not known whether the copy on %s is in the trash: see `flyrpc "
                    "trash list`",
                    copy->machine);
    }
    return ids;
}

static int show_removed(struct command *command, const Fly__V1__RemoveOldCopiesReply *reply,
                        const struct trash_change *trash, bool purged)
{
    const char *volume = command->words[0];
    char text[RPC_TEXT_SIZE];

    for (size_t i = 0; i < reply->n_unreachable; i++) {
        command_say(command,
                    "host %.63s may still have an old copy: it did not answer, or could not write "
                    "to its trash, which --purge bypasses",
                    reply->unreachable[i]);
    }
    if (reply->n_removed == 0 && reply->n_unreachable == 0) {
        (void)snprintf(text, sizeof text,
                       "volume '%.63s' has no old copy: see `flyrpc volume list`", volume);
        return command_fail_text(command, text);
    }
    json_t *copies = shape_volume_copies(reply->removed, reply->n_removed);
    for (size_t i = 0; i < reply->n_removed; i++) {
        const Fly__V1__VolumeCopy *copy = reply->removed[i];
        const bool says = !purged && (i == 0 || reply->removed[i - 1]->slice != copy->slice);
        (void)json_object_set_new(json_array_get(copies, i), "trash_ids",
                                  find_entries(command, trash, copy, says));
        if (!command->json) {
            (void)snprintf(text, sizeof text, "an old copy of volume %.63s on %.63s", volume,
                           copy->machine);
            command_put_line("removed", text);
        }
    }
    if (command->json) {
        command_put_json_lines(json_incref(copies));
    }
    json_decref(copies);
    return reply->n_unreachable > 0 ? EXIT_TRY_AGAIN : EXIT_DONE;
}

static int remove_copies(struct command *command, const Fly__V1__RemoveOldCopiesRequest *request,
                         const Fly__V1__TrashReply *before)
{
    struct rpc_reply reply = {0};
    struct rpc_reply after = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (session_call(&command->session, &rpc_standby_remove_old, &request->base, REMOVE_MS, &reply,
                     &failure) == FLY_OK) {
        const struct trash_change trash = {
            before, before != NULL ? trash_look(command, request->owner, &after, NULL) : NULL};
        code = show_removed(command, (const Fly__V1__RemoveOldCopiesReply *)reply.message, &trash,
                            request->purge);
    } else {
        command_explain_old(command, &failure);
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    rpc_reply_fini(&after);
    rpc_reply_fini(&reply);
    return code;
}

int old_copies_remove(struct command *command, const struct deletion *deletion, const char *owner,
                      const char *machine)
{
    Fly__V1__RemoveOldCopiesRequest request = FLY__V1__REMOVE_OLD_COPIES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (command->word_count > 1) {
        command_usage("--old takes no snapshot number");
    }
    request.volume = (char *)(uintptr_t)command->words[0];
    request.owner = (char *)(uintptr_t)owner;
    request.machine = (char *)(uintptr_t)machine;
    request.purge = deletion->purge;
    const Fly__V1__TrashReply *before =
        deletion->purge ? NULL : trash_look(command, owner, &reply, NULL);
    const char *ending =
        deletion->purge ? " permanently?" : "? The trash keeps them for up to 7 days.";
    const int code =
        deletion->yes ||
                command_confirm(command, "Remove the old copies of %s and their snapshots%s",
                                request.volume, ending)
            ? remove_copies(command, &request, before)
            : EXIT_ERROR;
    rpc_reply_fini(&reply);
    return code;
}
