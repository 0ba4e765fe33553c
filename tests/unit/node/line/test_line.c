/* line: tickets, limits, and the rules of turns that the simulation does not reach. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/line/core/line.h"
#include "node/line/core/saving.h"
#include "tests/sim/line/table.h"

enum { MACHINES = 12, PLACES = LINE_PLACES_MAX + 1, GB = 1000000000, START_MS = 100000 };

#define WALL_MS INT64_C(1700000000000)

static const uint8_t key[LINE_KEY_SIZE] = {1, 2, 3};
static struct line line;
static struct line_machine machines[MACHINES];
static struct table_view table;
static const struct line_view *const view = &table.view;
static struct line_place places[PLACES];
static uint64_t wanted[PLACES][3];
static size_t place_count;
static struct line_now now;

static void pass(int64_t ms)
{
    now.boot_ms += ms;
    now.wall_ms += ms;
}

static void set_free(size_t m, uint32_t cores)
{
    machines[m].machine.cores_free = cores;
    machines[m].machine.memory_free_bytes = (uint64_t)cores * GB;
}

/* Full machines of 8 cores. The first two have a GPU, and the last one is in another region. */
static int set_up(void **state)
{
    (void)state;
    for (size_t m = 0; m < MACHINES; m++) {
        machines[m] = (struct line_machine){.machine = {.region = "SIN",
                                                        .cores = 8,
                                                        .memory_bytes = UINT64_C(8) * GB,
                                                        .labels = m < 2 ? "gpu" : ""},
                                            .region_open = true};
        (void)snprintf(machines[m].machine.name, sizeof machines[m].machine.name, "m%zu", m);
    }
    memcpy(machines[MACHINES - 1].machine.region, "AMS", 4);
    table_view_init(&table, machines, MACHINES, WALL_MS - START_MS);
    place_count = 0;
    now = (struct line_now){START_MS, WALL_MS};
    line_open(&line, 1, 0);
    return 0;
}

static struct line_place *newcomer(const char *where, uint32_t cores, uint32_t count)
{
    struct line_place *p = &places[place_count];

    *p = (struct line_place){.wanted = wanted[place_count], .subject = "ada"};
    place_count++;
    p->ticket = line_arrive(&line, place_count, place_count, now);
    p->demand.spec.cores = cores;
    p->demand.spec.memory_bytes = (uint64_t)cores * GB;
    p->demand.count = count;
    p->demand.any_region = true;
    (void)snprintf(p->demand.where, sizeof p->demand.where, "%s", where);
    return p;
}

static struct line_place *enter(struct line_place *p)
{
    assert_int_equal(line_enter(&line, p, now), LINE_ADMITTED);
    return p;
}

static void decide(void)
{
    line_decide(&line, view, now.boot_ms);
}

static void a_ticket_proves_its_user_and_every_bit(void **state)
{
    const struct line_ticket ticket = {7, UINT64_C(1) << 50, 123456, 9, UINT64_MAX};
    const uint8_t other_key[LINE_KEY_SIZE] = {4};
    char text[LINE_TICKET_TEXT_SIZE];
    struct line_ticket read;

    (void)state;
    line_ticket_format(&ticket, key, "ada", text);
    assert_true(line_ticket_parse(text, key, "ada", &read));
    assert_true(read.place == 7 && read.arrived_us == ticket.arrived_us && read.term == 9 &&
                read.renewed_ms == 123456 && read.demand == UINT64_MAX);
    assert_int_equal(line_ticket_place(text), 7);
    assert_false(line_ticket_parse(text, key, "bob", &read));
    assert_false(line_ticket_parse(text, other_key, "ada", &read));
    for (size_t at = 0; at + 1 < sizeof text; at++) {
        const char digit = text[at];
        for (int c = 0; c < 256; c++) {
            text[at] = (char)c;
            const bool same = c == digit || (digit >= 'a' && c == digit - 'a' + 'A');
            assert_true(same || !line_ticket_parse(text, key, "ada", &read));
        }
        text[at] = digit;
    }
    assert_int_equal(line_ticket_place(""), 0);
}

