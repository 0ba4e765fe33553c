#include "client/apps/trash/databases.h"

#include <string.h>

#include "client/lib/output/shape_summary.h"
#include "fly/v1/trash.rpc.h"

enum { LOOK_MS = 15000 };

void databases_find(struct command *command, const Fly__V1__AppStatus *status,
                    struct rpc_reply *reply)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;

    if (status == NULL || status->n_replicas == 0) {
        return;
    }
    request.subject = status->app->owner;
    request.predict_app = status->app->name;
    const enum fly_status result =
        session_call(&command->session, &rpc_trash_list, &request.base, LOOK_MS, reply, NULL);
    if (result != FLY_OK) {
        rpc_reply_fini(reply);
        *reply = (struct rpc_reply){0};
    }
    if (result != FLY_OK && result != FLY_UNIMPLEMENTED && !session_interrupted()) {
        command_say(command, "it is not known whether a replica has a database outside any volume: "
                             "`flyrpc trash list` shows one after the replica has stopped");
    }
}

/* Hosts call the main process "". */
static const Fly__V1__AppProcess *find_process(const Fly__V1__AppRelease *release, const char *name)
{
    for (size_t i = 0; i < release->n_processes; i++) {
        if (name[0] == '\0' || strcmp(release->processes[i]->name, name) == 0) {
            return release->processes[i];
        }
    }
    return NULL;
}

void databases_warn(const struct command *command, const struct rpc_reply *found,
                    const Fly__V1__AppRelease *live, const Fly__V1__AppRelease *next,
                    json_t *summary)
{
    const Fly__V1__TrashReply *told = (const Fly__V1__TrashReply *)found->message;
    bool warned = false;

    for (size_t i = 0; told != NULL && live != NULL && i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        const Fly__V1__AppProcess *before = find_process(live, e->process);
        const Fly__V1__AppProcess *after =
            before != NULL && next != NULL ? find_process(next, before->name) : NULL;
        const bool is_replaced = before != NULL && (after == NULL || after->count == 0 ||
                                                    after->release != before->release);
        if (before == NULL || (!is_replaced && after->count >= before->count)) {
            continue;
        }
        command_say(command,
                    "warning: %s has written the database %s outside any volume. %s, the file goes "
                    "to the trash for up to 7 days: flyrpc trash restore %s",
                    before->name, e->detail,
                    is_replaced ? "New replicas start without it. When the old replica has stopped"
                                : "If its replica is removed",
                    e->id);
        (void)shape_summary_add(
            summary,
            (struct summary_entry){SUMMARY_REMOVED, "file", before->name, e->detail, .text = NULL},
            "%s %s the database %s, which is in no volume, to the trash entry %s", before->name,
            is_replaced ? "loses" : "may lose", e->detail, e->id);
        warned = true;
    }
    if (warned) {
        command_say(command,
                    "to keep a database: the restore creates a volume with its files; mount "
                    "that (--volume NAME:/data, or `volumes` in a Compose file), and have "
                    "the app open the database there. Other files outside a volume, such as "
                    "uploads, are not kept");
    }
}
