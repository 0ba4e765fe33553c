/*
 * bench_door - callers that an edge knows, while others knock with junk, against the same while
 * those others show good tokens.
 *
 *   bench_door --port N --tokens FILE [--rate 2000] [--rounds 9] [--ms 1000]
 *
 * FILE has tokens, one a line: the first half are the callers', who connect, ask for the regions
 * and leave, one after the other; the second half are what the others show, as they are or with
 * another signature each time. Prints a JSON line a round, and one with the medians of the ratios.
 */
#include <argp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "fly/v1/edge.rpc.h"
#include "proto/auth/token.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/rpc/channel.h"

enum { TOKENS_MAX = 64, CALLERS = 4, CALLS_MAX = 1 << 16, ROUNDS_MAX = 99, HELLO_MAX = 2304 };

static struct {
    char url[64];
    char tokens[TOKENS_MAX][TOKEN_TEXT_MAX + 1];
    unsigned token_count;
    unsigned rate;
    unsigned rounds;
    unsigned ms;
} bench = {.rate = 2000, .rounds = 9, .ms = 1000};

static atomic_bool over;
static atomic_uint knocks;

struct caller {
    pthread_t thread;
    const char *token;
    unsigned calls;
    unsigned failed;
    int64_t us[CALLS_MAX];
};

static int64_t now_us(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static struct fly_bytes hello_of(const char *token, uint8_t out[static HELLO_MAX])
{
    Fly__V1__Hello hello = FLY__V1__HELLO__INIT;

    hello.token = (char *)(uintptr_t)token;
    return (struct fly_bytes){out, fly__v1__hello__pack(&hello, out)};
}

static void *call(void *user)
{
    struct caller *c = user;
    uint8_t packed[HELLO_MAX];
    const struct rpc_channel_config config = {.url = bench.url,
                                              .hello = hello_of(c->token, packed)};
    Fly__V1__RegionsRequest request = FLY__V1__REGIONS_REQUEST__INIT;

    while (!atomic_load(&over) && c->calls < CALLS_MAX) {
        struct rpc_channel *channel = NULL;
        struct rpc_reply reply = {.status = FLY_OK};
        int64_t begun_us = now_us();
        if (rpc_channel_open(&channel, &config, NULL) != FLY_OK ||
            rpc_channel_call(channel, &rpc_edge_regions, &request.base, NULL, &reply) != FLY_OK) {
            c->failed++;
        } else {
            c->us[c->calls++] = now_us() - begun_us;
        }
        rpc_reply_fini(&reply);
        rpc_channel_release(channel);
    }
    return NULL;
}

static void opened(void *user, struct rpc_channel *channel, struct rpc_reply *refusal)
{
    (void)user;
    (void)channel;
    (void)refusal;
    atomic_fetch_add(&knocks, 1);
}

/* Another signature, of the same form: its characters stand before the last point. */
static void spoil(char *token, struct fly_rng *rng)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    char *end = strrchr(token, '.');

    for (int i = 10; i < 50; i++) {
        end[-i] = digits[fly_rng_below(rng, 64)];
    }
}

static void *knock(void *user)
{
    const bool junk = *(const bool *)user;
    const int64_t begun_us = now_us();
    struct fly_rng rng;
    uint64_t count = 0;

    fly_rng_seed(&rng, (uint64_t)begun_us);
    while (!atomic_load(&over)) {
        uint64_t due = (uint64_t)(now_us() - begun_us) * bench.rate / 1000000;
        for (; count < due; count++) {
            struct rpc_channel *channel = NULL;
            char token[TOKEN_TEXT_MAX + 1];
            uint8_t packed[HELLO_MAX];
            memcpy(token, bench.tokens[bench.token_count / 2 + count % (bench.token_count / 2)],
                   sizeof token);
            if (junk) {
                spoil(token, &rng);
            }
            const struct rpc_channel_config config = {.url = bench.url,
                                                      .hello = hello_of(token, packed)};
            if (rpc_channel_start_open(&channel, &config, opened, NULL, NULL) == FLY_OK) {
                rpc_channel_release(channel);
            }
        }
        (void)nanosleep(&(struct timespec){.tv_nsec = 2000000}, NULL);
    }
    return NULL;
}

static int by_size(const void *a, const void *b)
{
    const double x = *(const double *)a;
    const double y = *(const double *)b;

    return x < y ? -1 : x > y;
}

struct round {
    double rate;
    double p99_us;
};

