/* export - answers with a page of the stored rows. The first page waits for a confirmation. */
#include <stdlib.h>

#include "node/cluster_file/calls.h"
#include "node/cluster_file/row.h"
#include "node/server/front_timers.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { PAGE_ROWS = 1500 }; /* the longest rows still fit into one message */

struct exporting {
    struct front_timer timer;
    struct file_replica *replica;
    struct rpc_call *call;
    const Fly__V1__ExportMachinesRequest *request;
    uint64_t confirmation;
    int64_t until_ms;
};

static void send_page(const struct cluster_file *file, struct rpc_call *call,
                      const Fly__V1__ExportMachinesRequest *q, enum file_standing standing)
{
    Fly__V1__ExportMachinesReply reply = FLY__V1__EXPORT_MACHINES_REPLY__INIT;
    const size_t limit = q->limit != 0 && q->limit < PAGE_ROWS ? q->limit : PAGE_ROWS;
    struct pool pool = {0};

    reply.version = file->version;
    reply.machines = (uint32_t)file->count;
    reply.current = standing == FILE_CURRENT;
    reply.damaged = standing == FILE_DAMAGED;
    reply.rows = (Fly__V1__MachineRow **)pool_take(&pool, limit, sizeof(void *));
    for (size_t i = q->offset; i < file->count && reply.n_rows < limit; i++) {
        reply.rows[reply.n_rows++] = file_row_message(&file->rows[i], &pool);
    }
    rpc_call_reply(call, &reply.base);
    pool_free(&pool);
}

static bool has_sign_of_file(const struct agreement *a)
{
    for (uint32_t i = 0; i < a->peer_count; i++) {
        uint64_t serial = 0;
        uint64_t version = 0;
        file_votes_latest(&a->peers[i]->votes, &serial, &version);
        if (version != 0) {
            return true;
        }
    }
    return false;
}

static bool awaits_answer(const struct exporting *x)
{
    for (uint32_t i = 1; i < x->replica->agreement.peer_count; i++) {
        const struct file_contact *c = file_contact_at(x->replica, i);
        if (c->alive && c->answered <= x->confirmation) {
            return true;
        }
    }
    return false;
}

static void await_confirmation(struct front *f, struct front_timer *timer)
{
    struct exporting *x = FLY_CONTAINER(timer, struct exporting, timer);
    struct file_replica *r = x->replica;
    const enum file_standing standing = file_replica_standing(r, x->confirmation);
    const bool may_exist = has_sign_of_file(&r->agreement);

    if (standing == FILE_UNCONFIRMED && !f->stopping && fly_clock_boot_ms() < x->until_ms &&
        (may_exist || awaits_answer(x))) {
        front_timer_set(f, timer, FILE_CALL_LOOK_MS, await_confirmation);
        return;
    }
    if (standing == FILE_UNCONFIRMED && r->shown.version == 0 && may_exist) {
        front_turn_away(x->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "`flyrpc members` shows which peers are down",
                        "peer %s is still waiting for a copy of the machines file",
                        f->config.node_name);
    } else {
        send_page(&r->shown, x->call, x->request, standing);
    }
    free(x);
}

void file_serve_export(struct file_replica *r, const struct front_request *in)
{
    const Fly__V1__ExportMachinesRequest *q = in->message;

    if (q->offset != 0) {
        send_page(&r->shown, in->call, q, FILE_UNCONFIRMED);
        return;
    }
    struct exporting *x = malloc(sizeof *x);
    FLY_CHECK(x != NULL);
    *x = (struct exporting){
        .replica = r,
        .call = in->call,
        .request = q,
        .confirmation = file_replica_confirm(r),
        .until_ms =
            file_call_limit(in->call, in->now.boot_ms,
                            FILE_CONFIRM_MS + directory_peer_allowance_ms(r->f->config.directory))};
    front_timer_set(r->f, &x->timer, 0, await_confirmation);
}
