#include "node/platform/storage/host_search.h"

#include <stdlib.h>

#include "node/server/forward.h"
#include "node/server/front_timers.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    CALL_MS = 4000,
    PAUSE_MS = 100,
    RETRY_MS = 1500, /* for a link to open, and for a new record or key to reach the other host */
};

struct search {
    struct host_query query;
    ProtobufCMessage *request;
    struct fanout fan;
    struct front_timer timer;
    int64_t retry_until_ms;
    struct fly_error error; /* of this round */
    bool retry;             /* a live host gave no clear answer in this round */
    bool found;
};

static void free_search(struct search *s)
{
    protobuf_c_message_free_unpacked(s->request, NULL);
    free(s);
}

static void note_silent(struct search *s, const struct gossip_member *m)
{
    (void)fly_error_set(&s->error, FLY_UNAVAILABLE, "host %s does not answer",
                        m != NULL ? m->credential.name : "that has left");
}

static void on_reply(struct fanout *fan, uint64_t slice, const struct rpc_reply *reply)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);

    if (s->found || reply->status == FLY_NOT_FOUND) {
        return;
    }
    if (reply->status == FLY_OK) {
        s->found = s->query.found(s->query.user, (uint32_t)slice, reply->message);
        return;
    }
    const struct gossip_member *m = directory_host(fan->front->config.directory, (uint32_t)slice);
    s->retry = true;
    if (m != NULL && reply->status == FLY_FAILED_PRECONDITION) {
        (void)fly_error_set(&s->error, FLY_UNAVAILABLE, "host %s refuses: %s", m->credential.name,
                            reply->text);
    } else {
        note_silent(s, m);
    }
}

static front_timer_fn ask_all;

static void on_round_end(struct fanout *fan)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);

    if (!s->found && s->retry && fly_clock_boot_ms() < s->retry_until_ms) {
        front_timer_set(fan->front, &s->timer, PAUSE_MS, ask_all);
        return;
    }
    if (!s->found) {
        s->query.failed(s->query.user, &s->error);
    }
    free_search(s);
}

static void ask_all(struct front *f, struct front_timer *timer)
{
    struct search *s = FLY_CONTAINER(timer, struct search, timer);
    const struct directory *d = f->config.directory;

    s->fan = fanout_begin(f, on_reply, on_round_end);
    s->retry = false;
    (void)fly_error_set(&s->error, f->stopping ? FLY_UNAVAILABLE : FLY_NOT_FOUND, "%s",
                        f->stopping ? "the node is stopping" : "no other host has a copy");
    for (uint32_t i = 0; i < d->member_count && !f->stopping; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct remote_call remote = {
            .to = m, .method = s->query.method, .request = s->request, .timeout_ms = CALL_MS};
        if (m->self || !m->meta.runs || m->credential.slice_tag == s->query.skip ||
            front_host_is_gone(f, m)) {
            continue;
        }
        if (m->state != GOSSIP_ALIVE || !fanout_send(&s->fan, &remote, m->credential.slice_tag)) {
            s->retry = s->retry || m->state == GOSSIP_ALIVE;
            note_silent(s, m);
        }
    }
    fanout_release(&s->fan);
}

void host_search(struct front *f, const struct host_query *query)
{
    struct search *s = calloc(1, sizeof *s);
    uint8_t *packed = malloc(protobuf_c_message_get_packed_size(query->request) + 1);

    FLY_CHECK(s != NULL && packed != NULL);
    s->query = *query;
    s->request = protobuf_c_message_unpack(query->request->descriptor, NULL,
                                           protobuf_c_message_pack(query->request, packed), packed);
    FLY_CHECK(s->request != NULL);
    free(packed);
    s->retry_until_ms =
        fly_clock_boot_ms() + RETRY_MS + directory_peer_allowance_ms(f->config.directory);
    front_timer_set(f, &s->timer, 0, ask_all);
}
