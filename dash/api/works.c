#include "dash/api/works.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/lib/output/exits.h"
#include "proto/auth/token.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/program.h"
#include "proto/base/text.h"

enum {
    KEPT_MS = 600000,
    SAID_MAX = 64 << 10, /* bytes: the newest of what it says to people */
    TOLD_MAX = 1 << 20,  /* … and to programs */
    ENVIRONMENT_MAX = 256,
};

struct work {
    struct fly_list link;
    struct works *works;
    struct actions_note note; /* it has ended */
    char id[WORKS_ID_SIZE];
    char subject[TOKEN_SUBJECT_SIZE];
    char token[TOKEN_TEXT_MAX + 1];
    char arguments[WORKS_ARGUMENTS_MAX][WORKS_ARGUMENT_SIZE];
    size_t argument_count;
    uint64_t call; /* of http_defer; 0: it is a change */
    int64_t ended_ms;
    pthread_t thread;

    pthread_mutex_t lock; /* for the rest, until it has ended */
    pid_t child;
    bool ended;
    int exit_code;
    char *told; /* on stdout */
    size_t told_size;
    char *said; /* on stderr */
    size_t said_size;
};

struct works {
    struct api *api;
    struct fly_list list;
    uint32_t count;
    uint32_t running;
    bool stopping;
};

/* --- the thread of one --- */

/* The newest stay, from a line's beginning on. */
static void add_said(struct work *w, const char *text, size_t size)
{
    if (w->said_size + size > SAID_MAX) {
        const size_t gone = w->said_size / 2;
        const char *line = memchr(w->said + gone, '\n', w->said_size - gone);
        const size_t from = line != NULL ? (size_t)(line + 1 - w->said) : w->said_size;
        memmove(w->said, w->said + from, w->said_size - from);
        w->said_size -= from;
    }
    memcpy(w->said + w->said_size, text, size);
    w->said_size += size;
}

static void take(struct work *w, struct pollfd *from, bool said)
{
    char text[SAID_MAX / 16];
    const ssize_t size = read(from->fd, text, sizeof text);

    if (size <= 0 && (size == 0 || errno != EINTR)) {
        (void)close(from->fd);
        from->fd = -1;
        return;
    }
    (void)pthread_mutex_lock(&w->lock);
    if (size > 0 && said) {
        add_said(w, text, (size_t)size);
    } else if (size > 0 && w->told_size + (size_t)size < TOLD_MAX) {
        memcpy(w->told + w->told_size, text, (size_t)size);
        w->told_size += (size_t)size;
    }
    (void)pthread_mutex_unlock(&w->lock);
}

/* Beside this program, or wherever it is installed. */
static const char *find_program(char out[static PATH_MAX])
{
    const ssize_t size = readlink("/proc/self/exe", out, PATH_MAX - 16);
    char *slash = NULL;

    out[size > 0 ? size : 0] = '\0';
    if ((slash = strrchr(out, '/')) != NULL) {
        (void)snprintf(slash, 16, "/flyrpc");
    }
    return access(out, X_OK) == 0 ? out : "flyrpc";
}

/* The cluster's CA as a file that only the child has. -1: edges need none. */
static int make_ca(const char *pem)
{
    const int fd = pem != NULL ? memfd_create("ca", MFD_CLOEXEC) : -1;

    if (fd >= 0) {
        FLY_CHECK(write(fd, pem, strlen(pem)) == (ssize_t)strlen(pem) &&
                  lseek(fd, 0, SEEK_SET) == 0);
    }
    return fd;
}

static pid_t spawn(struct work *w, const char *edges, int ca, const int out[2], const int err[2])
{
    char path[PATH_MAX];
    char addr[4096];
    char token[sizeof w->token + 16];
    char *environment[ENVIRONMENT_MAX + 4];
    const char *argv[WORKS_ARGUMENTS_MAX + 3] = {"flyrpc"};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t signals;
    size_t count = 0;
    pid_t child = -1;

    for (char **at = environ; *at != NULL && count < ENVIRONMENT_MAX; at++) {
        if (strncmp(*at, "FLYRPC_", 7) != 0) {
            environment[count++] = *at;
        }
    }
    (void)snprintf(addr, sizeof addr, "FLYRPC_ADDR=%s", edges);
    (void)snprintf(token, sizeof token, "FLYRPC_TOKEN=%s", w->token);
    environment[count++] = addr;
    environment[count++] = token;
    environment[count++] = ca >= 0 ? (char *)(uintptr_t) "FLYRPC_CA=/dev/fd/3" : NULL;
    environment[count] = NULL;
    for (size_t i = 0; i < w->argument_count; i++) {
        argv[1 + i] = w->arguments[i];
    }
    argv[1 + w->argument_count] = "--json";

    FLY_CHECK(posix_spawn_file_actions_init(&files) == 0 && posix_spawnattr_init(&attributes) == 0);
    FLY_CHECK(posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0) == 0 &&
              posix_spawn_file_actions_adddup2(&files, out[1], 1) == 0 &&
              posix_spawn_file_actions_adddup2(&files, err[1], 2) == 0 &&
              (ca < 0 || posix_spawn_file_actions_adddup2(&files, ca, 3) == 0));
    (void)sigemptyset(&signals);
    FLY_CHECK(posix_spawnattr_setsigmask(&attributes, &signals) == 0);
    (void)sigaddset(&signals, SIGPIPE); /* program.h: only we are told of it in another way */
    FLY_CHECK(posix_spawnattr_setsigdefault(&attributes, &signals) == 0 &&
              posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                                        POSIX_SPAWN_SETPGROUP) == 0);
    if (posix_spawnp(&child, find_program(path), &files, &attributes,
                     (char *const *)(uintptr_t)argv, environment) != 0) {
        child = -1;
    }
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&files);
    explicit_bzero(token, sizeof token);
    return child;
}

