/*
 * sources: some hosts that lack a layer, each with users who launch something, under virtual time.
 * However late each message is, all get the layer, and of all users one sends it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/images/core/sources.h"
#include "proto/base/rng.h"

enum {
    HOSTS = 4,
    USERS = 2, /* of each */
    MESSAGES_MAX = 512,
    LATE_MS = 30,
    ASK_MS = 100,
    END_MS = 60000,
    SEEDS = 200,
    SIZE = 20 * SOURCES_PART + 7,
};

static const struct fly_workload digest = {{1, 2, 3}};

struct user {
    bool waits; /* for an answer */
    int64_t ask_ms;
};

struct host {
    struct sources sources;
    uint64_t have;
    bool dead;
    struct user users[USERS];
};

enum kind { QUESTION = 1, HEARD, READ, STORED, SENT, TAKEN };

struct message {
    enum kind kind; /* 0: none */
    int64_t due_ms;
    uint32_t to;
    uint32_t from;
    uint32_t id;
    uint64_t user;
    uint64_t offset;
    enum sources_answer answer;
};

static struct {
    struct host hosts[HOSTS];
    struct message messages[MESSAGES_MAX];
    struct fly_rng rng;
    int64_t now_ms;
    uint64_t sent_bytes;
} world;

static void post(struct message m)
{
    m.due_ms = world.now_ms + (int64_t)fly_rng_below(&world.rng, LATE_MS);
    for (uint32_t i = 0; i < MESSAGES_MAX; i++) {
        if (world.messages[i].kind == 0) {
            world.messages[i] = m;
            return;
        }
    }
    fail_msg("too many messages");
}

static uint64_t part_at(uint64_t offset)
{
    return SIZE - offset < SOURCES_PART ? SIZE - offset : SOURCES_PART;
}

/* It follows what its user was told to be there. */
static void send_part(struct host *h, uint32_t at, uint64_t user)
{
    h->users[user].waits = true;
    post((struct message){.kind = SENT, .to = at, .user = user, .offset = h->have});
}

/* It has a byte more of it only if they follow; how many then. */
static uint64_t store(struct host *h, uint64_t offset)
{
    uint64_t bytes = offset == h->have ? part_at(offset) : 0;

    h->have += bytes;
    if (h->have == SIZE) {
        (void)sources_done(&h->sources, &digest);
    }
    return bytes;
}

static void deliver(const struct message *m)
{
    static const struct fly_error fine = {.status = FLY_OK};
    struct host *to = &world.hosts[m->to];
    bool whole = to->have == SIZE && !to->dead;

    if (m->kind == QUESTION) {
        bool soon =
            !whole && !to->dead && sources_soon(&to->sources, &digest, m->from + 1, world.now_ms);
        post((struct message){.kind = HEARD,
                              .to = m->from,
                              .from = m->to,
                              .id = m->id,
                              .answer = whole  ? SOURCES_HAS_IT
                                        : soon ? SOURCES_HAS_SOON
                                               : SOURCES_HAS_NONE});
    } else if (m->kind == HEARD) {
        sources_heard(&to->sources, m->id, m->from + 1, m->answer, world.now_ms);
    } else if (m->kind == READ) {
        post((struct message){
            .kind = STORED, .to = m->from, .id = m->id, .offset = whole ? m->offset : UINT64_MAX});
    } else if (m->kind == STORED) {
        uint64_t bytes = m->offset != UINT64_MAX ? store(to, m->offset) : 0;
        sources_stored(&to->sources, m->id, bytes, to->have, &fine, world.now_ms);
    } else if (m->kind == SENT) {
        sources_take(&to->sources, &digest, SIZE, world.now_ms);
        post((struct message){.kind = TAKEN, .to = m->to, .user = m->user, .offset = m->offset});
    } else {
        (void)store(to, m->offset);
        world.sent_bytes += part_at(m->offset);
        sources_taken(&to->sources, &digest, to->have, world.now_ms);
        to->users[m->user].waits = false;
        if (to->have < SIZE) {
            send_part(to, m->to, m->user);
        }
    }
}

static void take_step(uint32_t at, const struct sources_step *step)
{
    struct host *h = &world.hosts[at];

    if (step->action == SOURCES_ASK) {
        for (uint32_t i = 0; i < HOSTS; i++) {
            if (i != at) {
                post((struct message){.kind = QUESTION, .to = i, .from = at, .id = step->id});
            }
        }
        sources_asked(&h->sources, step->id, HOSTS - 1, world.now_ms);
    } else if (step->action == SOURCES_READ) {
        post((struct message){.kind = READ,
                              .to = step->from - 1,
                              .from = at,
                              .id = step->id,
                              .offset = step->offset});
    } else {
        h->users[step->ticket].waits = false;
        h->users[step->ticket].ask_ms = world.now_ms + ASK_MS;
        if (!step->comes && h->have < SIZE) {
            send_part(h, at, step->ticket);
        }
    }
}

static void ask(uint32_t at, uint64_t user)
{
    struct host *h = &world.hosts[at];
    struct fly_error error;
    enum sources_word word =
        sources_want(&h->sources, &digest, SIZE, h->have, user, world.now_ms, &error);

    h->users[user].ask_ms = world.now_ms + ASK_MS;
    assert_int_not_equal(word, SOURCES_ERROR);
    if (word == SOURCES_SEND) {
        send_part(h, at, user);
    } else {
        h->users[user].waits = word == SOURCES_LATER;
    }
}

