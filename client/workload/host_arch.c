#include "client/workload/host_arch.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/advice.h"
#include "client/source/image/image.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/bytes.h"
#include "proto/model/placement.h"

enum { PAGE_MACHINES = 4000 };

static void count_hosts(const Fly__V1__ListMachinesReply *page, json_t *counts)
{
    for (size_t i = 0; i < page->n_machines; i++) {
        const Fly__V1__Machine *m = page->machines[i];
        if (m->programs && !m->cordoned && m->host != NULL && m->host->arch[0] != '\0') {
            const json_int_t count = json_integer_value(json_object_get(counts, m->host->arch));
            (void)json_object_set_new(counts, m->host->arch, json_integer(count + 1));
        }
    }
}

/* Hosts by architecture. Stops early at a host with this machine's. The caller frees the result. */
static json_t *ask_cluster(struct command *command)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    json_t *counts = json_object();
    char after[256] = "";

    request.limit = PAGE_MACHINES;
    request.after = after;
    for (bool more = true; more && json_object_get(counts, image_own_arch()) == NULL;) {
        struct rpc_reply reply = {0};
        more = command_try(command, &rpc_edge_machines, &request.base, &reply, NULL) == FLY_OK;
        if (more) {
            const Fly__V1__ListMachinesReply *page =
                (const Fly__V1__ListMachinesReply *)reply.message;
            count_hosts(page, counts);
            more = page->next[0] != '\0' && fly_copy_string(after, sizeof after, page->next);
        } else {
            command_say(command,
                        "cannot list the hosts, so the image is for %s: use %s to choose another "
                        "architecture",
                        image_own_arch(), ADVISE_SETTING("arch", NULL));
            json_object_clear(counts);
        }
        rpc_reply_fini(&reply);
    }
    return counts;
}

const char *host_arch_find(struct command *command)
{
    static char arch[FLY_ARCH_SIZE];
    static bool asked;

    if (!asked) {
        json_t *counts = ask_cluster(command);
        json_int_t most = 0;
        const char *name = NULL;
        json_t *count = NULL;
        json_object_foreach(counts, name, count)
        {
            if (json_integer_value(count) > most &&
                json_object_get(counts, image_own_arch()) == NULL) {
                most = json_integer_value(count);
                (void)fly_copy_string(arch, sizeof arch, name);
            }
        }
        json_decref(counts);
        asked = true;
    }
    return arch[0] != '\0' ? arch : NULL;
}
