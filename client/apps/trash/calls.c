#include "client/apps/trash/calls.h"

#include <string.h>

#include "client/cli/absent_peer.h"
#include "fly/v1/trash.rpc.h"

enum { CALL_MS = 30000 }; /* a restore asks the hosts twice */

const Fly__V1__TrashReply *trash_call(struct command *command, const struct rpc_method *method,
                                      const ProtobufCMessage *request, struct rpc_reply *reply,
                                      int *code)
{
    const bool changes = method == &rpc_trash_restore || method == &rpc_trash_empty;
    const int64_t timeout_ms =
        changes && command->timeout_given_ms == 0 ? CALL_MS : command->timeout_ms;
    struct rpc_reply fresh = {0}; /* the request may borrow from `reply` */
    struct failure failure = {0};
    const enum fly_status status = (changes ? session_call : session_call_again)(
        &command->session, method, request, timeout_ms, &fresh, &failure);

    if (status != FLY_OK) {
        command_explain_old(command, &failure);
        *code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    rpc_reply_fini(reply);
    rpc_reply_move(reply, &fresh);
    return status == FLY_OK ? (const Fly__V1__TrashReply *)reply->message : NULL;
}

const Fly__V1__TrashReply *trash_look(struct command *command, const char *subject,
                                      struct rpc_reply *reply, enum fly_status *status)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;

    request.subject = (char *)(uintptr_t)subject;
    rpc_reply_fini(reply);
    *reply = (struct rpc_reply){0};
    const enum fly_status result = session_call_again(&command->session, &rpc_trash_list,
                                                      &request.base, TRASH_LOOK_MS, reply, NULL);
    if (status != NULL) {
        *status = result;
    }
    return result == FLY_OK ? (const Fly__V1__TrashReply *)reply->message : NULL;
}

int trash_say_hosts(const struct command *command, const Fly__V1__TrashReply *told)
{
    for (size_t i = 0; i < told->n_unreachable; i++) {
        command_say(command, "host %.63s does not answer, so its trash is not included",
                    told->unreachable[i]);
    }
    command_say_absent(command, told->absent, told->n_absent, "trash is");
    return told->n_unreachable > 0 ? EXIT_TRY_AGAIN : EXIT_DONE;
}

const Fly__V1__TrashEntry *trash_newest(const Fly__V1__TrashReply *told, Fly__V1__TrashKind kind,
                                        const char *name)
{
    const Fly__V1__TrashEntry *newest = NULL;

    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        if (e->kind == kind && strcmp(e->name, name) == 0 &&
            (newest == NULL || e->deleted_ms > newest->deleted_ms ||
             (e->deleted_ms == newest->deleted_ms && e->evicted_ms == 0))) {
            newest = e;
        }
    }
    return newest;
}