static void a_ticket_ends_when_it_is_used_or_put_aside(void **state)
{
    struct line_place *used = enter(newcomer("", 1, 1));
    struct line_place *aside = newcomer("", 1, 1);

    (void)state;
    assert_ptr_equal(line_leave(&line, used->ticket.place), used);
    assert_int_equal(line_enter(&line, used, now), LINE_TICKET_ENDED);
    pass(LINE_RETURN_MS + 1);
    assert_int_equal(line_enter(&line, aside, now), LINE_TICKET_ENDED);

    line_open(&line, 2, now.boot_ms); /* after an outage */
    struct line_place *late = newcomer("", 1, 1);
    enter(late);
    enter(aside);
    assert_ptr_equal(line_next(&line, NULL), aside);
    pass(LINE_RETURN_MS + 1);
    assert_int_equal(line_enter(&line, used, now), LINE_TICKET_ENDED);
}

static void a_clock_that_goes_back_gives_no_earlier_place(void **state)
{
    struct line_place *first = newcomer("", 1, 1);

    (void)state;
    now.wall_ms -= 3600000;
    line_open(&line, 2, now.boot_ms);
    enter(first);
    enter(newcomer("", 1, 1));
    assert_ptr_equal(line_next(&line, NULL), first);
}

static void places_are_bounded(void **state)
{
    (void)state;
    for (int i = 0; i < LINE_PLACES_MAX; i++) {
        struct line_place *p = newcomer("", 1, 1);
        if (i == LINE_PLACES_OF_USER_MAX) {
            (void)snprintf(p->subject, sizeof p->subject, "user0");
            assert_int_equal(line_enter(&line, p, now), LINE_USER_FULL);
        }
        (void)snprintf(p->subject, sizeof p->subject, "user%d", i / LINE_PLACES_OF_USER_MAX);
        enter(p);
    }
    assert_int_equal(line_enter(&line, newcomer("", 1, 1), now), LINE_FULL);
}

static void a_position_counts_only_competitors(void **state)
{
    struct line_place *gpu = enter(newcomer("gpu", 8, 1));
    struct line_place *elsewhere = newcomer("", 1, 1);

    (void)state;
    elsewhere->demand.any_region = false;
    memcpy(elsewhere->demand.regions[elsewhere->demand.region_count++], "AMS", 4);
    enter(elsewhere);
    struct line_place *any = enter(newcomer("", 1, 1));
    decide();
    assert_int_equal(line_position(&line, gpu), 1);
    assert_int_equal(line_position(&line, elsewhere), 1);
    assert_int_equal(line_position(&line, any), 3);
    assert_true(gpu->wanted_count == 2 && gpu->capacity == 2 && elsewhere->wanted_count == 1);
}

static void a_closed_region_is_worth_waiting_for(void **state)
{
    struct line_place *all = enter(newcomer("", 8, MACHINES));

    (void)state;
    machines[MACHINES - 1].region_open = false;
    decide();
    assert_int_equal(all->wanted_count, MACHINES - 1);
    assert_int_equal(all->capacity, MACHINES);
}

static void a_confined_turn_follows_the_regions_and_the_packing(void **state)
{
    enter(newcomer("gpu", 8, 1));
    struct line_place *newer = newcomer("", 1, 1);

    (void)state;
    for (size_t m = 0; m < MACHINES; m++) {
        set_free(m, m == 5 ? 1 : m == 9 ? 7 : 4);
    }
    decide();
    memcpy(newer->demand.regions[newer->demand.region_count++], "AMS", 4);
    assert_false(line_look(&line, view, newer, now.boot_ms));
    assert_true(newer->turn && newer->candidate_count == REGION_LIST_MAX);
    assert_true(newer->candidates[0] == MACHINES - 1 && newer->candidates[1] == 9);
    newer->demand.spec.packing = PACKING_BINPACK;
    (void)line_look(&line, view, newer, now.boot_ms);
    assert_int_equal(newer->candidates[1], 5);
}