static void *run(void *user)
{
    static const char missing[] =
        "flyrpc was not found: install flyrpc in the same directory as flynode\n";
    struct work *w = user;
    struct api *api = w->works->api;
    char *edges = actions_edges(api->actions);
    const int ca = make_ca(api->config->ca_pem);
    int out[2];
    int err[2];
    int status = 0;

    FLY_CHECK(pipe2(out, O_CLOEXEC) == 0 && pipe2(err, O_CLOEXEC) == 0);
    (void)pthread_mutex_lock(&w->lock);
    const pid_t child = w->works->stopping ? -1 : spawn(w, edges, ca, out, err);
    w->child = child;
    if (child < 0) {
        add_said(w, missing, sizeof missing - 1);
    }
    (void)pthread_mutex_unlock(&w->lock);
    (void)close(out[1]);
    (void)close(err[1]);
    if (ca >= 0) {
        (void)close(ca);
    }
    free(edges);
    struct pollfd from[] = {{.fd = out[0], .events = POLLIN}, {.fd = err[0], .events = POLLIN}};
    while (from[0].fd >= 0 || from[1].fd >= 0) {
        if (poll(from, FLY_ARRAY_COUNT(from), -1) > 0) {
            for (size_t i = 0; i < FLY_ARRAY_COUNT(from); i++) {
                if (from[i].revents != 0) {
                    take(w, &from[i], i == 1);
                }
            }
        }
    }
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    (void)pthread_mutex_lock(&w->lock);
    w->child = -1;
    w->ended = true;
    w->exit_code = child > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_ERROR;
    (void)pthread_mutex_unlock(&w->lock);
    actions_note_post(api->actions, &w->note);
    return NULL;
}

/* --- its answer --- */

static unsigned http_status(int exit_code)
{
    switch (exit_code) {
    case EXIT_DONE:
        return 200;
    case EXIT_USAGE:
        return 400;
    case EXIT_NOT_PERMITTED:
        return 403;
    case EXIT_ERROR:
        return 404;
    case EXIT_NO_PLACEMENT:
        return 409;
    default:
        return 503;
    }
}

/* What the program told, or why it did not. */
static void reply(struct http_call *call, const struct work *w)
{
    json_t *told = json_loadb(w->told, w->told_size, JSON_DECODE_ANY, NULL);
    const json_t *error = json_object_get(told, "error");
    const char *message = json_string_value(json_object_get(error, "message"));
    const char *hint = json_string_value(json_object_get(error, "hint"));
    const unsigned status = http_status(w->exit_code);

    if (told != NULL && error == NULL && status == 200) {
        api_reply(call, 200, NULL, told);
        return;
    }
    api_refuse(call, &(struct api_refusal){.status = status == 200 ? 500 : status,
                                           .code = status == 400   ? "INVALID_ARGUMENT"
                                                   : status == 403 ? "PERMISSION_DENIED"
                                                   : status == 404 ? "NOT_FOUND"
                                                                   : "UNAVAILABLE",
                                           .message = message != NULL ? message : "flyrpc failed",
                                           .hint = hint,
                                           .retryable = status == 503});
    json_decref(told);
}

static void work_free(struct work *w)
{
    fly_list_drop(&w->link);
    w->works->count--;
    explicit_bzero(w->token, sizeof w->token);
    (void)pthread_mutex_destroy(&w->lock);
    free(w->told);
    free(w->said);
    free(w);
}

static void on_ended(struct actions_note *note)
{
    struct work *w = FLY_CONTAINER(note, struct work, note);

    (void)pthread_join(w->thread, NULL);
    w->works->running--;
    w->ended_ms = fly_clock_boot_ms();
    w->told = realloc(w->told, w->told_size + 1);
    w->said = realloc(w->said, w->said_size + 1);
    FLY_CHECK(w->told != NULL && w->said != NULL);
    if (w->call != 0) {
        struct http_call *call = http_find(w->works->api->server, w->call);
        if (call != NULL) {
            reply(call, w);
        }
        work_free(w);
    }
}

