/* lan_limit - stores the file that tells keepers who may use their host ports. */
#include <stdlib.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/keeper/net/lan_clients.h"
#include "proto/base/check.h"

static bool has_old_keeper(const struct local *l)
{
    return l->found.held && l->file.host_port != 0 && !l->file.obeys_lan_limit;
}

void lan_limit_answer(struct agent *a, struct fly_bytes text, uint64_t ticket)
{
    const size_t size = AGENT_VMS_MAX * sizeof(uint64_t);
    struct fly_writer ids = fly_writer_over(malloc(size), size);
    struct agent_told told = {.error.status = FLY_OK};

    FLY_CHECK(ids.data != NULL);
    if (text.size > 0) {
        (void)folder_write(&a->vms, LAN_LIMIT_FILE, (const char *)text.data, text.size,
                           &told.error);
    } else {
        (void)folder_remove(&a->vms, LAN_LIMIT_FILE, &told.error);
    }
    for (struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        const struct local *l = FLY_CONTAINER(at, struct local, link);
        if (has_old_keeper(l)) {
            fly_put_u64(&ids, l->id);
        }
    }
    told.bytes = (struct fly_bytes){ids.data, ids.size};
    a->hooks.told(a->hooks.user, ticket, &told);
    free(ids.data);
}
