/* front_cordon - finds the machines that a cordon names, and the node that can change them. */
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/admin/cordon_change.h"
#include "node/admin/row_status.h"
#include "node/ledger/ledger_sync.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "node/server/node_name.h"
#include "proto/base/id.h"

enum { AWAY_MS = 8000 };

/* False: refused here. */
static bool check_reason(struct rpc_call *call, bool cordon, const char *reason)
{
    if (reason[0] == '\0') {
        return true;
    }
    if (!cordon || !cordon_reason_ok(reason)) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "%s", cordon ? CORDON_REASON_RULE : "only a cordon has a reason");
        return false;
    }
    return true;
}

/* The name may be that of a peer which leads no slice now, or of a machine that only an absent peer
 * knows. True: refused here. */
static bool refuse_if_absent(const struct front *f, struct rpc_call *call, const char *name)
{
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);
    uint32_t absent = absence_unheard(f);
    struct refusal r;

    for (uint32_t i = 0; i < count && name[0] != '\0'; i++) {
        if (!catalog_slice_reachable(f->config.catalog, slices[i]) &&
            strcmp(absence_of(f, slices[i]).node, name) == 0) {
            absent = slices[i];
        }
    }
    if (absent != 0) {
        absence_refusal(f, absent, &r, "cannot look up '%.63s'", name);
        refusal_turn_away(call, &r);
    }
    return absent != 0;
}

static bool take_slice(const struct front *f, struct rpc_call *call,
                       const Fly__V1__CordonRequest *q, uint32_t *slice, const char **machine)
{
    const struct stream *st = streams_find(f->config.streams, q->slice);

    if (q->name[0] != '\0') {
        front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "give either a name or a slice");
        return false;
    }
    if (st == NULL || st->forgotten) {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "list slices with `flyrpc cluster slice list`", "there is no slice %06x",
                        q->slice);
        return false;
    }
    *slice = q->slice;
    *machine = "";
    return true;
}

/* Whose machines, and which; false: refused here. */
static bool look_up(const struct front *f, struct rpc_call *call, const Fly__V1__CordonRequest *q,
                    uint32_t *slice, const char **machine)
{
    const struct directory *d = f->config.directory;
    const char *name = q->name;

    if (q->slice != 0) {
        return take_slice(f, call, q, slice, machine);
    }
    if (!node_name_check(f, call, name, NODE_NAME_HINT_ID)) {
        return false;
    }
    *machine = "";
    *slice = strcmp(name, f->config.node_name) == 0 ? f->config.tag : 0;
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (node_name_matches(m, name) &&
            (m->meta.slice_count > 0 ||
             (q->finds_absent_peer && front_ledger_stands_in(f, m->credential.slice_tag))) &&
            (*slice == 0 || m->state != GOSSIP_LEFT)) {
            *slice = m->credential.slice_tag;
        }
    }
    if (*slice != 0) {
        return true;
    }
    *machine = row_status_machine_name(f, name);
    struct catalog_machine copy; /* the open one, if two slices have bid for the machine */
    *slice = fly_name_ok(name) ? catalog_machine_lookup(f->config.catalog, *machine, &copy) : 0;
    if (*slice != 0) {
        return true;
    }
    struct refusal waits;
    if (row_status_explain_waiting(f, (struct row_query){.machine = name}, &waits)) {
        refusal_turn_away(call, &waits);
        return false;
    }
    if (refuse_if_absent(f, call, name)) {
        return false;
    }
    front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                    "list nodes with 'flyrpc members' and machines with 'flyrpc machines'",
                    "no machine, or node that owns machines, has that name");
    return false;
}

static void ask_away(struct front *f, struct rpc_call *call, struct cordon_order order)
{
    const uint32_t slice = order.slice;
    Fly__V1__SliceCordonRequest q = FLY__V1__SLICE_CORDON_REQUEST__INIT;
    const struct remote_call remote = {.to = front_ledger_stands_in(f, slice)
                                                 ? directory_leader(f->config.directory, slice)
                                                 : directory_host(f->config.directory, slice),
                                       .method = &rpc_slice_cordon,
                                       .request = &q.base,
                                       .timeout_ms = AWAY_MS};

    q.slice = slice;
    q.machine = (char *)(uintptr_t)order.machine;
    q.cordon = order.cordon;
    q.spares_cluster_file = order.spares_cluster_file;
    q.reason = (char *)(uintptr_t)order.note.reason;
    front_forward_to_slice(f, call, slice, remote);
}

static void cordon_here(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceCordonRequest *q = in->message;
    const struct gate_peer *admin =
        front_leader(f, in->call, q->slice) != NULL
            ? front_presented(f, in->call, TOKEN_SCOPE_ADMIN, q->token_hash, in->now)
            : NULL;

    if (admin != NULL && check_reason(in->call, q->cordon, q->reason)) {
        front_cordons_begin(f, in,
                            (struct cordon_order){q->slice,
                                                  q->machine,
                                                  q->cordon,
                                                  {admin->subject, q->reason},
                                                  q->spares_cluster_file});
    }
}

static void cordon_anywhere(struct front *f, const struct front_request *in)
{
    const Fly__V1__CordonRequest *q = in->message;
    struct cordon_order order = {.cordon = q->cordon,
                                 .note = {front_user(in->call)->subject, q->reason},
                                 .spares_cluster_file = q->spares_cluster_file};

    if (!check_reason(in->call, q->cordon, q->reason) ||
        !look_up(f, in->call, q, &order.slice, &order.machine)) {
        return;
    }
    if (front_ledger_stands_in(f, order.slice) ? router_owner(f->config.router, order.slice) != NULL
                                               : order.slice == f->config.tag) {
        front_cordons_begin(f, in, order);
    } else {
        ask_away(f, in->call, order);
    }
}

const struct front_method cordon_methods[] = {
    {&rpc_edge_cordon, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .answer = front_cordons_answer, .handle = cordon_anywhere},
    {&rpc_slice_cordon, .roles = NODE_ROLE_EDGE, .answer = front_cordons_answer,
     .handle = cordon_here},
    {.method = NULL},
};
