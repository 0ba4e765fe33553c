#include "node/platform/runtime/keeper/health.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/requests.h"
#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

static void ask(struct loop_timer *timer);
static void dial_port(struct health *h, uint16_t port);

static int64_t or_default(int setting, int64_t standard)
{
    return setting != 0 ? setting : standard;
}

static int64_t next_pause(const struct health *h, int64_t age_ms)
{
    const int64_t interval_ms = or_default(h->check->interval_ms, HEALTH_EVERY_MS);
    const int64_t longest_ms = interval_ms < HEALTH_EVERY_MS ? interval_ms : HEALTH_EVERY_MS;
    const int64_t pause_ms =
        (json_array_size(h->check->command) > 0 ? HEALTH_COMMAND_PAUSE_MS : 1) + age_ms / h->part;

    return h->record.healthy ? interval_ms : pause_ms < longest_ms ? pause_ms : longest_ms;
}

static void conclude(struct health *h, enum health_result result, const char *why)
{
    const int64_t now_ms = fly_clock_boot_ms();
    const int64_t age_ms = now_ms - h->record.started_ms;
    const bool was_healthy = h->record.healthy;
    const bool restart = health_policy_apply(&h->check->policy, &h->record, result, now_ms);
    const char *words = h->record.healthy ? "" : why;
    /* A slow program may reach the VM's port after its server for metrics has passed the check. */
    const bool has_moved = h->how[0] == '/' && h->record.healthy && h->answers != h->told_port;

    h->timer.due = ask;
    loop_unset(&h->timer);
    if (!h->record.healthy || health_is_enabled(h)) {
        loop_set(h->loop, &h->timer, next_pause(h, age_ms));
    }
    if (restart || h->record.healthy != was_healthy || has_moved ||
        (strcmp(words, h->words) != 0 && age_ms >= HEALTH_START_MS)) {
        (void)fly_copy_string(h->words, sizeof h->words, words);
        h->told_port = h->answers;
        h->told(h, restart);
    }
}

/* --- the command --- */

static void on_command_done(struct health_command *command, int code)
{
    struct health *h = FLY_CONTAINER(command, struct health, command);
    char words[HEALTH_WORDS_SIZE];

    if (code < 0) {
        (void)snprintf(words, sizeof words, "health check command could not be run: %s",
                       command->output);
    } else {
        (void)snprintf(words, sizeof words, "health check command exited with %d%s%s", code,
                       command->output[0] != '\0' ? ": " : "", command->output);
    }
    conclude(h, code == 0 ? HEALTH_PASSED : code < 0 ? HEALTH_BUSY : HEALTH_FAILED, words);
}

static void on_command_late(struct loop_timer *timer)
{
    struct health *h = FLY_CONTAINER(timer, struct health, timer);

    health_command_cancel(&h->command);
    conclude(h, HEALTH_FAILED, "health check command timed out");
}

static void run_command(struct health *h)
{
    h->timer.due = on_command_late;
    loop_set(h->loop, &h->timer, or_default(h->check->timeout_ms, HEALTH_COMMAND_TIMEOUT_MS));
    if (h->command.runtime.pid != 0) {
        conclude(h, HEALTH_FAILED, "health check command timed out"); /* and has not ended yet */
    } else if (!health_command_start(&h->command)) {
        conclude(h, HEALTH_BUSY, "health check command could not be run");
    }
}

/* --- the port --- */

/* `wrong`: NULL if the port has passed its check. */
static void answered(struct health *h, const char *wrong)
{
    loop_close(h->loop, &h->answer);
    h->answers = wrong == NULL ? h->asked : h->answers;
    if (wrong != NULL) {
        conclude(h, HEALTH_FAILED, wrong);
    } else if (json_array_size(h->check->command) > 0) {
        run_command(h);
    } else {
        conclude(h, HEALTH_PASSED, "");
    }
}

/* The lowest port above `after` at which the program listens, except the VM's; 0: none, or the
 * program may still be on its way to the VM's port. */
static uint16_t next_other_port(const struct health *h, uint16_t after)
{
    if (fly_clock_boot_ms() - h->record.started_ms < HEALTH_OTHERS_MS) {
        return 0;
    }
    const uint16_t port = inside_next_port(h->inside, after);
    return port == h->port ? inside_next_port(h->inside, port) : port;
}

