#include "node/platform/standby/core/synchrony.h"

#include "proto/model/takeover.h"

/* Between the starts of two streams. Each failure pauses the app, and changes the record. */
enum { BACKOFF_MIN_MS = 2000, BACKOFF_MAX_MS = 32000 };
enum { CATCH_UP_ROUNDS = 3 }; /* a stream begins after so many, even if none was quick */

static const Fly__V1__StandbyStream *stream_of(const struct duty_facts *f)
{
    return f->copy != NULL ? f->copy->stream : NULL;
}

static bool is_primary(const struct duty_facts *f)
{
    return f->entry != NULL && f->entry->primary == f->self && f->copy != NULL &&
           f->copy->role == ROLE_PRIMARY && f->copy->epoch == f->entry->epoch;
}

static bool wants_stream(const struct duty_facts *f)
{
    return entry_streams(f->entry) && f->entry->move == 0 && !f->entry->standby_shut_down &&
           !f->regroups;
}

/* Whether a stream may have begun with the record's id. */
static bool id_is_used(const struct duty *d, const struct duty_facts *f)
{
    return f->entry->stream != 0 && f->entry->stream != d->streams.next_id;
}

void synchrony_observe(struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__StandbyStream *stream = stream_of(f);

    if (!f->entry->sync) {
        d->streams.asked_for_relay = false;
    }
    if (d->streams.next_id == 0) {
        d->streams.next_id = f->random;
    }
    if (stream == NULL || stream->id != f->entry->stream || stream->heard_ms == 0 ||
        (stream->state != STREAM_STATE(LIVE) && !f->entry->stream_current)) {
        return;
    }
    if (is_primary(f)) {
        d->copied_ms = stream->heard_ms;
        d->protector = f->entry->standby;
    } else if (f->copy->round != NULL) {
        d->applied = (struct duty_stamp){f->copy->round->time_ms, stream->heard_ms};
    }
}

/* --- the primary --- */

bool synchrony_holds(const struct duty *d, const struct duty_facts *f)
{
    return stream_of(f) != NULL || id_is_used(d, f);
}

void synchrony_note_step(struct duty *d, enum duty_step step, const struct duty_outcome *o)
{
    struct duty_streams *s = &d->streams;

    s->rounds = step == DUTY_ROUND && o->ok && o->complete ? s->rounds + 1 : 0;
    s->has_base = s->rounds >= (o->took_ms <= DUTY_QUICK_MS ? 1 : CATCH_UP_ROUNDS);
    if (step == DUTY_TRACK && !o->ok) {
        s->asked_for_relay = false;
    }
}

bool synchrony_begins_stream(struct duty *d, const struct duty_facts *f)
{
    struct duty_streams *s = &d->streams;
    const int64_t elapsed_ms = f->now_ms - s->began_ms;

    if (!wants_stream(f) || elapsed_ms < s->backoff_ms) {
        return false;
    }
    if (!s->has_base || d->round_peer != f->entry->standby) {
        d->round_ms = d->failing ? d->round_ms : 0;
        return false;
    }
    if (f->entry->stream == 0) {
        return false;
    }
    if (s->backoff_ms == 0 || elapsed_ms > 2 * (int64_t)BACKOFF_MAX_MS) {
        s->backoff_ms = BACKOFF_MIN_MS;
    } else if (s->backoff_ms < BACKOFF_MAX_MS) {
        s->backoff_ms *= 2;
    }
    s->began_ms = f->now_ms;
    s->next_id = 0;
    s->starting = true;
    return true;
}

/* The record on this host's disk may be older than the stream, so only a read counts. */
uint64_t synchrony_stream_to_end(struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__StandbyStream *stream = stream_of(f);

    if (stream == NULL || !is_primary(f) || stream->id == f->entry->stream) {
        return 0;
    }
    if (d->read_epoch != f->entry->epoch && (f->quorum || entry_failover_s(f->entry) != 0)) {
        return 0;
    }
    d->streams.ended_id = stream->id;
    return stream->id;
}

bool synchrony_awaits_disk_verdict(const struct duty_facts *f)
{
    const Fly__V1__StandbyStream *stream = stream_of(f);

    return stream != NULL && stream->disk_error &&
           f->now_ms - stream->heard_ms < SYNCHRONY_DISK_VERDICT_MS;
}

static bool needs_next_id(const struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__StandbyStream *stream = stream_of(f);

    if (!id_is_used(d, f)) {
        return f->entry->stream == 0 && wants_stream(f);
    }
    if (stream == NULL) {
        return !d->streams.starting || !wants_stream(f);
    }
    if (stream->state == STREAM_STATE(BROKEN)) {
        return !synchrony_awaits_disk_verdict(f);
    }
    return !wants_stream(f) || stream->end_wanted;
}

static void report_as_primary(const struct duty *d, const struct duty_facts *f,
                              Fly__V1__StandbyReport *report)
{
    const Fly__V1__StandbyStream *stream = stream_of(f);

    if (needs_next_id(d, f)) {
        report->next_stream = d->streams.next_id;
    } else if (stream != NULL && stream->state == STREAM_STATE(LIVE) &&
               stream->id != d->streams.ended_id) {
        report->stream = stream->id;
        report->stream_live = true;
    }
}

/* --- the standby --- */

static void report_as_standby(const struct duty_facts *f, Fly__V1__StandbyReport *report)
{
    const Fly__V1__StandbyStream *stream = stream_of(f);

    report->stream = f->copy->round->stream;
    if (stream == NULL || stream->id != report->stream || stream->heard_ms == 0) {
        return;
    }
    const int64_t silence_ms = f->now_ms - stream->heard_ms;
    const int64_t return_ms =
        SYNCHRONY_RETURN_MS + (f->takeover_s > TAKEOVER_MIN_S ? SYNCHRONY_ARP_MS : 0);
    const int64_t overdue_ms = silence_ms - (int64_t)f->takeover_s * 1000;
    report->stream_live = stream->state == STREAM_STATE(LIVE) && silence_ms < STREAM_SILENCE_MS;
    report->stream_silent = stream->state == STREAM_STATE(BROKEN) && !stream->disk_error &&
                            silence_ms >= STREAM_SILENCE_MS && !f->primary_is_alive &&
                            overdue_ms >= return_ms && overdue_ms < SYNCHRONY_TAKEOVER_WINDOW_MS;
}

void synchrony_report(const struct duty *d, const struct duty_facts *f,
                      Fly__V1__StandbyReport *report)
{
    if (is_primary(f)) {
        report_as_primary(d, f, report);
    } else if (copy_whole_volumes(f->copy) > 0) {
        report_as_standby(f, report);
    }
}
