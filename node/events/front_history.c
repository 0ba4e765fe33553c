/*
 * front_history - Edge.History: what happened, the newest first, from the rings of this edge, and
 * before that from the files of each slice's own node.
 *
 * A page looks at a bounded number of events, so that no filter holds up the loop: it may hold
 * fewer than were asked for, or none, and still have a next one.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/events/core/history.h"
#include "node/events/feature_state.h"
#include "node/events/front_watch_parts.h"
#include "node/server/forward.h"
#include "node/slice/history/history_files.h"
#include "node/slice/history/history_store.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/vmid.h"

enum { HISTORY_MAX = 500, HISTORY_DEFAULT = 100, HISTORY_LOOKS_MAX = 4096, FILES_MS = 3000 };

struct wanted {
    uint64_t vm; /* 0: all */
    struct watch_filter filter;
};

/* False: refused here. */
static bool read_request(struct front *f, struct rpc_call *call, struct wanted *out,
                         struct cursors *before)
{
    const Fly__V1__HistoryRequest *q = (const Fly__V1__HistoryRequest *)rpc_call_request(call);
    const struct catalog_region *region = NULL;

    *out = (struct wanted){.vm = 0};
    if (q->vm[0] != '\0' && !vmid_parse(q->vm, &out->vm)) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "'%.64s' is not a full VM id", q->vm);
        return false;
    }
    if (q->before[0] != '\0' && !cursors_parse(q->before, before)) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_CURSOR_INVALID, false,
                     NULL, "invalid page cursor '%.64s'", q->before);
        return false;
    }
    if (q->region[0] != '\0' && (region = front_region(f, call, q->region)) == NULL) {
        return false;
    }
    (void)fly_copy_string(out->filter.region, sizeof out->filter.region,
                          region != NULL ? region->code : "");
    return watch_types(call, q->types, q->n_types, &out->filter.types);
}

/* A page that waits for what nodes have in their files. */
struct page {
    struct front *front;
    uint64_t ticket;
    struct wanted wanted;
    struct fanout fan;
    uint32_t count;
    struct part {
        uint32_t tag;
        uint64_t incarnation;
        uint64_t first;
        bool asked; /* the edge's ring does not go back so far */
        bool silent;
        struct retain ring; /* of what came; its memory is owned */
    } parts[STREAMS_MAX];
};

/* --- the answer --- */

static bool add_slices(const struct page *p, struct history *h, struct slice_texts *silent)
{
    bool fits = true;

    history_begin(h);
    silent->count = 0;
    for (const struct part *part = p->parts; part < p->parts + p->count && fits; part++) {
        const struct stream *st = streams_find(p->front->config.streams, part->tag);
        const struct retain *ring = part->asked ? &part->ring : &st->retain;
        if (part->silent) {
            slice_format(part->tag, silent->texts[silent->count]);
            silent->pointers[silent->count] = silent->texts[silent->count];
            silent->count++;
        } else if (ring->count > 0 && st->incarnation == part->incarnation) {
            fits = history_add(h, part->tag, part->incarnation, ring, part->first, !st->retired);
        }
    }
    return fits;
}

static void answer(const struct page *p, struct rpc_call *call)
{
    const Fly__V1__HistoryRequest *q = (const Fly__V1__HistoryRequest *)rpc_call_request(call);
    uint32_t limit = q->limit == 0            ? HISTORY_DEFAULT
                     : q->limit < HISTORY_MAX ? q->limit
                                              : HISTORY_MAX;
    struct history *h = malloc(sizeof *h);
    struct event_message_pb *events = calloc(limit, sizeof *events);
    Fly__V1__Event **pointers = calloc(limit, sizeof(void *));
    struct slice_texts silent;
    struct cursors place;
    struct event event;

    FLY_CHECK(h != NULL && events != NULL && pointers != NULL);
    if (!add_slices(p, h, &silent) || h->count > CURSORS_MAX) {
        front_refuse(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED, false, NULL,
                     "%s", CURSORS_TOO_MANY);
    } else {
        Fly__V1__HistoryReply reply = FLY__V1__HISTORY_REPLY__INIT;
        char next[CURSORS_TEXT_SIZE];
        for (uint32_t looks = 0;
             looks < HISTORY_LOOKS_MAX && reply.n_events < limit && history_next(h, &event);
             looks++) {
            if ((p->wanted.vm == 0 || event.vm == p->wanted.vm) &&
                watch_wanted(&p->wanted.filter, &event)) {
                event_message_fill(&events[reply.n_events], &event);
                pointers[reply.n_events] = &events[reply.n_events].pb;
                reply.n_events++;
            }
        }
        history_place(h, &place);
        (void)cursors_format(&place, next);
        reply.events = pointers;
        reply.next = next;
        reply.unreachable = silent.pointers;
        reply.n_unreachable = silent.count;
        rpc_call_reply(call, &reply.base);
    }
    free(pointers);
    free(events);
    free(h);
}