static void a_launch_that_cannot_be_confined_waits_while_it_could_overtake(void **state)
{
    enter(newcomer("gpu", 8, 1));
    struct line_place *many = enter(newcomer("", 4, 10));

    (void)state;
    for (size_t m = 0; m < MACHINES; m++) {
        set_free(m, 4);
    }
    decide();
    assert_false(many->turn);
    set_free(0, 3);
    set_free(1, 3);
    decide();
    assert_true(many->turn && many->candidate_count == 0);
}

static void a_look_waits_for_a_launching_place(void **state)
{
    struct line_place *first = enter(newcomer("gpu", 1, 1));
    struct line_place *look = newcomer("gpu", 1, 1);

    (void)state;
    decide();
    assert_false(line_look(&line, view, look, now.boot_ms) || look->turn);
    set_free(0, 8);
    decide();
    assert_true(line_look(&line, view, look, now.boot_ms) && !look->turn);
    (void)line_leave(&line, first->ticket.place);
    set_free(0, 0);
    decide();
    assert_false(line_look(&line, view, look, now.boot_ms));
    assert_true(look->turn); /* without room, but it overtakes nobody */
}

static void others_pass_an_unused_turn(void **state)
{
    struct line_place *idle = enter(newcomer("gpu", 1, 1));
    struct line_place *next = enter(newcomer("gpu", 1, 1));

    (void)state;
    set_free(0, 8);
    decide();
    assert_true(idle->turn && !next->turn);
    assert_int_equal(line.due_ms, now.boot_ms + LINE_TURN_MS);
    pass(LINE_TURN_MS);
    decide();
    assert_true(idle->turn && next->turn);
}

static void refusals_cost_the_turn_only_if_they_last(void **state)
{
    struct line_place *refused = enter(newcomer("gpu", 1, 1));
    struct line_place *next = enter(newcomer("gpu", 1, 1));

    (void)state;
    set_free(0, 8);
    for (int64_t ms = 0; ms < LINE_DOUBT_MS; ms += LINE_RETRY_MS) {
        decide();
        assert_true(refused->turn);
        line_note_refusal(&line, refused, now.boot_ms);
        decide();
        assert_false(refused->turn || next->turn);
        pass(LINE_RETRY_MS);
    }
    line_note_refusal(&line, refused, now.boot_ms);
    decide();
    pass(LINE_DOUBT_MS);
    decide();
    assert_true(!refused->turn && next->turn);
    set_free(1, 8); /* new room is worth a new try */
    decide();
    assert_true(refused->turn && !next->turn);
}

static void a_program_wants_only_hosts(void **state)
{
    Fly__V1__Host facts = FLY__V1__HOST__INIT;
    const struct catalog_host host = {"m3", &facts, true};
    struct line_place *program = newcomer("", 1, 1);

    (void)state;
    machines[3].host = &host;
    set_free(3, 8);
    program->demand.spec.runs = true;
    enter(program);
    decide();
    assert_true(program->wanted_count == 1 && !program->turn); /* other programs use the memory */
    facts.memory_free_bytes = GB;
    decide();
    assert_true(program->turn);
}

static struct line_place *reserver(const char *user, const char *where, uint32_t count,
                                   uint32_t ttl_s)
{
    struct line_place *p = newcomer(where, 0, count);

    p->demand.spec.whole = true;
    p->demand.ttl_s = ttl_s;
    (void)snprintf(p->subject, sizeof p->subject, "%s", user);
    return p;
}

static void hold(size_t m, const char *user, int64_t left_ms)
{
    static struct line_holding holdings[MACHINES];

    holdings[m] = (struct line_holding){.user = line_user_id(user),
                                        .since_ms = now.wall_ms,
                                        .end_ms = left_ms != 0 ? now.wall_ms + left_ms : 0,
                                        .share = {.whole = true}};
    machines[m].holdings = &holdings[m];
    machines[m].holding_count = 1;
    set_free(m, 0);
    pass(1);
}

