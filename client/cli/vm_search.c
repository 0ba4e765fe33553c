#include "client/cli/vm_search.h"

#include "fly/v1/edge.rpc.h"

enum {
    PAGE_SIZE = 1000,
    PAGES_MAX = 100, /* a user with more VMs gives ids */
};

enum fly_status vm_search_run(struct command *command, struct vm_search *search,
                              Fly__V1__ListRequest filter, struct failure *failure)
{
    enum fly_status status = FLY_OK;

    filter.limit = PAGE_SIZE;
    for (uint32_t page = 0; status == FLY_OK && (page == 0 || filter.after != 0); page++) {
        struct rpc_reply reply = {0};
        if (page == PAGES_MAX) {
            search->is_partial = true;
            return FLY_OK;
        }
        status = command_try(command, &rpc_edge_list, &filter.base, &reply, failure);
        if (status == FLY_OK) {
            const Fly__V1__ListReply *list = (const Fly__V1__ListReply *)reply.message;
            for (size_t i = 0; i < list->n_vms; i++) {
                search->visit(search->user, list->vms[i]);
            }
            if (list->n_unreachable > 0) {
                search->is_partial = true;
                (void)absent_peer_text(list->unreachable[0], list->absent, list->n_absent,
                                       search->absent);
            }
            filter.after = list->next;
        }
        rpc_reply_fini(&reply);
    }
    search->is_partial = search->is_partial || status != FLY_OK;
    return status;
}
