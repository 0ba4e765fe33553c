#include "node/platform/domains/broadcast.h"

#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { PATIENCE_MS = 3000, RETRY_MS = 50 };

struct broadcast_target {
    struct node_id id;
    char name[FLY_NAME_SIZE];
    bool is_edge;
    bool is_due; /* needs a call */
};

bool broadcast_reaches(const struct gossip_member *m, uint32_t roles)
{
    return m->state == GOSSIP_ALIVE && (m->credential.roles & m->meta.roles & roles) != 0;
}

static void settle(struct broadcast *b, struct broadcast_target *target,
                   const ProtobufCMessage *reply)
{
    target->is_due = false;
    if (b->answer != NULL) {
        b->answer(b, target->name, target->is_edge, reply);
    }
}

static front_timer_fn proceed;

static void proceed_in(struct broadcast *b, int64_t delay_ms)
{
    if (!b->timer_is_set) {
        b->timer_is_set = true;
        fanout_hold(&b->fan);
        front_timer_set(b->f, &b->timer, delay_ms, proceed);
    }
}

static void on_reply(struct fanout *fan, uint64_t index, const struct rpc_reply *reply)
{
    struct broadcast *b = FLY_CONTAINER(fan, struct broadcast, fan);

    if (reply->status == FLY_UNAVAILABLE) {
        b->targets[index].is_due = true;
        proceed_in(b, RETRY_MS);
    } else {
        settle(b, &b->targets[index], reply->status == FLY_OK ? reply->message : NULL);
    }
}

static void on_all_settled(struct fanout *fan)
{
    struct broadcast *b = FLY_CONTAINER(fan, struct broadcast, fan);

    free(b->targets);
    b->done(b);
}

static void call(struct broadcast *b, size_t index, int64_t left_ms)
{
    struct broadcast_target *target = &b->targets[index];
    const struct gossip_member *m = directory_member(b->f->config.directory, &target->id);

    if (m == NULL || m->state != GOSSIP_ALIVE || left_ms <= 0 || b->f->stopping) {
        settle(b, target, NULL);
        return;
    }
    const struct remote_call remote = {
        .to = m,
        .method = b->method,
        .request = (m->credential.roles & NODE_ROLE_PEER) != 0 ? b->request : b->edge_request,
        .timeout_ms = left_ms};
    target->is_due = !fanout_send(&b->fan, &remote, index);
    if (target->is_due) {
        proceed_in(b, RETRY_MS);
    }
}

static void proceed(struct front *f, struct front_timer *timer)
{
    struct broadcast *b = FLY_CONTAINER(timer, struct broadcast, timer);
    const int64_t left_ms = b->until_ms - fly_clock_boot_ms();

    (void)f;
    b->timer_is_set = false;
    for (size_t i = 0; i < b->count; i++) {
        if (b->targets[i].is_due) {
            call(b, i, left_ms);
        }
    }
    fanout_release(&b->fan);
}

void broadcast_start(struct front *f, struct broadcast *b)
{
    const struct directory *d = f->config.directory;

    b->f = f;
    b->fan = fanout_begin(f, on_reply, on_all_settled);
    b->until_ms =
        fly_clock_boot_ms() + PATIENCE_MS + directory_peer_allowance_ms(f->config.directory);
    b->targets = calloc((size_t)d->member_count + 1, sizeof b->targets[0]);
    FLY_CHECK(b->targets != NULL);
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && broadcast_reaches(m, NODE_ROLE_PEER | NODE_ROLE_EDGE)) {
            struct broadcast_target *target = &b->targets[b->count++];
            target->id = m->credential.id;
            target->is_due = true;
            target->is_edge = broadcast_reaches(m, NODE_ROLE_EDGE);
            (void)fly_copy_string(target->name, sizeof target->name, m->credential.name);
        }
    }
    proceed_in(b, 0);
    fanout_release(&b->fan);
}
