/*
 * host: an owner over a real log. What its slice went through is told again after a restart, from a
 * snapshot too: the same events under the same numbers, as far back as they are kept.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/slice/host.h"
#include "proto/events/past.h"
#include "proto/model/key.h"
#include "tests/unit/support/journal_room.h"

enum { TAG = 0x757c22, FLOCK = 256, EVENTS_MAX = 1 << 20 };

struct stage {
    struct room *room; /* its folder and its loop */
    struct host *host;
    bool ready;
    bool closed;
    bool damaged; /* its past */
    uint32_t answers;
    uint64_t vms[FLOCK];
    uint64_t first; /* told in this life */
    uint64_t last;
    struct event *events; /* by seq, of all lives */
};

static void on_answer(void *user, const struct owner_answer *answer)
{
    struct stage *s = user;

    assert_true(answer->code == OWNER_VM || answer->code == OWNER_DONE_OK);
    s->vms[answer->cookie % FLOCK] = answer->vm_id;
    s->answers++;
}

static void on_restored(void *user, const struct slice_state *state)
{
    const struct stage *s = user;

    /* what led there was told before */
    assert_int_equal(s->last, slice_totals(state)->seq);
}

static void on_event(void *user, const struct event *event, struct fly_bytes body)
{
    struct stage *s = user;
    struct event *known = &s->events[event->seq];
    struct event same;

    assert_int_equal(
        event_decode(body.data, body.size, event->slice, event->incarnation, &same, NULL), FLY_OK);
    assert_int_equal(same.seq, event->seq);
    assert_in_range(event->seq, 1, EVENTS_MAX - 1);
    assert_true(s->last == 0 || event->seq == s->last + 1);
    s->first = s->last == 0 ? event->seq : s->first;
    s->last = event->seq;
    if (known->seq != 0) {
        assert_int_equal(event->time_ms, known->time_ms);
        assert_int_equal(event->type, known->type);
        assert_int_equal(event->vm, known->vm);
        assert_string_equal(event->by, known->by);
    }
    *known = *event;
}

static void on_ready(void *user)
{
    ((struct stage *)user)->ready = true;
}

static void on_fatal(void *user, const struct fly_error *error)
{
    (void)user;
    fail_msg("%s", error->text);
}

static void on_closed(void *user)
{
    ((struct stage *)user)->closed = true;
}

static void turn(struct stage *s)
{
    host_tick(s->host, host_now());
    uv_run(&s->room->loop, UV_RUN_NOWAIT);
}

static void start(struct stage *s)
{
    const struct host_config config = {.dir = s->room->dir,
                                       .loop = &s->room->loop,
                                       .tag = TAG,
                                       .root_tag = TAG,
                                       .hooks = {.answer = on_answer,
                                                 .restored = on_restored,
                                                 .event = on_event,
                                                 .ready = on_ready,
                                                 .fatal = on_fatal},
                                       .user = s};
    struct fly_error error;

    s->first = s->last = 0;
    s->ready = s->closed = false;
    if (host_open(&s->host, &config, &error) != FLY_OK) {
        fail_msg("%s", error.text);
    }
    while (!s->ready) {
        turn(s);
    }
}

static void stop(struct stage *s)
{
    host_close(s->host, on_closed);
    while (!s->closed) {
        uv_run(&s->room->loop, UV_RUN_ONCE);
    }
}

static void ask(struct stage *s, uint32_t count, const struct owner_call *like)
{
    static uint64_t number;

    s->answers = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint8_t random[FLY_KEY_RANDOM_SIZE] = {0};
        struct owner_call c = *like;
        fly_store_u32(random, (uint32_t)++number);
        key_mint(&c.key, TAG, (uint32_t)(host_now().wall_ms / 1000), random);
        c.cookie = i;
        c.vm = s->vms[i];
        host_call(s->host, &c, host_now());
    }
    while (s->answers < count) {
        turn(s);
    }
}

/* VMs come and go until the log is rewritten as a snapshot, and a few more. */
static void live(struct stage *s)
{
    const struct owner_call machine = {.kind = OWNER_MACHINE,
                                       .machine_change = OWNER_MACHINE_ADD,
                                       .name = "m1",
                                       .region = "SIN",
                                       .cores = FLOCK,
                                       .memory_bytes = FLOCK};
    const struct owner_call launch = {.kind = OWNER_OPEN,
                                      .commit = true,
                                      .subject = "ada",
                                      .region = "SIN",
                                      .cores = 1,
                                      .memory_bytes = 1};
    const struct owner_call destroy = {.kind = OWNER_DESTROY, .subject = "bob"};
    struct host_stats stats = {.ready = false};

    ask(s, 1, &machine);
    for (uint64_t before = 0; stats.journal.log_bytes >= before; host_stats(s->host, &stats)) {
        before = stats.journal.log_bytes; /* counts from 0 again when a snapshot begins */
        ask(s, FLOCK, &launch);
        ask(s, FLOCK, &destroy);
    }
    while (stats.journal.snapshots == 0) { /* nothing follows it meanwhile, however slow the disk */
        turn(s);
        host_stats(s->host, &stats);
    }
    ask(s, FLOCK, &launch);
}

static void test_restart(void **state)
{
    static struct room room;
    struct stage s = {.room = &room, .events = calloc(EVENTS_MAX, sizeof *s.events)};
    struct fly_error error;

    (void)state;
    assert_non_null(s.events);
    room_init(&room, FLY_BINARY, "host");
    start(&s);
    live(&s);
    const uint64_t last = s.last;
    assert_true(last > PAST_EVENTS_MAX); /* so the past is as long as it can be */
    assert_string_equal(s.events[last].by, "ada");
    stop(&s);

    for (int life = 0; life < 2; life++) {
        start(&s);
        assert_int_equal(s.last, last);
        assert_true(last - s.first >= PAST_EVENTS_MAX - 1);
        stop(&s);
    }

    char path[512]; /* damage costs the past, and nothing else */
    (void)snprintf(path, sizeof path, "%s/past", room.dir);
    assert_int_equal(truncate(path, 100000), 0);
    s.damaged = true;
    start(&s);
    assert_int_equal(s.last, last);
    assert_true(last - s.first < PAST_EVENTS_MAX); /* only what followed the snapshot */
    stop(&s);
    assert_int_equal(journal_check(room.dir, NULL, NULL, NULL, &error), FLY_OK);
    room_fini(&room);
    free(s.events);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_restart)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
