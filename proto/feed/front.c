#include "proto/feed/front.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"

enum {
    AWAY_S = 30,
    GREETING_MS = 2000,
    AGAIN_MS = 20, /* after the kernel had no room for a connection */
    BACKLOG = 128,
    EVENTS_MAX = 64,
    ACCEPTS_MAX = 64,
    READS_MAX = 8,                   /* of one line, before the others have their turn */
    INNER_HEAD = 1 + SP_LENGTH_SIZE, /* a type comes first there */
    HEARTBEAT_BYTES_MAX = 2048,      /* of all that wait for the thread */
    WAKE = 2 * FEED_CONNECTIONS_MAX, /* these and 2 * line, 2 * line + 1: what epoll tells */
    LISTENER,
};

/* One connection. */
struct line {
    int outer;        /* -1: it is over */
    int inner;        /* -1: not yet */
    int64_t until_ms; /* for its greeting; INT64_MAX: it was let in */
    uint8_t greeting[SP_GREETING_SIZE];
    size_t greeting_size;
    size_t inner_greeting; /* bytes of nng's that are still to come */
    unsigned inner_head;   /* bytes of a message's head that have come */
    uint64_t inner_length; /* as they say */
    uint64_t inner_body;   /* bytes of a message that are still to come */
    uint8_t *rest;         /* what the subscriber did not take yet; NULL: it took all */
    size_t rest_size;
    size_t rest_sent;
};

/* What other threads ask for. */
struct orders {
    bool stops;
    size_t size;
    uint8_t heartbeats[HEARTBEAT_BYTES_MAX]; /* each with its length, as on the wire */
};

struct feed_front {
    uint16_t port;
    struct sockaddr_un file; /* of the listener, once it is bound; zero: TCP */
    struct feed_counts *counts;
    pthread_t thread;
    int wake;
    int epoll;
    int listener;
    int door; /* the caller's */
    pthread_mutex_t lock;
    struct orders orders; /* under the lock */

    /* the thread's own */
    int64_t accept_ms; /* not accepting until then; 0: it is */
    struct line lines[FEED_CONNECTIONS_MAX];
    uint8_t bytes[SP_READ_SIZE];
};

/* --- lines --- */

static bool watch(struct feed_front *f, int operation, int fd, uint32_t events, size_t what)
{
    struct epoll_event event = {.events = events, .data.u64 = what};

    return epoll_ctl(f->epoll, operation, fd, &event) == 0;
}

static size_t outer_of(const struct feed_front *f, const struct line *line)
{
    return 2 * (size_t)(line - f->lines);
}

static size_t inner_of(const struct feed_front *f, const struct line *line)
{
    return outer_of(f, line) + 1;
}

/* nng is asked to end its side, by a message that no subscriber would send: it may not have got
 * round to a connection that is simply closed, and would then keep it for ever. */
static void leave_nng(struct feed_front *f, struct line *line)
{
    static const uint8_t empty_message[INNER_HEAD] = {1};

    if (send(line->inner, empty_message, sizeof empty_message, MSG_NOSIGNAL) !=
            sizeof empty_message ||
        (!watch(f, EPOLL_CTL_ADD, line->inner, EPOLLIN, inner_of(f, line)) && errno != EEXIST)) {
        (void)close(line->inner);
        line->inner = -1;
    }
}

/* The line is free when nng has hung up too. */
static void hang_up(struct feed_front *f, struct line *line)
{
    if (line->outer < 0) {
        return;
    }
    feed_count(&f->counts->closed, line->until_ms == INT64_MAX ? 1 : 0);
    (void)close(line->outer);
    free(line->rest);
    line->outer = -1;
    line->rest = NULL;
    if (line->inner >= 0) {
        leave_nng(f, line);
    }
}

/* The subscriber has greeted: connects it with nng. When nng has no room for it yet, it waits. */
static void let_in(struct feed_front *f, struct line *line)
{
    struct sockaddr_un door = {.sun_family = AF_UNIX};
    uint8_t greeting[SP_GREETING_SIZE];

    (void)snprintf(door.sun_path, sizeof door.sun_path, "/proc/self/fd/%d", f->door);
    sp_greeting(SP_SUB, greeting);
    line->inner = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (line->inner < 0) {
        return;
    }
    if (connect(line->inner, (const struct sockaddr *)&door, sizeof door) != 0) {
        (void)close(line->inner);
        line->inner = -1;
        return;
    }
    line->inner_greeting = SP_GREETING_SIZE;
    line->until_ms = INT64_MAX;
    feed_count(&f->counts->opened, 1);
    if (send(line->inner, greeting, sizeof greeting, MSG_NOSIGNAL) != sizeof greeting ||
        !watch(f, EPOLL_CTL_ADD, line->inner, EPOLLIN, inner_of(f, line))) {
        hang_up(f, line);
    }
}