static void on_all_replies(struct fanout *fan)
{
    struct page *p = FLY_CONTAINER(fan, struct page, fan);
    struct rpc_call *call = front_slot_give(&p->front->served, p->ticket);
    if (call != NULL) {
        answer(p, call);
    }
    for (uint32_t i = 0; i < p->count; i++) {
        free(p->parts[i].ring.entries);
    }
    free(p);
}

/* --- from files --- */

static void read_blocks(struct part *part, struct fly_bytes blocks)
{
    void *memory = malloc(retain_size(HISTORY_LOOKS_MAX, HISTORY_PIECE_BYTES));

    FLY_CHECK(memory != NULL);
    retain_init(&part->ring, memory, HISTORY_LOOKS_MAX, HISTORY_PIECE_BYTES);
    history_blocks_read(blocks, part->tag, part->incarnation, part->first, &part->ring);
}

static void on_blocks(void *user, uint64_t at, struct fly_bytes blocks)
{
    struct page *p = user;

    read_blocks(&p->parts[at], blocks);
    fanout_release(&p->fan);
}

static void on_reply(struct fanout *fan, uint64_t at, const struct rpc_reply *reply)
{
    struct page *p = FLY_CONTAINER(fan, struct page, fan);
    const Fly__V1__PastReply *told = (const Fly__V1__PastReply *)reply->message;

    if (reply->status == FLY_OK) {
        read_blocks(&p->parts[at], (struct fly_bytes){told->blocks.data, told->blocks.len});
    } else {
        p->parts[at].silent = true;
    }
}

/* False: no answer will come. */
static bool ask(struct page *p, uint32_t at)
{
    struct front *f = p->front;
    const struct part *part = &p->parts[at];
    const struct gossip_member *node = directory_host(f->config.directory, part->tag);
    Fly__V1__PastRequest q = FLY__V1__PAST_REQUEST__INIT;

    if (part->tag == f->config.tag && events_state(f)->history != NULL) {
        const bool reading = history_store_read(events_state(f)->history, part->incarnation,
                                                part->first, on_blocks, p, at);
        if (reading) {
            fanout_hold(&p->fan);
        }
        return reading;
    }
    q.incarnation = part->incarnation;
    q.upto = part->first;
    const struct remote_call remote = {
        .to = node, .method = &rpc_slice_past, .request = &q.base, .timeout_ms = FILES_MS};
    return fanout_send(&p->fan, &remote, at);
}

static void front_history(struct front *f, const struct front_request *in)
{
    const Fly__V1__HistoryRequest *q = in->message;
    struct cursors place = {.count = 0};
    struct wanted wanted;

    if (!read_request(f, in->call, &wanted, &place)) {
        return;
    }
    const uint64_t ticket = front_slot_take(&f->served, in->call);
    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
        return;
    }
    struct page *p = malloc(sizeof *p);
    FLY_CHECK(p != NULL);
    *p = (struct page){.front = f,
                       .ticket = ticket,
                       .wanted = wanted,
                       .fan = fanout_begin(f, on_reply, on_all_replies)};
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        const uint64_t first = history_first(st->tag, st->incarnation, st->retain.last,
                                             q->before[0] != '\0' ? &place : NULL);
        if (st->forgotten || first == 0 || (wanted.vm != 0 && vmid_tag(wanted.vm) != st->tag)) {
            continue;
        }
        struct part *part = &p->parts[p->count++];
        *part = (struct part){.tag = st->tag, .incarnation = st->incarnation, .first = first};
        /* The files of a retired slice have gone with its node. */
        part->asked = first < retain_first(&st->retain) && !st->retired;
        part->silent = part->asked && !ask(p, p->count - 1);
    }
    fanout_release(&p->fan);
}

/* --- for another node --- */

static void on_read(void *user, uint64_t ticket, struct fly_bytes blocks)
{
    struct rpc_call *call = front_slot_give(&((struct front *)user)->served, ticket);
    Fly__V1__PastReply reply = FLY__V1__PAST_REPLY__INIT;

    reply.blocks = (ProtobufCBinaryData){blocks.size, (uint8_t *)(uintptr_t)blocks.data};
    if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
}

static void front_slice_past(struct front *f, const struct front_request *in)
{
    const Fly__V1__PastRequest *q = in->message;
    const uint64_t ticket = front_slot_take(&f->served, in->call);

    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
    } else if (events_state(f)->history == NULL) {
        on_read(f, ticket, (struct fly_bytes){.size = 0});
    } else if (!history_store_read(events_state(f)->history, q->incarnation, q->upto, on_read, f,
                                   ticket)) {
        front_refuse_overloaded(front_slot_give(&f->served, ticket), "history readers");
    }
}

const struct front_method history_methods[] = {
    {&rpc_edge_history, .scope = TOKEN_SCOPE_WATCH, .route = ROUTE_EDGE, .handle = front_history},
    {&rpc_slice_past, .roles = NODE_ROLE_EDGE, .handle = front_slice_past},
    {.method = NULL},
};
