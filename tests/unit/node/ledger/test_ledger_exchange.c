/* ledger_exchange: orders of events between two peers that sim_rows reaches too rarely. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/ledger/core/ledger_exchange.h"

enum { PAGE_ENTRIES = 8, STEP_MS = 1000 };

/* The reader asks, and each test decides when the source's answer arrives. */
struct pair {
    struct ledger_exchange reader;
    struct ledger_exchange source;
    struct ledger_request request;
    bool has_asked;
    int64_t now_ms;
};

static const struct node_id reader_id = {{1}};
static const struct node_id source_id = {{2}};

static bool source_is_suspect;

static uint32_t member_count(void *user)
{
    (void)user;
    return 1;
}

static bool member_at(void *user, uint32_t index, struct ledger_member *out)
{
    (void)user;
    (void)index;
    *out = (struct ledger_member){.id = source_id,
                                  .is_peer = true,
                                  .state = source_is_suspect ? LEDGER_MEMBER_SUSPECT
                                                             : LEDGER_MEMBER_ALIVE};
    return true;
}

static bool send_request(void *user, uint32_t index, size_t partner,
                         const struct ledger_request *request)
{
    struct pair *p = user;

    (void)index;
    (void)partner;
    p->request = *request;
    p->has_asked = true;
    return true;
}

static bool has_stored(void *user)
{
    (void)user;
    return true;
}

static int set_up(void **state)
{
    static const struct ledger_exchange_hooks hooks = {member_count, member_at, send_request,
                                                       has_stored};
    static struct pair p;

    p = (struct pair){
        .reader = {.ledger = ledger_create(), .hooks = &hooks, .user = &p, .epoch = 100},
        .source = {.ledger = ledger_create(), .hooks = &hooks, .user = &p, .epoch = 200}};
    ledger_exchange_set_leads(&p.reader, 1, true);
    ledger_exchange_set_leads(&p.source, 2, true);
    ledger_exchange_set_ready(&p.source);
    *state = &p;
    return 0;
}

static int tear_down(void **state)
{
    struct pair *p = *state;

    ledger_exchange_fini(&p->reader);
    ledger_exchange_fini(&p->source);
    ledger_destroy(p->reader.ledger);
    ledger_destroy(p->source.ledger);
    return 0;
}

static void ask(struct pair *p)
{
    p->now_ms += STEP_MS;
    p->has_asked = false;
    ledger_exchange_turn(&p->reader, p->now_ms);
    assert_true(p->has_asked);
}

static void answer(struct pair *p)
{
    struct ledger_entry entries[PAGE_ENTRIES];
    struct ledger_page page = {.entries = entries};

    ledger_exchange_serve(&p->source, &reader_id, &p->request, PAGE_ENTRIES, &page);
    ledger_exchange_take(&p->reader, 0, &page, p->now_ms);
}

/* The other slice may have bid for the same machine after it wrote that page. */
static void test_page_from_before_a_bid_is_not_fresh(void **state)
{
    struct pair *p = *state;

    ask(p);
    ledger_exchange_refresh(&p->reader);
    answer(p);
    assert_false(ledger_exchange_has_read(&p->reader, &source_id));
    assert_false(ledger_exchange_has_read_peers(&p->reader));
    ask(p);
    answer(p);
    assert_true(ledger_exchange_has_read(&p->reader, &source_id));
    assert_true(ledger_exchange_has_read_peers(&p->reader));
}

static void test_new_leader_reads_what_earlier_pages_omitted(void **state)
{
    const struct ledger_entry machine = {
        .kind = LEDGER_MACHINE, .slice = 3, .machine = {"m1", "SIN", "10.0.0.1"}};
    struct pair *p = *state;

    ledger_put(p->source.ledger, machine, 1);
    ask(p);
    answer(p);
    assert_null(ledger_find(p->reader.ledger, LEDGER_MACHINE, 3, "m1"));
    ledger_exchange_set_leads(&p->reader, 3, true);
    ask(p);
    answer(p);
    assert_non_null(ledger_find(p->reader.ledger, LEDGER_MACHINE, 3, "m1"));
}

