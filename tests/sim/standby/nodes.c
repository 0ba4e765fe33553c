/* nodes - drives each host's duty as node/platform/standby does, with delays and lost messages. */
#include "tests/sim/standby/world.h"

enum { DELAY_MS = 400, SLOW_MS = 12000 };

static bool has_slow_disk(const struct host *h)
{
    return h != NULL && h->ailments.disk_slow;
}

static void delay(struct world *w, struct host *h)
{
    struct node *n = &h->node;
    const bool is_slow = has_slow_disk(h) ||
                         (n->step == DUTY_ROUND && has_slow_disk(host_of(w, n->entry.standby))) ||
                         fly_rng_chance(&w->rng, w->slow_per_mille);

    n->due_ms = w->now_ms + (int64_t)fly_rng_below(&w->rng, is_slow ? SLOW_MS : DELAY_MS);
}

static void end_step(struct world *w, struct host *h, bool ok)
{
    struct node *n = &h->node;
    const struct duty_facts facts = facts_of(w, h);
    const struct duty_outcome outcome = {.ok = ok,
                                         .complete = ok && n->round.cursor.volume > 0,
                                         .last = n->step == DUTY_ROUND && n->round.pb.last,
                                         .stocked = true,
                                         .took_ms = w->now_ms - n->began_ms};

    duty_done(&n->duty, &facts, n->step, &outcome);
    n->step = DUTY_WAIT;
}

static void hear(struct world *w, struct host *h, struct host *peer, bool status)
{
    Fly__V1__StandbyExchangeReply reply = FLY__V1__STANDBY_EXCHANGE_REPLY__INIT;
    const struct duty_facts theirs = facts_of(w, peer);
    const struct duty_facts own = facts_of(w, h);

    duty_answer(&peer->node.duty, &theirs, h->slice, status && peer->disk.live, &reply);
    duty_heard(&h->node.duty, &own, &reply, status ? copy_round(&h->disk.copy) : 0);
}

static bool admits(struct world *w, struct host *h, const struct round *round)
{
    const struct duty_facts facts = facts_of(w, h);

    return h->node.step == DUTY_WAIT && duty_admits(&facts, &round->pb);
}

static bool offer(struct world *w, struct host *h, struct host *standby)
{
    struct round *round = &h->node.round;

    hear(w, h, standby, false);
    if (!admits(w, standby, round) || !take_offer(w, standby, round)) {
        return false;
    }
    round->pb.base_round = copy_round(&standby->disk.copy);
    round->cursor = round->pb.base_round != 0 ? standby->disk.round.cursor : round->cursor;
    return true;
}

static void continue_round(struct world *w, struct host *h)
{
    struct node *n = &h->node;
    struct host *standby = host_of(w, n->entry.standby);
    const Fly__V1__AppStandby *entry = &h->disk.record.entry;
    const bool wanted = entry->epoch == n->entry.epoch && entry->standby == n->entry.standby;
    bool ok = reaches(w, h, standby);

    if (n->stage == COMMITTING && !ok) {
        standby->late = n->round;
    }
    ok = ok && (n->stage == OFFERING ? offer(w, h, standby)
                : n->stage == CUTTING
                    ? cut_round(w, h, standby)
                    : admits(w, standby, &n->round) && take_round(w, standby, &n->round));
    ok = ok && wanted && h->machine.tracked && !fly_rng_chance(&w->rng, 10); /* the reply is lost */
    if (!ok || n->stage == COMMITTING) {
        end_step(w, h, ok);
    } else {
        n->stage = n->stage == OFFERING ? CUTTING : COMMITTING;
        delay(w, h);
    }
}

static void continue_stream(struct world *w, struct host *h)
{
    struct node *n = &h->node;
    struct host *standby = host_of(w, n->entry.standby);
    const Fly__V1__StandbyStreamState state = write_stream_state(&h->machine.relay.stream);

    if (n->stage == OFFERING && reaches(w, h, standby) && admits(w, standby, &n->round) &&
        open_stream(w, h, standby, n->entry.stream)) {
        n->stage = COMMITTING;
        w->counts->streams++;
    } else if (state != STREAM_STATE(JOINING) || fly_rng_chance(&w->rng, 10)) {
        end_step(w, h, state == STREAM_STATE(LIVE));
    }
}

static bool leaves_vm_alone(enum duty_step step)
{
    return step == DUTY_WAIT || step == DUTY_ASK || step == DUTY_ROUND || step == DUTY_STREAM;
}

