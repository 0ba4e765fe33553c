/* port_files - stores the files that tell keepers who may use their host ports. */
#include <stdlib.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/keeper/net/lan_clients.h"
#include "node/platform/runtime/keeper/net/port_guard.h"
#include "proto/base/check.h"

static bool has_old_keeper(const struct local *l, enum agent_question question)
{
    return l->found.held && l->file.host_port != 0 &&
           (question == AGENT_LAN_LIMIT ? !l->file.obeys_lan_limit
                                        : l->found.state != 0 && l->found.keeper_release == 0);
}

void port_files_answer(struct agent *a, enum agent_question question, struct fly_bytes text,
                       uint64_t ticket)
{
    const char *name = question == AGENT_LAN_LIMIT ? LAN_LIMIT_FILE : PORT_GUARD_FILE;
    const size_t size = AGENT_VMS_MAX * sizeof(uint64_t);
    struct fly_writer ids = fly_writer_over(malloc(size), size);
    struct agent_told told = {.error.status = FLY_OK};

    FLY_CHECK(ids.data != NULL);
    if (text.size > 0) {
        (void)folder_write(&a->vms, name, (const char *)text.data, text.size, &told.error);
    } else {
        (void)folder_remove(&a->vms, name, &told.error);
    }
    for (struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        const struct local *l = FLY_CONTAINER(at, struct local, link);
        if (has_old_keeper(l, question)) {
            fly_put_u64(&ids, l->id);
        }
    }
    told.bytes = (struct fly_bytes){ids.data, ids.size};
    a->hooks.told(a->hooks.user, ticket, &told);
    free(ids.data);
}
