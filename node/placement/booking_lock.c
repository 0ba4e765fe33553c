#include "node/placement/booking_lock.h"

#include "fly/v1/slice.rpc.h"
#include "node/placement/feature_state.h"
#include "node/slice/host.h"
#include "proto/base/check.h"

static bool grant(struct front *f, const Fly__V1__BookingLockRequest *q)
{
    struct group_lock *lock = &placement_state(f)->group_lock;

    if (q->ends) {
        group_lock_end(lock, q->holder);
    }
    return !q->ends && group_lock_take(lock, q->holder, host_now().boot_ms);
}

void front_slice_booking_lock(struct front *f, const struct front_request *in)
{
    Fly__V1__BookingLockReply reply = FLY__V1__BOOKING_LOCK_REPLY__INIT;

    reply.granted = grant(f, in->message);
    rpc_call_reply(in->call, &reply.base);
}

static struct remote_call call_of(struct front *f, struct booking_lock *lock,
                                  Fly__V1__BookingLockRequest *request, int64_t timeout_ms)
{
    request->holder = lock->holder;
    lock->asked_ms = host_now().boot_ms;
    return (struct remote_call){.to = directory_owner(f->config.directory, lock->slice),
                                .method = &rpc_slice_booking_lock,
                                .request = &request->base,
                                .timeout_ms = timeout_ms};
}

static void on_reply(struct fanout *fan, uint64_t unused, const struct rpc_reply *reply)
{
    (void)unused;
    FLY_CONTAINER(fan, struct booking_lock, fan)->granted =
        reply->status != FLY_OK || ((const Fly__V1__BookingLockReply *)reply->message)->granted;
}

static void on_asked(struct fanout *fan)
{
    struct booking_lock *lock = FLY_CONTAINER(fan, struct booking_lock, fan);

    lock->done(lock);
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

void booking_lock_ask(struct front *f, struct booking_lock *lock, int64_t timeout_ms,
                      void (*done)(struct booking_lock *lock))
{
    Fly__V1__BookingLockRequest request = FLY__V1__BOOKING_LOCK_REQUEST__INIT;

    lock->slice = first_reachable(f);
    lock->granted = true;
    lock->done = done;
    lock->fan = fanout_begin(f, on_reply, on_asked);
    if (lock->slice != 0) {
        const struct remote_call remote = call_of(f, lock, &request, timeout_ms);
        if (router_owner(f->config.router, lock->slice) != NULL) {
            lock->granted = grant(f, &request);
        } else if (timeout_ms > 0) {
            (void)fanout_send(&lock->fan, &remote, 0);
        }
    }
    fanout_release(&lock->fan);
}

static void ignore(void *user, uint64_t context, struct rpc_reply *reply)
{
    (void)user;
    (void)context;
    rpc_reply_fini(reply);
}

static void tell(struct front *f, struct booking_lock *lock, bool ends)
{
    Fly__V1__BookingLockRequest request = FLY__V1__BOOKING_LOCK_REQUEST__INIT;
    const struct remote_call remote = call_of(f, lock, &request, GROUP_LOCK_MS);

    request.ends = ends;
    if (router_owner(f->config.router, lock->slice) != NULL) {
        (void)grant(f, &request);
    } else {
        (void)front_send(f, &remote, ignore, NULL, 0);
    }
}

void booking_lock_keep(struct front *f, struct booking_lock *lock)
{
    if (lock->slice != 0 && lock->granted &&
        host_now().boot_ms - lock->asked_ms > GROUP_LOCK_MS / 4) {
        tell(f, lock, false);
    }
}

void booking_lock_end(struct front *f, struct booking_lock *lock)
{
    if (lock->slice != 0 && lock->granted) {
        tell(f, lock, true);
    }
    lock->slice = 0;
}