static void begin_step(struct world *w, struct host *h)
{
    struct node *n = &h->node;
    const struct duty_facts facts = facts_of(w, h);

    n->step = duty_next(&n->duty, &facts);
    if (n->step == DUTY_WAIT) {
        return;
    }
    n->began_ms = w->now_ms;
    n->entry = *facts.entry;
    n->until_ms = duty_lease_ms(&n->duty, &facts);
    n->permitted = n->permitted && leaves_vm_alone(n->step);
    n->stage = OFFERING;
    if (n->step == DUTY_ROUND) {
        n->round = (struct round){.pb = FLY__V1__STANDBY_ROUND__INIT,
                                  .cursor = FLY__V1__STANDBY_CURSOR__INIT};
        n->round.pb.epoch = n->entry.epoch;
        n->round.pb.pairing = n->entry.pairing;
        n->round.pb.primary = h->slice;
        n->round.pb.origin = facts.copy->origin;
        n->round.pb.last = facts.copy->sealed;
    }
    delay(w, h);
}

static void continue_step(struct world *w, struct host *h)
{
    if (h->node.step == DUTY_ROUND) {
        continue_round(w, h);
    } else if (h->node.step == DUTY_STREAM) {
        continue_stream(w, h);
    } else if (h->node.step == DUTY_ASK) {
        const struct duty_facts facts = facts_of(w, h);
        struct host *peer = host_of(w, duty_peer(&facts));
        const bool ok = peer != h && reaches(w, h, peer);
        if (ok) {
            hear(w, h, peer, true);
        }
        end_step(w, h, ok);
    } else {
        end_step(w, h, perform(w, h, h->node.step));
    }
}

static void announce_renewal(struct world *w, struct host *h, const struct duty_facts *facts)
{
    struct host *standby = host_of(w, facts->entry->standby);

    if (duty_renews(&h->node.duty, facts) && facts->entry->fence == 0 && reaches(w, h, standby)) {
        const struct duty_facts theirs = facts_of(w, standby);
        duty_hear_renewal(&standby->node.duty, &theirs, h->slice);
    }
}

/* etcd answers at one tick, and the answer may arrive much later. */
static void prove(struct world *w, struct host *h)
{
    struct node *n = &h->node;
    struct duty_facts facts = facts_of(w, h);

    if (n->proof_ms == 0) {
        n->proof_ms = duty_needs_proof(&n->duty, &facts) ? w->now_ms : 0;
    } else if (!n->proof_read) {
        n->proof_read = has_quorum(w, h);
        n->proof = w->stored;
    } else if (fly_rng_chance(&w->rng, has_quorum(w, h) ? 700 : 5)) {
        take_record(h, &n->proof);
        facts = facts_of(w, h);
        duty_proved(&n->duty, &facts, n->proof_ms);
        announce_renewal(w, h, &facts);
        n->proof_ms = 0;
        n->proof_read = false;
    }
}

static void permit(struct world *w, struct host *h)
{
    struct node *n = &h->node;
    const struct duty_facts facts = facts_of(w, h);
    const int64_t until_ms =
        duty_is_deposed(&n->duty, &facts) ? 1 : duty_lease_ms(&n->duty, &facts);

    if (h->machine.tracked && until_ms != 0) {
        h->machine.lease_ms = until_ms;
        lapses_grant(&n->duty.lapses, until_ms, w->now_ms);
        n->permitted = until_ms > 1 && h->disk.live && leaves_vm_alone(n->step);
        n->duty.lease_s = n->permitted ? entry_failover_s(facts.entry) : 0;
    }
}

static void end_stream(struct world *w, struct host *h)
{
    const struct duty_facts facts = facts_of(w, h);
    const uint64_t id = synchrony_stream_to_end(&h->node.duty, &facts);

    if (id != 0) {
        write_stream_end(&h->machine.relay.stream, id);
    }
}

void node_turn(struct world *w, struct host *h)
{
    if (h->late.pb.id != 0 && fly_rng_chance(&w->rng, 10)) {
        (void)(admits(w, h, &h->late) && take_round(w, h, &h->late));
        h->late.pb.id = 0;
    }
    prove(w, h);
    permit(w, h);
    if (h->machine.relayed) {
        end_stream(w, h);
    }
    if (h->node.step == DUTY_WAIT) {
        begin_step(w, h);
    } else if (w->now_ms >= h->node.due_ms) {
        continue_step(w, h);
    }
}