static bool may_go(struct line_place *p)
{
    decide();
    (void)line_look(&line, view, p, now.boot_ms);
    return p->turn;
}

static void a_backfill_ends_and_is_cleaned_before_the_waiter_could_start(void **state)
{
    const struct machine_care care = {.clean_s = 100};
    struct line_place *brief = NULL;

    (void)state;
    hold(0, "ana", 600000);
    set_free(1, 8);
    enter(reserver("ben", "gpu", 2, 0));
    assert_false(may_go(reserver("ci", "gpu", 1, 0)));
    assert_false(may_go(reserver("ci", "gpu", 1, 600)));
    assert_true(may_go(brief = reserver("ci", "gpu", 1, 590)) && brief->fixed_end);
    machines[1].machine.care = &care;
    assert_false(may_go(brief));
    assert_true(may_go(brief = reserver("ci", "gpu", 1, 490)));
    hold(0, "ana", 0);
    assert_false(may_go(brief));
}

static void a_waiter_behind_a_long_one_leaves_the_gap_open(void **state)
{
    (void)state;
    hold(0, "ana", 600000);
    set_free(1, 8);
    enter(reserver("ben", "gpu", 2, 0));
    enter(reserver("cleo", "gpu", 1, 0));
    assert_true(may_go(reserver("ci", "gpu", 1, 60)));
}

static void only_a_machine_that_was_ahead_lets_its_holder_pass(void **state)
{
    struct line_place *second = NULL;

    (void)state;
    hold(0, "ana", 0);
    set_free(1, 8);
    enter(reserver("ben", "gpu", 2, 0));
    assert_true(may_go(second = reserver("ana", "gpu", 1, 0)) && !second->fixed_end);
    assert_false(may_go(reserver("ci", "gpu", 1, 0)));
    pass(1);
    hold(0, "ana", 0);
    assert_false(may_go(second));
    second->nested = true;
    assert_true(may_go(second));
    pass(LINE_TURN_MS);
    assert_true(may_go(second));
    hold(0, "ana", 0); /* what such a request has taken */
    assert_false(may_go(second));
}

static void the_job_of_an_urgent_request_passes_again_when_it_nests(void **state)
{
    (void)state;
    hold(0, "ana", 0);
    set_free(1, 8);
    enter(reserver("ben", "gpu", 2, 0));
    struct line_place *outer = reserver("root", "gpu", 1, 0);
    outer->urgent = true;
    assert_true(may_go(outer));
    pass(1);
    hold(1, "root", 0);
    machines[0].holding_count = 0;
    set_free(0, 8);
    pass(LINE_TURN_MS);
    struct line_place *inner = reserver("root", "gpu", 1, 0);
    assert_false(may_go(inner));
    inner->nested = true;
    assert_true(may_go(inner));
}

static void a_later_machine_lets_its_holder_pass_once_it_has_aged(void **state)
{
    const int64_t waited_ms = 3600000;

    (void)state;
    set_free(1, 8);
    enter(reserver("ben", "gpu", 2, 0));
    pass(waited_ms);
    hold(0, "ana", 0);
    struct line_place *inner = enter(reserver("ana", "gpu", 1, 0));
    pass(waited_ms);
    decide();
    assert_false(inner->turn);
    assert_true(line.due_ms <= now.boot_ms + LINE_REVIEW_MS);
    pass(LINE_AGEING_MS);
    decide();
    assert_true(inner->turn);
}

