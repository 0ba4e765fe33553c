/* council_era: which copy a rescue takes, and which of two stores remains. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/cluster/managed_etcd/council_era.h"

#define SEAT(era) ((uint32_t)(era) << COUNCIL_ERA_SHIFT | 7)

/* Each peer lists itself first. */
static void test_two_rescues_choose_one_peer(void **state)
{
    const struct council_copy low = {.slice = 5, .may_sit = true, .seat = SEAT(1), .revision = 90};
    const struct council_copy high = {.slice = 9, .may_sit = true, .seat = SEAT(1), .revision = 90};
    const struct council_copy without_etcd = {.slice = 1};
    const struct council_copy at_low[] = {low, high, without_etcd};
    const struct council_copy at_high[] = {high, without_etcd, low};

    (void)state;
    assert_int_equal(council_newest_copy(at_low, 3), 0);
    assert_int_equal(council_newest_copy(at_high, 3), 2);
    assert_int_equal(council_empty_heir(at_low, 3), 0);
    assert_int_equal(council_empty_heir(at_high, 3), 2);
    assert_int_equal(council_empty_heir(&without_etcd, 1), 1);
}

static void test_an_empty_rescue_passes_over_failing_peers(void **state)
{
    struct council_copy copies[] = {{.slice = 5, .may_sit = true}, {.slice = 9, .may_sit = true}};

    (void)state;
    for (uint32_t era = 2; era < 8; era++) {
        const size_t heir = council_empty_heir(copies, 2);
        assert_int_equal(heir, era % 2);
        copies[heir].seat = SEAT(era);
        copies[heir].doubtful = true;
    }
}

static void test_two_stores_have_one_order(void **state)
{
    static const struct council_store rising[] = {{1, 0}, {2, 1}, {2, 2},   {2, UINT16_MAX},
                                                  {3, 1}, {3, 9}, {255, 1}, {255, UINT16_MAX}};
    const struct council_store unmarked = {.era = 2};

    (void)state;
    for (size_t i = 1; i < sizeof rising / sizeof rising[0]; i++) {
        const struct council_store low = rising[i - 1];
        const struct council_store high = rising[i];
        assert_true(council_rank(low) < council_rank(high) && !council_is_same(low, high));
        assert_true(council_store_term_floor(low) + 100000 < council_store_term_floor(high));
        assert_true(council_skip(low) < (low.era == high.era ? 1 : 2) * council_skip(high));
        assert_int_equal(council_store_of_rank(council_rank(high)).era, high.era);
        assert_int_equal(council_store_of_rank(council_rank(high)).mark, high.mark);
        assert_int_equal(council_is_same(unmarked, high), high.era == 2);
    }
}

enum { LOW = 5, HIGH = COUNCIL_RAISED - 1, RISEN = COUNCIL_RAISED | LOW };

static struct council_stores announce(const struct council_user *others, size_t count)
{
    struct council_stores all = {.highest.era = 0};

    for (size_t i = 0; i < count; i++) {
        council_note_store(&all, others[i].store, others[i].is_proven);
    }
    return all;
}

