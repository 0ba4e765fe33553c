/* agreement: when a change of the peers begins a ballot, in which every peer polls every other. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/cluster_file/core/agreement.h"

enum { VOTERS = 25, SOON_MS = 100, LATE_MS = 60000 };

static struct file_peer peers[VOTERS + 1];
static struct agreement agreement;
static uint32_t removed_slice;
static int64_t now_ms;

static bool has_rows(void *user, const struct file_digest *digest)
{
    (void)user;
    (void)digest;
    return true;
}

static bool is_removed(void *user, const struct file_voter *voter)
{
    (void)user;
    return voter->slice == removed_slice;
}

/* The last peer has just joined. */
static int set_up(void **state)
{
    static struct file_edition e = {.serial = 1, .version = 1, .id = 1, .voter_count = VOTERS};

    (void)state;
    agreement = (struct agreement){.peer_count = VOTERS + 1,
                                   .knows_all_peers = true,
                                   .has_rows = has_rows,
                                   .is_removed = is_removed};
    fly_rng_seed(&agreement.rng, 1);
    for (uint32_t i = 0; i < VOTERS; i++) {
        e.voters[i] = (struct file_voter){{{(uint8_t)(i + 1)}}, i + 1, 1};
    }
    for (uint32_t i = 0; i <= VOTERS; i++) {
        peers[i] = (struct file_peer){.id = {{(uint8_t)(i + 1)}},
                                      .slice = i + 1,
                                      .answers = true,
                                      .fresh = true,
                                      .votes = {.incarnation = 1, .decided = e}};
        agreement.peers[i] = &peers[i];
    }
    removed_slice = 0;
    return 0;
}

static bool begins_ballot_within(int64_t ms)
{
    static struct file_votes next;

    for (const int64_t end_ms = now_ms + ms; now_ms <= end_ms; now_ms += 10) {
        if (agreement_step(&agreement, now_ms, &next)) {
            return next.promised.round == 1;
        }
    }
    return false;
}

static void test_new_voter_waits_for_further_ones(void **state)
{
    (void)state;
    assert_false(begins_ballot_within(4000));
    assert_int_equal(agreement_standing(&agreement), FILE_CURRENT);
    assert_true(begins_ballot_within(LATE_MS));
}

static void test_file_ends_the_wait(void **state)
{
    (void)state;
    assert_false(begins_ballot_within(SOON_MS));
    agreement.wish = (struct file_wish){.present = true, .replaces = 1};
    assert_true(begins_ballot_within(0));
}

static void test_removal_ends_the_wait(void **state)
{
    (void)state;
    assert_false(begins_ballot_within(SOON_MS));
    removed_slice = VOTERS;
    assert_true(begins_ballot_within(SOON_MS));
}

static void test_lost_votes_end_the_wait(void **state)
{
    (void)state;
    assert_false(begins_ballot_within(SOON_MS));
    peers[1].votes.incarnation++;
    assert_true(begins_ballot_within(SOON_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_new_voter_waits_for_further_ones, set_up),
        cmocka_unit_test_setup(test_file_ends_the_wait, set_up),
        cmocka_unit_test_setup(test_removal_ends_the_wait, set_up),
        cmocka_unit_test_setup(test_lost_votes_end_the_wait, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