static bool wants_in(const struct line *line)
{
    return line->outer >= 0 && line->inner < 0 && line->greeting_size == SP_GREETING_SIZE;
}

/* nng's bytes become those of the wire, in place: no greeting, and types only for IPC. Returns
 * their size. */
static size_t translate(struct line *line, bool ipc, uint8_t *data, size_t size)
{
    size_t out = 0;

    for (size_t in = 0; in < size;) {
        size_t part = 1;
        if (line->inner_greeting > 0) {
            line->inner_greeting--;
        } else if (line->inner_body > 0) {
            part = line->inner_body < size - in ? (size_t)line->inner_body : size - in;
            memmove(data + out, data + in, part);
            line->inner_body -= part;
            out += part;
        } else {
            line->inner_length = line->inner_length << 8 | data[in];
            if (line->inner_head++ > 0 || ipc) {
                data[out++] = data[in];
            }
            if (line->inner_head == INNER_HEAD) {
                line->inner_head = 0;
                line->inner_body = line->inner_length;
            }
        }
        in += part;
    }
    return out;
}

/* Keeps what the subscriber did not take, and leaves nng alone until it did. */
static bool keep_rest(struct feed_front *f, struct line *line, const uint8_t *data, size_t size)
{
    line->rest = malloc(size);
    if (line->rest == NULL) {
        return false;
    }
    memcpy(line->rest, data, size);
    line->rest_size = size;
    line->rest_sent = 0;
    return watch(f, EPOLL_CTL_DEL, line->inner, 0, 0) &&
           watch(f, EPOLL_CTL_MOD, line->outer, EPOLLIN | EPOLLOUT, outer_of(f, line));
}

static bool send_rest(struct feed_front *f, struct line *line)
{
    ssize_t n = send(line->outer, line->rest + line->rest_sent, line->rest_size - line->rest_sent,
                     MSG_NOSIGNAL);

    if (n < 0) {
        return sp_later();
    }
    line->rest_sent += (size_t)n;
    if (line->rest_sent < line->rest_size) {
        return true;
    }
    free(line->rest);
    line->rest = NULL;
    return watch(f, EPOLL_CTL_MOD, line->outer, EPOLLIN, outer_of(f, line)) &&
           watch(f, EPOLL_CTL_ADD, line->inner, EPOLLIN, inner_of(f, line));
}

static bool pass_on(struct feed_front *f, struct line *line, const uint8_t *data, size_t size)
{
    ssize_t sent = size > 0 ? send(line->outer, data, size, MSG_NOSIGNAL) : 0;

    if (sent < 0 && !sp_later()) {
        return false;
    }
    sent = sent < 0 ? 0 : sent;
    return (size_t)sent == size || keep_rest(f, line, data + sent, size - (size_t)sent);
}

/* From nng to the subscriber; false: it is over. */
static bool carry(struct feed_front *f, struct line *line)
{
    for (int i = 0; i < READS_MAX && line->rest == NULL; i++) {
        ssize_t size = recv(line->inner, f->bytes, sizeof f->bytes, 0);
        if (size < 0 && sp_later()) {
            return true;
        }
        if (size <= 0) {
            (void)close(line->inner);
            line->inner = -1;
            return false;
        }
        const bool ipc = f->file.sun_family == AF_UNIX;
        size_t out = line->outer >= 0 ? translate(line, ipc, f->bytes, (size_t)size) : 0;
        if (!pass_on(f, line, f->bytes, out)) {
            return false;
        }
        if ((size_t)size < sizeof f->bytes) {
            break; /* epoll tells of more */
        }
    }
    return true;
}

static bool is_between_messages(const struct line *line)
{
    return line->outer >= 0 && line->inner >= 0 && line->inner_greeting == 0 &&
           line->inner_head == 0 && line->inner_body == 0 && line->rest == NULL;
}

