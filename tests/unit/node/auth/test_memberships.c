/* memberships: changes through two edges that have not heard of each other. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/auth/core/memberships.h"

static struct token_book *make(uint8_t seed)
{
    const uint8_t key[16] = {seed};
    void *memory = calloc(1, token_book_size());

    assert_non_null(memory);
    return token_book_init(memory, key);
}

static void change(struct token_book *book, const char *user, const char *team, bool leaves,
                   int64_t wall_ms)
{
    const struct token_note note = membership_note(book, user, team, leaves, "admin", wall_ms);

    assert_true(token_book_merge(book, &note, NULL));
}

static void tell(const struct token_book *from, struct token_book *to)
{
    for (size_t i = 0; i < token_book_count(from); i++) {
        (void)token_book_merge(to, token_book_at(from, i), NULL);
    }
}

static void expect_agreement(struct token_book *a, struct token_book *b, const char *teams)
{
    char found[FLY_TEAMS_SIZE];

    tell(a, b);
    tell(b, a);
    assert_string_equal(memberships_of(a, "ana", found), teams);
    assert_string_equal(memberships_of(b, "ana", found), teams);
}

static void test_no_change_undoes_a_removal(void **state)
{
    struct token_book *a = make(1);
    struct token_book *b = make(2);

    (void)state;
    change(a, "ana", "fw", false, 100);
    change(a, "ben", "qa", false, 100);
    expect_agreement(a, b, "fw");

    change(a, "ana", "fw", true, 200);
    change(b, "ana", "ml", false, 300);
    expect_agreement(a, b, "ml");
    assert_true(membership_is_known(b, "ana", "fw"));
    assert_false(membership_is_known(b, "ana", "qa"));

    change(b, "ana", "ml", true, 50); /* by a clock that is behind */
    expect_agreement(a, b, "");

    change(a, "ana", "fw", false, 400);
    change(b, "ana", "fw", true, 400);
    expect_agreement(a, b, "");
    free(a);
    free(b);
}

static void test_a_name_that_is_invited_again_gets_no_earlier_team(void **state)
{
    struct token_book *a = make(1);
    struct token_book *cut_off = make(2);
    const struct token_note invited_again = {.kind = TOKEN_NOTE_SUBJECT,
                                             .value = "ana",
                                             .expires_ms = 9000,
                                             .revoked_ms = 200,
                                             .removed_ms = 200,
                                             .ended_removal_ms = 200};

    (void)state;
    change(cut_off, "ana", "fw", false, 100);
    assert_true(token_book_merge(a, &invited_again, NULL));
    expect_agreement(a, cut_off, "");

    change(a, "ana", "fw", false, 150); /* by a clock that is behind */
    expect_agreement(a, cut_off, "fw");
    free(a);
    free(cut_off);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_change_undoes_a_removal),
        cmocka_unit_test(test_a_name_that_is_invited_again_gets_no_earlier_team)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
