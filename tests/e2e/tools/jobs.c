/*
 * fly_jobs - puts many jobs and does them, while others kill what is in between.
 *
 *   fly_jobs EDGES HISTORY JOBS PUTTERS WORKERS      FLYRPC_TOKEN, FLYRPC_CA
 *
 * Everybody keeps to what has begun until there is an answer. Some workers vanish with a job, some
 * say "later". What was told for sure goes to HISTORY, a JSON object a line, for fly_audit. Ends
 * with 0 when no job is open any more.
 */
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/session/session.h"
#include "fly/v1/work.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    TIMEOUT_MS = 10000,
    LEASE_MS = 3000,
    STUCK_MS = 120000, /* nothing was done for so long */
    QUEUES = 8,
    ATTEMPTS = 255,
    THREADS_MAX = 256,
    CA_MAX = 16384,
};

static const char *edges;
static char ca[CA_MAX];
static FILE *history;
static uint64_t jobs_max;
static uint64_t seed;
static atomic_uint_fast64_t next_job;
static atomic_uint_fast64_t accepted;
static atomic_uint_fast64_t worked;
static atomic_bool over;

static void begin(struct session *s)
{
    session_init(s, edges, getenv("FLYRPC_TOKEN"));
    s->ca_pem = ca[0] != '\0' ? ca : NULL;
}

/* Asks until somebody decides. The status. */
static enum fly_status ask(struct session *s, const Fly__V1__WorkRequest *q,
                           struct rpc_reply *reply)
{
    for (;;) {
        struct failure failure = {0};
        const enum fly_status status = session_call_again(
            s, &rpc_work_change, &q->base, TIMEOUT_MS + (int64_t)q->wait_ms, reply, &failure);
        const bool passes = status == FLY_UNAVAILABLE || status == FLY_DEADLINE_EXCEEDED ||
                            status == FLY_RESOURCE_EXHAUSTED || status == FLY_CANCELLED ||
                            status == FLY_FAILED_PRECONDITION || status == FLY_UNAUTHENTICATED;
        if (!passes || atomic_load(&over)) {
            if (status != FLY_OK && status != FLY_ABORTED) {
                (void)fprintf(stderr, "fly_jobs: %s\n", failure.message);
            }
            failure_fini(&failure);
            return status;
        }
        failure_fini(&failure);
        rpc_reply_fini(reply);
        (void)usleep(50000);
    }
}

static void tell(const char *id, const char *what, const char *text)
{
    flockfile(history);
    (void)fprintf(history, "{\"job\":\"%s\",\"%s\":\"%s\"}\n", id, what, text);
    funlockfile(history);
}

static void *put(void *user)
{
    struct session s;

    (void)user;
    begin(&s);
    for (uint64_t n = atomic_fetch_add(&next_job, 1); n < jobs_max;
         n = atomic_fetch_add(&next_job, 1)) {
        Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
        struct rpc_reply reply = {0};
        char data[32];
        char queue[16];
        char key[64];
        (void)snprintf(data, sizeof data, "%" PRIu64, n);
        (void)snprintf(queue, sizeof queue, "q%u", (unsigned)(n % QUEUES));
        (void)snprintf(key, sizeof key, "%" PRIx64 "-%" PRIu64, seed, n);
        q.kind = FLY__V1__WORK_KIND__WORK_KIND_PUT;
        q.queue = queue;
        q.key = key;
        q.attempts = ATTEMPTS;
        q.data = (ProtobufCBinaryData){strlen(data), (uint8_t *)data};
        FLY_CHECK(ask(&s, &q, &reply) == FLY_OK);
        tell(((const Fly__V1__WorkReply *)reply.message)->jobs[0]->id, "data", data);
        atomic_fetch_add(&accepted, 1);
        rpc_reply_fini(&reply);
    }
    session_fini(&s);
    return NULL;
}

static void do_job(struct session *s, const Fly__V1__WorkJob *job, struct fly_rng *rng)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    char result[64];

    if (fly_rng_chance(rng, 10)) {
        return; /* it dies with the job */
    }
    (void)snprintf(result, sizeof result, "%.*s by %" PRIx64, (int)job->data.len,
                   (const char *)job->data.data, job->lease);
    const bool later = fly_rng_chance(rng, 20);
    q.kind = later ? FLY__V1__WORK_KIND__WORK_KIND_LATER : FLY__V1__WORK_KIND__WORK_KIND_DONE;
    q.delay_ms = 10;
    q.id = job->id;
    q.lease = job->lease;
    q.data = (ProtobufCBinaryData){strlen(result), (uint8_t *)result};
    if (ask(s, &q, &reply) == FLY_OK && !later) {
        tell(job->id, "result", result);
        atomic_fetch_add(&worked, 1);
    }
    rpc_reply_fini(&reply);
}

