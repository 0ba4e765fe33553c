/* token_book: against a plain list that does the same; and copies become equal in any order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/auth/core/token_book.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

enum { VALUES = 200, STEPS = 4000 };

static struct token_book *make(uint8_t seed)
{
    void *memory = calloc(1, token_book_size());
    uint8_t key[16];

    assert_non_null(memory);
    memset(key, seed, sizeof key);
    return token_book_init(memory, key);
}

static struct token_note note_of(struct fly_rng *rng)
{
    struct token_note note = {.kind = (enum token_note_kind)(1 + fly_rng_below(rng, 3)),
                              .expires_ms = 1 + (int64_t)fly_rng_below(rng, 1000),
                              .revoked_ms = (int64_t)fly_rng_below(rng, 3) * 100};

    note.revoked_ms += note.kind != TOKEN_NOTE_ID && note.revoked_ms == 0 ? 50 : 0;
    (void)snprintf(note.value, sizeof note.value, "v%u", (unsigned)fly_rng_below(rng, VALUES));
    return note;
}

/* What everybody would write first. */
struct plain {
    struct token_note notes[3 * VALUES];
    size_t count;
};

static void plain_merge(struct plain *p, const struct token_note *note)
{
    size_t i = 0;

    while (i < p->count &&
           (p->notes[i].kind != note->kind || strcmp(p->notes[i].value, note->value) != 0)) {
        i++;
    }
    if (i == p->count) {
        p->notes[p->count++] = *note;
        return;
    }
    struct token_note *have = &p->notes[i];
    have->expires_ms = note->expires_ms > have->expires_ms ? note->expires_ms : have->expires_ms;
    have->revoked_ms = note->revoked_ms > have->revoked_ms ? note->revoked_ms : have->revoked_ms;
}

static void plain_expire(struct plain *p, int64_t now_ms)
{
    for (size_t i = 0; i < p->count;) {
        if (p->notes[i].expires_ms <= now_ms) {
            p->notes[i] = p->notes[--p->count];
        } else {
            i++;
        }
    }
}

static bool plain_void(const struct plain *p, const char *id, const char *subject, const char *kid,
                       int64_t issued_ms)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct token_note *n = &p->notes[i];
        const char *of = n->kind == TOKEN_NOTE_ID        ? id
                         : n->kind == TOKEN_NOTE_SUBJECT ? subject
                                                         : kid;
        if (strcmp(n->value, of) == 0 && n->revoked_ms != 0 &&
            (n->kind == TOKEN_NOTE_ID || issued_ms <= n->revoked_ms)) {
            return true;
        }
    }
    return false;
}

static void test_against_list(void **state)
{
    struct token_book *book = make(1);
    struct plain plain = {.count = 0};
    struct fly_rng rng;
    size_t voids = 0;

    (void)state;
    fly_rng_seed(&rng, 7);
    for (int step = 0; step < STEPS; step++) {
        const struct token_note note = note_of(&rng);
        (void)token_book_merge(book, &note, NULL);
        plain_merge(&plain, &note);
        if (fly_rng_below(&rng, 20) == 0) {
            int64_t now_ms = (int64_t)fly_rng_below(&rng, 1001);
            token_book_expire(book, now_ms);
            plain_expire(&plain, now_ms);
        }
        assert_int_equal(token_book_count(book), plain.count);
        char words[3][8];
        for (size_t i = 0; i < 3; i++) {
            (void)snprintf(words[i], sizeof words[i], "v%u", (unsigned)fly_rng_below(&rng, VALUES));
        }
        int64_t issued_ms = (int64_t)fly_rng_below(&rng, 300);
        bool is = token_book_revoked(book, words[0], words[1], words[2], issued_ms) != 0;
        assert_int_equal(is, plain_void(&plain, words[0], words[1], words[2], issued_ms));
        voids += is;
    }
    assert_in_range(voids, STEPS / 10, STEPS - STEPS / 10);
    free(book);
}

