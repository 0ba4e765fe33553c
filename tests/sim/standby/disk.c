/* disk - models the agent, flyvolume and the VM of one host. */
#include <string.h>

#include "tests/sim/standby/world.h"

static char *volumes[] = {"data"};

static bool equal(const struct image *a, const struct image *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

static Fly__V1__StandbyRound *keep_round(struct disk *d, const struct round *round)
{
    d->round = *round;
    d->round.pb.cursor = &d->round.cursor;
    return &d->round.pb;
}

static void stamp_round(struct host *h, const struct round *round)
{
    duty_stamp_round(&h->node.duty, (struct duty_stamp){round->pb.time_ms, round->pb.time_ms});
}

struct duty_facts facts_of(struct world *w, struct host *h)
{
    Fly__V1__StandbyCopy *copy = &h->disk.copy;
    const struct duty_facts facts = {
        .self = h->slice,
        .entry = &h->disk.record.entry,
        .copy = h->disk.has_copy ? copy : NULL,
        .quorum = uses_etcd(w, h),
        .synced = true,
        .primary_is_alive = seems_alive(w, h, host_of(w, h->disk.record.entry.primary)),
        .takeover_s = w->takeover_s != 0 ? w->takeover_s : TAKEOVER_MIN_S,
        .stays_on = !h->shuts_down,
        .disk_failed = h->ailments.disk_failed && w->now_ms >= h->ailments.noticed_ms,
        .random = ++w->stream_ids,
        .now_ms = w->now_ms,
        /* the stalest date with which a host can start */
        .wall_ms = h->disk.round.pb.time_ms};

    copy->tracked = h->machine.tracked;
    copy->sealed = h->machine.tracked && !h->disk.live;
    copy->relayed = h->machine.relayed;
    copy->stream = describe_stream(h);
    copy->permitted = h->node.permitted;
    copy->in_use = h->machine.vm_runs && !h->node.permitted;
    duty_observe(&h->node.duty, &facts);
    return facts;
}

static void create_copy(struct disk *d, Fly__V1__StandbyRole role, uint64_t epoch, uint64_t origin)
{
    d->has_copy = true;
    d->copy = (Fly__V1__StandbyCopy)FLY__V1__STANDBY_COPY__INIT;
    d->copy.volumes = d->record.entry.n_volumes > 1 ? d->record.entry.volumes : volumes;
    d->copy.n_volumes = d->record.entry.n_volumes > 1 ? d->record.entry.n_volumes : 1;
    d->copy.role = role;
    d->copy.epoch = epoch;
    d->copy.origin = origin;
}

static void delete_copy(struct host *h)
{
    stop_tracker(h);
    h->disk.has_copy = h->disk.live = false;
    h->disk.image = (struct image){{0}};
}

static void retire(struct world *w, struct host *h)
{
    check(w, h->disk.old_count < OLD_MAX, "host %u keeps retiring its copy", h->slice);
    h->disk.old[h->disk.old_count++] = h->disk.image;
    w->counts->retired += h->disk.copy.role == ROLE_PRIMARY;
    delete_copy(h);
}

static void release(struct host *h)
{
    stop_tracker(h);
    h->disk.has_copy = false;
    h->disk.live = true;
}

static bool track(struct world *w, struct host *h, uint64_t round)
{
    if (!h->machine.tracked || h->machine.relayed != h->node.entry.sync) {
        stop_tracker(h);
        h->machine.bitmaps[0].round = round;
    }
    h->machine.vm_runs = false;
    h->machine.tracked = h->node.until_ms > w->now_ms;
    h->machine.lease_ms = h->node.until_ms;
    h->machine.relayed = h->machine.tracked && h->node.entry.sync;
    h->disk.live = h->disk.live || h->machine.tracked;
    return h->machine.tracked;
}

static const struct bitmap *bitmap_of(const struct host *h, uint64_t round)
{
    for (size_t i = 0; round != 0 && i < 2; i++) {
        if (h->machine.bitmaps[i].round == round) {
            return &h->machine.bitmaps[i];
        }
    }
    return NULL;
}

static bool hand_over(struct world *w, struct host *h)
{
    const struct bitmap *since = bitmap_of(h, h->node.round.pb.id);

    if (since == NULL || since->dirty != 0 || h->disk.live ||
        h->disk.copy.peer != h->node.entry.standby) {
        return false;
    }
    stop_tracker(h);
    stamp_round(h, &h->node.round);
    copy_hand_over(&h->disk.copy, keep_round(&h->disk, &h->node.round));
    w->handed = h->disk.image;
    w->handed_epoch = h->disk.copy.epoch;
    w->counts->moves++;
    return true;
}

static bool activate(struct world *w, struct host *h)
{
    struct disk *d = &h->disk;
    const uint64_t round = copy_round(&d->copy);
    const bool receives_handover = d->copy.round != NULL && d->copy.round->last &&
                                   w->handed_epoch == h->node.entry.epoch &&
                                   copy_round(&host_of(w, d->copy.peer)->disk.copy) == round;

    if (!copy_activate(&d->copy, h->node.entry.epoch, h->node.entry.standby)) {
        return false;
    }
    check(w, equal(&d->image, &d->round.moment), "host %u activates a torn copy", h->slice);
    check(w, !receives_handover || equal(&d->image, &w->handed), "a move has lost writes");
    d->synced = d->image;
    w->epoch = d->copy.epoch > w->epoch ? d->copy.epoch : w->epoch;
    if (h->node.entry.standby == 0) {
        release(h);
        return true;
    }
    return track(w, h, round);
}

bool perform(struct world *w, struct host *h, enum duty_step step)
{
    struct disk *d = &h->disk;
    const bool primary = d->has_copy && d->copy.role == ROLE_PRIMARY;
    const bool standby = d->has_copy && d->copy.role == ROLE_STANDBY;

    if (h->ailments.disk_failed) {
        return false;
    }
    write_back(w, h);
    if (step == DUTY_ADOPT && !d->has_copy && d->live) {
        create_copy(d, ROLE_PRIMARY, h->node.entry.epoch, random_id(w));
    } else if (step == DUTY_TRACK && primary) {
        return track(w, h, 0);
    } else if (step == DUTY_SEAL && primary && h->machine.tracked) {
        h->machine.vm_runs = d->live = false;
    } else if (step == DUTY_HAND_OVER && primary) {
        return hand_over(w, h);
    } else if (step == DUTY_ACTIVATE && standby) {
        return activate(w, h);
    } else if (step == DUTY_RELEASE && primary) {
        release(h);
    } else if (step == DUTY_RETIRE && d->has_copy) {
        retire(w, h);
    } else if (step == DUTY_DROP && standby &&
               copy_round(&d->copy) == h->node.duty.dispensable_round) {
        delete_copy(h);
        w->counts->dropped++;
    } else {
        return false;
    }
    return true;
}

/* --- rounds --- */

static bool has_no_room(const struct host *h)
{
    return h->ailments.disk_failed || h->ailments.disk_full;
}

bool take_offer(struct world *w, struct host *h, const struct round *round)
{
    struct disk *d = &h->disk;

    if (has_no_room(h) || (!d->has_copy && d->live)) {
        return false;
    }
    h->machine.receiver.is_open = false;
    if (!d->has_copy) {
        create_copy(d, ROLE_STANDBY, round->pb.epoch, round->pb.origin);
        d->copy.peer = round->pb.primary;
    }
    const enum copy_verdict verdict = copy_judge(&d->copy, &round->pb);
    if (verdict == COPY_DIVERGES) {
        retire(w, h);
    }
    return verdict == COPY_ACCEPTS;
}

/* The first transfer takes two rounds. A comparison reads the standby's image. */
bool cut_round(struct world *w, struct host *h, struct host *standby)
{
    struct round *round = &h->node.round;
    const struct bitmap *since = bitmap_of(h, round->pb.base_round);
    const uint64_t copied = round->cursor.volume > 0 ? BLOCKS : round->cursor.offset;
    const uint64_t next = copied == 0 ? BLOCKS / 2 : BLOCKS;

    if (!h->machine.tracked || has_no_room(h) ||
        (since == NULL && copy_round(&standby->disk.copy) != round->pb.base_round)) {
        return false;
    }
    write_back(w, h);
    h->disk.copy.shared = true;
    h->disk.copy.peer = standby->slice;
    w->counts->comparisons += since == NULL && copied > 0;
    round->blocks = 0;
    for (unsigned i = 0; i < next; i++) {
        const bool differs = since != NULL
                                 ? (since->dirty >> i & 1) != 0
                                 : h->disk.image.blocks[i] != standby->disk.image.blocks[i];
        round->blocks |= (unsigned)(i >= copied || differs) << i;
    }
    round->pb.id = random_id(w);
    round->pb.last = !h->disk.live;
    round->pb.time_ms = w->now_ms;
    round->cursor.volume = next == BLOCKS ? (uint32_t)h->disk.copy.n_volumes : 0;
    round->cursor.offset = next % BLOCKS;
    round->moment = h->disk.image;
    h->machine.bitmaps[0] = since != NULL ? *since : (struct bitmap){0};
    h->machine.bitmaps[1] = (struct bitmap){.round = round->pb.id};
    return true;
}

bool take_round(struct world *w, struct host *h, const struct round *round)
{
    struct disk *d = &h->disk;
    struct round received = *round;

    received.pb.cursor = &received.cursor;
    if (has_no_room(h) || !d->has_copy || !copy_continues(&d->copy, &received.pb)) {
        return false;
    }
    h->machine.receiver.is_open = false;
    stamp_round(h, round);
    copy_store(&d->copy, keep_round(d, round));
    for (unsigned i = 0; i < BLOCKS; i++) {
        d->image.blocks[i] =
            (round->blocks >> i & 1) != 0 ? round->moment.blocks[i] : d->image.blocks[i];
    }
    d->copy.applying = false;
    check(w, !copy_is_complete(&d->copy) || equal(&d->image, &round->moment),
          "host %u has a torn copy", h->slice);
    w->counts->rounds++;
    return true;
}

/* --- the VM --- */

void machine_turn(struct world *w, struct host *h)
{
    struct machine *m = &h->machine;
    struct disk *d = &h->disk;

    if (m->tracked && m->lease_ms <= w->now_ms) {
        end_lease(w, h);
    }
    stream_turn(w, h);
    m->vm_runs = m->vm_runs ||
                 (h->node_runs && d->live && (!d->has_copy || (m->tracked && h->node.permitted)));
    m->vm_runs = m->vm_runs && !h->ailments.disk_failed;
    if (!m->vm_runs || program_is_paused(w, m)) {
        return;
    }
    check(w, m->excused || !d->has_copy || d->copy.epoch >= w->epoch,
          "host %u writes to its copy of a past epoch", h->slice);
    for (size_t i = 0; i < w->count && !m->excused; i++) {
        const struct machine *other = &w->hosts[i].machine;
        check(w, other == m || !other->vm_runs || other->excused || program_is_paused(w, other),
              "hosts %u and %zu both write", h->slice, i + 1);
    }
    program_turn(w, h);
    check_synced_writes(w);
}
