#include "node/platform/runtime/standby/stream/outlet.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "node/platform/runtime/standby/stream/handover.h"
#include "node/platform/standby/core/entry.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { SEND_BYTES = 64 << 10 }; /* fewer wait for the next flush or ping */

struct backlog {
    uint8_t *bytes;
    size_t start;
    size_t end;
    size_t capacity;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t progress = PTHREAD_COND_INITIALIZER;

/* No thread waits for a disk or a socket while it has the mutex. */
static struct {
    struct write_stream stream;
    struct stream_status status;
    int status_file;
    int wakeup;
    unsigned waiting_programs;

    struct psk_channel *channel; /* NULL: no stream is connected, and the rest is invalid */
    int socket;
    uint64_t origin; /* the position at which the stream began */
    int64_t ping_ms;
    uint64_t announced_sizes[STANDBY_VOLUMES_MAX];
    struct backlog backlog;
    struct stream_reader reader;
} outlet;

static void lock(void)
{
    FLY_CHECK(pthread_mutex_lock(&mutex) == 0);
}

static void unlock(void)
{
    FLY_CHECK(pthread_mutex_unlock(&mutex) == 0);
}

static void await_progress(bool for_program)
{
    outlet.waiting_programs += for_program ? 1 : 0;
    FLY_CHECK(pthread_cond_wait(&progress, &mutex) == 0);
    outlet.waiting_programs -= for_program ? 1 : 0;
}

static void publish(void)
{
    outlet.status.state = write_stream_state(&outlet.stream);
    outlet.status.heard_ms = outlet.stream.heard_ms;
    outlet.status.queued = outlet.stream.queued;
    stream_status_write(outlet.status_file, &outlet.status);
}

/* Follows each decision that may have changed the phase or released a flush. */
static void settle(void)
{
    if (outlet.channel != NULL && !write_stream_is_connected(&outlet.stream)) {
        psk_channel_destroy(outlet.channel);
        (void)close(outlet.socket);
        free(outlet.backlog.bytes);
        outlet.channel = NULL;
        outlet.backlog = (struct backlog){.bytes = NULL};
    }
    publish();
    (void)eventfd_write(outlet.wakeup, 1);
    (void)pthread_cond_broadcast(&progress);
}

/* `error` may be 0. */
static void break_stream(const char *cause, int error)
{
    if (outlet.channel != NULL) {
        (void)snprintf(outlet.status.cause, sizeof outlet.status.cause, "%s%s%s", cause,
                       error != 0 ? ": " : "", error != 0 ? strerror(error) : "");
        write_stream_break(&outlet.stream);
        settle();
    }
}

static bool carries(uint64_t round)
{
    return outlet.channel != NULL && outlet.status.round == round;
}

/* --- sending --- */

/* The window bounds the backlog. */
static void append(const struct stream_frame *frame)
{
    struct backlog *b = &outlet.backlog;
    const size_t size = stream_frame_size(frame);

    if (b->start > 0 && b->start >= b->end - b->start) {
        memmove(b->bytes, b->bytes + b->start, b->end - b->start);
        b->end -= b->start;
        b->start = 0;
    }
    if (b->capacity - b->end < size) {
        b->capacity = b->end + size + STREAM_WINDOW_BYTES;
        b->bytes = realloc(b->bytes, b->capacity);
        FLY_CHECK(b->bytes != NULL);
    }
    stream_frame_encode(frame, b->bytes + b->end);
    b->end += size;
}

static uint64_t queue(const struct stream_frame *frame)
{
    append(frame);
    return write_stream_queue(&outlet.stream, stream_frame_size(frame));
}

static void transmit(void)
{
    struct backlog *b = &outlet.backlog;

    if (outlet.channel == NULL || !psk_channel_is_open(outlet.channel) || b->bytes == NULL) {
        return;
    }
    struct fly_bytes rest = {b->bytes + b->start, b->end - b->start};
    const bool was_blocked = psk_channel_waits_to_write(outlet.channel);
    const int error = psk_channel_send(outlet.channel, &rest);
    b->start = b->end - rest.size;
    if (error != 0) {
        break_stream("the connection to the standby failed", error);
    } else if (!was_blocked && psk_channel_waits_to_write(outlet.channel)) {
        (void)eventfd_write(outlet.wakeup, 1);
    }
}

void outlet_await_room(bool for_program)
{
    lock();
    const uint64_t position = outlet.stream.queued;
    while (!write_stream_admits_write(&outlet.stream, position)) {
        await_progress(for_program);
    }
    unlock();
}

void outlet_add_change(const struct stream_frame *frame, uint64_t volume_size)
{
    lock();
    if (outlet.channel != NULL) {
        if (volume_size > outlet.announced_sizes[frame->volume]) {
            outlet.announced_sizes[frame->volume] = volume_size;
            (void)queue(&(struct stream_frame){
                .kind = STREAM_FRAME_GROW, .volume = frame->volume, .size = volume_size});
        }
        (void)queue(frame);
        outlet.status.changes++;
        if (outlet.backlog.end - outlet.backlog.start >= SEND_BYTES) {
            transmit();
        }
    }
    unlock();
}

uint64_t outlet_add_flush(uint32_t volume)
{
    lock();
    const uint64_t position = write_stream_queue_flush(&outlet.stream, STREAM_HEADER_SIZE);
    if (outlet.channel != NULL) {
        append(&(struct stream_frame){.kind = STREAM_FRAME_FLUSH, .volume = volume});
        transmit();
    } else {
        publish();
    }
    unlock();
    return position;
}

void outlet_await_release(uint64_t position)
{
    lock();
    while (!write_stream_releases_flush(&outlet.stream, position)) {
        await_progress(true);
    }
    unlock();
}

bool outlet_await_confirmation(uint64_t round, uint64_t position)
{
    lock();
    while (carries(round) && outlet.stream.confirmed < position) {
        await_progress(false);
    }
    const bool confirmed = carries(round);
    unlock();
    return confirmed;
}

bool outlet_commit(uint64_t round)
{
    uint64_t position = UINT64_MAX;

    lock();
    if (carries(round)) {
        position = queue(&(struct stream_frame){.kind = STREAM_FRAME_COMMIT});
        write_stream_close_batch(&outlet.stream);
        transmit();
    }
    unlock();
    return outlet_await_confirmation(round, position);
}

/* --- the connection's thread --- */

static bool take_confirmations(void *user, struct fly_bytes bytes)
{
    struct stream_frame frame;
    enum stream_read result = STREAM_READ_MORE;

    (void)user;
    while ((result = stream_frame_read(&outlet.reader, &bytes, &frame)) == STREAM_READ_FRAME) {
        if (frame.kind != STREAM_FRAME_CONFIRM ||
            !write_stream_confirm(&outlet.stream, outlet.origin + frame.offset,
                                  fly_clock_boot_ms())) {
            return false;
        }
    }
    return result == STREAM_READ_MORE;
}

static void serve_connection(void)
{
    const int64_t now_ms = fly_clock_boot_ms();
    const int error = psk_channel_is_open(outlet.channel)
                          ? psk_channel_receive(outlet.channel, take_confirmations, NULL)
                          : psk_channel_handshake(outlet.channel);

    if (error != 0) {
        break_stream("the connection to the standby failed", error);
        return;
    }
    if (write_stream_is_overdue(&outlet.stream, outlet.waiting_programs > 0, now_ms)) {
        break_stream("the standby does not answer", 0);
        return;
    }
    if (now_ms >= outlet.ping_ms || outlet.status.state != write_stream_state(&outlet.stream)) {
        outlet.ping_ms = now_ms + STREAM_PING_MS;
        (void)queue(&(struct stream_frame){.kind = STREAM_FRAME_PING});
        publish();
    }
    transmit();
}

void outlet_run(void)
{
    for (;;) {
        struct pollfd watched[] = {{.fd = outlet.wakeup, .events = POLLIN}, {.fd = -1}};
        int timeout_ms = -1;
        lock();
        if (outlet.channel != NULL) {
            serve_connection();
        }
        if (outlet.channel != NULL) {
            const int64_t left_ms = outlet.ping_ms - fly_clock_boot_ms();
            timeout_ms = left_ms > 0 ? (int)left_ms : 0;
            watched[1].fd = outlet.socket;
            watched[1].events =
                psk_channel_waits_to_write(outlet.channel) ? POLLIN | POLLOUT : POLLIN;
        }
        unlock();
        (void)pthread_cond_broadcast(&progress);
        if (poll(watched, FLY_ARRAY_COUNT(watched), timeout_ms) > 0 && watched[0].revents != 0) {
            (void)eventfd_read(outlet.wakeup, &(eventfd_t){0});
        }
    }
}

/* --- a stream's beginning and end --- */

void outlet_init(int status_file)
{
    outlet.status_file = status_file;
    outlet.wakeup = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    FLY_CHECK(outlet.wakeup >= 0);
}

bool outlet_begin(const struct relay_order *order, int socket)
{
    char marker[64];

    (void)snprintf(marker, sizeof marker, STREAM_MARKER_PREFIX "%016" PRIx64 "\n",
                   stream_handover_token(order->key));
    lock();
    const bool begun = write_stream_begin(&outlet.stream, order->id, fly_clock_boot_ms());
    if (begun) {
        outlet.status = (struct stream_status){.id = order->id, .round = order->round};
        outlet.channel = psk_channel_dial(socket, marker, order->own_slice, order->key);
        outlet.socket = socket;
        outlet.origin = outlet.stream.queued;
        outlet.reader.size = 0;
        memset(outlet.announced_sizes, 0, sizeof outlet.announced_sizes);
        settle();
    } else {
        (void)close(socket);
    }
    unlock();
    return begun;
}

bool outlet_carries(uint64_t round)
{
    lock();
    const bool result = carries(round);
    unlock();
    return result;
}

void outlet_report_disk_error(int error)
{
    lock();
    outlet.status.disk_error = error != ENOSPC;
    break_stream("cannot use the primary's disk", error);
    publish();
    unlock();
}

void outlet_abandon_join(uint64_t round)
{
    lock();
    if (carries(round) && outlet.stream.phase != STREAM_LIVE) {
        break_stream("the catch-up was interrupted", 0);
    }
    unlock();
}

void outlet_end(uint64_t id)
{
    lock();
    write_stream_end(&outlet.stream, id);
    settle();
    unlock();
}

void outlet_waive(uint64_t position)
{
    lock();
    write_stream_waive(&outlet.stream, position);
    settle();
    unlock();
}

void outlet_want_end(void)
{
    lock();
    outlet.status.end_wanted = true;
    publish();
    unlock();
}