static void test_copies_become_equal(void **state)
{
    struct token_book *books[2] = {make(1), make(2)};
    struct token_note notes[200];
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 9);
    assert_int_equal(token_book_digest(books[0]), 0);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(notes); i++) {
        notes[i] = note_of(&rng);
        (void)token_book_merge(books[0], &notes[i], NULL);
    }
    assert_int_not_equal(token_book_digest(books[0]), token_book_digest(books[1]));
    for (size_t i = FLY_ARRAY_COUNT(notes); i-- > 0;) {
        (void)token_book_merge(books[1], &notes[i], NULL);
        (void)token_book_merge(books[1], &notes[i / 2], NULL);
    }
    assert_int_equal(token_book_digest(books[0]), token_book_digest(books[1]));
    /* what is known already is nothing new */
    uint64_t version = token_book_version(books[1]);
    for (size_t i = 0; i < token_book_count(books[0]); i++) {
        assert_false(token_book_merge(books[1], token_book_at(books[0], i), NULL));
    }
    assert_int_equal(token_book_version(books[1]), version);
    free(books[0]);
    free(books[1]);
}

/* In whatever order they come, the last word counts; and they take no room from revocations. */
static void test_settings(void **state)
{
    static const struct {
        int64_t set_ms;
        uint8_t size;
        uint8_t byte;
    } words[] = {{1, 2, 9}, {2, 0, 0}, {3, 1, 1}, {3, 1, 2}};
    struct token_book *books[2] = {make(1), make(2)};
    struct token_note note = {.kind = TOKEN_NOTE_QUOTA, .value = "ada", .expires_ms = 1000};
    bool full = false;

    (void)state;
    for (size_t i = 0; i < 2 * FLY_ARRAY_COUNT(words); i++) {
        const size_t at = i % 2 == 0 ? i / 2 : FLY_ARRAY_COUNT(words) - 1 - i / 2;
        note.set_ms = words[at].set_ms;
        note.setting_size = words[at].size;
        note.setting[0] = words[at].byte;
        assert_int_equal(token_book_merge(books[i % 2], &note, NULL), i % 2 == 0 || i == 1);
    }
    assert_int_equal(token_book_digest(books[0]), token_book_digest(books[1]));
    assert_int_equal(token_book_find(books[0], TOKEN_NOTE_QUOTA, "ada")->setting[0], 2);
    for (unsigned i = 1; i <= TOKEN_BOOK_SETTINGS_MAX; i++) {
        assert_false(full);
        (void)snprintf(note.value, sizeof note.value, "v%u", i);
        (void)token_book_merge(books[0], &note, &full);
    }
    assert_true(full);
    note = (struct token_note){.kind = TOKEN_NOTE_ID, .expires_ms = 1000, .revoked_ms = 1};
    for (unsigned i = 0; i < TOKEN_BOOK_MAX; i++) {
        (void)snprintf(note.value, sizeof note.value, "v%u", i);
        assert_true(token_book_merge(books[0], &note, NULL));
    }
    free(books[0]);
    free(books[1]);
}

/* Tokens that are made never take the room of those that are revoked. */
static void test_full(void **state)
{
    struct token_book *book = make(1);
    struct token_note note = {.kind = TOKEN_NOTE_ID, .expires_ms = 1000};
    bool full = false;
    unsigned made = 0;

    (void)state;
    for (; !full && made <= TOKEN_BOOK_MAX; made++) {
        (void)snprintf(note.value, sizeof note.value, "made-%u", made);
        (void)token_book_merge(book, &note, &full);
    }
    assert_int_equal(made - 1, TOKEN_BOOK_MADE_MAX);
    full = false;
    unsigned revoked = 0;
    note.revoked_ms = 5;
    for (; !full && revoked <= TOKEN_BOOK_MAX; revoked++) {
        (void)snprintf(note.value, sizeof note.value, "revoked-%u", revoked);
        (void)token_book_merge(book, &note, &full);
    }
    assert_int_equal(revoked - 1, TOKEN_BOOK_MAX - TOKEN_BOOK_MADE_MAX);
    /* one that is there can still be revoked */
    memcpy(note.value, "made-7", sizeof "made-7");
    assert_true(token_book_merge(book, &note, &full));
    assert_false(full);
    token_book_expire(book, 1000);
    assert_int_equal(token_book_count(book), 0);
    assert_int_equal(token_book_digest(book), 0);
    free(book);
}

