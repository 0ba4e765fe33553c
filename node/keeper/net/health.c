#include "node/keeper/net/health.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

static void ask(struct loop_timer *timer);
static void dial_port(struct health *h, uint16_t port);

/* NULL: it is well. */
static void answered(struct health *h, const char *wrong)
{
    int64_t passed_ms = fly_clock_boot_ms() - h->since_ms;
    int64_t pause_ms = 1 + passed_ms / h->part;

    loop_close(h->loop, &h->answer);
    h->fails = wrong != NULL ? h->fails + 1 : 0;
    h->answers = wrong == NULL ? h->asked : h->answers;
    bool well = wrong == NULL || (h->well && h->fails < HEALTH_FAILS);
    const char *words = well ? "" : wrong;
    h->timer.due = ask;
    loop_set(h->loop, &h->timer, well || pause_ms > HEALTH_EVERY_MS ? HEALTH_EVERY_MS : pause_ms);
    if (well != h->well || (strcmp(words, h->words) != 0 && passed_ms >= HEALTH_START_MS)) {
        h->well = well;
        (void)fly_copy_string(h->words, sizeof h->words, words);
        h->told(h, well, h->words);
    }
}

/* Goes on with a program that chose its port itself. False: it listens on no further one. */
static bool ask_other(struct health *h)
{
    if (strcmp(h->how, "any") != 0 || fly_clock_boot_ms() - h->since_ms < HEALTH_OTHERS_MS) {
        return false;
    }
    uint16_t port = inside_next_port(h->inside, h->asked == h->port ? 0 : h->asked);
    port = port == h->port ? inside_next_port(h->inside, port) : port;
    if (port != 0) {
        loop_close(h->loop, &h->answer);
        dial_port(h, port);
    }
    return port != 0;
}

/* "HTTP/1.1 200 OK": 2 and 3 are good beginnings. */
static void judge(struct health *h)
{
    char words[HEALTH_WORDS_SIZE];

    if (h->asked != h->port) { /* whatever speaks HTTP, and has not failed */
        const bool speaks = strncmp(h->head, "HTTP/1.", 7) == 0 && h->head[9] < '5';
        if (speaks || !ask_other(h)) {
            answered(h, speaks ? NULL : "none of the program's ports responds to HTTP");
        }
        return;
    }

    if (strncmp(h->head, "HTTP/1.", 7) == 0 && (h->head[9] == '2' || h->head[9] == '3')) {
        answered(h, NULL);
        return;
    }
    (void)snprintf(words, sizeof words, "health check on port %u%.60s returned \"%.*s\"", h->port,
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

static void on_dialled(struct dial *dial, int fd, int error)
{
    struct health *h = FLY_CONTAINER(dial, struct health, dial);
    char text[HEALTH_WORDS_SIZE];
    char request[4096];

    if (error != 0 && ask_other(h)) {
        return;
    }
    if (error != 0) {
        (void)snprintf(text, sizeof text, "cannot connect to the VM's port %u: %s", h->port,
                       strerror(error));
        answered(h, text);
        return;
    }
    h->part = HEALTH_PART_HEARD;
    if (h->how[0] != '/' && h->asked == h->port) {
        (void)close(fd);
        answered(h, NULL);
        return;
    }
    int size = snprintf(request, sizeof request,
                        "GET %s HTTP/1.1\r\nHost: localhost\r\nUser-Agent: flykeeper\r\n"
                        "Connection: close\r\n\r\n",
                        h->how[0] == '/' ? h->how : "/");
    if (!loop_watch(h->loop, &h->answer, fd, EPOLLIN) || size >= (int)sizeof request ||
        send(fd, request, (size_t)size, MSG_NOSIGNAL) != size) {
        answered(h, "health check request could not be sent");
        return;
    }
    h->size = 0;
    memset(h->head, 0, sizeof h->head);
    h->timer.due = on_late;
    loop_set(h->loop, &h->timer, DIAL_LIMIT_MS);
}

static void dial_port(struct health *h, uint16_t port)
{
    h->asked = port;
    h->dial = (struct dial){.done = on_dialled};
    dial_start(&h->dial, h->loop, h->inside, port);
}

static void ask(struct loop_timer *timer)
{
    struct health *h = FLY_CONTAINER(timer, struct health, timer);

    dial_port(h, h->port);
}

void health_start(struct health *health)
{
    health->well = false;
    health->answers = 0;
    health->fails = 0;
    health->words[0] = '\0';
    health->since_ms = fly_clock_boot_ms();
    health->part = HEALTH_PART;
    health->answer = (struct loop_watch){.fd = -1, .ready = on_answer};
    ask(&health->timer);
}

void health_stop(struct health *health)
{
    if (health->loop != NULL) {
        dial_drop(&health->dial);
        loop_close(health->loop, &health->answer);
        loop_unset(&health->timer);
    }
}
