/*
 * transfers - exports and imports (proto/fly/v1/volume_transfers.proto).
 *
 * volumes.sh produces or consumes the stream on a socket. A buffer between that socket and the
 * node's questions keeps the bytes that a client may request again. Closing the socket ends the
 * script, and an import changes its volume only after this file has created its commit marker.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fly/v1/volume_transfers.pb-c.h"
#include "node/platform/runtime/agent/volume/moment.h"
#include "node/platform/runtime/agent/volume/volume.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/archive.h"
#include "proto/model/workload.h"
#include "proto/wire/window.h"

enum {
    ID_BYTES = 16,
    BUFFER_BYTES = 1 << 20,
    TRANSFERS_MAX = 32,
    WIDE_BUFFER_BYTES = BUFFER_BYTES + WINDOW_MAX, /* of an export whose calls may be ahead */
    WIDE_EXPORTS_MAX = 8,                          /* further ones send one chunk at a time */
    USER_TRANSFERS_MAX = 8,
    WAIT_MS = 2000,
    EXPIRY_MS = 300000,
    CONTESTED_EXPIRY_MS = 10000, /* less than volumes.sh waits for a volume's lock */
    REPLY_BYTES = ARCHIVE_PIECE_MAX + 64,
};

struct transfer {
    struct fly_list link;
    struct agent *agent;
    char id[2 * ID_BYTES + 1];
    char user[FLY_SUBJECT_SIZE];
    char directory[VOLUME_PATH_SIZE];
    bool is_import;
    uint64_t estimate_bytes;

    struct child_run child;
    struct loop_watch stream;
    int words; /* the script's stderr, in memory */
    struct fly_error error;
    bool ended;     /* the stream has no more bytes than these */
    bool committed; /* import: the script has all of them, and may change the volume */
    bool cancelled;
    struct loop_timer expiry;

    bool waits; /* a question, which `patience` answers at the latest */
    uint64_t ticket;
    uint64_t asked_offset;
    struct loop_timer patience;

    uint64_t start; /* the offset in the stream of the first byte that the buffer has */
    uint64_t told;  /* export: where the latest answer ends */
    size_t size;
    size_t capacity;
    uint8_t buffer[]; /* a ring */
};

static bool is_running(const struct transfer *t)
{
    return t->child.watch.fd >= 0;
}

static void destroy(struct transfer *t)
{
    loop_close(&t->agent->loop, &t->stream);
    loop_close(&t->agent->loop, &t->child.watch);
    loop_unset(&t->expiry);
    loop_unset(&t->patience);
    if (t->words >= 0) {
        (void)close(t->words);
    }
    fly_list_drop(&t->link);
    free(t);
}

/* --- the stream --- */

static uint8_t *byte_at(struct transfer *t, uint64_t offset)
{
    return t->buffer + offset % t->capacity;
}

/* How many of `size` bytes from this offset lie before the end of the ring. */
static size_t run_at(const struct transfer *t, uint64_t offset, uint64_t size)
{
    const size_t most = t->capacity - (size_t)(offset % t->capacity);

    return size < most ? (size_t)size : most;
}

static void consume(struct transfer *t, size_t size)
{
    t->start += size;
    t->size -= size;
}

static void read_stream(struct transfer *t)
{
    while (!t->ended && t->size < t->capacity) {
        const uint64_t end = t->start + t->size;
        const ssize_t got = recv(t->stream.fd, byte_at(t, end),
                                 run_at(t, end, t->capacity - t->size), MSG_DONTWAIT);
        if (got < 0) {
            return;
        }
        t->size += (size_t)got;
        t->ended = got == 0;
    }
}

static void write_stream(struct transfer *t)
{
    char marker[2 * VOLUME_PATH_SIZE];
    ssize_t sent = 0;

    while (t->size > 0 &&
           (sent = send(t->stream.fd, byte_at(t, t->start), run_at(t, t->start, t->size),
                        MSG_DONTWAIT | MSG_NOSIGNAL)) > 0) {
        consume(t, (size_t)sent);
    }
    if (t->ended && t->size == 0 && !t->committed && is_running(t)) {
        (void)snprintf(marker, sizeof marker, "%s/commit-%s", t->directory, t->id);
        (void)mknodat(t->agent->volumes.dir.fd, marker, S_IFREG | 0600, 0);
        (void)shutdown(t->stream.fd, SHUT_WR);
        t->committed = true;
    }
}

/* --- answers --- */

static void tell_error(struct agent *a, const struct fly_error *error, uint64_t ticket)
{
    a->hooks.told(a->hooks.user, ticket, &(struct agent_told){.error = *error});
}