/* A token that was made from another one ends with it, and not the other way round. */
static void test_parts(void **state)
{
    struct token_book *book = make(1);
    struct token_note note = {.kind = TOKEN_NOTE_ID, .expires_ms = 1000, .revoked_ms = 5};

    (void)state;
    memcpy(note.value, "aa.bb", sizeof "aa.bb");
    assert_true(token_book_merge(book, &note, NULL));
    assert_int_equal(token_book_revoked(book, "aa", "s", "k", 1), 0);
    assert_int_equal(token_book_revoked(book, "aa.bc", "s", "k", 1), 0);
    assert_int_equal(token_book_revoked(book, "aa.bb", "s", "k", 1), 5);
    assert_int_equal(token_book_revoked(book, "aa.bb.cc", "s", "k", 1), 5);
    assert_int_equal(token_book_revoked(book, "aa.bbb", "s", "k", 1), 0);
    memcpy(note.value, "aa\0\0\0", sizeof "aa.bb");
    assert_true(token_book_merge(book, &note, NULL));
    assert_int_equal(token_book_revoked(book, "aa.bc", "s", "k", 1), 5);
    free(book);
}

static void revoke(struct token_book *book, enum token_note_kind kind, const char *value,
                   int64_t revoked_ms)
{
    struct token_note note = {.kind = kind, .expires_ms = 1000, .revoked_ms = revoked_ms};

    (void)snprintf(note.value, sizeof note.value, "%s", value);
    assert_true(token_book_merge(book, &note, NULL));
}

/* A revocation lasts for ever, unless the book is crowded and nothing needs it. */
static void test_lasting(void **state)
{
    const int64_t year_ms = 365 * INT64_C(86400000);
    struct token_book *books[2] = {make(1), make(2)};
    char id[16];

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        revoke(books[i], TOKEN_NOTE_ID, "needed", 5);
        revoke(books[i], TOKEN_NOTE_ID, "other", 5);
        revoke(books[i], TOKEN_NOTE_SUBJECT, "bob", 5);
    }
    for (int64_t year = 1; year <= 30; year++) {
        token_book_extend(books[0], year * year_ms);
        token_book_expire(books[0], year * year_ms);
    }
    token_book_extend(books[1], 30 * year_ms); /* a node that was off */
    assert_int_equal(token_book_count(books[0]), 3);
    assert_int_equal(token_book_digest(books[0]), token_book_digest(books[1]));

    const struct token_note other = *token_book_find(books[0], TOKEN_NOTE_ID, "other");
    assert_true(token_book_wants(books[0], &other, 32 * year_ms));
    for (unsigned i = 0; i < TOKEN_BOOK_LASTING_MAX; i++) {
        (void)snprintf(id, sizeof id, "v%u", i);
        revoke(books[0], TOKEN_NOTE_ID, id, 5);
    }
    assert_false(token_book_wants(books[0], &other, 32 * year_ms));
    token_book_extend(books[0], 32 * year_ms);
    token_book_keep(books[0], "needed.part", "ada", "k", 32 * year_ms);
    token_book_expire(books[0], 32 * year_ms);
    assert_int_equal(token_book_count(books[0]), 2);
    assert_int_equal(token_book_revoked(books[0], "needed", "ada", "k", 9), 5);
    assert_int_equal(token_book_revoked(books[0], "any", "bob", "k", 1), 5);
    free(books[0]);
    free(books[1]);
}

/* A token that was issued after a revocation is valid, although its date is earlier. */
static void test_marks(void **state)
{
    struct token_book *book = make(1);
    char id[] = "0123456789abcdef0123456789abcdef";
    char part[TOKEN_ID_SIZE];

    (void)state;
    revoke(book, TOKEN_NOTE_SUBJECT, "bob", 900);
    assert_int_equal(token_book_revoked(book, id, "bob", "k", 100), 900);
    token_mark_put(id, token_book_revocations(book, "bob", "k"));
    (void)snprintf(part, sizeof part, "%s.f", id);
    assert_int_equal(token_book_revoked(book, id, "bob", "k", 100), 0);
    assert_int_equal(token_book_revoked(book, part, "bob", "k", 100), 0);
    revoke(book, TOKEN_NOTE_SUBJECT, "bob", 901);
    assert_int_equal(token_book_revoked(book, id, "bob", "k", 100), 901);
    token_mark_put(id, token_book_revocations(book, "bob", "k"));
    revoke(book, TOKEN_NOTE_KEY, "k", 200);
    assert_int_not_equal(token_book_revoked(book, id, "bob", "k", 100), 0);
    free(book);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_against_list), cmocka_unit_test(test_copies_become_equal),
        cmocka_unit_test(test_settings),     cmocka_unit_test(test_full),
        cmocka_unit_test(test_parts),        cmocka_unit_test(test_lasting),
        cmocka_unit_test(test_marks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