static void a_waiter_at_its_quota_saves_what_later_vms_set_free(void **state)
{
    const struct quota quota = {
        .max = {.vms = 9, .devices = {.kind_count = 1, .kinds = {{.name = "gpu", .count = 2}}}}};
    const struct quota_use two = {.vms = 1, .devices = quota.max.devices};
    struct quota_use one = two;
    const struct quota_use board = {.vms = 1};
    struct line_holding job = {.user = line_user_id("ci"), .since_ms = now.wall_ms - 1};
    struct line_place *big = enter(reserver("ci", "gpu", 1, 0));
    struct line_place *small = reserver("ci", "gpu", 1, 0);

    (void)state;
    one.devices.kinds[0].count = 1;
    big->quota = &(struct line_quota){quota, one, two};
    job.share.devices = (struct devices){.kinds = {{.name = "gpu", .count = 1}}};
    machines[0].holdings = &job;
    machines[0].holding_count = 1;
    assert_null(saving_waiter(&line, small));
    big->at_quota = true;
    assert_ptr_equal(saving_waiter(&line, small), big);
    assert_null(saving_waiter(&line, reserver("ana", "gpu", 1, 0)));
    small->nested = true;
    assert_null(saving_waiter(&line, small));

    assert_false(saving_holds_back(big, view, now.boot_ms, &one));
    job.since_ms = now.wall_ms + 1000;
    assert_true(saving_holds_back(big, view, now.boot_ms + 1000, &one));
    assert_false(saving_holds_back(big, view, now.boot_ms + 1000, &board));
    assert_false(saving_holds_back(big, view, now.boot_ms + 2000 + LINE_AGEING_MS, &one));
}

static void holders_pass_a_waiter_that_only_all_of_them_stall(void **state)
{
    struct line_demand third = {
        .spec.whole = true, .count = 1, .any_region = true, .where = "name=m2"};

    (void)state;
    hold(0, "ana", 0);
    hold(1, "cleo", 0);
    set_free(2, 8);
    struct line_place *both = reserver("ben", "gpu", 1, 0);
    both->more = &third;
    both->more_count = 1;
    enter(both);
    struct line_place *anas = enter(reserver("ana", "name=m2", 1, 0));
    decide();
    assert_false(anas->turn); /* the waiter may get cleo's machine */
    enter(reserver("cleo", "name=m2", 1, 0));
    decide();
    assert_true(anas->turn);
}

static void a_launch_without_a_ticket_uses_only_its_own_users_turn(void **state)
{
    (void)state;
    set_free(0, 8);
    enter(reserver("ana", "gpu", 1, 0));
    decide();
    for (int own = 0; own < 2; own++) {
        struct line_place *launch = reserver(own ? "ana" : "ben", "gpu", 1, 0);
        line_use_turn(&line, view, launch);
        assert_int_equal(may_go(launch), own);
    }
}

static void a_waiter_leaves_a_machine_whose_booking_comes_too_soon(void **state)
{
    struct line_place *endless = enter(newcomer("gpu", 8, 1));
    struct line_place *brief = newcomer("gpu", 8, 1);

    (void)state;
    machines[0].machine.booked_s = (uint32_t)(WALL_MS / 1000) + 3600;
    set_free(0, 8);
    brief->demand.stay_s = 3000;
    (void)enter(brief);
    decide();
    assert_true(!endless->turn && endless->can_ever_fit && brief->turn && !brief->fixed_end);
    pass(601000);
    decide();
    assert_false(brief->turn);
}

static void a_booking_passes_waiters_only_with_notice(void **state)
{
    struct line_place *waiter = enter(newcomer("gpu", 8, 1));

    (void)state;
    decide();
    assert_int_equal(line_passed_by_booking(&line, view, 1, WALL_MS + 3599000, START_MS), 1);
    assert_int_equal(line_passed_by_booking(&line, view, 1, WALL_MS + 3600000, START_MS), 0);
    waiter->waits_until_ms = WALL_MS + 7200000;
    assert_int_equal(line_passed_by_booking(&line, view, 1, WALL_MS + 3600000, START_MS), 1);
    assert_int_equal(line_passed_by_booking(&line, view, 2, WALL_MS, START_MS), 0);
}

static bool starts_in(const struct line_place *p, int64_t seconds)
{
    return llabs(p->start_ms - now.wall_ms - seconds * 1000) < 1000;
}