static void reply(struct transfer *t)
{
    Fly__V1__VolumeTransferReply r = FLY__V1__VOLUME_TRANSFER_REPLY__INIT;
    const uint64_t end = t->start + t->size;
    uint8_t packed[REPLY_BYTES];

    t->waits = false;
    loop_unset(&t->patience);
    if (t->error.status != FLY_OK && !t->cancelled) {
        tell_error(t->agent, &t->error, t->ticket);
        return;
    }
    if (t->is_import) {
        r.received = end;
    } else if (!t->cancelled) {
        const size_t run = run_at(t, t->asked_offset, end - t->asked_offset);
        r.data.data = byte_at(t, t->asked_offset);
        r.data.len = run < ARCHIVE_PIECE_MAX ? run : ARCHIVE_PIECE_MAX;
        r.window = (uint32_t)(t->capacity - BUFFER_BYTES);
        r.offset = r.window != 0 ? t->asked_offset : 0;
        t->told = t->asked_offset + r.data.len;
        r.estimate_bytes = t->estimate_bytes;
    }
    r.done = !t->cancelled && t->ended && !is_running(t) &&
             (t->is_import || t->asked_offset + r.data.len == end);
    const struct agent_told told = {
        .bytes = {packed, fly__v1__volume_transfer_reply__pack(&r, packed)}};
    t->agent->hooks.told(t->agent->hooks.user, t->ticket, &told);
}

static bool has_news(const struct transfer *t)
{
    if (!is_running(t) || t->cancelled) {
        return !is_running(t);
    }
    return t->is_import ? !t->ended && t->size <= BUFFER_BYTES - ARCHIVE_PIECE_MAX
                        : t->asked_offset < t->start + t->size;
}

/* May destroy the transfer. */
static void advance(struct transfer *t)
{
    if (t->cancelled) {
        loop_close(&t->agent->loop, &t->stream);
    } else if (t->is_import) {
        write_stream(t);
    } else {
        read_stream(t);
    }
    if (t->waits && has_news(t)) {
        reply(t);
    }
    if (t->cancelled && !is_running(t)) {
        destroy(t);
    }
}

static void on_stream(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    advance(FLY_CONTAINER(watch, struct transfer, stream));
}

static void on_patience(struct loop_timer *timer)
{
    reply(FLY_CONTAINER(timer, struct transfer, patience));
}

static void on_expiry(struct loop_timer *timer)
{
    struct transfer *t = FLY_CONTAINER(timer, struct transfer, expiry);

    t->cancelled = true;
    advance(t);
}

static void on_exit_of_script(struct child_run *child, int status)
{
    struct transfer *t = FLY_CONTAINER(child, struct transfer, child);
    char words[1024] = "";
    char text[VOLUME_FAILED_SIZE];

    if (status != 0) {
        (void)!pread(t->words, words, sizeof words - 1, 0);
        volume_script_error(words, text);
        (void)fly_error_set(&t->error, FLY_FAILED_PRECONDITION, "%s",
                            text[0] != '\0' ? text : "the transfer was killed on the host");
        volumes_begin(t->agent);
    }
    advance(t);
}

/* --- opening --- */

static enum fly_status check_export(struct transfer *t, const Fly__V1__OpenVolumeTransfer *q,
                                    const struct volume *v, struct fly_error *error)
{
    if (moment_is_asked(q)) {
        return moment_check(t->agent, q, error);
    }
    if (v == NULL || v->pb.size_bytes == 0) {
        return fly_error_set(error, FLY_NOT_FOUND, "the host has no volume '%s'", q->name);
    }
    if (q->snapshot != 0 && !volume_has_snapshot(v, q->snapshot)) {
        return fly_error_set(error, FLY_NOT_FOUND, "no snapshot %u exists", q->snapshot);
    }
    t->estimate_bytes = v->pb.used_bytes;
    /* A reflink needs no space, and each other way to capture a volume checks for itself. */
    return folders_check_disk(t->agent, q->snapshot != 0 ? v->pb.used_bytes : 0,
                              "a temporary snapshot", error);
}

/* The import of a client that was killed holds the volume's lock, and has changed nothing. A client
 * that is alive renews its time with its next question. */
static void hurry_earlier_imports(const struct transfer *t)
{
    struct fly_list *all = &t->agent->volumes.transfers;

    for (struct fly_list *at = all->next; at != all; at = at->next) {
        struct transfer *other = FLY_CONTAINER(at, struct transfer, link);
        if (other != t && other->is_import && !other->ended && is_running(other) &&
            strcmp(other->directory, t->directory) == 0) {
            loop_set(&t->agent->loop, &other->expiry, CONTESTED_EXPIRY_MS);
        }
    }
}

