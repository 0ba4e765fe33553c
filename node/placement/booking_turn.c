#include "node/placement/booking_turn.h"

#include "fly/v1/slice.rpc.h"
#include "node/placement/feature_state.h"
#include "node/slice/host.h"
#include "proto/base/check.h"

static bool grant(struct front *f, const Fly__V1__BookingTurnRequest *q)
{
    struct group_turn *turn = &placement_state(f)->group_turn;

    if (q->ends) {
        group_turn_end(turn, q->holder);
    }
    return !q->ends && group_turn_take(turn, q->holder, host_now().boot_ms);
}

void front_slice_booking_turn(struct front *f, const struct front_request *in)
{
    Fly__V1__BookingTurnReply reply = FLY__V1__BOOKING_TURN_REPLY__INIT;

    reply.granted = grant(f, in->message);
    rpc_call_reply(in->call, &reply.base);
}

static struct remote_call call_of(struct front *f, struct booking_turn *turn,
                                  Fly__V1__BookingTurnRequest *request, int64_t timeout_ms)
{
    request->holder = turn->holder;
    turn->asked_ms = host_now().boot_ms;
    return (struct remote_call){.to = directory_owner(f->config.directory, turn->slice),
                                .method = &rpc_slice_booking_turn,
                                .request = &request->base,
                                .timeout_ms = timeout_ms};
}

static void on_reply(struct fanout *fan, uint64_t unused, const struct rpc_reply *reply)
{
    (void)unused;
    FLY_CONTAINER(fan, struct booking_turn, fan)->granted =
        reply->status != FLY_OK || ((const Fly__V1__BookingTurnReply *)reply->message)->granted;
}

static void on_asked(struct fanout *fan)
{
    struct booking_turn *turn = FLY_CONTAINER(fan, struct booking_turn, fan);

    turn->done(turn);
}

static uint32_t first_reachable(const struct front *f)
{
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);

    for (uint32_t i = 0; i < count; i++) {
        if (catalog_slice_reachable(f->config.catalog, slices[i])) {
            return slices[i];
        }
    }
    return 0;
}

void booking_turn_ask(struct front *f, struct booking_turn *turn, int64_t timeout_ms,
                      void (*done)(struct booking_turn *turn))
{
    Fly__V1__BookingTurnRequest request = FLY__V1__BOOKING_TURN_REQUEST__INIT;

    turn->slice = first_reachable(f);
    turn->granted = true;
    turn->done = done;
    turn->fan = fanout_begin(f, on_reply, on_asked);
    if (turn->slice != 0) {
        const struct remote_call remote = call_of(f, turn, &request, timeout_ms);
        if (router_owner(f->config.router, turn->slice) != NULL) {
            turn->granted = grant(f, &request);
        } else if (timeout_ms > 0) {
            (void)fanout_send(&turn->fan, &remote, 0);
        }
    }
    fanout_release(&turn->fan);
}

static void ignore(void *user, uint64_t context, struct rpc_reply *reply)
{
    (void)user;
    (void)context;
    rpc_reply_fini(reply);
}

static void tell(struct front *f, struct booking_turn *turn, bool ends)
{
    Fly__V1__BookingTurnRequest request = FLY__V1__BOOKING_TURN_REQUEST__INIT;
    const struct remote_call remote = call_of(f, turn, &request, GROUP_TURN_MS);

    request.ends = ends;
    if (router_owner(f->config.router, turn->slice) != NULL) {
        (void)grant(f, &request);
    } else {
        (void)front_send(f, &remote, ignore, NULL, 0);
    }
}

void booking_turn_keep(struct front *f, struct booking_turn *turn)
{
    if (turn->slice != 0 && turn->granted &&
        host_now().boot_ms - turn->asked_ms > GROUP_TURN_MS / 4) {
        tell(f, turn, false);
    }
}

void booking_turn_end(struct front *f, struct booking_turn *turn)
{
    if (turn->slice != 0 && turn->granted) {
        tell(f, turn, true);
    }
    turn->slice = 0;
}
