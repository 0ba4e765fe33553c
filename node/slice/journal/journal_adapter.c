/*
 * journal_adapter - makes the disk backend of libraft 0.22 (Debian 13) behave like that of 0.15.
 * With 0.15, this file does nothing. It is the layer below journal_io.c.
 *
 * - Version 0.22 reports no failed write and no segment that it could not create. It retries on a
 *   timer, and crashes when it retries a write. Only its tracer mentions either failure, so the
 *   adapter listens there and fails the appends itself.
 * - Its close never ends if a write fails during the close, or with a second segment in use. So the
 *   adapter submits one merged append at a time, and delays the close until no write is in flight.
 * - It encodes snapshots on the event loop. The adapter moves that work to the thread pool.
 *
 * Shell.
 */
#include "node/slice/journal/journal_state.h"

#ifndef RAFT_VERSION_NUMBER

int journal_adapter_install(struct journal *j)
{
    (void)j;
    return 0;
}

#else

#include "proto/base/check.h"
#include "proto/base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    MERGED_ENTRIES_MAX = 1024,
    ENTRY_HEADER_BYTES = 16,
    SEGMENT_RETRY_MS = 100, /* the first retry is also the first sign of the failure */
    SNAPSHOT_RETRY_MS = 5000,
};

struct append {
    struct append *next;
    struct raft_io_append *request;
    raft_io_append_cb callback;
    struct raft_entry entry;
};

struct journal_adapter {
    struct journal *journal;
    struct raft_io backend; /* libraft's own functions */
    struct raft_tracer tracer;
    uv_idle_t turn;
    bool turn_open;

    struct append *first, **last; /* unanswered appends, oldest first */
    unsigned submitted;           /* how many of them `merged` contains */
    struct raft_io_append merged;
    struct raft_entry entries[MERGED_ENTRIES_MAX];
    bool writing; /* the kernel or a pool thread has a write */
    bool failed;  /* no further append is submitted */

    int (*encode)(struct raft_fsm *fsm, struct raft_buffer **buffers, unsigned *count);
    uv_work_t work;
    bool encoding;
    int encode_code;
    struct raft_snapshot snapshot;
    unsigned trailing;
    struct raft_io_snapshot_put put, *put_request;
    raft_io_snapshot_put_cb put_callback;

    raft_io_close_cb close_callback; /* set while the close is delayed */
};

static void on_turn(uv_idle_t *handle);

static struct journal_adapter *adapter_of(struct raft_io *io)
{
    return FLY_CONTAINER(io, struct journal, io)->adapter;
}

static void schedule(struct journal_adapter *a)
{
    if (!a->turn_open) {
        a->turn_open = true;
        uv_idle_init(a->journal->config.loop, &a->turn);
        a->turn.data = a;
    }
    if (!uv_is_closing((uv_handle_t *)&a->turn)) {
        uv_idle_start(&a->turn, on_turn);
    }
}

/* --- appends --- */

static void answer(struct journal_adapter *a, unsigned count, int status)
{
    a->submitted = 0;
    for (; count > 0 && a->first != NULL; count--) {
        struct append *append = a->first;
        a->first = append->next;
        if (a->first == NULL) {
            a->last = &a->first;
        }
        append->callback(append->request, status);
        free(append);
    }
}

static void fail_appends(struct journal_adapter *a, int status)
{
    a->failed = true;
    answer(a, UINT_MAX, status);
}

static void on_written(struct raft_io_append *request, int status)
{
    struct journal_adapter *a = request->data;

    if (status != 0) {
        fail_appends(a, status);
    } else {
        answer(a, a->submitted, 0);
    }
}

static void submit(struct journal_adapter *a)
{
    struct journal *j = a->journal;
    size_t bytes = 0;

    for (const struct append *append = a->first;
         append != NULL && a->submitted < MERGED_ENTRIES_MAX; append = append->next) {
        bytes += append->entry.buf.len + ENTRY_HEADER_BYTES;
        if (a->submitted > 0 && bytes > j->batch_max) {
            break;
        }
        a->entries[a->submitted++] = append->entry;
    }
    j->io.errmsg[0] = '\0';
    a->merged.data = a;
    const int code = a->backend.append(&j->io, &a->merged, a->entries, a->submitted, on_written);
    if (code != 0) {
        j->stuck = !journal_append_was_refused(&j->io);
        fail_appends(a, code);
    }
}

static int adapter_append(struct raft_io *io, struct raft_io_append *request,
                          const struct raft_entry entries[], unsigned count,
                          raft_io_append_cb callback)
{
    struct journal_adapter *a = adapter_of(io);
    struct append *append = malloc(sizeof *append);

    FLY_CHECK(count == 1); /* raft_apply takes no more */
    if (append == NULL) {
        return RAFT_NOMEM;
    }
    *append = (struct append){.request = request, .callback = callback, .entry = entries[0]};
    *a->last = append;
    a->last = &append->next;
    schedule(a);
    return 0;
}

/* --- failures --- */