static void a_plan_claims_only_its_machine_and_its_period(void **state)
{
    struct line_place *later = NULL;

    (void)state;
    hold(0, "ana", 600000);
    hold(1, "ana", 900000);
    set_free(2, 8);
    set_free(3, 8);
    struct line_place *first = enter(reserver("ben", "name!=m1", 3, 100));
    struct line_place *second = enter(reserver("cleo", "gpu", 1, 1000));
    struct line_place *both = reserver("dan", "name=m1", 1, 50);
    both->more = &second->demand;
    both->more_count = 1;
    enter(both);
    decide();
    assert_true(starts_in(first, 600) && starts_in(second, 700) && starts_in(both, 1700));
    assert_true(may_go(later = reserver("ci", "name=m2", 1, 500)) && later->fixed_end);
    hold(0, "ana", 0);
    decide();
    assert_true(first->start_ms == 0 && first->no_start == NO_START_NO_END);
    assert_true(starts_in(second, 900) && both->no_start == NO_START_BEHIND);
}

static void only_a_job_that_may_be_deadlocked_delays_a_plan(void **state)
{
    struct line_place *again = NULL;

    (void)state;
    hold(0, "ana", 600000);
    set_free(1, 8);
    enter(reserver("ben", "gpu", 2, 0));
    assert_false(may_go(again = reserver("ana", "gpu", 1, 900)));
    again->nested = true;
    assert_true(may_go(again) && !again->fixed_end);
    assert_true(may_go(reserver("ana", "name=m1", 1, 900)));
    assert_false(may_go(reserver("ci", "name=m1", 1, 900)));
}

static void a_plan_waits_for_its_quota_and_keeps_it(void **state)
{
    const struct line_quota one_of_two = {.limit.max.vms = 2, .used.vms = 1, .wanted.vms = 1};
    const struct line_quota both = {.limit.max.vms = 2, .used.vms = 1, .wanted.vms = 2};
    struct line_place *big = reserver("ci", "gpu", 2, 100);
    struct line_place *small = reserver("ci", "name=m3", 1, 900);

    (void)state;
    hold(2, "ci", 600000);
    set_free(0, 8);
    set_free(1, 8);
    set_free(3, 8);
    big->quota = &both;
    big->at_quota = true;
    small->quota = &one_of_two;
    enter(big);
    assert_true(!may_go(small) && small->yields_quota && starts_in(big, 600));
    small->demand.ttl_s = 500;
    assert_true(may_go(small) && small->fixed_end);
}

static void two_launches_do_not_get_the_same_room_beside_a_plan(void **state)
{
    const struct line_holding half = {.end_ms = WALL_MS + 600000,
                                      .share.size = {5000, UINT64_C(5) * GB}};
    struct line_place *small = NULL;

    (void)state;
    machines[0].holdings = &half;
    machines[0].holding_count = 1;
    set_free(0, 3);
    enter(newcomer("name=m0", 7, 1));
    assert_true(may_go(small = newcomer("name=m0", 1, 1)) && !small->fixed_end);
    line_note_launch(&line, view, small, now.boot_ms);
    assert_false(may_go(small = newcomer("name=m0", 1, 1)));
    pass(LINE_DOUBT_MS); /* that launch has failed */
    assert_true(may_go(small));
}

static struct line_place *sharer(uint32_t cores, uint32_t ttl_s)
{
    struct line_place *p = newcomer("name=m0", cores, 1);

    p->demand.ttl_s = ttl_s;
    return p;
}

static void a_plan_for_a_share_counts_the_cleaning_after_the_last_vm(void **state)
{
    const struct machine_care care = {.clean_s = 300};
    const struct line_holding shares[] = {
        {.end_ms = WALL_MS + 600000, .share.size = {4000, UINT64_C(4) * GB}},
        {.end_ms = WALL_MS + 700000, .share.size = {2000, UINT64_C(2) * GB}}};
    struct line_place *waiter = enter(sharer(4, 1000));

    (void)state;
    machines[0].machine.care = &care;
    machines[0].holdings = shares;
    machines[0].holding_count = 2;
    set_free(0, 2);
    decide();
    assert_true(starts_in(waiter, 1000));
    assert_true(may_go(sharer(1, 650)));
    assert_false(may_go(sharer(1, 800))); /* the machine would be cleaned until 1100 */
    assert_true(may_go(sharer(1, 1100)));

    struct line_place *later = enter(sharer(1, 800));
    decide();
    assert_true(!later->turn && starts_in(waiter, 1000) && later->start_ms > now.wall_ms);
}

