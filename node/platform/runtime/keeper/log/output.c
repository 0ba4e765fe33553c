#include "node/platform/runtime/keeper/log/output.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/text.h"

enum { READ_SIZE = 16384 };

static void put_line(struct stream *s, const char *text, size_t size)
{
    struct output *output = s->output;

    if (s->terminal && size > 0 && text[size - 1] == '\r') {
        size--;
    }
    ring_line(output->ring, s->kind, text, size);
    if (s == &output->streams[1] && size > 0) {
        size = size < OUTPUT_LAST_SIZE ? size : fly_text_split_at(text, OUTPUT_LAST_SIZE - 1);
        memcpy(output->last, text, size);
        output->last[size] = '\0';
    }
}

static void put_held(struct stream *s)
{
    put_line(s, s->line, s->held);
    s->held = 0;
}

/* An unfinished character begins the next line, so that both lines stay valid UTF-8. */
static void split_held(struct stream *s)
{
    const size_t size = fly_text_split_at(s->line, s->held);

    put_line(s, s->line, size);
    s->held -= size;
    memmove(s->line, s->line + size, s->held);
}

static void take(struct stream *s, const char *text, size_t size)
{
    while (size > 0) {
        const char *end = memchr(text, '\n', size);
        size_t length = end != NULL ? (size_t)(end - text) : size;
        if (s->held + length > RING_LINE_MAX) {
            length = RING_LINE_MAX - s->held;
            end = NULL;
        }
        if (end != NULL && s->held == 0) {
            put_line(s, text, length);
        } else {
            memcpy(s->line + s->held, text, length);
            s->held += length;
            if (end != NULL) {
                put_held(s);
            } else if (s->held == RING_LINE_MAX) {
                split_held(s);
            }
        }
        length += end != NULL;
        text += length;
        size -= length;
    }
}

/* False: nothing more now, or ever. */
static bool drain(struct stream *s)
{
    char text[READ_SIZE];
    ssize_t size = read(s->watch.fd, text, sizeof text);

    if (size > 0) {
        take(s, text, (size_t)size);
        ring_flush(s->output->ring);
        s->output->grown(s->output);
        return true;
    }
    if (size == 0 || errno == EIO) { /* the last process that had the pipe or terminal is gone */
        loop_close(s->output->loop, &s->watch);
    }
    return false;
}

static void on_ready(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    (void)drain(FLY_CONTAINER(watch, struct stream, watch));
}

void output_init(struct output *output)
{
    static const char *const kinds[2] = {"out", "err"};

    for (int i = 0; i < 2; i++) {
        output->streams[i] = (struct stream){.watch = {.fd = -1, .ready = on_ready},
                                             .output = output,
                                             .kind = kinds[i],
                                             .line = malloc(RING_LINE_MAX)};
        FLY_CHECK(output->streams[i].line != NULL);
    }
}

void output_say(struct output *output, const char *text)
{
    ring_line(output->ring, "fly", text, strlen(text));
    ring_flush(output->ring);
    output->grown(output);
}

bool output_open(struct output *output, int ends[static 2])
{
    int fds[2][2];

    output->last[0] = '\0';
    if (pipe2(fds[0], O_CLOEXEC) != 0) {
        return false;
    }
    if (pipe2(fds[1], O_CLOEXEC) != 0) {
        (void)close(fds[0][0]);
        (void)close(fds[0][1]);
        return false;
    }
    for (int i = 0; i < 2; i++) {
        ends[i] = fds[i][1];
        (void)fcntl(fds[i][0], F_SETFL, O_NONBLOCK);
        (void)loop_watch(output->loop, &output->streams[i].watch, fds[i][0], EPOLLIN);
    }
    return true;
}

bool output_take_terminal(struct output *output, int master)
{
    loop_close(output->loop, &output->streams[0].watch);
    output->streams[0].terminal = true;
    (void)fcntl(master, F_SETFL, O_NONBLOCK);
    return loop_watch(output->loop, &output->streams[0].watch, master, EPOLLIN);
}

void output_close(struct output *output)
{
    for (int i = 0; i < 2; i++) {
        struct stream *s = &output->streams[i];
        while (s->watch.fd >= 0 && drain(s)) {
        }
        if (s->held > 0) {
            put_held(s);
            ring_flush(output->ring);
            output->grown(output);
        }
        loop_close(output->loop, &s->watch);
    }
}

int output_join(const struct output *output, int which)
{
    const int fd = output->streams[which].watch.fd;
    char path[32];

    if (isatty(fd) == 1) {
        return ioctl(fd, TIOCGPTPEER, O_WRONLY | O_NOCTTY | O_CLOEXEC);
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return open(path, O_WRONLY | O_CLOEXEC);
}