/* The deploy finds the port in these words (client/deploy/rollout/log_signs.c). */
static void name_other_port(const struct health *h, const char *what, const char *otherwise,
                            char out[static HEALTH_WORDS_SIZE])
{
    const uint16_t port = h->answers == 0 ? next_other_port(h, 0) : 0;

    if (port != 0) {
        (void)snprintf(out, HEALTH_WORDS_SIZE, "%s: the program listens instead on port %u", what,
                       port);
    } else {
        (void)snprintf(out, HEALTH_WORDS_SIZE, "%s%s%s", what, otherwise[0] != '\0' ? ": " : "",
                       otherwise);
    }
}

/* Goes on with a program that chose its port itself. False: it listens on no further one. */
static bool ask_other(struct health *h)
{
    uint16_t port = 0;

    if (h->searches && h->how[0] == '/' && h->answers != 0) {
        /* Another server of the program, such as one for metrics, must not hide a failure. */
        port = h->asked == h->port && h->answers != h->port ? h->answers : 0;
    } else if (h->searches) {
        port = next_other_port(h, h->asked == h->port ? 0 : h->asked);
    }
    if (port != 0) {
        loop_unset(&h->timer);
        loop_close(h->loop, &h->answer);
        dial_port(h, port);
    }
    return port != 0;
}

/* "HTTP/1.1 200 OK": 2 and 3 are good beginnings. */
static void judge(struct health *h)
{
    const bool is_http = strncmp(h->head, "HTTP/1.", 7) == 0;
    char words[HEALTH_WORDS_SIZE];

    /* The first other port that speaks HTTP is the program's, and a path is judged there. */
    if (h->asked != h->port && (h->how[0] != '/' || !is_http)) {
        if (is_http && h->head[9] < '5') {
            answered(h, NULL);
        } else if (!ask_other(h)) {
            name_other_port(h, "none of the program's ports responds to HTTP", "", words);
            answered(h, words);
        }
        return;
    }

    if (is_http && (h->head[9] == '2' || h->head[9] == '3')) {
        answered(h, NULL);
        return;
    }
    (void)snprintf(words, sizeof words, "health check on port %u%.60s returned \"%.*s\"", h->asked,
                   h->how, (int)strcspn(h->head, "\r\n"), h->head);
    answered(h, words);
}

static void on_late(struct loop_timer *timer)
{
    struct health *h = FLY_CONTAINER(timer, struct health, timer);

    if (h->size == 0 && h->asked == h->port) {
        answered(h, "health check got no response");
    } else {
        judge(h);
    }
}

/* Reads to the end: servers write of each answer that was cut off in their log. */
static void on_answer(struct loop_watch *watch, uint32_t events)
{
    struct health *h = FLY_CONTAINER(watch, struct health, answer);
    char text[4096];
    ssize_t size = recv(watch->fd, text, sizeof text, 0);

    (void)events;
    if (size <= 0) {
        judge(h);
        return;
    }
    if (h->size < sizeof h->head - 1) {
        size_t room = sizeof h->head - 1 - h->size;
        memcpy(h->head + h->size, text, (size_t)size < room ? (size_t)size : room);
    }
    h->size += (size_t)size;
    if (h->size > HEALTH_ANSWER_MAX) {
        judge(h);
    }
}

/* Returns the size, which is at least `max` if the request does not fit. */
static size_t format_request(const struct health *h, char *out, size_t max)
{
    static const char *const defaults[] = {"Host: localhost", "User-Agent: flykeeper",
                                           "Connection: close"};
    const json_t *headers = h->check->headers;
    bool replaced[FLY_ARRAY_COUNT(defaults)] = {false};
    size_t size = 0;

    fly_text_append(out, max, &size, "GET %s HTTP/1.1\r\n", h->how[0] == '/' ? h->how : "/");

    for (size_t i = 0; i < json_array_size(headers); i++) {
        const char *header = json_string_value(json_array_get(headers, i));
        fly_text_append(out, max, &size, "%s\r\n", header);
        for (size_t k = 0; k < FLY_ARRAY_COUNT(defaults); k++) {
            replaced[k] =
                replaced[k] || strncasecmp(header, defaults[k], strcspn(defaults[k], " ")) == 0;
        }
    }
    for (size_t k = 0; k < FLY_ARRAY_COUNT(defaults); k++) {
        if (!replaced[k]) {
            fly_text_append(out, max, &size, "%s\r\n", defaults[k]);
        }
    }
    return fly_text_append(out, max, &size, "\r\n") ? size : max;
}