static struct round run(bool junk)
{
    static struct caller callers[CALLERS];
    static double all[CALLERS * CALLS_MAX];
    pthread_t knocking;
    size_t count = 0;
    unsigned failed = 0;
    int64_t begun_us = now_us();

    atomic_store(&over, false);
    atomic_store(&knocks, 0);
    FLY_CHECK(pthread_create(&knocking, NULL, knock, &junk) == 0);
    for (unsigned i = 0; i < CALLERS; i++) {
        callers[i].calls = callers[i].failed = 0;
        callers[i].token = bench.tokens[i % (bench.token_count / 2)];
        FLY_CHECK(pthread_create(&callers[i].thread, NULL, call, &callers[i]) == 0);
    }
    (void)nanosleep(&(struct timespec){bench.ms / 1000, bench.ms % 1000 * 1000000L}, NULL);
    atomic_store(&over, true);
    for (unsigned i = 0; i < CALLERS; i++) {
        FLY_CHECK(pthread_join(callers[i].thread, NULL) == 0);
        failed += callers[i].failed;
        for (unsigned j = 0; j < callers[i].calls; j++) {
            all[count++] = (double)callers[i].us[j];
        }
    }
    FLY_CHECK(pthread_join(knocking, NULL) == 0);
    double s = (double)(now_us() - begun_us) / 1e6;
    rpc_channel_settle();
    FLY_CHECK(count > 0);
    qsort(all, count, sizeof *all, by_size);
    struct round r = {.rate = (double)count / s, .p99_us = all[count * 99 / 100]};
    (void)printf("{\"bench\":\"door\",\"others\":\"%s\",\"others_per_s\":%.0f,\"calls_per_s\":%.0f,"
                 "\"p99_us\":%.0f,\"failed\":%u}\n",
                 junk ? "junk" : "good", atomic_load(&knocks) / s, r.rate, r.p99_us, failed);
    return r;
}

static error_t parse(int key, char *value, struct argp_state *state)
{
    if (key == 'p') {
        (void)snprintf(bench.url, sizeof bench.url, "tcp://127.0.0.1:%.5s", value);
    } else if (key == 't') {
        FILE *file = fopen(value, "re");
        while (file != NULL && bench.token_count < TOKENS_MAX &&
               fscanf(file, "%2048s", bench.tokens[bench.token_count]) == 1) {
            bench.token_count++;
        }
        if (file != NULL) {
            (void)fclose(file);
        }
    } else if (key == 'r' || key == 'n' || key == 'm') {
        unsigned number = (unsigned)strtoul(value, NULL, 10);
        *(key == 'r' ? &bench.rate : key == 'n' ? &bench.rounds : &bench.ms) = number;
    } else if (key != ARGP_KEY_END) {
        return ARGP_ERR_UNKNOWN;
    } else if (bench.url[0] == '\0' || bench.token_count < 2 || bench.rounds == 0 ||
               bench.rounds > ROUNDS_MAX) {
        argp_error(state, "--port, --tokens with two or more, and 1 to 99 rounds are needed");
    }
    return 0;
}

int main(int argc, char **argv)
{
    static const struct argp_option options[] = {{"port", 'p', "N", 0, "of the edge", 0},
                                                 {"tokens", 't', "FILE", 0, "one a line", 0},
                                                 {"rate", 'r', "N", 0, "connections a second", 0},
                                                 {"rounds", 'n', "N", 0, "of each kind", 0},
                                                 {"ms", 'm', "N", 0, "a round", 0},
                                                 {0}};
    static const struct argp argp = {.options = options, .parser = parse};
    double rates[ROUNDS_MAX];
    double tails[ROUNDS_MAX];

    FLY_CHECK(argp_parse(&argp, argc, argv, 0, NULL, NULL) == 0);
    (void)run(false);
    for (unsigned i = 0; i < bench.rounds; i++) {
        const bool first = i % 2 == 0;
        const struct round a = run(first);
        const struct round b = run(!first);
        const struct round *junk = first ? &a : &b;
        const struct round *good = first ? &b : &a;
        rates[i] = junk->rate / good->rate;
        tails[i] = junk->p99_us / good->p99_us;
    }
    qsort(rates, bench.rounds, sizeof *rates, by_size);
    qsort(tails, bench.rounds, sizeof *tails, by_size);
    (void)printf("{\"bench\":\"door\",\"goodput_ratio\":%.3f,\"p99_ratio\":%.3f}\n",
                 rates[bench.rounds / 2], tails[bench.rounds / 2]);
    return 0;
}
