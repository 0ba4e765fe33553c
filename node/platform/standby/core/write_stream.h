/*
 * write_stream - decides when the primary of a synchronous standby may acknowledge a write or a
 * flush. Pure.
 *
 * A position counts the bytes of the frames that the primary has queued. The standby performs the
 * frames in order, and confirms their positions. It stores the first two batches of frames as
 * rounds, so that its copy is always consistent.
 *
 *   ALONE ─▶ FIRST_BATCH ─▶ SECOND_BATCH ─▶ ENTERING ─▶ LIVE ─▶ BROKEN ─▶ ALONE
 *
 * A failure before LIVE leads to ALONE, because nobody relies on the copy yet.
 */
#ifndef FLY_NODE_STANDBY_CORE_WRITE_STREAM_H
#define FLY_NODE_STANDBY_CORE_WRITE_STREAM_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/standby_nodes.pb-c.h"

#define STREAM_STATE(name) FLY__V1__STANDBY_STREAM_STATE__STANDBY_STREAM_STATE_##name

enum {
    STREAM_WINDOW_BYTES = 4 << 20,
    STREAM_PING_MS = 200,
    STREAM_PATIENCE_MS = 2000,       /* of the primary with a silent standby */
    STREAM_SILENCE_MS = 3000,        /* then the standby gives up, and the primary pauses */
    STREAM_JOIN_PATIENCE_MS = 20000, /* of both ends before LIVE, while no program waits */
};

enum write_stream_phase {
    STREAM_ALONE,
    STREAM_FIRST_BATCH,  /* the blocks that the standby lacks, and new writes */
    STREAM_SECOND_BATCH, /* the writes while the standby applies the first batch */
    STREAM_ENTERING,     /* flushes wait from here on */
    STREAM_LIVE,
    STREAM_BROKEN,
};

/* Initially all zero. Positions continue from one stream to the next. */
struct write_stream {
    uint64_t id;
    enum write_stream_phase phase;
    uint64_t queued;
    uint64_t confirmed;
    uint64_t waived;    /* flushes up to here need no confirmation */
    uint64_t batch_end; /* of the last batch that is complete */
    int64_t heard_ms;
};

/* False: another stream has not ended. */
bool write_stream_begin(struct write_stream *s, uint64_t id, int64_t now_ms);
/* Whether frames go to the standby. */
bool write_stream_is_connected(const struct write_stream *s);
/* Counts a frame, and returns the position after it. */
uint64_t write_stream_queue(struct write_stream *s, uint64_t bytes);
/* Counts a flush in any phase. Returns its position for write_stream_releases_flush. */
uint64_t write_stream_queue_flush(struct write_stream *s, uint64_t bytes);
/* The last frame has completed the first or the second batch. */
void write_stream_close_batch(struct write_stream *s);
/* The standby has performed all frames up to `position`. False: that is impossible. */
bool write_stream_confirm(struct write_stream *s, uint64_t position, int64_t now_ms);

/* Whether a write that arrived at that position may be queued now. */
bool write_stream_admits_write(const struct write_stream *s, uint64_t position);
bool write_stream_releases_flush(const struct write_stream *s, uint64_t position);
/* Whether the caller must break the stream. */
bool write_stream_is_overdue(const struct write_stream *s, bool program_waits, int64_t now_ms);

void write_stream_break(struct write_stream *s);
/* The quorum has recorded that the copy of stream `id` is stale. */
void write_stream_end(struct write_stream *s, uint64_t id);
/* The lease is over, and every program that existed at `position` has been killed. */
void write_stream_waive(struct write_stream *s, uint64_t position);

Fly__V1__StandbyStreamState write_stream_state(const struct write_stream *s);
/* Whether the primary's programs must pause, because the standby may have been promoted. */
bool write_stream_pauses_programs(Fly__V1__StandbyStreamState state, int64_t heard_ms,
                                  int64_t now_ms);

#endif
