/* The decisions of `machines tend`, and the addresses that it and `flyrpc ssh` accept. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "client/command/lab/row_address.h"
#include "client/command/lab/tend_rules.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

static void only_the_shells_codes_blame_the_check(void **state)
{
    (void)state;
    for (int code = 0; code < 256; code++) {
        assert_int_equal(tend_result_of(W_EXITCODE(code, 0)), code == 0 ? TEND_PASSED
                                                              : code == 126 || code == 127
                                                                  ? TEND_UNRUNNABLE
                                                                  : TEND_FAILED);
    }
    assert_int_equal(tend_result_of(W_EXITCODE(0, SIGSEGV)), TEND_FAILED);
}

static void only_changes_are_reported(void **state)
{
    (void)state;
    for (enum tend_result result = 0; result < TEND_RESULTS; result++) {
        assert_int_equal(tend_reports(false, result), result == TEND_FAILED);
        assert_int_equal(tend_reports(true, result), result == TEND_PASSED);
    }
}

static void one_dead_board_is_no_common_cause(void **state)
{
    static const struct {
        size_t passed, failed, machines;
        bool all_fail;
    } cases[] = {{0, 0, 0, false}, {0, 0, 1, false}, {0, 1, 1, true}, {0, 1, 6, false},
                 {0, 2, 6, true},  {1, 5, 6, false}, {0, 6, 6, true}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const size_t results[TEND_RESULTS] = {
            [TEND_PASSED] = cases[i].passed, [TEND_FAILED] = cases[i].failed};
        assert_int_equal(tend_all_fail(results, cases[i].machines), cases[i].all_fail);
    }
}

/* A machine whose name begins with r has failed before. */
static bool start(struct tend_slots *slots, const char *machine, int process, int64_t now_ms)
{
    struct tend_slot *slot = tend_slots_admit(slots, 2, machine, now_ms);

    if (slot != NULL) {
        assert_string_equal(slot->machine, machine);
        tend_slots_started(slots, slot, process, machine[0] == 'r');
    }
    return slot != NULL;
}

static void cleanings_are_bounded_and_take_turns(void **state)
{
    static struct tend_slots slots;

    (void)state;
    assert_true(start(&slots, "a", 1, 0));
    assert_false(start(&slots, "a", 2, 0));
    assert_true(start(&slots, "b", 2, 0));
    assert_false(start(&slots, "c", 3, 0));
    tend_slots_ended(&slots, 99, TEND_LEASED, 10); /* an orphan */
    assert_false(start(&slots, "c", 3, 10));

    tend_slots_ended(&slots, 1, TEND_CANNOT_LEASE, 10);
    assert_false(start(&slots, "a", 3, 9 + TEND_REST_ERROR_MS));
    assert_true(start(&slots, "c", 3, 10));
    tend_slots_ended(&slots, 2, TEND_LEASED, 20);
    assert_true(start(&slots, "b", 4, 20));
    tend_slots_ended(&slots, 4, TEND_NOTHING_TO_LEASE, 30);
    assert_false(start(&slots, "b", 5, 29 + TEND_REST_STALE_MS));
    assert_true(start(&slots, "a", 5, 10 + TEND_REST_ERROR_MS));
}

/* Returns how many cleanings have to stop. */
static size_t offer(struct tend_slots *slots, size_t count, int64_t now_ms)
{
    static const char firsts[][FLY_NAME_SIZE] = {"a", "b", "c"};
    size_t yielding = 0;

    tend_slots_make_room(slots, 2, firsts, count, now_ms);
    for (size_t i = 0; i < TEND_SLOTS; i++) {
        assert_true(!slots->all[i].yields || slots->all[i].machine[0] == 'r');
        yielding += slots->all[i].yields;
    }
    return yielding;
}

static void a_retry_yields_to_a_first_cleaning(void **state)
{
    static struct tend_slots slots;

    (void)state;
    assert_true(start(&slots, "r1", 1, 0));
    assert_true(start(&slots, "r2", 2, 0));
    assert_int_equal(offer(&slots, 1, 0), 0);
    assert_int_equal(offer(&slots, 1, 10000), 0); /* another tend has leased the earlier one */
    assert_int_equal(offer(&slots, 1, 9999 + TEND_YIELD_MS), 0);
    assert_int_equal(offer(&slots, 1, 10000 + TEND_YIELD_MS), 1);
    assert_int_equal(offer(&slots, 1, 10100 + TEND_YIELD_MS), 1);
    tend_slots_ended(&slots, 1, TEND_LEASED, 11200);
    assert_true(start(&slots, "a", 3, 11200));
    assert_int_equal(offer(&slots, 1, 11200), 0);
    assert_int_equal(offer(&slots, 1, 11200 + TEND_YIELD_MS), 0); /* "a" runs already */
    assert_int_equal(offer(&slots, 3, 13000), 0);
    assert_int_equal(offer(&slots, 3, 13000 + TEND_YIELD_MS), 1);
}