/* False: the thread is to end. */
static bool take_orders(struct feed_front *f)
{
    uint64_t times = 0;

    (void)!read(f->wake, &times, sizeof times);
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    const bool stops = f->orders.stops;
    const size_t size = f->orders.size;
    memcpy(f->bytes, f->orders.heartbeats, size);
    f->orders.size = 0;
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(f->lines); i++) {
        struct line *line = &f->lines[i];
        if (is_between_messages(line) && !pass_on(f, line, f->bytes, size)) {
            hang_up(f, line);
        }
    }
    return !stops;
}

/* From the subscriber, who has nothing to say but its greeting; false: it is over. */
static bool hear(struct feed_front *f, struct line *line)
{
    uint8_t more = 0;

    if (line->greeting_size == sizeof line->greeting) {
        return recv(line->outer, &more, sizeof more, 0) < 0 && sp_later();
    }
    ssize_t size = recv(line->outer, line->greeting + line->greeting_size,
                        sizeof line->greeting - line->greeting_size, 0);
    if (size <= 0) {
        return size < 0 && sp_later();
    }
    line->greeting_size += (size_t)size;
    if (line->greeting_size < sizeof line->greeting) {
        return true;
    }
    if (!sp_greeting_is(line->greeting, SP_SUB)) {
        return false;
    }
    let_in(f, line);
    return true;
}

/* --- the thread --- */

static struct line *vacant_line(struct feed_front *f)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(f->lines); i++) {
        if (f->lines[i].outer < 0 && f->lines[i].inner < 0) {
            return &f->lines[i];
        }
    }
    return NULL;
}

static void welcome(struct feed_front *f, int fd, int64_t now_ms)
{
    struct line *line = descriptors_spare(fd) ? vacant_line(f) : NULL;
    uint8_t greeting[SP_GREETING_SIZE];

    if (line == NULL) {
        feed_count(&f->counts->refused, 1);
        (void)close(fd);
        return;
    }
    *line = (struct line){.outer = fd, .inner = -1, .until_ms = now_ms + GREETING_MS};
    sp_tune(fd, AWAY_S);
    sp_greeting(SP_PUB, greeting);
    if (send(fd, greeting, sizeof greeting, MSG_NOSIGNAL) != sizeof greeting ||
        !watch(f, EPOLL_CTL_ADD, fd, EPOLLIN, outer_of(f, line))) {
        hang_up(f, line);
    }
}

/* What goes wrong with one connection is over with it; when the process or the kernel has no room,
 * the others wait in the backlog. */
static void accept_some(struct feed_front *f, int64_t now_ms)
{
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        int fd = accept4(f->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd >= 0) {
            welcome(f, fd, now_ms);
        } else if (errno == EAGAIN) {
            return;
        } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            f->accept_ms = now_ms + AGAIN_MS;
            (void)watch(f, EPOLL_CTL_MOD, f->listener, 0, LISTENER);
            return;
        }
    }
}

static void ready(struct feed_front *f, size_t what, int64_t now_ms)
{
    if (what == LISTENER) {
        accept_some(f, now_ms);
        return;
    }
    struct line *line = &f->lines[what / 2];
    bool goes_on = true;
    if (what % 2 == 1) {
        goes_on = line->inner < 0 || carry(f, line);
    } else if (line->outer >= 0) {
        goes_on = hear(f, line) && (line->rest == NULL || send_rest(f, line));
    }
    if (!goes_on) {
        hang_up(f, line);
    }
}

/* How long nothing but a socket needs it; -1: for ever. */
static int tend(struct feed_front *f, int64_t now_ms)
{
    int64_t due_ms = INT64_MAX;

    if (f->accept_ms != 0 && now_ms >= f->accept_ms) {
        f->accept_ms = 0;
        (void)watch(f, EPOLL_CTL_MOD, f->listener, EPOLLIN, LISTENER);
    }
    if (f->accept_ms != 0) {
        due_ms = f->accept_ms;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(f->lines); i++) {
        struct line *line = &f->lines[i];
        if (line->outer >= 0 && now_ms >= line->until_ms) {
            hang_up(f, line);
        }
        if (wants_in(line)) {
            let_in(f, line);
        }
        if (line->outer >= 0) {
            int64_t line_ms = wants_in(line) ? now_ms + AGAIN_MS : line->until_ms;
            due_ms = line_ms < due_ms ? line_ms : due_ms;
        }
    }
    return due_ms == INT64_MAX ? -1 : (int)(due_ms - now_ms);
}

