#include "node/server/part_calls.h"

#include <stdlib.h>
#include <string.h>

#include "node/server/feature.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/rpc/widening.h"

/* The windows add up to less than this. The rest is for parts that were sent before they shrank. */
enum { SHARED_BYTES = PARTS_BYTES_MAX / 4 * 3 };

/* One transfer alone queues less than this, and TCP's slow start takes no more round trips. */
enum { QUEUE_MAX_MS = 500, SLOW_START_TRIPS = 4 };

_Static_assert((int)LINK_OUT_MAX / 2 > (int)PARTS_BYTES_MAX,
               "streams and parts together must leave room for a link's other calls");

extern const struct feature parts_feature;

struct parts {
    struct fly_list served; /* in the order of their arrival */
    size_t bytes;           /* of the parts that are ahead */
};

struct held {
    struct fly_list link;
    struct front *front;
    uint64_t cookie;
    uint64_t pipeline;
    size_t bytes;
    forward_done *done; /* of a forwarded part */
    int64_t late_ms;    /* its reply comes after this time only if the link is congested */
    part_start *start;  /* of a served part that still waits; otherwise NULL */
    char subject[FLY_SUBJECT_SIZE];
};

static struct parts *parts_of(const struct front *f)
{
    return feature_state(f, &parts_feature);
}

uint32_t parts_window(const struct front *f, uint32_t most)
{
    const size_t bytes = parts_of(f)->bytes;
    const size_t share = bytes < SHARED_BYTES ? (SHARED_BYTES - bytes) / 2 : 0;
    const size_t window = share > PARTS_LEAST_BYTES ? share : PARTS_LEAST_BYTES;

    return window < most ? (uint32_t)window : most;
}

static void turn_away(struct rpc_call *call)
{
    front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, NULL,
                    "the node cannot take this part ahead of the others: send it alone");
}

/* NULL: the call has been refused. */
static struct held *hold(struct front *f, struct rpc_call *call, struct part part)
{
    struct parts *all = parts_of(f);
    const size_t size = part.bytes > PARTS_LEAST_BYTES ? part.bytes : PARTS_LEAST_BYTES;

    if (part.ahead && (all->bytes + size > PARTS_BYTES_MAX || rpc_call_is_crowded(call))) {
        turn_away(call);
        return NULL;
    }
    const uint64_t cookie = front_slot_take(&f->served, call);
    if (cookie == 0) {
        front_refuse_overloaded(call, "calls");
        return NULL;
    }
    struct held *h = malloc(sizeof *h);
    FLY_CHECK(h != NULL);
    *h = (struct held){
        .front = f, .cookie = cookie, .pipeline = part.pipeline, .bytes = part.ahead ? size : 0};
    fly_list_init(&h->link);
    all->bytes += h->bytes;
    return h;
}

static void release(struct held *h)
{
    parts_of(h->front)->bytes -= h->bytes;
    fly_list_drop(&h->link);
    free(h);
}

/* --- on an edge --- */

static void on_forwarded(void *user, uint64_t cookie, struct rpc_reply *reply)
{
    struct held *h = user;
    struct front *f = h->front;
    forward_done *done = h->done;
    const bool ahead = h->bytes > 0;
    const bool late = fly_clock_boot_ms() > h->late_ms;
    struct rpc_call *call = front_slot_give(&f->served, cookie);

    release(h);
    if (reply->status == FLY_OK) {
        uint32_t *window =
            (uint32_t *)(uintptr_t)message_field(reply->message, "window", PROTOBUF_C_TYPE_UINT32);
        /* A client takes the queue that other transfers have built for distance, and adds its own.
         * Only the edge knows the real distance. */
        *window = parts_window(f, late && *window > 0 ? PARTS_LEAST_BYTES : *window);
    }
    /* A full link is no reason to end a transfer. After a part that was ahead, the one that follows
     * alone learns whether more is wrong than the window. */
    const bool by_library = reply->status != FLY_OK && reply->detail.size == 0;
    if (call != NULL && (ahead ? by_library || reply->status == FLY_UNAVAILABLE
                               : by_library && reply->status == FLY_RESOURCE_EXHAUSTED)) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, NULL, "%s",
                     reply->text);
    } else if (call != NULL) {
        done(f, call, reply);
    }
    rpc_reply_fini(reply);
}

