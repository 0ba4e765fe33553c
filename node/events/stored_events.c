#include "node/events/stored_events.h"

#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "node/events/feature_state.h"
#include "node/server/forward.h"
#include "node/slice/history/history_files.h"
#include "node/slice/history/history_store.h"
#include "proto/base/check.h"

enum { FILES_MS = 3000 };

static void on_blocks(void *user, uint64_t context, struct fly_bytes blocks)
{
    struct stored_events *s = user;
    void *memory = malloc(retain_size(STORED_EVENTS_MAX, HISTORY_PIECE_BYTES));

    (void)context;
    FLY_CHECK(memory != NULL);
    retain_init(&s->ring, memory, STORED_EVENTS_MAX, HISTORY_PIECE_BYTES);
    history_blocks_read(blocks, s->tag, s->incarnation, s->upto, &s->ring);
    s->done(s);
}

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct stored_events *s = user;
    const Fly__V1__PastReply *told = (const Fly__V1__PastReply *)reply->message;

    s->silent = reply->status != FLY_OK;
    if (s->silent) {
        s->done(s);
    } else {
        on_blocks(s, context, (struct fly_bytes){told->blocks.data, told->blocks.len});
    }
    rpc_reply_fini(reply);
}

bool stored_events_ask(struct front *f, struct stored_events *s)
{
    Fly__V1__PastRequest q = FLY__V1__PAST_REQUEST__INIT;
    const struct remote_call remote = {.to = directory_host(f->config.directory, s->tag),
                                       .method = &rpc_slice_past,
                                       .request = &q.base,
                                       .timeout_ms = FILES_MS};

    if (s->tag == f->config.tag && events_state(f)->history != NULL) {
        return history_store_read(events_state(f)->history, s->incarnation, s->upto, on_blocks, s,
                                  0);
    }
    q.incarnation = s->incarnation;
    q.upto = s->upto;
    return front_send(f, &remote, on_reply, s, 0);
}

void stored_events_drop(struct stored_events *s)
{
    free(s->ring.entries);
    s->ring = (struct retain){.count = 0};
}

/* --- for another node --- */

static void on_read(void *user, uint64_t cookie, struct fly_bytes blocks)
{
    struct rpc_call *call = front_slot_give(&((struct front *)user)->served, cookie);
    Fly__V1__PastReply reply = FLY__V1__PAST_REPLY__INIT;

    reply.blocks = (ProtobufCBinaryData){blocks.size, (uint8_t *)(uintptr_t)blocks.data};
    if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
}

static void front_slice_past(struct front *f, const struct front_request *in)
{
    const Fly__V1__PastRequest *q = in->message;
    const uint64_t cookie = front_slot_take(&f->served, in->call);

    if (cookie == 0) {
        front_refuse_overloaded(in->call, "calls");
    } else if (events_state(f)->history == NULL) {
        on_read(f, cookie, (struct fly_bytes){.size = 0});
    } else if (!history_store_read(events_state(f)->history, q->incarnation, q->upto, on_read, f,
                                   cookie)) {
        front_refuse_overloaded(front_slot_give(&f->served, cookie), "history readers");
    }
}

const struct front_method stored_events_methods[] = {
    {&rpc_slice_past, .roles = NODE_ROLE_EDGE, .handle = front_slice_past},
    {.method = NULL},
};
