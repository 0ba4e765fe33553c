/*
 * bench_nng - the nng door of a running node against a bare REP socket of nng, in one run.
 *
 *   bench_nng --door tcp://127.0.0.1:7405 --token TOKEN [--rounds N] [--ms N]
 *
 * 64 echoes of 64 bytes in flight from one REQ socket, to the one and the other in turn; the bare
 * socket lives in a process of its own and does nothing but send back. Prints JSON lines; the
 * summary has the ratio of their rates, and the CPU that a call costs this process.
 * Target (not enforced): a ratio of 0.7.
 */
#include <argp.h>
#include <nng/nng.h>
#include <nng/protocol/reqrep0/rep.h>
#include <nng/protocol/reqrep0/req.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "fly/v1/health.pb-c.h"
#include "fly/v1/nng.pb-c.h"
#include "proto/base/check.h"

enum { IN_FLIGHT = 64, ROUNDS_MAX = 99, REQUEST_MAX = 4096 };

struct bench {
    const char *door;
    const char *token;
    unsigned rounds;
    unsigned ms;
    uint8_t request[REQUEST_MAX];
    size_t size;
};

/* A REQ or REP context that never rests. */
struct turn {
    nng_ctx context;
    nng_aio *aio;
    const struct bench *bench; /* NULL: answers */
    bool sending;
};

static atomic_ullong calls;
static atomic_bool over;
static atomic_uint turning;

static void say(struct turn *t, nng_msg *message)
{
    t->sending = true;
    nng_aio_set_msg(t->aio, message);
    nng_ctx_send(t->context, t->aio);
}

static void ask(struct turn *t)
{
    nng_msg *message = NULL;

    FLY_CHECK(nng_msg_alloc(&message, t->bench->size) == 0);
    memcpy(nng_msg_body(message), t->bench->request, t->bench->size);
    say(t, message);
}

static void on_event(void *user)
{
    struct turn *t = user;

    if (nng_aio_result(t->aio) != 0) {
        return; /* closed */
    }
    if (t->sending) {
        t->sending = false;
        nng_ctx_recv(t->context, t->aio);
        return;
    }
    nng_msg *message = nng_aio_get_msg(t->aio);
    if (t->bench == NULL) {
        say(t, message);
        return;
    }
    nng_msg_free(message);
    (void)atomic_fetch_add_explicit(&calls, 1, memory_order_relaxed);
    if (atomic_load_explicit(&over, memory_order_relaxed)) {
        (void)atomic_fetch_sub(&turning, 1);
    } else {
        ask(t);
    }
}

static void begin(struct turn *turns, nng_socket socket, const struct bench *bench)
{
    for (unsigned i = 0; i < IN_FLIGHT; i++) {
        struct turn *t = &turns[i];
        *t = (struct turn){.bench = bench};
        FLY_CHECK(nng_ctx_open(&t->context, socket) == 0 &&
                  nng_aio_alloc(&t->aio, on_event, t) == 0);
        if (bench != NULL) {
            FLY_CHECK(nng_ctx_set_ms(t->context, NNG_OPT_REQ_RESENDTIME, NNG_DURATION_INFINITE) ==
                      0);
            ask(t);
        } else {
            nng_ctx_recv(t->context, t->aio);
        }
    }
}

static pid_t start_control(const char *url)
{
    pid_t pid = fork(); /* before nng has threads */

    FLY_CHECK(pid >= 0);
    if (pid == 0) {
        static struct turn turns[IN_FLIGHT];
        nng_socket socket;
        FLY_CHECK(nng_rep0_open(&socket) == 0 && nng_listen(socket, url, NULL, 0) == 0);
        begin(turns, socket, NULL);
        for (;;) {
            (void)pause();
        }
    }
    return pid;
}