/* Plays the guard, with a renewal every second until `renews_until_ms`. */
static void expect_stop(int64_t lease_ms, int64_t limit_ms, int64_t renews_until_ms)
{
    struct hold_grant grant = tend_grant(0, lease_ms, lease_ms, limit_ms);
    struct hold_timer timer;
    int64_t lease_end_ms = lease_ms;
    int64_t terminated_ms = -1;
    int64_t next_ms = 0;
    int64_t now_ms = 0;

    hold_timer_init(&timer, &grant);
    for (enum hold_action action = HOLD_WAIT; action != HOLD_KILL; now_ms++) {
        if (now_ms % 1000 == 0 && now_ms <= renews_until_ms) {
            grant = tend_grant(now_ms, lease_ms, lease_ms, limit_ms);
            hold_timer_renewed(&timer, &grant);
            lease_end_ms = now_ms + lease_ms;
        }
        action = hold_timer_step(&timer, now_ms, &next_ms);
        terminated_ms = action == HOLD_TERMINATE ? now_ms : terminated_ms;
    }
    assert_true(now_ms < lease_end_ms);
    assert_in_range(terminated_ms, 1, limit_ms);
    assert_in_range(now_ms - terminated_ms, 1, 2501);
    assert_int_equal(timer.cause, terminated_ms == limit_ms ? HOLD_TIME_UP : HOLD_UNRENEWED);
    assert_true(renews_until_ms < limit_ms || terminated_ms == limit_ms);
}

static void a_command_ends_at_its_limit_or_before_its_lease(void **state)
{
    static const int64_t times_ms[] = {1000, 5000, 7000, 59000, 60000, 100000};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(times_ms); i++) {
        for (size_t n = 0; n < FLY_ARRAY_COUNT(times_ms); n++) {
            expect_stop(5000, times_ms[i], times_ms[n]);
            expect_stop(60000, times_ms[i], times_ms[n]);
        }
    }
}

static void a_note_has_the_last_output(void **state)
{
    static const char *const cases[][2] = {{"", "why"},
                                           {" \n\n", "why"},
                                           {"a\tb  c\r\n\n d\n", "why: a b c | d"},
                                           {"\033[1m\xff\xc3\xa4", "why: ?[1m?\xc3\xa4"}};
    char note[FLY_NOTE_SIZE];
    char many[3000];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct tend_tail tail = {0};
        tend_tail_add(&tail, cases[i][0], strlen(cases[i][0]));
        tend_tail_note(&tail, "why", note);
        assert_string_equal(note, cases[i][1]);
    }
    struct tend_tail tail = {0};
    memset(many, 'x', sizeof many);
    tend_tail_add(&tail, many, sizeof many);
    tend_tail_add(&tail, "\nlast\n", strlen("\nlast\n"));
    tend_tail_note(&tail, "why", note);
    assert_int_equal(strlen(note), FLY_NOTE_SIZE - 1);
    assert_memory_equal(note, "why: ...x", strlen("why: ...x"));
    assert_string_equal(note + strlen(note) - strlen("x | last"), "x | last");
}

static void the_cluster_accepts_the_note_of_any_output(void **state)
{
    static const char *const pieces[] = {"\n",       "a",    "\xc3\xa4", "\xf0\x9f\x98\x80",
                                         "\xc2\x85", "\x7f", "\xe2",     ""};
    struct tend_tail tail = {0};
    struct fly_rng rng;
    char note[FLY_NOTE_SIZE];

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int i = 0; i < 5000; i++) {
        const char *piece = pieces[fly_rng_below(&rng, FLY_ARRAY_COUNT(pieces))];
        tend_tail_add(&tail, piece, piece[0] != '\0' ? strlen(piece) : 1);
        tend_tail_note(&tail, "exit code 1", note);
        assert_true(note_ok(note));
    }
}

static void an_address_is_only_a_host_and_a_port(void **state)
{
    static const char *const good[][3] = {{"10.0.2.1", "10.0.2.1", ""},
                                          {"pi-01.lab:2222", "pi-01.lab", "2222"},
                                          {"fe80::1%eth0", "fe80::1%eth0", ""},
                                          {"[fd00::1]:22", "fd00::1", "22"}};
    static const char *const bad[] = {"",     "-oUser=x", "[-x]",    "a b",       "a;b", "$(a)",
                                      "`a`",  "a'",       "root@pi", "ssh://pi",  ":22", "pi:0",
                                      "pi:x", "pi:65536", "[]",      "[::1]:22:1"};
    struct ssh_login login;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(good); i++) {
        assert_true(row_address_read(good[i][0], &login));
        assert_string_equal(login.target, good[i][1]);
        assert_string_equal(login.port, good[i][2]);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bad); i++) {
        assert_false(row_address_read(bad[i], &login));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_shells_codes_blame_the_check),
        cmocka_unit_test(one_dead_board_is_no_common_cause),
        cmocka_unit_test(a_retry_yields_to_a_first_cleaning),
        cmocka_unit_test(only_changes_are_reported),
        cmocka_unit_test(cleanings_are_bounded_and_take_turns),
        cmocka_unit_test(a_command_ends_at_its_limit_or_before_its_lease),
        cmocka_unit_test(a_note_has_the_last_output),
        cmocka_unit_test(the_cluster_accepts_the_note_of_any_output),
        cmocka_unit_test(an_address_is_only_a_host_and_a_port),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