static void a_long_line_decides_once_for_many_arrivals(void **state)
{
    struct line_place *last = NULL;

    (void)state;
    set_free(2, 8);
    for (int i = 0; i < 500; i++) {
        enter(reserver(i % 2 == 0 ? "ana" : "ben", "gpu", 1, 60));
    }
    decide();
    const uint64_t decisions = line.decisions;
    for (int i = 0; i < 10; i++) {
        last = enter(reserver("ci", i < 9 ? "gpu" : "name=m2", 1, 60));
        decide();
    }
    assert_true(line.decisions == decisions && last->can_ever_fit);
    assert_in_range(line.due_ms - now.boot_ms, 1, 50);
    pass(line.due_ms - now.boot_ms);
    decide();
    assert_true(last->turn);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_plan_claims_only_its_machine_and_its_period, set_up),
        cmocka_unit_test_setup(only_a_job_that_may_be_deadlocked_delays_a_plan, set_up),
        cmocka_unit_test_setup(a_plan_for_a_share_counts_the_cleaning_after_the_last_vm, set_up),
        cmocka_unit_test_setup(a_long_line_decides_once_for_many_arrivals, set_up),
        cmocka_unit_test_setup(a_plan_waits_for_its_quota_and_keeps_it, set_up),
        cmocka_unit_test_setup(two_launches_do_not_get_the_same_room_beside_a_plan, set_up),
        cmocka_unit_test_setup(a_waiter_leaves_a_machine_whose_booking_comes_too_soon, set_up),
        cmocka_unit_test_setup(a_booking_passes_waiters_only_with_notice, set_up),
        cmocka_unit_test_setup(a_ticket_proves_its_user_and_every_bit, set_up),
        cmocka_unit_test_setup(a_ticket_ends_when_it_is_used_or_put_aside, set_up),
        cmocka_unit_test_setup(a_clock_that_goes_back_gives_no_earlier_place, set_up),
        cmocka_unit_test_setup(places_are_bounded, set_up),
        cmocka_unit_test_setup(a_position_counts_only_competitors, set_up),
        cmocka_unit_test_setup(a_closed_region_is_worth_waiting_for, set_up),
        cmocka_unit_test_setup(a_confined_turn_follows_the_regions_and_the_packing, set_up),
        cmocka_unit_test_setup(a_launch_that_cannot_be_confined_waits_while_it_could_overtake,
                               set_up),
        cmocka_unit_test_setup(a_look_waits_for_a_launching_place, set_up),
        cmocka_unit_test_setup(others_pass_an_unused_turn, set_up),
        cmocka_unit_test_setup(refusals_cost_the_turn_only_if_they_last, set_up),
        cmocka_unit_test_setup(a_program_wants_only_hosts, set_up),
        cmocka_unit_test_setup(a_backfill_ends_and_is_cleaned_before_the_waiter_could_start,
                               set_up),
        cmocka_unit_test_setup(a_waiter_behind_a_long_one_leaves_the_gap_open, set_up),
        cmocka_unit_test_setup(only_a_machine_that_was_ahead_lets_its_holder_pass, set_up),
        cmocka_unit_test_setup(the_job_of_an_urgent_request_passes_again_when_it_nests, set_up),
        cmocka_unit_test_setup(a_later_machine_lets_its_holder_pass_once_it_has_aged, set_up),
        cmocka_unit_test_setup(a_waiter_at_its_quota_saves_what_later_vms_set_free, set_up),
        cmocka_unit_test_setup(holders_pass_a_waiter_that_only_all_of_them_stall, set_up),
        cmocka_unit_test_setup(a_launch_without_a_ticket_uses_only_its_own_users_turn, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
