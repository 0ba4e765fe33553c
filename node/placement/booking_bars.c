#include "node/placement/booking_bars.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/admin/front_settings.h"
#include "node/placement/feature_state.h"
#include "node/server/machine_vms.h"
#include "node/slice/host.h"
#include "proto/base/check.h"

static bool has_waiters(struct front *f)
{
    const struct front_line *line = &placement_state(f)->line;

    return line->ask != NULL && line->has_waiters(f, host_now());
}

static bool read_quota(const struct front *f, const struct rpc_call *call, struct quota *out)
{
    return front_quota_of(f, front_user(call)->subject, out) &&
           (out->max.vms != 0 || quota_limits_sizes(out));
}

bool booking_bars_may_apply(const struct booking_bars *bars, struct front *f,
                            const struct rpc_call *call)
{
    struct quota quota;

    return (!bars->ignores_line && has_waiters(f)) ||
           (!bars->ignores_quota && read_quota(f, call, &quota));
}

static void on_awaited(struct fanout *fan, uint64_t unused, const struct rpc_reply *reply)
{
    struct booking_bars *bars = FLY_CONTAINER(fan, struct booking_bars, fan);
    const Fly__V1__AwaitedReply *answer = (const Fly__V1__AwaitedReply *)reply->message;

    (void)unused;
    if (reply->status == FLY_OK && answer->n_until_ms == bars->count) {
        memcpy(bars->awaited_ms, answer->until_ms, bars->count * sizeof *bars->awaited_ms);
        bars->misses_line = false;
    }
}

static void ask_line(struct booking_bars *bars, struct rpc_call *call, const char *const *machines)
{
    struct front *f = bars->fan.front;
    Fly__V1__AwaitedRequest request = FLY__V1__AWAITED_REQUEST__INIT;
    struct remote_call remote = {.method = &rpc_line_nodes_awaited,
                                 .request = &request.base,
                                 .parent = call,
                                 .timeout_ms = machine_vms_owner_ms(call)};

    request.machines = (char **)(uintptr_t)machines;
    request.n_machines = bars->count;
    bars->awaited_ms = calloc(bars->count, sizeof *bars->awaited_ms);
    FLY_CHECK(bars->awaited_ms != NULL);
    bars->misses_line =
        !placement_state(f)->line.find_awaited(f, &request, bars->awaited_ms, &remote.to);
    if (bars->misses_line && remote.timeout_ms > 0) {
        (void)fanout_send(&bars->fan, &remote, 0);
    }
}

static void on_counted(struct uses *u)
{
    fanout_release(&FLY_CONTAINER(u, struct booking_bars, uses)->fan);
}

static void count_uses(struct booking_bars *bars, const char *subject)
{
    bars->has_quota = true;
    bars->subject = strdup(subject);
    FLY_CHECK(bars->subject != NULL);
    bars->uses = (struct uses){.front = bars->fan.front,
                               .done = on_counted,
                               .subjects = &bars->subject,
                               .used = &bars->peak,
                               .count = 1,
                               .table = &bars->table,
                               .with_ends = true};
    fanout_hold(&bars->fan);
    front_uses_count(&bars->uses);
}

static void on_fetched(struct fanout *fan)
{
    struct booking_bars *bars = FLY_CONTAINER(fan, struct booking_bars, fan);

    bars->done(fan->front, front_slot_give(&fan->front->served, bars->cookie), bars);
}

void booking_bars_fetch(struct booking_bars *bars, struct front *f, struct rpc_call *call,
                        const char *const *machines, size_t count, bool is_booking,
                        booking_bars_done *done)
{
    const char *subject = front_user(call)->subject;
    const bool asks_line = count > 0 && !bars->ignores_line && has_waiters(f);
    /* Without bookings, a user's use only falls from now on. */
    const bool counts = count > 0 && !bars->ignores_quota && read_quota(f, call, &bars->quota) &&
                        (is_booking || front_uses_may_have_bookings(f, subject));

    bars->cookie = asks_line || counts ? front_slot_take(&f->served, call) : 0;
    if (bars->cookie == 0) {
        bars->misses_line = asks_line || counts;
        done(f, call, bars);
        return;
    }
    bars->fan = fanout_begin(f, on_awaited, on_fetched);
    bars->done = done;
    bars->count = count;
    if (asks_line) {
        ask_line(bars, call, machines);
    }
    if (counts) {
        count_uses(bars, subject);
    }
    fanout_release(&bars->fan);
}

bool booking_bars_are_unknown(const struct booking_bars *bars, struct refusal *out)
{
    if (bars->misses_line) {
        refusal_set(out, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true,
                    "try again in a moment; `flyrpc members` shows which nodes are down",
                    "this edge cannot learn which machines are awaited in the line");
        return true;
    }
    if (bars->has_quota && front_uses_undecided(&bars->uses)) {
        front_uses_say_undecided(&bars->uses, out);
        return true;
    }
    return false;
}

static bool is_same_use(const struct quota_use *a, const struct quota_use *b)
{
    bool is_same =
        a->vms == b->vms && a->millicores == b->millicores && a->memory_bytes == b->memory_bytes;

    for (uint32_t i = 0; i < a->devices.kind_count; i++) {
        is_same = is_same && a->devices.kinds[i].count == b->devices.kinds[i].count;
    }
    return is_same;
}

void booking_bars_spend(struct booking_bars *bars, const struct quota_use *wanted, int64_t now_ms,
                        struct placing_machine *machine)
{
    if (bars->spent == NULL || !is_same_use(wanted, &bars->wanted)) {
        bars->wanted = *wanted;
        bars->spent = reallocarray(bars->spent, bars->table.count + 1, sizeof *bars->spent);
        FLY_CHECK(bars->spent != NULL);
        bars->spent_count =
            timetable_spent(&bars->table, now_ms, &bars->quota, wanted, bars->spent);
    }
    machine->spent = bars->spent;
    machine->spent_count = bars->spent_count;
}

void booking_bars_apply(struct booking_bars *bars, size_t index, const struct placing_spec *spec,
                        struct placing_machine *machine)
{
    machine->awaited_ms = bars->awaited_ms != NULL ? bars->awaited_ms[index] : 0;
    if (!bars->has_quota) {
        return;
    }
    const struct reservation share = RESERVED(spec);
    struct quota_use wanted = quota_nothing(&bars->quota);

    if (spec->whole) {
        quota_add_vms(&wanted, 1, (uint64_t)machine->cores * MILLICORES, machine->memory_bytes,
                      machine->devices);
    } else {
        quota_add_vms(&wanted, 1, share.millicores, share.memory_bytes, &spec->devices);
    }
    booking_bars_spend(bars, &wanted, spec->now_ms, machine);
}

void booking_bars_free(struct booking_bars *bars)
{
    free(bars->awaited_ms);
    free(bars->subject);
    free(bars->spent);
    timetable_free(&bars->table);
}
