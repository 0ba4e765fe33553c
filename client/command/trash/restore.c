#include "client/command/trash/restore.h"

#include "client/deploy/deploy_calls.h"
#include "fly/v1/trash.rpc.h"

static int refuse_silence(const struct command *command, const Fly__V1__TrashReply *told)
{
    return deploy_refuse(command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                         "the outcome is not known, because host %s does not answer: see `flyrpc "
                         "trash list`",
                         told->unreachable[0]);
}

/* The entry disappears after a success. `silent_before` other hosts did not answer at the start. */
static int wait_for_files(struct command *command, const Fly__V1__TrashEntry *entry,
                          size_t silent_before)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;
    const Fly__V1__TrashReply *told = NULL;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.id = entry->id;
    do {
        if (!session_pause(TRASH_PAUSE_MS)) {
            command_say(command, "interrupted: the restore continues on the host");
            rpc_reply_fini(&reply);
            return EXIT_INTERRUPTED;
        }
        told = trash_call(command, &rpc_trash_list, &request.base, &reply, &code);
    } while (told != NULL && told->n_entries > 0 && told->entries[0]->busy);
    if (told != NULL && told->n_entries > 0) {
        const char *failed = told->entries[0]->failed;
        code = command_fail_text(command, failed[0] != '\0'
                                              ? failed
                                              : "the host was interrupted: run the command again");
    } else if (told != NULL && told->n_unreachable > silent_before) {
        code = refuse_silence(command, told);
    }
    rpc_reply_fini(&reply);
    return code;
}

int trash_restore_data(struct command *command, const Fly__V1__TrashEntry *entry, const char *name)
{
    Fly__V1__RestoreTrashRequest request = FLY__V1__RESTORE_TRASH_REQUEST__INIT;
    const bool is_volume = entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_VOLUME;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.id = entry->id;
    request.subject = entry->subject;
    request.name = name[0] == '\0' && is_volume ? entry->name : (char *)(uintptr_t)name;
    const Fly__V1__TrashReply *told =
        trash_call(command, &rpc_trash_restore, &request.base, &reply, &code);
    if (told != NULL && told->n_entries == 0) {
        code = told->n_unreachable > 0
                   ? refuse_silence(command, told)
                   : command_fail_text(command, "the entry is no longer in the trash");
    } else if (told != NULL && told->entries[0]->failed[0] != '\0') {
        code = command_fail_text(command, told->entries[0]->failed);
    } else if (told != NULL && told->entries[0]->busy) {
        code = wait_for_files(command, entry, told->n_unreachable);
    }
    rpc_reply_fini(&reply);
    return code;
}
