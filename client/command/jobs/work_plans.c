#include "client/command/jobs/work_plans.h"

#include <string.h>

#include "fly/v1/work.rpc.h"

enum { PLANS_MAX = 1000, CALL_MS = 3000 };

static bool ask(struct command *command, const struct rpc_method *method,
                const Fly__V1__WorkRequest *q, struct rpc_reply *reply)
{
    return session_call(&command->session, method, &q->base, CALL_MS, reply, NULL) == FLY_OK;
}

static bool stays(const Fly__V1__WorkJob *plan, const json_t *kept)
{
    const char *id = json_string_value(json_object_get(kept, plan->plan));
    uint64_t ids[2] = {0, 0};

    return id != NULL && vmid_parse(id, &ids[0]) && vmid_parse(plan->id, &ids[1]) &&
           vmid_tag(ids[0]) == vmid_tag(ids[1]);
}

bool work_plans_end(struct command *command, const char *queue, const char *name,
                    const json_t *kept)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct rpc_reply listed = {0};

    q.kind = FLY__V1__WORK_KIND__WORK_KIND_LIST;
    q.state = FLY__V1__WORK_STATE__WORK_STATE_PLANNED;
    q.limit = PLANS_MAX;
    const Fly__V1__WorkReply *all = ask(command, &rpc_work_read, &q, &listed)
                                        ? (const Fly__V1__WorkReply *)listed.message
                                        : NULL;
    bool whole = all != NULL && all->n_unreachable == 0;
    for (size_t i = 0; all != NULL && i < all->n_jobs; i++) {
        const Fly__V1__WorkJob *plan = all->jobs[i];
        struct rpc_reply reply = {0};
        if (strcmp(plan->queue, queue) == 0 && (name == NULL || strcmp(plan->plan, name) == 0) &&
            !stays(plan, kept)) {
            q.kind = FLY__V1__WORK_KIND__WORK_KIND_CANCEL;
            q.id = plan->id;
            whole = ask(command, &rpc_work_change, &q, &reply) && whole;
        }
        rpc_reply_fini(&reply);
    }
    rpc_reply_fini(&listed);
    return whole;
}