static enum fly_status check_import(struct transfer *t, const Fly__V1__OpenVolumeTransfer *q,
                                    const struct volume *v, struct fly_error *error)
{
    struct folder directory;

    if (q->size_bytes != 0 &&
        (q->size_bytes < WORKLOAD_DISK_MIN || q->size_bytes > WORKLOAD_DISK_MAX)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "a volume's size must be 10 MB to 10 TB");
    }
    if (v != NULL && v->pb.size_bytes != 0 && !q->replace) {
        return fly_error_set(error, FLY_ALREADY_EXISTS, "volume '%s' already exists", q->name);
    }
    if (v != NULL && v->pb.size_bytes != 0 && !q->purge && !trash_has_room(t->agent)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, VOLUME_NO_TRASH_FOR_REPLACED);
    }
    if (v != NULL && volume_release(t->agent, v->owner, v->name, error) != FLY_OK) {
        return error->status;
    }
    hurry_earlier_imports(t);
    enum fly_status status = volume_open(t->agent, q->subject, q->name, &directory, error);
    if (status == FLY_OK && v == NULL) {
        status = folder_write(&directory, VOLUME_IMPORTING, "", 0, error);
    }
    folder_close(&directory);
    return status;
}

/* False: errno. */
static bool start_script(struct transfer *t, const Fly__V1__OpenVolumeTransfer *q)
{
    char number[VOLUME_NUMBER_SIZE];
    char words[VOLUME_NUMBER_SIZE + sizeof "/proc/self/fd/"];
    const char *const more[] = {
        q->format == FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_TAR ? "tar" : "image", number,
        !q->replace ? ""
        : q->purge  ? "purge"
                    : "trash",
        t->id, NULL};
    int ends[2];

    t->words = memfd_create("words", MFD_CLOEXEC);
    if (t->words < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        return false;
    }
    (void)snprintf(number, sizeof number, "%llu",
                   (unsigned long long)(t->is_import ? q->size_bytes : q->snapshot));
    (void)snprintf(words, sizeof words, "/proc/self/fd/%d", t->words);
    const bool ok =
        loop_watch(&t->agent->loop, &t->stream, ends[0], EPOLLIN | EPOLLOUT | EPOLLET) &&
        (moment_is_asked(q)
             ? moment_start(t->agent, &t->child, q, words, ends[1])
             : volume_script_run(t->agent, &t->child, t->is_import ? "import" : "export",
                                 t->directory, more, words, ends[1]));
    const int error = errno;
    (void)close(ends[1]);
    errno = error;
    return ok;
}

static enum fly_status check_room(struct agent *a, const char *user, struct fly_error *error)
{
    size_t all = 0;
    size_t own = 0;

    for (struct fly_list *at = a->volumes.transfers.next; at != &a->volumes.transfers;
         at = at->next) {
        all++;
        own += strcmp(FLY_CONTAINER(at, struct transfer, link)->user, user) == 0;
    }
    return all < TRANSFERS_MAX && own < USER_TRANSFERS_MAX
               ? FLY_OK
               : fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                               "too many exports and imports are in progress on the host");
}

static size_t choose_capacity(struct agent *a, const Fly__V1__AgentTransferRequest *asked)
{
    size_t wide = 0;

    for (struct fly_list *at = a->volumes.transfers.next; at != &a->volumes.transfers;
         at = at->next) {
        wide += FLY_CONTAINER(at, struct transfer, link)->capacity == WIDE_BUFFER_BYTES;
    }
    return asked->pipelines && !asked->is_import && wide < WIDE_EXPORTS_MAX ? WIDE_BUFFER_BYTES
                                                                            : BUFFER_BYTES;
}

/* NULL: `error` says why not. */
static struct transfer *open_transfer(struct agent *a, const Fly__V1__AgentTransferRequest *asked,
                                      const char *id, struct fly_error *error)
{
    const Fly__V1__OpenVolumeTransfer *q = asked->request->open;
    struct volume volume;
    const bool valid = moment_is_asked(q)
                           ? !asked->is_import
                           : volume_name_ok(q->name) &&
                                 (unsigned)q->format <= FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_IMAGE;

    if (!fly_name_ok(q->subject) || !valid) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid volume name, owner or format");
        return NULL;
    }
    if (check_room(a, asked->user, error) != FLY_OK) {
        return NULL;
    }
    const size_t capacity = choose_capacity(a, asked);
    struct transfer *t = calloc(1, sizeof *t + capacity);
    FLY_CHECK(t != NULL);
    t->capacity = capacity;
    t->agent = a;
    t->is_import = asked->is_import != 0;
    t->child = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_exit_of_script};
    t->stream = (struct loop_watch){.fd = -1, .ready = on_stream};
    t->words = -1;
    t->expiry.due = on_expiry;
    t->patience.due = on_patience;
    memcpy(t->id, id, sizeof t->id);
    (void)fly_copy_string(t->user, sizeof t->user, asked->user);
    (void)snprintf(t->directory, sizeof t->directory, "%.63s/%.63s", q->subject, q->name);
    fly_list_append(&a->volumes.transfers, &t->link);
    const struct volume *v = volume_read(a, q->subject, q->name, &volume) ? &volume : NULL;
    if ((t->is_import ? check_import : check_export)(t, q, v, error) == FLY_OK) {
        if (start_script(t, q)) {
            return t;
        }
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION,
                            "the host cannot start the transfer: %s", strerror(errno));
    }
    destroy(t);
    return NULL;
}

