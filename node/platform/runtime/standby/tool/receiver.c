#include "node/platform/runtime/standby/tool/receiver.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/standby/stream/control.h"
#include "node/platform/runtime/standby/stream/frame.h"
#include "node/platform/runtime/standby/stream/handover.h"
#include "node/platform/runtime/standby/stream/jail.h"
#include "node/platform/runtime/standby/tool/apply.h"
#include "node/platform/runtime/standby/tool/tracker.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/model/takeover.h"

enum { KEY_AND_ROUND_FD = 3, LISTENER_FD, LOCK_FD };
enum {
    BATCHES = 2,
    ROUND_MAX = 16384,
    CONFIRM_BYTES = STREAM_WINDOW_BYTES / 8,
    CONFIRM_MS = STREAM_PING_MS / 2,
    WRITEBACK_BYTES = 4 << 20,
    SEEK_BYTES = 16 << 10, /* a smaller write costs the disk as much */
    SPACE_CHECK_BYTES = 8 << 20,
    /* The node must know when and why the stream broke until a takeover is decided. */
    LINGER_MS = (TAKEOVER_MAX_S + 30) * 1000,
    KILL_AGAIN_MS = 50,
    EXIT_MS = 90000,
};

static struct {
    struct group group;
    Fly__V1__StandbyRound *round;
    uint8_t key[PSK_KEY_SIZE];
    struct stream_status status;
    int status_file;

    int socket;
    struct psk_channel *channel;
    struct stream_reader reader;
    uint64_t performed; /* bytes of the stream */
    uint64_t confirmed;
    int64_t confirmed_ms;

    struct apply_images images;
    uint64_t dirty_bytes[STANDBY_VOLUMES_MAX];
    uint64_t unchecked_bytes; /* that may have taken space */
    uint64_t permitted_bytes; /* what the images took when the disk last had space to spare */

    unsigned batches;           /* that the images have */
    struct round_writer *batch; /* NULL: frames go to the images */
    int batch_file;
    uint64_t batch_dirty_bytes;
} receiver;

/* --- the process: its end --- */

static _Noreturn void break_stream(const char *cause)
{
    receiver.status.state = STREAM_STATE(BROKEN);
    (void)fly_copy_string(receiver.status.cause, sizeof receiver.status.cause, cause);
    stream_status_write(receiver.status_file, &receiver.status);
    if (receiver.socket >= 0) {
        (void)close(receiver.socket);
    }
    if (receiver.batch != NULL) {
        (void)close(receiver.batch_file);
        (void)unlink("round");
    }
    pause_ms(LINGER_MS);
    _exit(EXIT_SUCCESS);
}

static void on_disk_failure(void)
{
    receiver.status.disk_error = true;
    break_stream(failure_text());
}

static void check_connection(int error)
{
    char cause[STREAM_CAUSE_SIZE];

    if (error != 0) {
        (void)snprintf(cause, sizeof cause, "the connection to the primary failed: %s",
                       strerror(error));
        break_stream(cause);
    }
}

/* --- answers. Only work causes one, so the primary also notices a hung disk. --- */

static void confirm(void)
{
    uint8_t bytes[STREAM_HEADER_SIZE];
    struct fly_bytes rest = {bytes, sizeof bytes};

    stream_frame_encode(
        &(struct stream_frame){.kind = STREAM_FRAME_CONFIRM, .offset = receiver.performed}, bytes);
    check_connection(psk_channel_send(receiver.channel, &rest));
    check_connection(rest.size > 0 ? ENOBUFS : 0);
    receiver.confirmed = receiver.performed;
    receiver.confirmed_ms = fly_clock_boot_ms();
    stream_status_write(receiver.status_file, &receiver.status);
}

static void confirm_if_due(void)
{
    if (receiver.performed - receiver.confirmed >= CONFIRM_BYTES ||
        fly_clock_boot_ms() - receiver.confirmed_ms >= CONFIRM_MS) {
        confirm();
    }
}

/* --- the disk --- */

/* Keeps the stream at the disk's pace, so that no sync outlasts the primary's patience. */
static bool write_back(int fd, uint64_t *dirty_bytes, uint64_t added)
{
    *dirty_bytes += added;
    if (*dirty_bytes < WRITEBACK_BYTES) {
        return true;
    }
    *dirty_bytes = 0;
    return sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) == 0;
}