static void test_entries_return_only_to_a_leader_that_has_restarted(void **state)
{
    const struct ledger_entry machine = {.kind = LEDGER_MACHINE, .slice = 2, .machine = {"m1"}};
    struct pair *p = *state;
    struct ledger_entry entries[PAGE_ENTRIES];
    struct ledger_page page = {.entries = entries};
    struct ledger_request request = {
        .slices = &machine.slice, .slice_count = 1, .own_epoch = p->source.epoch};

    ledger_put(p->source.ledger, machine, 1);
    ask(p);
    answer(p);
    ledger_exchange_serve(&p->reader, &source_id, &request, PAGE_ENTRIES, &page);
    assert_int_equal(page.count, 0);
    request.own_epoch++;
    ledger_exchange_serve(&p->reader, &source_id, &request, PAGE_ENTRIES, &page);
    assert_int_equal(page.count, 1);
}

static void test_suspect_is_read_for_a_majority(void **state)
{
    struct pair *p = *state;

    source_is_suspect = true;
    ask(p);
    assert_false(ledger_exchange_has_read_peers(&p->reader));
    answer(p);
    assert_true(ledger_exchange_has_read_peers(&p->reader));
    source_is_suspect = false;
}

/* Turns the reader for so long, and returns the number of its calls. */
static unsigned count_calls(struct pair *p, int64_t ms)
{
    unsigned calls = 0;

    for (const int64_t end_ms = p->now_ms + ms; p->now_ms < end_ms; p->now_ms++) {
        p->has_asked = false;
        if (p->now_ms >= ledger_exchange_deadline(&p->reader)) {
            ledger_exchange_turn(&p->reader, p->now_ms);
        }
        if (p->has_asked) {
            calls++;
            answer(p);
        }
    }
    return calls;
}

static void put_machine(struct pair *p, uint32_t slice, const char *name, bool ended)
{
    const struct ledger_entry e = {
        .kind = LEDGER_MACHINE, .slice = slice, .machine = {name, "SIN", name}, .ended = ended};

    ledger_put(p->reader.ledger, e, p->now_ms);
}

static void test_news_of_joins_is_announced_together(void **state)
{
    static const char *const names[] = {"m1", "m2", "m3", "m4"};
    struct pair *p = *state;

    for (uint32_t i = 0; i < 4; i++) {
        put_machine(p, 1, names[i], false);
    }
    assert_int_equal(count_calls(p, STEP_MS), 1);
    for (uint32_t i = 0; i < 3; i++) {
        ledger_put(p->reader.ledger, (struct ledger_entry){.kind = LEDGER_PEER, .slice = 3 + i}, 1);
        put_machine(p, 3 + i, names[i], false);
        assert_int_equal(count_calls(p, 10), 0);
        put_machine(p, 1, names[i], true);
        assert_int_equal(count_calls(p, 10), 0);
    }
    assert_int_equal(count_calls(p, STEP_MS), 1);
    assert_int_equal(p->request.own_news, ledger_version(p->reader.ledger));

    /* Until the partners know of a deleted row, they report it as missing. */
    put_machine(p, 1, names[3], true);
    assert_int_equal(count_calls(p, 1), 1);
    ledger_put(p->reader.ledger, (struct ledger_entry){.kind = LEDGER_PEER_CLOSED, .slice = 3}, 1);
    assert_int_equal(count_calls(p, 1), 1);
    assert_int_equal(count_calls(p, STEP_MS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_page_from_before_a_bid_is_not_fresh, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_new_leader_reads_what_earlier_pages_omitted, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_news_of_joins_is_announced_together, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_entries_return_only_to_a_leader_that_has_restarted,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_suspect_is_read_for_a_majority, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