static void turn(void)
{
    struct sources_step step;
    int64_t due_ms = 0;

    for (uint32_t i = 0; i < MESSAGES_MAX; i++) {
        struct message m = world.messages[i];
        if (m.kind != 0 && m.due_ms <= world.now_ms) {
            world.messages[i].kind = 0;
            deliver(&m);
        }
    }
    for (uint32_t i = 0; i < HOSTS; i++) {
        struct host *h = &world.hosts[i];
        for (uint64_t user = 0; user < USERS; user++) {
            const struct user *u = &h->users[user];
            if (!h->dead && !u->waits && h->have < SIZE && u->ask_ms <= world.now_ms) {
                ask(i, user);
            }
        }
        while (sources_next(&h->sources, world.now_ms, &step, &due_ms)) {
            take_step(i, &step);
        }
    }
}

/* Until all that live have the layer. `dies`: the first that has it ends so long after. */
static void run(uint64_t seed, int64_t dies_ms)
{
    bool all = false;

    memset(&world, 0, sizeof world);
    fly_rng_seed(&world.rng, seed);
    for (uint32_t i = 0; i < HOSTS; i++) {
        world.hosts[i].sources.tag = i + 1;
        for (uint32_t user = 0; user < USERS; user++) {
            world.hosts[i].users[user].ask_ms = (int64_t)fly_rng_below(&world.rng, 2 * LATE_MS);
        }
    }
    for (; !all; world.now_ms++) {
        turn();
        all = true;
        for (uint32_t i = 0; i < HOSTS; i++) {
            struct host *h = &world.hosts[i];
            all = all && (h->dead || h->have == SIZE);
            if (h->have == SIZE && dies_ms >= 0 && dies_ms-- == 0) {
                h->dead = true;
            }
        }
        if (world.now_ms > END_MS) {
            fail_msg("seed %llu: not all have it", (unsigned long long)seed);
        }
    }
}

static void test_sent_once(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        run(seed, -1);
        if (world.sent_bytes != SIZE) {
            fail_msg("seed %llu: users sent %llu of %d bytes", (unsigned long long)seed,
                     (unsigned long long)world.sent_bytes, SIZE);
        }
    }
}

static void test_source_dies(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        run(seed, (int64_t)seed);
    }
}

/* Whoever launches no more is not waited for; an error is told once. */
static void test_left(void **state)
{
    static struct sources s = {.tag = 7};
    const struct fly_error full = {FLY_RESOURCE_EXHAUSTED, "the disk is full"};
    struct sources_step step;
    struct fly_error error;
    int64_t due_ms = 0;

    (void)state;
    assert_int_equal(sources_want(&s, &digest, SIZE, 5, 9, 0, &error), SOURCES_LATER);
    assert_true(sources_next(&s, 0, &step, &due_ms));
    assert_int_equal(step.action, SOURCES_ASK);
    sources_asked(&s, step.id, 1, 0);
    assert_false(sources_next(&s, 0, &step, &due_ms));
    sources_heard(&s, step.id, 3, SOURCES_HAS_IT, 0);
    assert_true(sources_next(&s, 0, &step, &due_ms));
    assert_true(step.action == SOURCES_ANSWER && step.ticket == 9 && step.comes);
    for (uint64_t i = 0; i < SOURCES_PARTS_MAX; i++) {
        assert_true(sources_next(&s, 0, &step, &due_ms));
        assert_true(step.action == SOURCES_READ && step.offset == 5 + i * SOURCES_PART);
    }
    assert_false(sources_next(&s, 0, &step, &due_ms));
    for (uint64_t i = 0; i < SOURCES_PARTS_MAX; i++) {
        sources_stored(&s, step.id, 0, 5, &full, 0);
    }
    assert_int_equal(sources_want(&s, &digest, SIZE, 5, 9, 1, &error), SOURCES_ERROR);
    assert_string_equal(error.text, full.text);
    assert_int_equal(sources_want(&s, &digest, SIZE, 5, 9, 1, &error), SOURCES_ASK_AGAIN);
    assert_false(sources_next(&s, 2, &step, &due_ms));
    assert_int_equal(due_ms, SOURCES_PAUSE_MS);
    assert_false(sources_next(&s, SOURCES_USER_MS + 1, &step, &due_ms));
    assert_int_equal(due_ms, INT64_MAX);
    assert_int_equal(s.list[0].state, SOURCES_FREE);
}

/* A user who is wrong about the size keeps no layer on its way for ever. */
static void test_wrong_size(void **state)
{
    static struct sources s = {.tag = 7};
    const struct fly_error fine = {.status = FLY_OK};
    struct sources_step step;
    struct fly_error error;
    int64_t due_ms = 0;

    (void)state;
    assert_int_equal(sources_want(&s, &digest, SIZE, 0, 9, 0, &error), SOURCES_LATER);
    assert_true(sources_next(&s, 0, &step, &due_ms));
    sources_asked(&s, step.id, 1, 0);
    sources_heard(&s, step.id, 3, SOURCES_HAS_IT, 0);
    assert_true(sources_next(&s, 0, &step, &due_ms)); /* the answer */
    assert_true(sources_next(&s, 0, &step, &due_ms));
    assert_int_equal(step.action, SOURCES_READ);
    assert_int_equal(sources_want(&s, &digest, 1, 0, 9, 0, &error), SOURCES_ASK_AGAIN);
    sources_stored(&s, step.id, SOURCES_PART, SOURCES_PART, &fine, 0);
    assert_false(sources_next(&s, 0, &step, &due_ms));
    assert_false(sources_next(&s, SOURCES_USER_MS, &step, &due_ms));
    assert_int_equal(s.list[0].state, SOURCES_FREE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sent_once),
        cmocka_unit_test(test_source_dies),
        cmocka_unit_test(test_left),
        cmocka_unit_test(test_wrong_size),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