static bool write_in_place(void *user, const struct round_extent *e)
{
    const uint64_t cost = e->data != NULL && e->size > SEEK_BYTES ? e->size : SEEK_BYTES;

    (void)user;
    confirm_if_due();
    return apply_write_extent(&receiver.images, e) &&
           write_back(receiver.images.fds[e->volume], &receiver.dirty_bytes[e->volume], cost);
}

static void sync_image(size_t volume)
{
    require(!receiver.images.written[volume] || fdatasync(receiver.images.fds[volume]) == 0,
            "sync the standby's image");
    receiver.images.written[volume] = false;
    receiver.dirty_bytes[volume] = 0;
}

static void sync_images(void)
{
    for (size_t i = 0; i < receiver.round->n_sizes; i++) {
        sync_image(i);
        confirm_if_due();
    }
}

static void begin_batch(void)
{
    receiver.batch_file = open("round", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    require(receiver.batch_file >= 0, "store the round");
    receiver.batch = round_writer_create(receiver.batch_file);
}

/* The steps of apply_round, so that apply_recover completes them after a crash. */
static void commit_batch(void)
{
    Fly__V1__StandbyRound *round = receiver.round;

    require(round_writer_finish(receiver.batch) && fsync(receiver.batch_file) == 0,
            "store the round");
    apply_require_space(receiver.images.thin_bytes);
    receiver.images.thin_bytes = 0;
    round_writer_destroy(receiver.batch);
    receiver.batch = NULL;
    round->time_ms = fly_clock_wall_ms();
    copy_store(receiver.group.copy, round);
    group_store(&receiver.group);
    require(
        round_file_each(receiver.batch_file, round->sizes, round->n_sizes, write_in_place, NULL),
        "apply the round");
    sync_images();
    receiver.group.copy->applying = false;
    group_store(&receiver.group);
    (void)close(receiver.batch_file);
    (void)unlink("round");
    receiver.batches++;
    if (receiver.batches < BATCHES) {
        begin_batch();
    } else {
        receiver.status.state = STREAM_STATE(LIVE);
    }
}

static uint64_t allocated_bytes(void)
{
    uint64_t bytes = 0;
    struct stat info;

    for (size_t i = 0; i < receiver.round->n_sizes; i++) {
        require(fstat(receiver.images.fds[i], &info) == 0, "inspect the standby's image");
        bytes += (uint64_t)info.st_blocks * S_BLKSIZE;
    }
    return bytes;
}

/* A stream may take as much of the host's reserve as one round may. */
static void check_space(void)
{
    const uint64_t bytes = allocated_bytes();

    require_minimal_space();
    if (layout_spare_bytes(AT_FDCWD) > 0 || bytes < receiver.permitted_bytes) {
        receiver.permitted_bytes = bytes;
    }
    apply_require_space(bytes - receiver.permitted_bytes + receiver.images.thin_bytes);
}

static void change(const struct stream_frame *frame)
{
    const struct round_extent extent = {frame->volume, frame->offset, frame->size, frame->data};
    const uint64_t bytes = frame->data != NULL ? frame->size : 0;
    const uint64_t thin_bytes = receiver.round->reserved[frame->volume] ? 0 : bytes;

    receiver.unchecked_bytes += receiver.batch != NULL ? bytes : thin_bytes;
    if (receiver.unchecked_bytes >= SPACE_CHECK_BYTES) {
        receiver.unchecked_bytes = 0;
        check_space();
    }
    if (receiver.batch == NULL) {
        require(write_in_place(NULL, &extent), "write to the standby's image");
        return;
    }
    receiver.images.thin_bytes += thin_bytes;
    require(round_writer_add(receiver.batch, &extent) &&
                write_back(receiver.batch_file, &receiver.batch_dirty_bytes, bytes),
            "store the round");
}

static void grow(uint32_t volume, uint64_t size)
{
    if (size <= receiver.round->sizes[volume]) {
        return;
    }
    sync_images();
    for (size_t i = 0; i < receiver.round->n_sizes; i++) {
        (void)close(receiver.images.fds[i]);
    }
    receiver.round->sizes[volume] = size;
    apply_open_images(&receiver.group, &receiver.images);
    group_store(&receiver.group);
}

/* False: the frame is invalid. */
static bool perform(const struct stream_frame *frame)
{
    const bool commits = frame->kind == STREAM_FRAME_COMMIT;
    const bool flushes = frame->kind == STREAM_FRAME_FLUSH && receiver.batch == NULL;

    if (!stream_frame_fits(frame, receiver.round->sizes, receiver.round->n_sizes) ||
        (commits && receiver.batch == NULL)) {
        return false;
    }
    if (commits) {
        commit_batch();
    } else if (flushes) {
        sync_image(frame->volume);
    } else if (frame->kind == STREAM_FRAME_GROW) {
        grow(frame->volume, frame->size);
    } else if (frame->kind == STREAM_FRAME_DATA || frame->kind == STREAM_FRAME_ZERO) {
        change(frame);
    }
    receiver.performed += stream_frame_size(frame);
    if (commits || flushes) {
        confirm();
    }
    return true;
}

/* --- the connection --- */

static bool take_frames(void *user, struct fly_bytes bytes)
{
    struct stream_frame frame;
    enum stream_read result = STREAM_READ_MORE;

    (void)user;
    receiver.status.heard_ms = fly_clock_boot_ms();
    while ((result = stream_frame_read(&receiver.reader, &bytes, &frame)) == STREAM_READ_FRAME) {
        if (!perform(&frame)) {
            return false;
        }
    }
    confirm_if_due();
    return result == STREAM_READ_MORE;
}

static bool find_key(void *user, uint32_t slice, uint8_t key[static PSK_KEY_SIZE])
{
    (void)user;
    memcpy(key, receiver.key, PSK_KEY_SIZE);
    return slice == receiver.round->primary;
}

static _Noreturn void serve(void)
{
    struct psk_channel *channel = psk_channel_accept(receiver.socket, find_key, NULL);

    receiver.channel = channel;
    for (;;) {
        const int64_t asked_ms = fly_clock_boot_ms();
        if (!psk_channel_is_open(channel)) {
            check_connection(psk_channel_handshake(channel));
        }
        if (psk_channel_is_open(channel)) {
            check_connection(psk_channel_receive(channel, take_frames, NULL));
            check_connection(psk_channel_send(channel, &(struct fly_bytes){.size = 0}));
        }
        const int64_t until_ms =
            receiver.status.heard_ms +
            (receiver.batch == NULL ? STREAM_SILENCE_MS : STREAM_JOIN_PATIENCE_MS);
        if (asked_ms >= until_ms) {
            break_stream("the primary is silent");
        }
        struct pollfd socket = {.fd = receiver.socket,
                                .events = psk_channel_waits_to_write(channel) ? POLLIN | POLLOUT
                                                                              : POLLIN};
        const int64_t left_ms = until_ms - fly_clock_boot_ms();
        (void)poll(&socket, 1, left_ms > 0 ? (int)left_ms : 0);
    }
}

void receiver_run(void)
{
    uint8_t bytes[PSK_KEY_SIZE + ROUND_MAX];
    const ssize_t size = pread(KEY_AND_ROUND_FD, bytes, sizeof bytes, 0);

    require(size > PSK_KEY_SIZE && dprintf(LOCK_FD, "%d\n", getpid()) > 0, "start the receiver");
    layout_record_release(LAYOUT_RECEIVER);
    (void)close(KEY_AND_ROUND_FD);
    memcpy(receiver.key, bytes, PSK_KEY_SIZE);
    receiver.round =
        fly__v1__standby_round__unpack(NULL, (size_t)size - PSK_KEY_SIZE, bytes + PSK_KEY_SIZE);
    receiver.group = (struct group){.state_dir = "/", .copy = layout_read(AT_FDCWD)};
    require(receiver.round != NULL && receiver.group.copy != NULL, "read the copy's state");
    receiver.status_file = stream_status_create(receiver.group.copy->id);
    require(receiver.status_file >= 0 && stream_jail_enter(), "start the receiver");
    receiver.status = (struct stream_status){.id = receiver.round->stream,
                                             .round = receiver.round->id,
                                             .state = STREAM_STATE(JOINING),
                                             .heard_ms = fly_clock_boot_ms()};
    stream_status_write(receiver.status_file, &receiver.status);
    receiver.socket = stream_handover_take(LISTENER_FD, stream_handover_token(receiver.key),
                                           STREAM_JOIN_PATIENCE_MS);
    (void)close(LISTENER_FD);
    if (receiver.socket < 0) {
        break_stream("the primary did not connect");
    }
    on_failure(on_disk_failure);
    receiver.images.round = receiver.round;
    apply_open_images(&receiver.group, &receiver.images);
    receiver.permitted_bytes = allocated_bytes();
    begin_batch();
    serve();
}

/* --- orders --- */

/* The child's descriptors are assigned in order, so none may be the source of a later one. */
static struct fly_process_file inherit(int fd)
{
    const int copy = fd >= 0 ? fcntl(fd, F_DUPFD_CLOEXEC, LOCK_FD + 1) : -1;

    require(copy >= 0, "start the receiver");
    return FLY_FILE_COPY(copy);
}

void receiver_start(const struct group *g, const Fly__V1__StandbyRound *round,
                    const uint8_t key[static PSK_KEY_SIZE])
{
    uint8_t bytes[PSK_KEY_SIZE + ROUND_MAX];

    if (round->n_sizes != g->copy->n_volumes || round->n_reserved != round->n_sizes ||
        fly__v1__standby_round__get_packed_size(round) > ROUND_MAX) {
        fail("the round does not match the copy's volumes");
    }
    require_minimal_space();
    memcpy(bytes, key, PSK_KEY_SIZE);
    const size_t size = PSK_KEY_SIZE + fly__v1__standby_round__pack(round, bytes + PSK_KEY_SIZE);
    const int input = memfd_create("stream", MFD_CLOEXEC);
    const int lock = open(LAYOUT_RECEIVER, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    require(input >= 0 && fly_write_all(input, bytes, size) && lock >= 0 && lock_within(lock, 0),
            "start the receiver");
    struct fly_process process = {.argv = (const char *const[]){"--receive", g->state_dir, NULL}};
    process.files[STDIN_FILENO] = FLY_FILE_NULL(O_RDONLY);
    process.files[KEY_AND_ROUND_FD] = inherit(input);
    process.files[LISTENER_FD] = inherit(stream_handover_listen(stream_handover_token(key)));
    process.files[LOCK_FD] = inherit(lock);
    require(tracker_spawn_self(g, process) > 0, "start the receiver");
}

static void kill_process(int lock)
{
    const int64_t until_ms = fly_clock_boot_ms() + EXIT_MS;

    for (int patience_ms = 0; !lock_within(lock, patience_ms); patience_ms = KILL_AGAIN_MS) {
        char text[32] = "";
        const pid_t pid =
            pread(lock, text, sizeof text - 1, 0) > 0 ? (pid_t)strtol(text, NULL, 10) : 0;
        if (pid > 1) {
            (void)kill(pid, SIGKILL);
        }
        if (fly_clock_boot_ms() >= until_ms) {
            fail("the stream's receiver does not exit");
        }
    }
}

void receiver_end(struct group *g)
{
    char path[PATH_MAX];
    const int lock = open(LAYOUT_RECEIVER, O_RDONLY | O_CLOEXEC);

    if (lock < 0) {
        require(errno == ENOENT, "find the stream's receiver");
        return;
    }
    kill_process(lock);
    (void)close(lock);
    layout_free(g->copy);
    g->copy = layout_read(AT_FDCWD);
    require(g->copy != NULL, "read the copy's state");
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        const int fd = open(group_path(g, i, PLACE_PARKED, "disk", path), O_RDONLY | O_CLOEXEC);
        require(fd >= 0 ? fdatasync(fd) == 0 && close(fd) == 0 : errno == ENOENT,
                "sync the standby's image");
    }
    group_sync_directory(); /* the receiver may have been storing the state */
    if (!g->copy->applying) {
        (void)unlink("round");
    }
    (void)unlink(STREAM_STATUS_LINK);
    (void)unlink(LAYOUT_RECEIVER);
}