static void *work(void *user)
{
    struct fly_rng rng;
    struct session s;

    fly_rng_seed(&rng, seed + (uintptr_t)user);
    begin(&s);
    for (uint64_t turn = (uintptr_t)user; !atomic_load(&over); turn++) {
        Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
        struct rpc_reply reply = {0};
        char queue[16];
        (void)snprintf(queue, sizeof queue, "q%u", (unsigned)(turn % QUEUES));
        q.kind = FLY__V1__WORK_KIND__WORK_KIND_LEASE;
        q.queue = queue;
        q.wait_ms = 100;
        q.lease_ms = LEASE_MS;
        while (ask(&s, &q, &reply) == FLY_OK &&
               ((const Fly__V1__WorkReply *)reply.message)->n_jobs > 0) {
            do_job(&s, ((const Fly__V1__WorkReply *)reply.message)->jobs[0], &rng);
            rpc_reply_fini(&reply);
        }
        rpc_reply_fini(&reply);
    }
    session_fini(&s);
    return NULL;
}

/* Of all queues; UINT64_MAX: nobody knows now. */
static uint64_t count_open(struct session *s)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    uint64_t open = UINT64_MAX;

    q.kind = FLY__V1__WORK_KIND__WORK_KIND_QUEUES;
    if (session_call_again(s, &rpc_work_read, &q.base, TIMEOUT_MS, &reply, &failure) == FLY_OK) {
        const Fly__V1__WorkReply *told = (const Fly__V1__WorkReply *)reply.message;
        open = told->n_unreachable > 0 ? UINT64_MAX : 0;
        for (size_t i = 0; i < told->n_queues && open != UINT64_MAX; i++) {
            open += told->queues[i]->pending + told->queues[i]->accepted + told->queues[i]->working;
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return open;
}

static int watch(void)
{
    int64_t changed_ms = fly_clock_boot_ms();
    uint64_t before = 0;
    uint64_t open = 0;
    struct session s;

    begin(&s);
    do {
        (void)usleep(500000);
        open = atomic_load(&accepted) == jobs_max ? count_open(&s) : UINT64_MAX;
        if (atomic_load(&worked) != before) {
            before = atomic_load(&worked);
            changed_ms = fly_clock_boot_ms();
        }
    } while (open != 0 && fly_clock_boot_ms() - changed_ms < STUCK_MS);
    session_fini(&s);
    (void)printf("{\"accepted\":%" PRIuFAST64 ",\"worked\":%" PRIuFAST64 ",\"open\":%" PRId64 "}\n",
                 atomic_load(&accepted), atomic_load(&worked), (int64_t)open);
    return open == 0 ? 0 : 1;
}

int main(int argc, char **argv)
{
    pthread_t threads[THREADS_MAX];
    struct session first;
    const char *ca_file = getenv("FLYRPC_CA");

    if (argc != 6) {
        (void)fputs("usage: fly_jobs EDGES HISTORY JOBS PUTTERS WORKERS\n", stderr);
        return 64;
    }
    edges = argv[1];
    history = fopen(argv[2], "w");
    jobs_max = strtoull(argv[3], NULL, 10);
    const size_t putters = strtoul(argv[4], NULL, 10);
    const size_t workers = strtoul(argv[5], NULL, 10);
    FLY_CHECK(history != NULL && putters + workers <= THREADS_MAX);
    FILE *file = ca_file != NULL ? fopen(ca_file, "r") : NULL;
    if (file != NULL) {
        ca[fread(ca, 1, sizeof ca - 1, file)] = '\0';
        (void)fclose(file);
    }
    seed = (uint64_t)fly_clock_wall_ms();
    session_init(&first, "", ""); /* what all share is made by the first */
    session_fini(&first);
    for (size_t i = 0; i < putters + workers; i++) {
        FLY_CHECK(
            pthread_create(&threads[i], NULL, i < putters ? put : work, (void *)(uintptr_t)i) == 0);
    }
    const int code = watch();
    atomic_store(&over, true);
    for (size_t i = 0; i < putters + workers && code == 0; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    (void)fclose(history);
    return code;
}