static void *run(void *user)
{
    struct feed_front *f = user;
    struct epoll_event events[EVENTS_MAX];

    for (;;) {
        int wait_ms = tend(f, fly_clock_boot_ms());
        int count = epoll_wait(f->epoll, events, EVENTS_MAX, wait_ms);
        int64_t now_ms = fly_clock_boot_ms();
        for (int i = 0; i < count; i++) {
            if (events[i].data.u64 != WAKE) {
                ready(f, (size_t)events[i].data.u64, now_ms);
            } else if (!take_orders(f)) {
                return NULL;
            }
        }
    }
}

/* --- callers --- */

static bool open_outside(struct feed_front *f, const struct sp_address *at)
{
    struct sp_address bound = {.size = sizeof bound.kernel};
    const int on = 1;

    if (at->kernel.ss_family == AF_UNIX) {
        f->listener = sp_listen_ipc(at, BACKLOG);
        if (f->listener >= 0) {
            memcpy(&f->file, &at->kernel, sizeof f->file);
        }
        return f->listener >= 0;
    }
    f->listener = socket(at->kernel.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (f->listener < 0 || setsockopt(f->listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(f->listener, (const struct sockaddr *)&at->kernel, at->size) != 0 ||
        listen(f->listener, BACKLOG) != 0 ||
        getsockname(f->listener, (struct sockaddr *)&bound.kernel, &bound.size) != 0) {
        return false;
    }
    f->port = sp_address_port(&bound);
    return true;
}

static bool open_thread(struct feed_front *f)
{
    f->epoll = epoll_create1(EPOLL_CLOEXEC);
    f->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return f->epoll >= 0 && f->wake >= 0 && watch(f, EPOLL_CTL_ADD, f->wake, EPOLLIN, WAKE) &&
           watch(f, EPOLL_CTL_ADD, f->listener, EPOLLIN, LISTENER) &&
           sp_thread_start(&f->thread, "feed-out", run, f);
}

/* Without the thread. */
static void discard(struct feed_front *f)
{
    const int fds[] = {f->wake, f->epoll, f->listener};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(f->lines); i++) {
        struct line *line = &f->lines[i];
        hang_up(f, line);
        if (line->inner >= 0) {
            (void)close(line->inner);
        }
    }
    if (f->file.sun_family == AF_UNIX) {
        (void)unlink(f->file.sun_path);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(fds); i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]);
        }
    }
    (void)pthread_mutex_destroy(&f->lock);
    free(f);
}

int feed_front_create(struct feed_front **out, const struct sp_address *at, int door,
                      struct feed_counts *counts)
{
    struct feed_front *f = calloc(1, sizeof *f);

    if (f == NULL) {
        return ENOMEM;
    }
    FLY_CHECK(pthread_mutex_init(&f->lock, NULL) == 0);
    errno = 0;
    f->door = door;
    f->counts = counts;
    f->wake = f->epoll = f->listener = -1;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(f->lines); i++) {
        f->lines[i].outer = f->lines[i].inner = -1;
    }
    if (!open_outside(f, at) || !open_thread(f)) {
        int code = errno != 0 ? errno : EAGAIN;
        discard(f);
        return code;
    }
    *out = f;
    return 0;
}

uint16_t feed_front_port(const struct feed_front *f)
{
    return f->port;
}

static void wake(struct feed_front *f)
{
    uint64_t one = 1;

    (void)!write(f->wake, &one, sizeof one);
}

bool feed_front_send_to_idle(struct feed_front *f, struct fly_bytes message)
{
    struct orders *o = &f->orders;

    FLY_CHECK(f->file.sun_family != AF_UNIX && pthread_mutex_lock(&f->lock) == 0);
    const bool fits = SP_LENGTH_SIZE + message.size <= sizeof o->heartbeats - o->size;
    if (fits) {
        for (size_t i = SP_LENGTH_SIZE; i-- > 0;) {
            o->heartbeats[o->size++] = (uint8_t)((uint64_t)message.size >> (8 * i));
        }
        memcpy(o->heartbeats + o->size, message.data, message.size);
        o->size += message.size;
    }
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    wake(f);
    return fits;
}

void feed_front_destroy(struct feed_front *f)
{
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    f->orders.stops = true;
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    wake(f);
    FLY_CHECK(pthread_join(f->thread, NULL) == 0);
    discard(f);
}
