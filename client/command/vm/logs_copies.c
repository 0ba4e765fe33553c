#include "client/command/vm/logs_copies.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/print.h"
#include "client/lib/logs.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

enum {
    COPIES_MAX = 64,
    ARGUMENTS_MAX = 64,
    TEXT_SIZE = 2 * LOGS_LINE_MAX + 256, /* also as JSON */
    QUIET_MS = 200, /* whoever has said nothing for so long is not waited for */
};

/* One `flyrpc logs` for each copy. */
struct copy {
    const char *id;
    pid_t child;
    int fd; /* -1: it has ended */
    size_t size;
    char text[TEXT_SIZE];
};

static bool has_line(const struct copy *c)
{
    return memchr(c->text, '\n', c->size) != NULL || (c->size > 0 && c->fd < 0) ||
           c->size == sizeof c->text;
}

/* Lines begin with their time, as text and as JSON. */
static const char *time_of(const struct copy *c)
{
    return c->text + strcspn(c->text, "0123456789");
}

static void put_line(const struct command *command, struct copy *c)
{
    const char *end = memchr(c->text, '\n', c->size);
    const size_t size = end != NULL ? (size_t)(end - c->text) : c->size;
    json_t *line = command->json ? json_loadb(c->text, size, 0, NULL) : NULL;

    if (line != NULL) {
        FLY_CHECK(json_object_set_new(line, "vm", json_string(c->id)) == 0);
        command_put_json(line);
    } else {
        (void)printf("%s %.*s\n", c->id, (int)size, c->text);
    }
    c->size -= size + (end != NULL);
    memmove(c->text, c->text + size + (end != NULL), c->size);
}

/* The earliest line that is there; false: there is none. `all`: only if everybody has one. */
static bool put_first(const struct command *command, struct copy *copies, size_t count, bool all)
{
    struct copy *first = NULL;

    for (size_t i = 0; i < count; i++) {
        struct copy *c = &copies[i];
        if (has_line(c)) {
            first = first == NULL || strncmp(time_of(c), time_of(first), 24) < 0 ? c : first;
        } else if (all && c->fd >= 0) {
            return false;
        }
    }
    if (first != NULL) {
        put_line(command, first);
    }
    return first != NULL;
}

static void take(struct copy *c)
{
    const ssize_t got = read(c->fd, c->text + c->size, sizeof c->text - c->size);

    if (got > 0) {
        c->size += (size_t)got;
    } else if (got == 0 || errno != EINTR) {
        (void)close(c->fd);
        c->fd = -1;
    }
}

static void read_all(const struct command *command, struct copy *copies, size_t count)
{
    struct pollfd ready[COPIES_MAX];
    bool open = true;

    while (open) {
        open = false;
        for (size_t i = 0; i < count; i++) {
            ready[i] =
                (struct pollfd){.fd = has_line(&copies[i]) ? -1 : copies[i].fd, .events = POLLIN};
            open = open || copies[i].fd >= 0;
        }
        const int got = open ? poll(ready, count, QUIET_MS) : 0;
        for (size_t i = 0; i < count && got > 0; i++) {
            if (ready[i].revents != 0) {
                take(&copies[i]);
            }
        }
        while (put_first(command, copies, count, got > 0)) {
        }
        if (!fly_program_flush() || fly_program_unread()) {
            return; /* nobody reads it */
        }
    }
}

static void begin(const struct command *command, struct copy *c, int argc, char **argv)
{
    const char *arguments[ARGUMENTS_MAX + 1] = {"flyrpc", "logs"};
    int pipes[2];

    for (int i = 1; i < argc && i < ARGUMENTS_MAX - 1; i++) {
        arguments[i + 1] = argv[i] == command->words[0] ? c->id : argv[i];
    }
    FLY_CHECK(pipe2(pipes, O_CLOEXEC) == 0);
    c->child = command_again(command, arguments, pipes[1]);
    (void)close(pipes[1]);
    c->fd = pipes[0];
}

int logs_copies(struct command *command, int argc, char **argv)
{
    const size_t count = command->copy_count < COPIES_MAX ? command->copy_count : COPIES_MAX;
    struct copy *copies = calloc(count, sizeof *copies);
    int code = EXIT_DONE;

    FLY_CHECK(copies != NULL);
    for (size_t i = 0; i < count; i++) {
        copies[i].id = command->copies[i];
        begin(command, &copies[i], argc, argv);
    }
    if (count < command->copy_count) {
        command_say(command, "showing %zu of %zu replicas", count, command->copy_count);
    }
    read_all(command, copies, count);
    for (size_t i = 0; i < count; i++) {
        int status = 0;
        if (copies[i].fd >= 0) { /* it is told so by its next line */
            (void)close(copies[i].fd);
        }
        while (copies[i].child > 0 && waitpid(copies[i].child, &status, 0) < 0 && errno == EINTR) {
        }
        const int ended = WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_ERROR;
        code = ended != EXIT_DONE ? ended : code;
    }
    free(copies);
    return code;
}