bool parts_forward(struct front *f, struct rpc_call *call, struct remote_call remote,
                   struct part part, forward_done *done)
{
    struct held *h = hold(f, call, part);

    if (h == NULL) {
        return true;
    }
    h->done = done;
    h->late_ms = fly_clock_boot_ms() + QUEUE_MAX_MS +
                 (remote.to != NULL ? SLOW_START_TRIPS * directory_distance_ms(remote.to) : 0);
    remote.parent = call;
    remote.as_user = true;
    if (front_send(f, &remote, on_forwarded, h, h->cookie)) {
        return true;
    }
    (void)front_slot_give(&f->served, h->cookie);
    release(h);
    return false;
}

/* --- on a host --- */

static bool is_sibling(const struct held *a, const struct held *b)
{
    return a != b && a->pipeline != 0 && a->pipeline == b->pipeline &&
           strcmp(a->subject, b->subject) == 0;
}

static struct held *first_sibling(const struct held *of)
{
    struct fly_list *all = &parts_of(of->front)->served;

    for (struct fly_list *at = all->next; at != all; at = at->next) {
        if (is_sibling(FLY_CONTAINER(at, struct held, link), of)) {
            return FLY_CONTAINER(at, struct held, link);
        }
    }
    return NULL;
}

static void refuse_waiting_siblings(const struct held *of)
{
    struct front *f = of->front;
    struct fly_list *all = &parts_of(f)->served;

    for (struct fly_list *at = all->next, *next; at != all; at = next) {
        struct held *h = FLY_CONTAINER(at, struct held, link);
        next = at->next;
        if (h->start != NULL && is_sibling(h, of)) {
            struct rpc_call *call = front_slot_give(&f->served, h->cookie);
            if (call != NULL) {
                turn_away(call);
            }
            release(h);
        }
    }
}

void parts_serve(struct front *f, struct rpc_call *call, const char *subject, struct part part,
                 part_start *start)
{
    struct held *h = hold(f, call, part);

    if (h == NULL) {
        return;
    }
    (void)fly_copy_string(h->subject, sizeof h->subject, subject);
    fly_list_append(&parts_of(f)->served, &h->link);
    if (!part.ahead) { /* the client has given up what still waits */
        refuse_waiting_siblings(h);
    } else if (first_sibling(h) != NULL) {
        h->start = start;
        return;
    }
    start(f, h->cookie, h->subject);
}

static struct held *find(const struct front *f, uint64_t cookie)
{
    struct fly_list *all = &parts_of(f)->served;

    for (struct fly_list *at = all->next; at != all; at = at->next) {
        if (FLY_CONTAINER(at, struct held, link)->cookie == cookie) {
            return FLY_CONTAINER(at, struct held, link);
        }
    }
    return NULL;
}

void parts_end(struct front *f, uint64_t cookie, bool failed)
{
    struct held *h = find(f, cookie);

    if (h == NULL) {
        return;
    }
    struct held *next = first_sibling(h);
    if (next != NULL && next->start == NULL) {
        next = NULL; /* it runs already, and the others follow it */
    }
    if (next != NULL) {
        const struct rpc_call *call = front_slot_peek(&f->served, next->cookie);
        if (failed || call == NULL || rpc_call_cancelled(call) || rpc_call_is_crowded(call)) {
            refuse_waiting_siblings(h);
            next = NULL;
        }
    }
    release(h);
    if (next != NULL) {
        part_start *start = next->start;
        next->start = NULL;
        start(f, next->cookie, next->subject);
    }
}

static void create(struct front *f)
{
    fly_list_init(&parts_of(f)->served);
}

static void destroy(struct front *f)
{
    struct fly_list *all = &parts_of(f)->served;

    for (struct fly_list *at = all->next, *next; at != all; at = next) {
        next = at->next;
        release(FLY_CONTAINER(at, struct held, link));
    }
}

const struct feature parts_feature = {
    .state_size = sizeof(struct parts),
    .create = create,
    .destroy = destroy,
};
