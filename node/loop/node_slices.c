/* node_slices - Admin.Slices: the slices as this node sees them. */
#include <stdlib.h>

#include "fly/v1/admin.pb-c.h"
#include "node/admin/row_status.h"
#include "node/cluster/peers/answer.h"
#include "node/ledger/ledger_sync.h"
#include "node/ledger/retired.h"
#include "node/loop/node_parts.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "node/slice/publish.h"
#include "proto/base/check.h"

#define RETIRED_REASON "retired: its peer was removed, and its machines move as they empty"

struct slice_message {
    Fly__V1__SliceInfo pb;
    char slice[SLICE_TEXT_SIZE];
    char node[FLY_NAME_SIZE];
};

/* How the slice stands as seen from here, in a word, and why. */
static void judge(struct node *n, const struct stream *st, const struct gossip_member *owner,
                  int64_t now_ms, Fly__V1__SliceInfo *pb)
{
    pb->state = (char *)"serving";
    if (st->forgotten) {
        pb->state = (char *)"forgotten";
        pb->reason = (char *)"declared lost";
    } else if (st->local && standing_state(&n->standing) == STANDING_QUARANTINED) {
        pb->state = (char *)"quarantined";
        pb->reason = (char *)standing_text(&n->standing);
    } else if (st->local) {
        pb->state = atomic_load(&n->serving) ? pb->state : (char *)"starting";
        pb->reason = pb->retired ? (char *)RETIRED_REASON : pb->reason;
    } else if (owner == NULL || owner->state == GOSSIP_DEAD || owner->state == GOSSIP_LEFT) {
        pb->state = (char *)"unreachable";
        pb->reason = owner == NULL                 ? (char *)"no known leader"
                     : owner->state == GOSSIP_LEFT ? (char *)"the owner has left"
                                                   : (char *)"the owner is dead";
    } else if (!owner->meta.serving) {
        bool told = owner->meta.note[0] != '\0';
        pb->state = told ? (char *)"quarantined" : (char *)"starting";
        pb->reason = told ? (char *)owner->meta.note : (char *)"the owner is not serving";
    } else if (owner->state == GOSSIP_SUSPECT) {
        pb->state = (char *)"unreachable";
        pb->reason = (char *)"the owner is not responding";
    } else if (!stream_live(st, now_ms)) {
        pb->state = (char *)"stale";
        pb->reason = (char *)"this node is behind on the slice's events";
    } else if (pb->retired) {
        pb->reason = (char *)RETIRED_REASON;
    } else if (front_ledger_stands_in(n->front, st->tag)) {
        pb->reason =
            (char *)"not led by its home node: new VMs only on machines of the cluster's file";
    } else if (owner->credential.slice_tag != st->tag) {
        pb->reason = (char *)"not led by its home node: no new VMs on its machines";
    }
}

static void fill_node(struct node *n, struct slice_message *m, uint32_t tag)
{
    const struct gossip_member *host = directory_host(&n->directory, tag);
    const bool may_be_missing =
        n->gossip != NULL && n->front->config.misses_members(n->front->config.agent_user);

    (void)fly_copy_string(m->node, sizeof m->node,
                          host != NULL ? host->credential.name : absence_of(n->front, tag).node);
    m->pb.node = m->node;
    m->pb.retired = front_ledger_is_retired(n->front, tag);
    m->pb.left_behind = front_ledger_is_left_behind(n->front, tag, may_be_missing);
}

static void fill_slice(struct node *n, struct slice_message *m, const struct stream *st,
                       int64_t now_ms)
{
    const struct gossip_member *owner = directory_owner(&n->directory, st->tag);
    struct catalog_slice_sums sums = {0};
    uint64_t first = 0;
    uint64_t last = 0;

    m->pb = (Fly__V1__SliceInfo)FLY__V1__SLICE_INFO__INIT;
    slice_format(st->tag, m->slice);
    stream_range(st, &first, &last);
    (void)catalog_slice_sums(n->catalog, st->tag, &sums);
    m->pb.slice = m->slice;
    m->pb.owner = st->local       ? n->name
                  : owner != NULL ? (char *)owner->credential.name
                                  : m->pb.owner;
    m->pb.first = st->tag == n->identity.record.root_tag;
    m->pb.records_keys = st->tag == router_key_home(n->router);
    m->pb.never_hosted = publish_never_hosted(front_ledger(n->front), st->tag);
    m->pb.incarnation = st->incarnation;
    m->pb.seq = last;
    int64_t stale_ms = st->local ? 0 : follow_stale_ms(&st->follow, now_ms);
    m->pb.stale_ms = stale_ms == INT64_MAX ? UINT64_MAX : (uint64_t)stale_ms;
    m->pb.machines = sums.machines;
    m->pb.cores_total = sums.cores_total;
    m->pb.cores_free = sums.cores_free;
    m->pb.extra_millicores_free = sums.extra_millicores_free;
    m->pb.memory_total_bytes = sums.memory_total_bytes;
    m->pb.memory_free_bytes = sums.memory_free_bytes;
    m->pb.cordoned = sums.cordoned;
    fill_node(n, m, st->tag);
    judge(n, st, owner, now_ms, &m->pb);
}

/* A node that has restarted keeps no stream for such a slice. */
static void fill_forgotten_slice(struct slice_message *m, uint32_t tag)
{
    m->pb = (Fly__V1__SliceInfo)FLY__V1__SLICE_INFO__INIT;
    slice_format(tag, m->slice);
    m->pb.slice = m->slice;
    m->pb.state = (char *)"forgotten";
    m->pb.reason = (char *)"declared lost";
}

void node_list_slices(struct node *n, struct rpc_call *call, struct owner_now now)
{
    uint32_t count = streams_count(n->streams);
    Fly__V1__SlicesReply reply = FLY__V1__SLICES_REPLY__INIT;
    const uint32_t seen = n->seen != NULL ? seen_count(n->seen) : 0;
    struct slice_message *messages = calloc(count + seen + 1, sizeof *messages);
    Fly__V1__SliceInfo **pointers = calloc(count + seen + 1, sizeof(void *));

    FLY_CHECK(messages != NULL && pointers != NULL);
    for (uint32_t i = 0; i < count; i++) {
        fill_slice(n, &messages[i], streams_at(n->streams, i), now.boot_ms);
        pointers[i] = &messages[i].pb;
    }
    for (uint32_t i = 0; i < seen; i++) {
        const struct seen_slice *s = seen_at(n->seen, i);
        if (s->forgotten && streams_find(n->streams, s->tag) == NULL) {
            fill_forgotten_slice(&messages[count], s->tag);
            pointers[count] = &messages[count].pb;
            count++;
        }
    }
    reply.n_slices = count;
    reply.slices = pointers;
    struct row_problems problems;
    row_status_list_problems(n->front, &problems, &reply);
    rpc_call_reply(call, &reply.base);
    free(pointers);
    free(messages);
}
