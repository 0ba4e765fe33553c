/* export - answers with a page of the stored rows. The first page waits for a confirmation. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape_machines_file.h"
#include "node/cluster_file/calls.h"
#include "node/cluster_file/row.h"
#include "node/server/front_timers.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    PAGE_ROWS = 1500,
    CSV_PAGE_ROWS = 5000,
    PAGE_BYTES = 900 << 10,
    ROW_BYTES = 200, /* of a name, a region, the numbers and their frames */
};

struct exporting {
    struct front_timer timer;
    struct file_replica *replica;
    struct rpc_call *call;
    const Fly__V1__ExportMachinesRequest *request;
    uint64_t confirmation;
    int64_t until_ms;
};

/* At most, in either form. CSV doubles the quotes in an address. */
static size_t row_bytes(const struct inventory_machine *row)
{
    return ROW_BYTES + 2 * strlen(row->address) + strlen(row->labels) + strlen(row->devices) +
           strlen(row->teams);
}

/* Returns the text, which the reply borrows. Rows that the dashboard had to unpack and write itself
 * would cost it twice as much. */
static char *turn_into_csv(struct file_replica *r, bool is_first,
                           Fly__V1__ExportMachinesReply *reply)
{
    const struct cluster_file *file = &r->shown;

    if (is_first || r->csv.version != file->version) {
        memset(&r->csv, 0, sizeof r->csv);
        r->csv.version = file->version;
        for (size_t i = 0; i < file->count; i++) {
            r->csv.devices |= file->rows[i].devices[0] != '\0';
            r->csv.clean |= file->rows[i].clean_s != 0;
            r->csv.teams |= file->rows[i].teams[0] != '\0';
        }
    }
    const struct machines_csv_columns has = {r->csv.devices, r->csv.clean, r->csv.teams};
    char *text = shape_machines_csv_page(reply, has, is_first);
    reply->csv = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
    reply->csv_rows = (uint32_t)reply->n_rows;
    reply->n_rows = 0;
    return text;
}

static void send_page(struct file_replica *r, struct rpc_call *call,
                      const Fly__V1__ExportMachinesRequest *q, enum file_standing standing)
{
    const struct cluster_file *file = &r->shown;
    Fly__V1__ExportMachinesReply reply = FLY__V1__EXPORT_MACHINES_REPLY__INIT;
    const size_t most = q->csv ? CSV_PAGE_ROWS : PAGE_ROWS;
    const size_t limit = q->limit != 0 && q->limit < most ? q->limit : most;
    size_t bytes = 0;
    struct pool pool = {0};

    reply.version = file->version;
    reply.machines = (uint32_t)file->count;
    reply.current = standing == FILE_CURRENT;
    reply.damaged = standing == FILE_DAMAGED;
    reply.rows = (Fly__V1__MachineRow **)pool_take(&pool, limit, sizeof(void *));
    for (size_t i = q->offset; i < file->count && reply.n_rows < limit && bytes < PAGE_BYTES; i++) {
        bytes += row_bytes(&file->rows[i]);
        reply.rows[reply.n_rows++] = file_row_message(&file->rows[i], &pool);
    }
    char *text = q->csv ? turn_into_csv(r, q->offset == 0, &reply) : NULL;
    rpc_call_reply(call, &reply.base);
    free(text);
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
        send_page(r, x->call, x->request, standing);
    }
    free(x);
}

void file_serve_export(struct file_replica *r, const struct front_request *in)
{
    const Fly__V1__ExportMachinesRequest *q = in->message;

    if (q->offset != 0) {
        send_page(r, in->call, q, FILE_UNCONFIRMED);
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