static void test_which_store_comes_next(void **state)
{
    const struct council_user low = {{2, LOW}, false, true};
    const struct council_user high = {{2, HIGH}, false, true};
    const struct council_user low_proven = {{2, LOW}, true, true};
    const struct council_user high_proven = {{2, HIGH}, true, true};
    const struct council_user risen = {{2, RISEN}, false, true};
    const struct council_user third = {{1, 0}, false, true};
    const struct {
        const char *what;
        struct council_user peers[3]; /* the first one decides */
        struct council_store next;
        bool is_disputed;
    } rows[] = {
        {"a proven store rises", {low_proven, high}, {2, RISEN}, true},
        {"once it has heard the others", {{{2, LOW}, true, false}, high}, {2, LOW}, true},
        {"only once", {risen, high, low_proven}, {2, RISEN}, false},
        {"not without a rival", {low_proven, low}, {2, LOW}, false},
        {"nor above a lower one", {high_proven, low}, {2, HIGH}, false},
        {"its other nodes follow", {low, high, risen}, {2, RISEN}, false},
        {"the rival waits", {high, low_proven}, {2, HIGH}, true},
        {"and yields", {high, risen}, {2, RISEN}, false},
        {"a lower one yields", {low, high_proven}, {2, HIGH}, false},
        {"not as it starts", {{{2, LOW}, false, false}, high_proven}, {2, LOW}, false},
        {"nor if its partner is proven", {low, high_proven, low_proven}, {2, LOW}, true},
        {"neither is proven", {low, high}, {2, LOW}, true},
        {"both are proven", {low_proven, high_proven}, {2, LOW}, true},
        {"a raised store is proven", {high_proven, risen}, {2, HIGH}, true},
        {"a third peer waits", {third, low, high}, {1, 0}, true},
        {"or joins the proven store", {third, low, high_proven}, {2, HIGH}, false},
        {"a later era wins", {high_proven, low_proven, {{3, LOW}, false, true}}, {3, LOW}, false},
        {"an earlier era proves nothing",
         {{{3, LOW}, false, true}, {{3, HIGH}, false, true}, high_proven},
         {3, LOW},
         true},
        {"no mark, no rival", {low_proven, {{2, 0}, false, true}}, {2, LOW}, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct council_stores all = announce(rows[i].peers, 3);
        const struct council_store next = council_next_store(&all, &rows[i].peers[0]);
        if (council_rank(next) != council_rank(rows[i].next) ||
            council_is_disputed(&all) != rows[i].is_disputed) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_when_a_store_is_proven(void **state)
{
    const struct council_user own = {{2, LOW}, false, true};
    const struct council_stores alone = announce(&own, 1);
    const struct council_stores partner = announce(&(struct council_user){{2, LOW}, true, true}, 1);
    const struct council_stores rival = announce(&(struct council_user){{2, HIGH}, false, true}, 1);

    (void)state;
    assert_false(council_is_proven(&alone, &own, COUNCIL_PROVEN_MS - 1));
    assert_true(council_is_proven(&alone, &own, COUNCIL_PROVEN_MS));
    assert_true(council_is_proven(&partner, &own, 0));
    assert_false(council_is_proven(&rival, &own, COUNCIL_PROVEN_MS));
}

static void test_a_raised_store_is_the_same_and_outranks_its_rivals(void **state)
{
    const struct council_store drawn = {2, 1};
    const struct council_store raised = {2, COUNCIL_RAISED | 1};
    const struct council_store rival = {2, COUNCIL_RAISED - 1};
    struct council_asked asked = {.next = 0};

    (void)state;
    assert_true(council_is_same(drawn, raised) && council_is_rival(raised, rival));
    assert_true(council_store_term_floor(raised) > council_store_term_floor(rival));
    assert_true(council_skip(raised) > council_skip(rival));
    const struct council_rise rise = council_rise_of(raised);
    assert_int_equal(rise.from_term, council_store_term_floor(drawn));
    assert_int_equal(council_skip(drawn) + rise.skip, council_skip(raised));
    assert_true(rise.skip < council_skip((struct council_store){3, 1})); /* any later rescue */
    assert_int_equal(council_rise_of(drawn).skip, 0);
    council_note_asked(&asked, drawn.mark, 0);
    assert_true(council_was_asked(&asked, raised, 1));
}

enum { MEETING_PEERS = 4, MEETING_TURNS = 5 };

/* The peer decides on what it has heard from the peers in the bit set `heard`. */
static void take_turn(struct council_user *peers, unsigned peer, unsigned heard)
{
    struct council_stores all = {.highest.era = 0};

    for (unsigned i = 0; i < MEETING_PEERS; i++) {
        if ((heard >> i & 1) != 0) {
            council_note_store(&all, peers[i].store, peers[i].is_proven);
        }
    }
    const struct council_store next = council_next_store(&all, &peers[peer]);
    assert_true(council_rank(next) >= council_rank(peers[peer].store));
    peers[peer].is_proven &= council_is_same(next, peers[peer].store);
    peers[peer].store = next;
}

/* Peers 0 and 1 have the lower store. Each turn has a peer, which hears its own side and one more
 * peer. All such orders are tried, with every choice of proven peers. */
static void test_two_sides_agree_in_any_order(void **state)
{
    (void)state;
    for (unsigned run = 0; run < 1U << (MEETING_PEERS + 3 * MEETING_TURNS); run++) {
        const unsigned proven = run % (1U << MEETING_PEERS);
        struct council_user peers[MEETING_PEERS];
        for (unsigned i = 0; i < MEETING_PEERS; i++) {
            peers[i] = (struct council_user){{2, i < 2 ? 5 : 9}, (proven >> i & 1) != 0, true};
        }
        for (unsigned i = 0, rest = run >> MEETING_PEERS; i < MEETING_TURNS; i++, rest /= 8) {
            const unsigned peer = rest % 4;
            take_turn(peers, peer, peer < 2 ? 3 | 4U << (rest / 4 % 2) : 12 | 1U << (rest / 4 % 2));
        }
        for (unsigned i = 0; i < 2 * MEETING_PEERS; i++) {
            take_turn(peers, i % MEETING_PEERS, 15);
        }
        /* A peer that has heard too little may change sides, but no proven store is given up. */
        const bool low_is_proven = proven % 4 != 0;
        const bool high_is_proven = proven / 4 != 0;
        bool has_low = false;
        bool has_high = false;
        for (unsigned i = 0; i < MEETING_PEERS; i++) {
            *(peers[i].store.mark == 9 ? &has_high : &has_low) = true;
        }
        assert_int_equal(has_low, low_is_proven || !high_is_proven);
        assert_int_equal(has_high, high_is_proven || !low_is_proven);
    }
}

static void test_a_learner_comes_last(void **state)
{
    struct council_copy copies[] = {{.seat = SEAT(1), .revision = 99, .learner = true},
                                    {.seat = SEAT(1), .revision = 5}};

    (void)state;
    assert_int_equal(council_newest_copy(copies, 2), 1);
    assert_int_equal(council_newest_copy(copies, 1), 0);
}

static void test_a_repeated_rescue_takes_the_next_peer(void **state)
{
    struct council_copy copies[] = {{.seat = SEAT(1), .revision = 9},
                                    {.seat = SEAT(1), .revision = 5}};

    (void)state;
    for (uint32_t era = 2; era < 8; era++) {
        const size_t newest = council_newest_copy(copies, 2);
        assert_int_equal(newest, era % 2);
        copies[newest].seat = SEAT(era);
        copies[newest].doubtful = true;
    }
}

static void test_a_superseded_copy_is_the_last_of_its_era(void **state)
{
    struct council_copy copies[] = {{.seat = SEAT(2), .revision = 99, .superseded = true},
                                    {.seat = SEAT(1), .revision = 99},
                                    {.seat = SEAT(2), .revision = 5}};

    (void)state;
    assert_int_equal(council_newest_copy(copies, 3), 2);
    copies[2].doubtful = true;
    assert_int_equal(council_newest_copy(copies, 3), 0);
}

static void test_who_waits_for_remembered_peers(void **state)
{
    (void)state;
    assert_true(council_has_heard(0, false, 0));
    assert_true(council_has_heard(1, true, 0));
    assert_false(council_has_heard(1, false, COUNCIL_HEARING_MS - 1));
    assert_true(council_has_heard(2, false, COUNCIL_HEARING_MS));
}

static void test_the_copy_and_era_of_a_rescue(void **state)
{
    struct council_copy copies[] = {{.answered = true, .seat = SEAT(1), .revision = 90},
                                    {.answered = true, .seat = SEAT(1), .revision = 91},
                                    {.answered = true, .seat = SEAT(2), .era = 3}};

    (void)state;
    assert_int_equal(council_newest_copy(copies, 3), 1);
    assert_int_equal(council_newest_copy(copies + 2, 1), 1);
    copies[2].revision = 5;
    assert_int_equal(council_newest_copy(copies, 3), 2);
    copies[2].doubtful = true;
    assert_int_equal(council_newest_copy(copies, 3), 1);
    assert_int_equal(council_era(council_first_seat(copies, 3, 1)), 4);
    assert_int_equal(council_era(council_first_seat(copies, 2, 2)), 3);
    assert_int_equal(council_first_seat(copies, 3, 255), 0);
    assert_true(council_all_local(copies, 3));
    copies[2].answered = false;
    assert_false(council_all_local(copies, 3));
}

static void test_which_rescue_has_seen_a_copy(void **state)
{
    const struct council_store first = {.era = 2, .mark = 700};
    const struct council_store second = {.era = 2, .mark = 9};
    struct council_asked asked = {.next = 0};

    (void)state;
    assert_false(council_was_asked(&asked, first, 0));
    council_note_asked(&asked, 0, 1000);
    assert_false(council_was_asked(&asked, (struct council_store){.era = 2}, 1000));
    council_note_asked(&asked, first.mark, 1000);
    assert_false(council_was_asked(&asked, second, 2000));
    council_note_asked(&asked, second.mark, 2000);
    assert_true(council_was_asked(&asked, first, 3000));
    assert_true(council_was_asked(&asked, second, 3000));
    assert_false(council_was_asked(&asked, first, 1000 + COUNCIL_ASKED_MS));
    assert_true(council_was_asked(&asked, second, 1000 + COUNCIL_ASKED_MS));
    for (unsigned i = 0; i < COUNCIL_ASKED_MAX; i++) {
        council_note_asked(&asked, (uint16_t)(100 + i), 3000);
    }
    assert_false(council_was_asked(&asked, second, 3000));
    assert_true(council_was_asked(&asked, (struct council_store){.era = 2, .mark = 100}, 3000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_two_rescues_choose_one_peer),
        cmocka_unit_test(test_an_empty_rescue_passes_over_failing_peers),
        cmocka_unit_test(test_two_stores_have_one_order),
        cmocka_unit_test(test_which_store_comes_next),
        cmocka_unit_test(test_when_a_store_is_proven),
        cmocka_unit_test(test_a_raised_store_is_the_same_and_outranks_its_rivals),
        cmocka_unit_test(test_two_sides_agree_in_any_order),
        cmocka_unit_test(test_a_learner_comes_last),
        cmocka_unit_test(test_a_repeated_rescue_takes_the_next_peer),
        cmocka_unit_test(test_a_superseded_copy_is_the_last_of_its_era),
        cmocka_unit_test(test_who_waits_for_remembered_peers),
        cmocka_unit_test(test_the_copy_and_era_of_a_rescue),
        cmocka_unit_test(test_which_rescue_has_seen_a_copy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