static double now_s(clockid_t clock)
{
    struct timespec t;

    (void)clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static double measure(const struct bench *b, const char *name, const char *url, unsigned round)
{
    static struct turn turns[IN_FLIGHT];
    nng_socket socket;
    const struct timespec pause = {.tv_sec = b->ms / 1000, .tv_nsec = b->ms % 1000 * 1000000L};

    FLY_CHECK(nng_req0_open(&socket) == 0 && nng_dial(socket, url, NULL, 0) == 0);
    atomic_store(&calls, 0);
    atomic_store(&over, false);
    atomic_store(&turning, IN_FLIGHT);
    double wall_s = now_s(CLOCK_MONOTONIC);
    double cpu_s = now_s(CLOCK_PROCESS_CPUTIME_ID);
    begin(turns, socket, b);
    (void)nanosleep(&pause, NULL);
    double count = (double)atomic_load(&calls);
    wall_s = now_s(CLOCK_MONOTONIC) - wall_s;
    cpu_s = now_s(CLOCK_PROCESS_CPUTIME_ID) - cpu_s;
    atomic_store(&over, true);
    while (atomic_load(&turning) > 0) {
        (void)usleep(1000);
    }
    for (unsigned i = 0; i < IN_FLIGHT; i++) {
        (void)nng_ctx_close(turns[i].context);
        nng_aio_free(turns[i].aio);
    }
    (void)nng_close(socket);
    FLY_CHECK(count > 0);
    (void)printf(
        "{\"figure\": \"%s\", \"round\": %u, \"per_s\": %.0f, \"cpu_us_per_call\": %.2f}\n", name,
        round, count / wall_s, cpu_s * 1e6 / count);
    return count / wall_s;
}

static void make_request(struct bench *b)
{
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    Fly__V1__EchoMessage echo = FLY__V1__ECHO_MESSAGE__INIT;
    uint8_t payload[64] = {0};
    uint8_t body[80];

    echo.payload = (ProtobufCBinaryData){sizeof payload, payload};
    request.method = (char *)(uintptr_t) "fly.v1.Health/Echo";
    request.token = (char *)(uintptr_t)b->token;
    request.body = (ProtobufCBinaryData){fly__v1__echo_message__pack(&echo, body), body};
    FLY_CHECK(fly__v1__nng_request__get_packed_size(&request) <= sizeof b->request);
    b->size = fly__v1__nng_request__pack(&request, b->request);
}

static int by_size(const void *a, const void *b)
{
    const double *x = a;
    const double *y = b;

    return (*x > *y) - (*x < *y);
}

static error_t parse(int key, char *value, struct argp_state *state)
{
    struct bench *b = state->input;

    switch (key) {
    case 'd':
        b->door = value;
        return 0;
    case 't':
        b->token = value;
        return 0;
    case 'r':
        b->rounds = (unsigned)strtoul(value, NULL, 10);
        return 0;
    case 'm':
        b->ms = (unsigned)strtoul(value, NULL, 10);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

int main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"door", 'd', "URL", 0, "of the node [tcp://127.0.0.1:7405]", 0},
        {"token", 't', "TOKEN", 0, "of any scope", 0},
        {"rounds", 'r', "N", 0, "[7]", 0},
        {"ms", 'm', "N", 0, "of each figure in a round [1000]", 0},
        {0},
    };
    const struct argp argp = {.options = options, .parser = parse};
    static struct bench b = {.door = "tcp://127.0.0.1:7405", .token = "", .rounds = 7, .ms = 1000};
    double ratios[ROUNDS_MAX];
    char control[64];

    (void)argp_parse(&argp, argc, argv, 0, NULL, &b);
    FLY_CHECK(b.rounds >= 1 && b.rounds <= ROUNDS_MAX);
    make_request(&b);
    (void)snprintf(control, sizeof control, "tcp://127.0.0.1:%d", 20000 + (int)getpid() % 10000);
    pid_t pid = start_control(control);
    (void)sleep(1);
    for (unsigned i = 0; i < b.rounds; i++) {
        double bare = measure(&b, "nng_rep", control, i + 1);
        ratios[i] = measure(&b, "door", b.door, i + 1) / bare;
    }
    qsort(ratios, b.rounds, sizeof ratios[0], by_size);
    (void)printf("{\"summary\": \"door\", \"control\": \"nng_rep\", \"rate_ratio\": %.2f, "
                 "\"min\": %.2f, \"max\": %.2f}\n",
                 ratios[b.rounds / 2], ratios[0], ratios[b.rounds - 1]);
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
    return 0;
}