/* --- questions --- */

static struct transfer *find(struct agent *a, const Fly__V1__AgentTransferRequest *asked,
                             struct fly_error *error)
{
    const Fly__V1__VolumeTransferRequest *q = asked != NULL ? asked->request : NULL;
    char id[2 * ID_BYTES + 1];

    if (q == NULL || q->id.len != ID_BYTES) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "a transfer's id must have 16 bytes");
        return NULL;
    }
    fly_hex_encode(q->id.data, ID_BYTES, id);
    for (struct fly_list *at = a->volumes.transfers.next; at != &a->volumes.transfers;
         at = at->next) {
        struct transfer *t = FLY_CONTAINER(at, struct transfer, link);
        if (strcmp(t->id, id) == 0 && strcmp(t->user, asked->user) == 0 &&
            t->is_import == (asked->is_import != 0) && !t->cancelled) {
            return t;
        }
    }
    if (q->open != NULL) {
        return open_transfer(a, asked, id, error);
    }
    (void)fly_error_set(error, FLY_NOT_FOUND,
                        "the transfer has expired, or its host has restarted: start it again");
    return NULL;
}

/* Takes what is new and fits. A repeated chunk changes nothing. */
static void take_data(struct transfer *t, const Fly__V1__VolumeTransferRequest *q)
{
    const uint64_t known = t->start + t->size - q->offset;

    if (t->ended || known > q->data.len || q->data.len - known > BUFFER_BYTES - t->size) {
        return;
    }
    for (size_t at = (size_t)known; at < q->data.len;) {
        const size_t run = run_at(t, q->offset + at, q->data.len - at);
        memcpy(byte_at(t, q->offset + at), q->data.data + at, run);
        t->size += run;
        at += run;
    }
    t->ended = q->end != 0;
}

static void ask(struct transfer *t, const Fly__V1__AgentTransferRequest *asked, uint64_t ticket)
{
    const Fly__V1__VolumeTransferRequest *q = asked->request;
    const bool continues = asked->pipelines && q->ahead && t->capacity == WIDE_BUFFER_BYTES;
    struct fly_error error;

    if (!q->cancel && (q->offset > t->start + t->size || (!t->is_import && q->offset < t->start))) {
        (void)fly_error_set(&error, FLY_OUT_OF_RANGE,
                            "the offset is outside the transfer's window");
        tell_error(t->agent, &error, ticket);
        return;
    }
    if (t->waits) { /* its caller has given up and called again */
        reply(t);
    }
    if (q->cancel) {
        t->cancelled = true;
    } else if (t->is_import) {
        take_data(t, q);
    } else if (asked->wait) { /* the first question of a call has the client's own offset */
        consume(t, (size_t)(q->offset - t->start));
    }
    t->waits = true;
    t->ticket = ticket;
    t->asked_offset = continues && t->told > q->offset ? t->told : q->offset;
    loop_set(&t->agent->loop, &t->patience, asked->wait ? WAIT_MS : 0);
    loop_set(&t->agent->loop, &t->expiry, EXPIRY_MS);
    advance(t);
}

void volume_transfer_answer(struct agent *a, struct fly_bytes question, uint64_t ticket)
{
    Fly__V1__AgentTransferRequest *asked =
        fly__v1__agent_transfer_request__unpack(NULL, question.size, question.data);
    struct fly_error error = {.status = FLY_OK};
    struct transfer *t = find(a, asked, &error);

    if (t != NULL) {
        ask(t, asked, ticket);
    } else {
        tell_error(a, &error, ticket);
    }
    if (asked != NULL) {
        fly__v1__agent_transfer_request__free_unpacked(asked, NULL);
    }
}

void volume_transfers_close(struct agent *a)
{
    for (struct fly_list *at = a->volumes.transfers.next, *next; at != &a->volumes.transfers;
         at = next) {
        next = at->next;
        destroy(FLY_CONTAINER(at, struct transfer, link));
    }
}
