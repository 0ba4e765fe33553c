/*
 * writes - the way of a write: through the page cache to the image, and through the stream to a
 * synchronous standby. A frame takes a tick to arrive, and its confirmation takes another.
 */
#include "node/platform/standby/core/ending.h"
#include "tests/sim/standby/world.h"

enum { WRITES_PER_SYNC = 4, SLOW_FRAME_PER_MILLE = 100 };

bool image_includes(const struct image *image, const struct image *part)
{
    for (size_t i = 0; i < BLOCKS; i++) {
        if (image->blocks[i] < part->blocks[i]) {
            return false;
        }
    }
    return true;
}

/* --- the page cache --- */

void stop_tracker(struct host *h)
{
    h->machine = (struct machine){.excused = h->machine.excused};
}

void write_back(struct world *w, struct host *h)
{
    struct machine *m = &h->machine;

    for (unsigned i = 0; i < BLOCKS && !h->ailments.disk_failed; i++) {
        const uint64_t write = m->cache.blocks[i];
        if (write != 0) {
            h->disk.image.blocks[i] = write;
            w->stored_write = write > w->stored_write ? write : w->stored_write;
            m->bitmaps[0].dirty |= 1U << i;
            m->bitmaps[1].dirty |= 1U << i;
        }
    }
    m->cache = (struct image){{0}};
}

void end_lease(struct world *w, struct host *h)
{
    const struct image cached = h->machine.cache;

    for (size_t i = 0; ending_step_at(i) != ENDING_DONE; i++) {
        if (ending_step_at(i) == ENDING_UNMOUNT) {
            write_back(w, h);
        } else {
            stop_tracker(h);
        }
    }
    check(w, h->ailments.disk_failed || image_includes(&h->disk.image, &cached),
          "the end of the lease of host %u has dropped unsynced writes", h->slice);
}

/* --- the program --- */

bool program_is_paused(const struct world *w, const struct machine *m)
{
    const struct write_stream *s = &m->relay.stream;

    return write_stream_pauses_programs(write_stream_state(s), s->heard_ms, w->now_ms);
}

static void finish_sync(struct world *w, struct host *h)
{
    struct machine *m = &h->machine;

    if (m->flush == 0 || !write_stream_releases_flush(&m->relay.stream, m->flush)) {
        return;
    }
    m->flush = 0;
    h->disk.synced = h->disk.image;
    check(w, m->excused || !m->relayed || h->disk.copy.epoch >= w->stored.entry.epoch,
          "host %u was replaced, and acknowledges a sync", h->slice);
}

void program_turn(struct world *w, struct host *h)
{
    struct machine *m = &h->machine;

    if (m->flush == 0) {
        m->cache.blocks[fly_rng_below(&w->rng, BLOCKS)] = ++w->writes;
        h->disk.written_ms = w->now_ms;
        if (w->writes % WRITES_PER_SYNC == 0) {
            write_back(w, h);
            m->flush = write_stream_queue_flush(&m->relay.stream, 1);
        }
    }
    finish_sync(w, h);
}

void check_synced_writes(struct world *w)
{
    const Fly__V1__AppStandby *e = &w->stored.entry;

    check(w,
          !e->stream_current || image_includes(&host_of(w, e->standby)->disk.image,
                                               &host_of(w, e->primary)->disk.synced),
          "the record calls a standby synchronous that lacks a synced write");
}

/* --- the stream --- */

bool open_stream(struct world *w, struct host *h, struct host *standby, uint64_t id)
{
    struct relay *relay = &h->machine.relay;

    if (!h->machine.relayed || !copy_is_complete(&standby->disk.copy) ||
        copy_round(&standby->disk.copy) != h->node.round.pb.id ||
        !write_stream_begin(&relay->stream, id, w->now_ms)) {
        return false;
    }
    *relay = (struct relay){.stream = relay->stream, .standby = standby->slice};
    standby->machine.receiver = (struct receiver){id, w->now_ms, true};
    return true;
}

static void send_frame(const struct world *w, struct host *h)
{
    struct relay *relay = &h->machine.relay;

    relay->frame = (struct frame){.position = write_stream_queue(&relay->stream, 1),
                                  .image = h->disk.image,
                                  .time_ms = w->now_ms};
    write_stream_close_batch(&relay->stream);
}

static void receive_frame(struct world *w, struct host *standby, struct frame *frame)
{
    struct receiver *receiver = &standby->machine.receiver;
    struct round *round = &standby->disk.round;

    if (standby->ailments.disk_failed || standby->ailments.disk_full) {
        receiver->is_open = false;
        return;
    }
    receiver->heard_ms = w->now_ms;
    if (standby->ailments.disk_slow && !fly_rng_chance(&w->rng, SLOW_FRAME_PER_MILLE)) {
        return;
    }
    round->pb.id = round->pb.stream = receiver->id;
    round->pb.time_ms = frame->time_ms;
    standby->disk.image = round->moment = frame->image;
    frame->has_arrived = true;
}

void stream_turn(struct world *w, struct host *h)
{
    struct relay *relay = &h->machine.relay;
    struct host *standby = host_of(w, relay->standby);

    if (w->now_ms - h->machine.receiver.heard_ms >= STREAM_SILENCE_MS) {
        h->machine.receiver.is_open = false;
    }
    if (!write_stream_is_connected(&relay->stream)) {
        return;
    }
    const struct receiver *receiver = &standby->machine.receiver;
    const bool carries = carries_stream(w, h, standby);
    const bool is_refused = carries && (!receiver->is_open || receiver->id != relay->stream.id);
    if (h->ailments.disk_failed || is_refused ||
        write_stream_is_overdue(&relay->stream, h->machine.flush != 0, w->now_ms)) {
        write_stream_break(&relay->stream);
    } else if (relay->frame.position == 0) {
        send_frame(w, h);
    } else if (carries && !relay->frame.has_arrived) {
        receive_frame(w, standby, &relay->frame);
    } else if (carries) {
        check(w, write_stream_confirm(&relay->stream, relay->frame.position, w->now_ms),
              "host %u refuses a confirmation", h->slice);
        send_frame(w, h);
    }
}

Fly__V1__StandbyStream *describe_stream(struct host *h)
{
    const struct machine *m = &h->machine;
    const Fly__V1__StandbyRound *round = h->disk.copy.round;
    Fly__V1__StandbyStream *out = &h->node.listed_stream;

    fly__v1__standby_stream__init(out);
    out->disk_error = h->ailments.disk_failed;
    if (h->disk.copy.role == ROLE_PRIMARY) {
        out->id = m->relay.stream.id;
        out->state = write_stream_state(&m->relay.stream);
        out->heard_ms = m->relay.stream.heard_ms;
    } else if (round != NULL && round->stream != 0) {
        const bool has_receiver = m->receiver.id == round->stream;
        out->id = round->stream;
        out->state =
            has_receiver && m->receiver.is_open ? STREAM_STATE(LIVE) : STREAM_STATE(BROKEN);
        out->heard_ms = has_receiver ? m->receiver.heard_ms : 0;
    }
    return out->state != STREAM_STATE(NONE) ? out : NULL;
}
