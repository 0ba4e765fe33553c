#include "client/command/doctor/doctor_trash.h"

#include <string.h>

#include "client/lib/app_output/shape_trash.h"
#include "fly/v1/trash.rpc.h"

enum { RECENT_MS = 3600000, LOOK_MS = 2000 };

/* How many of the first `count` entries this machine has evicted since then. */
static size_t count_evicted(const Fly__V1__TrashReply *told, size_t count, const char *machine,
                            int64_t since_ms)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++) {
        found += told->entries[i]->evicted_ms > since_ms &&
                 strcmp(told->entries[i]->machine, machine) == 0;
    }
    return found;
}

static void put_machine(struct doctor *d, const Fly__V1__TrashEntry *example, size_t count)
{
    doctor_put(d, FINDING_TRASH_EVICTED, example->machine,
               doctor_text(d,
                           "%.63s needed disk space, and has deleted %zu entr%s of its trash early "
                           "in the last hour, such as %s %.63s of %.63s",
                           example->machine, count, count == 1 ? "y" : "ies",
                           shape_trash_kind(example->kind), example->name, example->subject),
               "free disk space on the host; flyrpc trash list names what is gone");
    doctor_alert(d, "disk:trash/%s", example->machine);
}

void doctor_check_trash(struct doctor *d, int64_t now_ms)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;
    const int64_t since_ms = now_ms - RECENT_MS;
    struct rpc_reply reply = {0};

    request.only_evicted = true;
    const Fly__V1__TrashReply *told = session_call(&d->command->session, &rpc_trash_list,
                                                   &request.base, LOOK_MS, &reply, NULL) == FLY_OK
                                          ? (const Fly__V1__TrashReply *)reply.message
                                          : NULL;
    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        if (e->evicted_ms > since_ms && count_evicted(told, i, e->machine, since_ms) == 0) {
            put_machine(d, e, count_evicted(told, told->n_entries, e->machine, since_ms));
        }
    }
    if (told == NULL || told->n_unreachable > 0) {
        doctor_unknown(d, "disk:trash/");
    }
    rpc_reply_fini(&reply);
}
