#include "node/platform/runtime/keeper/drain.h"

#include <stddef.h>

#include "node/platform/runtime/keeper/net/requests.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { POLL_MIN_MS = 10, POLL_MAX_MS = 500, PASSIVE_OPENS_COLUMN = 5 };

static bool awaits_routers(struct drain *drain, int64_t elapsed_ms)
{
    uint64_t accepted = 0;

    if (!drain->routed || elapsed_ms >= DRAIN_ROUTED_MS ||
        !inside_counter(drain->ethernet->inside, "snmp", "Tcp:", PASSIVE_OPENS_COLUMN, &accepted)) {
        return false;
    }
    drain->accepted_ms = accepted != drain->accepted ? elapsed_ms : drain->accepted_ms;
    drain->accepted = accepted;
    return elapsed_ms - drain->accepted_ms < DRAIN_ROUTED_QUIET_MS;
}

static bool has_connections(const struct drain *drain)
{
    return drain->relay->count > 0 ||
           (drain->ethernet->inside->address != 0 && requests_from_proxy(drain->ethernet->inside));
}

void drain_refuse(struct drain *drain)
{
    relay_shut(drain->relay);
    ethernet_refuse_proxy(drain->ethernet, true);
}

static bool awaits_requests(struct drain *drain, int64_t elapsed_ms)
{
    const struct inside *inside = drain->ethernet->inside;

    if (awaits_routers(drain, elapsed_ms) || (drain->unannounced && elapsed_ms < DRAIN_ACCEPT_MS)) {
        return true;
    }
    if (drain->awaited && elapsed_ms >= DRAIN_STREAM_MS) {
        return requests_unanswered(inside, &drain->upgrades, elapsed_ms - DRAIN_STREAM_MS);
    }
    return (elapsed_ms < DRAIN_IDLE_MS && has_connections(drain)) ||
           requests_in_flight(inside, elapsed_ms);
}

static void on_poll(struct loop_timer *timer)
{
    struct drain *drain = FLY_CONTAINER(timer, struct drain, poll);
    const int64_t elapsed_ms = fly_clock_boot_ms() - drain->since_ms;
    const int64_t pause_ms = POLL_MIN_MS + elapsed_ms / 16;
    const int64_t limit_ms =
        elapsed_ms < DRAIN_STREAM_MS ? DRAIN_STREAM_MS - elapsed_ms : POLL_MAX_MS;

    if (elapsed_ms >= DRAIN_ACCEPT_MS) {
        drain_refuse(drain);
    }
    if ((!drain->skips_requests && awaits_requests(drain, elapsed_ms)) ||
        ctl_has_scheduled_runs(drain->ctl)) {
        loop_set(drain->relay->loop, timer, pause_ms < limit_ms ? pause_ms : limit_ms);
        return;
    }
    drain_refuse(drain);
    drain->done(drain);
}

/* The watch costs a little for each packet, so only a VM whose successors always wait has it. */
void drain_open(struct drain *drain)
{
    const struct vm *vm = drain->ctl->vm;

    if (vm->port != 0 && vm->exclusive) {
        upgrades_open(&drain->upgrades, drain->relay->loop, drain->ethernet->inside);
    }
}

void drain_close(struct drain *drain)
{
    upgrades_close(&drain->upgrades);
    drain->awaited = false;
}

void drain_start(struct drain *drain, bool unannounced)
{
    drain->since_ms = fly_clock_boot_ms();
    drain->unannounced = unannounced;
    drain->routed = ethernet_has_received(drain->ethernet->inside);
    drain->accepted_ms = 0;
    drain->skips_requests = false;
    ctl_stop_scheduled_runs(drain->ctl);
    drain->poll.due = on_poll;
    loop_set(drain->relay->loop, &drain->poll, 0);
}

void drain_skip_requests(struct drain *drain)
{
    drain->skips_requests = true;
    loop_set(drain->relay->loop, &drain->poll, 0);
}

void drain_cancel(struct drain *drain)
{
    loop_unset(&drain->poll);
}