static void on_dialled(struct dial *dial, int fd, int error)
{
    struct health *h = FLY_CONTAINER(dial, struct health, dial);
    char text[HEALTH_WORDS_SIZE];
    char request[4096];

    /* A timeout means a full backlog; other errors than a refusal are the keeper's own. */
    const bool busy = error != ECONNREFUSED && (error != ETIMEDOUT || h->how[0] != '/');
    if (error != 0 && !busy && ask_other(h)) {
        return;
    }
    if (error != 0) {
        const bool hidden =
            !busy && h->inside->private_localhost && requests_on_localhost(h->inside, h->port);
        char what[48];
        (void)snprintf(what, sizeof what, "cannot connect to the VM's port %u", h->port);
        if (busy || hidden) {
            (void)snprintf(text, sizeof text, "%s: %s", what,
                           hidden ? "the service listens only on localhost, not on 0.0.0.0"
                                  : strerror(error));
        } else {
            name_other_port(h, what, strerror(error), text);
        }
        conclude(h, busy ? HEALTH_BUSY : HEALTH_FAILED, text);
        return;
    }
    h->part = HEALTH_PART_HEARD;
    if (h->how[0] != '/' && h->asked == h->port) {
        (void)close(fd);
        answered(h, NULL);
        return;
    }
    const size_t size = format_request(h, request, sizeof request);
    if (!loop_watch(h->loop, &h->answer, fd, EPOLLIN) || size >= sizeof request ||
        send(fd, request, size, MSG_NOSIGNAL) != (ssize_t)size) {
        answered(h, "health check request could not be sent");
        return;
    }
    h->size = 0;
    memset(h->head, 0, sizeof h->head);
    h->timer.due = on_late;
    loop_set(h->loop, &h->timer, or_default(h->check->timeout_ms, DIAL_LIMIT_MS));
}

static void dial_port(struct health *h, uint16_t port)
{
    h->asked = port;
    h->dial = (struct dial){.done = on_dialled, .limit_ms = h->check->timeout_ms};
    dial_start(&h->dial, h->loop, h->inside, port);
}

static void ask(struct loop_timer *timer)
{
    struct health *h = FLY_CONTAINER(timer, struct health, timer);
    const bool early = fly_clock_boot_ms() - h->record.started_ms < HEALTH_OTHERS_MS;

    if (strcmp(h->how, "none") == 0 && health_is_enabled(h)) {
        run_command(h);
    } else if (!health_is_enabled(h) && requests_udp_bound(h->inside)) {
        conclude(h, HEALTH_PASSED, "");
    } else {
        dial_port(h, early && h->answered_before != 0 ? h->answered_before : h->port);
    }
}

void health_init(struct health *health, const struct run *run,
                 void (*told)(struct health *health, bool restart))
{
    *health = (struct health){.loop = run->loop,
                              .inside = &run->inside,
                              .port = run->vm->port,
                              .how = run->vm->health,
                              .searches = strcmp(run->vm->health, "any") == 0 ||
                                          (run->vm->health[0] == '/' && run->vm->finds_port),
                              .check = &run->vm->check,
                              .told = told,
                              .command = {.run = run, .done = on_command_done},
                              .answer.fd = -1};
}

bool health_is_enabled(const struct health *health)
{
    return strcmp(health->how, "none") != 0 || json_array_size(health->check->command) > 0;
}

void health_start(struct health *health, bool wakes)
{
    health_policy_start(&health->record, fly_clock_boot_ms());
    health->answered_before = wakes ? health->answers : 0;
    health->answers = 0;
    health->words[0] = '\0';
    health->part = wakes ? HEALTH_PART_WAKING : HEALTH_PART;
    health->answer = (struct loop_watch){.fd = -1, .ready = on_answer};
    ask(&health->timer);
}

void health_stop(struct health *health)
{
    if (health->loop != NULL) {
        dial_drop(&health->dial);
        health_command_cancel(&health->command);
        loop_close(health->loop, &health->answer);
        loop_unset(&health->timer);
    }
}