/* libraft keeps the cause to itself, so try the same allocation. Returns an errno value, or 0. */
static int try_allocation(const struct journal *j, size_t size)
{
    const int fd = open(j->dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (fd < 0) {
        return errno;
    }
    const int cause = posix_fallocate(fd, 0, (off_t)size);
    close(fd);
    return cause;
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static void on_write_failed(struct journal_adapter *a)
{
    struct raft_io *io = &a->journal->io;
    char no_space[32];

    raft_uv_set_disk_retry(io, UINT_MAX); /* libraft is about to start the timer */
    snprintf(no_space, sizeof no_space, "write failed: %d", -ENOSPC);
    const bool full = starts_with(io->errmsg, "short write") || strcmp(io->errmsg, no_space) == 0;
    fail_appends(a, full ? RAFT_NOSPACE : RAFT_IOERR);
}

static void on_segment_failed(struct journal_adapter *a)
{
    struct journal *j = a->journal;

    if (a->submitted == 0 || a->writing) {
        return; /* no append needs the segment yet */
    }
    const int cause = try_allocation(j, j->config.segment_bytes);
    snprintf(j->io.errmsg, sizeof j->io.errmsg, "cannot create a segment%s%s",
             cause != 0 ? ": " : "", cause != 0 ? uv_strerror(-cause) : "");
    fail_appends(a, cause == ENOSPC ? RAFT_NOSPACE : RAFT_IOERR);
}

static void on_snapshot_failed(struct journal_adapter *a)
{
    struct journal *j = a->journal;
    const int cause = try_allocation(j, SEGMENT_SNAPSHOT_HEAD + j->encoded_size);

    j->stats.snapshot_failures++;
    fly_log_warn("journal.snapshot_failed", F_STR("dir", j->dir), F_U64("index", j->view_index),
                 F_STR("reason", cause != 0 ? uv_strerror(-cause) : "cannot write its files"));
    raft_uv_set_disk_retry(&j->io, SNAPSHOT_RETRY_MS); /* until the next turn */
    schedule(a);
}

/* Pool threads trace too, but none of these events. */
static void on_trace(struct raft_tracer *tracer, int type, const void *data)
{
    struct journal_adapter *a = tracer->impl;

    if (type == RAFT_UV_TRACER_WRITE_SUBMIT) {
        a->writing = true;
    } else if (type == RAFT_UV_TRACER_WRITE_COMPLETE) {
        a->writing = false;
        schedule(a);
    } else if (type == RAFT_TRACER_DIAGNOSTIC) {
        const char *message = ((const struct raft_tracer_info *)data)->diagnostic.message;
        if (starts_with(message, "retry failed write")) {
            on_write_failed(a);
        } else if (starts_with(message, "retry creating segment")) {
            on_segment_failed(a);
        } else if (starts_with(message, "retry snapshot write")) {
            on_snapshot_failed(a);
        }
    }
}

/* --- snapshots --- */

static void on_put(struct raft_io_snapshot_put *request, int status)
{
    struct journal_adapter *a = request->data;

    raft_free(a->snapshot.bufs);
    a->put_callback(a->put_request, status);
}

static void encode_snapshot(uv_work_t *work)
{
    struct journal_adapter *a = work->data;

    a->encode_code = a->encode(&a->journal->fsm, &a->snapshot.bufs, &a->snapshot.n_bufs);
}

static void on_encoded(uv_work_t *work, int status)
{
    struct journal_adapter *a = work->data;
    struct journal *j = a->journal;
    int code = status != 0 || j->closing || j->dead ? RAFT_CANCELED : a->encode_code;

    a->encoding = false;
    a->put.data = a;
    if (code == 0) {
        code = a->backend.snapshot_put(&j->io, a->trailing, &a->put, &a->snapshot, on_put);
    }
    if (code != 0) {
        on_put(&a->put, code);
    }
    schedule(a);
}

static int adapter_snapshot_put(struct raft_io *io, unsigned trailing,
                                struct raft_io_snapshot_put *request,
                                const struct raft_snapshot *snapshot,
                                raft_io_snapshot_put_cb callback)
{
    struct journal_adapter *a = adapter_of(io);

    a->snapshot = *snapshot; /* still without buffers */
    a->trailing = trailing;
    a->put_request = request;
    a->put_callback = callback;
    a->encoding = true;
    a->work.data = a;
    FLY_CHECK(uv_queue_work(a->journal->config.loop, &a->work, encode_snapshot, on_encoded) == 0);
    return 0;
}

/* --- turns and closing --- */

static void on_turn(uv_idle_t *handle)
{
    struct journal_adapter *a = handle->data;
    struct journal *j = a->journal;

    uv_idle_stop(handle);
    if (!a->failed) {
        raft_uv_set_disk_retry(&j->io, SEGMENT_RETRY_MS);
    }
    if (a->close_callback != NULL) {
        if (!a->writing && !a->encoding) {
            uv_close((uv_handle_t *)handle, NULL);
            a->backend.close(&j->io, a->close_callback);
            fail_appends(a, RAFT_CANCELED);
        }
    } else if (a->first != NULL && a->submitted == 0 && !a->failed && !j->dead) {
        submit(a);
    }
}

static void adapter_close(struct raft_io *io, raft_io_close_cb callback)
{
    struct journal_adapter *a = adapter_of(io);

    a->close_callback = callback;
    schedule(a);
}

int journal_adapter_install(struct journal *j)
{
    struct journal_adapter *a = calloc(1, sizeof *a);

    if (a == NULL) {
        return RAFT_NOMEM;
    }
    j->adapter = a;
    a->journal = j;
    a->last = &a->first;
    a->backend = j->io;
    a->encode = j->fsm.snapshot_async;
    a->tracer = (struct raft_tracer){.impl = a, .version = 2, .emit = on_trace};
    j->fsm.snapshot_async = NULL;
    j->io.append = adapter_append;
    j->io.snapshot_put = adapter_snapshot_put;
    j->io.close = adapter_close;
    raft_uv_set_tracer(&j->io, &a->tracer);
    raft_uv_set_disk_retry(&j->io, SEGMENT_RETRY_MS);
    return 0;
}

#endif