void works_begin(struct works *ws, struct http_call *call, const char *const *arguments,
                 bool change)
{
    uint8_t random[(WORKS_ID_SIZE - 1) / 2];

    if (ws->count == WORKS_MAX || ws->running == WORKS_RUNNING_MAX) {
        api_refuse(call, &(struct api_refusal){.status = 503,
                                               .code = "OVERLOADED",
                                               .message = "too many app changes are in progress",
                                               .hint = "try again in a moment",
                                               .retryable = true,
                                               .retry_after_ms = 2000});
        return;
    }
    struct work *w = calloc(1, sizeof *w);
    FLY_CHECK(w != NULL && getrandom(random, sizeof random, 0) == (ssize_t)sizeof random);
    fly_hex_encode(random, sizeof random, w->id);
    w->works = ws;
    w->note.run = on_ended;
    fly_list_init(&w->note.link);
    w->told = malloc(TOLD_MAX);
    w->said = malloc(SAID_MAX);
    FLY_CHECK(w->told != NULL && w->said != NULL && pthread_mutex_init(&w->lock, NULL) == 0);
    (void)fly_copy_string(w->subject, sizeof w->subject, http_who(call)->subject);
    (void)fly_copy_string(w->token, sizeof w->token, http_token(call));
    for (; arguments[w->argument_count] != NULL; w->argument_count++) {
        FLY_CHECK(w->argument_count < WORKS_ARGUMENTS_MAX &&
                  fly_copy_string(w->arguments[w->argument_count], WORKS_ARGUMENT_SIZE,
                                  arguments[w->argument_count]));
    }
    fly_list_append(&ws->list, &w->link);
    ws->count++;
    ws->running++;
    if (change) {
        api_reply(call, 202, NULL, json_pack("{s:s}", "change", w->id));
    } else {
        w->call = http_defer(call);
    }
    FLY_CHECK(pthread_create(&w->thread, NULL, run, w) == 0);
}

/* Its lines, as text that any browser may show. */
static json_t *said_of(const struct work *w)
{
    json_t *lines = json_array();
    char line[1024];

    for (size_t at = 0; at < w->said_size;) {
        const char *end = memchr(w->said + at, '\n', w->said_size - at);
        const size_t size = end != NULL ? (size_t)(end - w->said) - at : w->said_size - at;
        char clean[sizeof line];
        (void)snprintf(line, sizeof line, "%.*s", (int)size, w->said + at);
        fly_text_copy(line, clean, sizeof clean, FLY_TEXT_LINE);
        api_append(&lines, json_string(clean));
        at += size + 1;
    }
    return lines;
}

void works_answer(struct works *ws, struct http_call *call, const char *id)
{
    for (struct fly_list *at = ws->list.next; at != &ws->list; at = at->next) {
        struct work *w = FLY_CONTAINER(at, struct work, link);
        if (w->call != 0 || strcmp(w->id, id) != 0 ||
            strcmp(w->subject, http_who(call)->subject) != 0) {
            continue;
        }
        (void)pthread_mutex_lock(&w->lock);
        json_t *told = w->ended ? json_loadb(w->told, w->told_size, 0, NULL) : NULL;
        json_t *answer = json_pack("{s:s,s:b,s:o,s:o,s:o}", "change", w->id, "ended", (int)w->ended,
                                   "exit_code", w->ended ? json_integer(w->exit_code) : json_null(),
                                   "said", said_of(w), "result", told != NULL ? told : json_null());
        (void)pthread_mutex_unlock(&w->lock);
        api_reply(call, 200, NULL, answer);
        return;
    }
    api_refuse(call,
               &(struct api_refusal){.status = 404,
                                     .code = "NOT_FOUND",
                                     .message = "no such change for this user",
                                     .hint = "a change is kept for 10 minutes after it finishes"});
}

/* --- their life --- */

struct works *works_create(struct api *api)
{
    struct works *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    w->api = api;
    fly_list_init(&w->list);
    return w;
}

void works_tick(struct works *ws)
{
    for (struct fly_list *at = ws->list.next, *next; at != &ws->list; at = next) {
        struct work *w = FLY_CONTAINER(at, struct work, link);
        next = at->next;
        if (w->ended_ms != 0 && fly_clock_boot_ms() - w->ended_ms > KEPT_MS) {
            work_free(w);
        }
    }
}

void works_stop(struct works *ws)
{
    ws->stopping = true;
    for (struct fly_list *at = ws->list.next; at != &ws->list; at = at->next) {
        struct work *w = FLY_CONTAINER(at, struct work, link);
        if (w->ended_ms != 0) {
            continue;
        }
        (void)pthread_mutex_lock(&w->lock);
        if (w->child > 0) {
            (void)kill(-w->child, SIGKILL);
        }
        (void)pthread_mutex_unlock(&w->lock);
        (void)pthread_join(w->thread, NULL);
    }
}

void works_destroy(struct works *ws)
{
    for (struct fly_list *at = ws != NULL ? ws->list.next : NULL, *next;
         ws != NULL && at != &ws->list; at = next) {
        next = at->next;
        work_free(FLY_CONTAINER(at, struct work, link));
    }
    free(ws);
}
