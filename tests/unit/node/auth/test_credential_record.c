/* Stored credentials: which addresses a target covers, and how copies of the record merge. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/auth/core/credential_record.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/model/git_source.h"

enum { ENTRIES_MAX = 200, DAY_MS = 86400000 };

struct item {
    Fly__V1__CredentialEntry entry;
    Fly__V1__Credential credential;
    char owner[16];
    char target[64];
    char secret[CREDENTIAL_SECRET_MAX + 1];
};

struct copy {
    Fly__V1__CredentialRecord record;
    Fly__V1__CredentialEntry *entries[ENTRIES_MAX];
};

static struct item items[ENTRIES_MAX];
static size_t item_count;

static int reset(void **state)
{
    (void)state;
    item_count = 0;
    return 0;
}

static Fly__V1__CredentialEntry *make(const char *owner, const char *target, const char *secret,
                                      int64_t changed_ms)
{
    assert_true(item_count < ENTRIES_MAX);
    struct item *item = &items[item_count++];

    *item = (struct item){.entry = FLY__V1__CREDENTIAL_ENTRY__INIT,
                          .credential = FLY__V1__CREDENTIAL__INIT};
    (void)snprintf(item->owner, sizeof item->owner, "%s", owner);
    (void)snprintf(item->target, sizeof item->target, "%s", target);
    (void)snprintf(item->secret, sizeof item->secret, "%s", secret);
    item->credential.owner = item->owner;
    item->credential.target = item->target;
    item->credential.changed_ms = changed_ms;
    item->entry.credential = &item->credential;
    item->entry.secret = item->secret;
    return &item->entry;
}

static void copy_init(struct copy *copy)
{
    fly__v1__credential_record__init(&copy->record);
    copy->record.entries = copy->entries;
}

static void add(struct copy *copy, Fly__V1__CredentialEntry *entry, int64_t wall_ms)
{
    Fly__V1__CredentialRecord one = FLY__V1__CREDENTIAL_RECORD__INIT;

    one.entries = &entry;
    one.n_entries = 1;
    credential_record_merge(&copy->record, &one, wall_ms);
}

static void test_targets(void **state)
{
    static const struct {
        const char *text;
        const char *canonical; /* NULL: refused */
    } cases[] = {
        {"GHCR.io/acme/", "ghcr.io/acme"},
        {"index.docker.io", "docker.io"},
        {"nas:5000", "nas:5000"},
        {"https://Host:443/A/b.git", "https://host/A/b.git"},
        {"https://[::1]:8443/my%20shop", "https://[::1]:8443/my%20shop"},
        {"git@host:acme/shop.git", "ssh://git@host/acme/shop.git"},
        {"git@host:/srv/shop", "ssh://git@host/srv/shop"},
        {"ssh://git@host:22", "ssh://git@host"},
        {"", NULL},
        {"acme/shop", NULL},
        {"ghcr.io/shop:1", NULL},
        {"http://host/a", NULL},
        {"https://me:word@host/a", NULL},
        {"https://host#@evil/a", NULL},
        {"https://host:0/a", NULL},
        {"https://host:4294967739/a", NULL},
        {"https://host/a/../b", NULL},
        {"https://host/a/%2e%2e/b", NULL},
        {"https://host/a/..;/b", NULL},
        {"https://host/a//b", NULL},
        {"https://host/a//", NULL},
        {"https://host/a\\b", NULL},
        {"https://host/a?b", NULL},
        {"ssh://host/a", NULL},
        {"-oProxyCommand@host:a", NULL},
        {"git@-oProxyCommand:a", NULL},
        {"git@host:--upload-pack", NULL},
        {"git@host/a", NULL},
        {"git@host:a b", NULL},
    };
    struct credential_target target;
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const bool parsed = credential_target_parse(cases[i].text, &target, &error) == FLY_OK;
        if (parsed != (cases[i].canonical != NULL) ||
            (parsed && strcmp(target.text, cases[i].canonical) != 0)) {
            fail_msg("%s: %s", cases[i].text, parsed ? target.text : error.text);
        }
    }
    assert_true(git_url_is_allowed("git@host:shop.git"));
    assert_false(git_url_is_allowed("git@host"));
    assert_false(git_url_is_allowed("ghcr.io/shop"));
}

static void test_selection(void **state)
{
    static const char *const targets[] = {"https://h/acme", "https://h/acme/shop.git",
                                          "https://h:8443", "ssh://git@h/acme/shop.git",
                                          "r.io",           "r.io/acme",
                                          "r.io:5000"};
    static const struct {
        const char *address;
        const char *lent;
    } cases[] = {
        {"https://h/acme/blog.git", "https://h/acme "},
        {"https://h/acme/shop", "https://h/acme/shop.git "},
        {"https://H:443/acme/shop.git/", "https://h/acme/shop.git "},
        {"https://h/acme/shop/below.git", "https://h/acme "},
        {"https://h/acme/shopping.git", "https://h/acme "},
        {"https://h:8443/any", "https://h:8443 "},
        {"https://h/acme-evil/shop.git", ""},
        {"https://h/acme/../evil/shop.git", ""},
        {"https://h.evil/acme/shop.git", ""},
        {"https://h:84/acme/shop.git", ""},
        {"https://h/gone/shop.git", ""},
        {"https://h/eve/shop.git", ""},
        {"https://r.io/acme", ""},
        {"git@h:acme/shop", "ssh://git@h/acme/shop.git "},
        {"root@h:acme/shop.git", ""},
        {"r.io", "r.io r.io/acme "},
        {"r.io.evil", ""},
        {"", "r.io r.io/acme r.io:5000 "},
    };
    struct copy all;
    struct copy lent;

    (void)state;
    copy_init(&all);
    copy_init(&lent);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(targets); i++) {
        add(&all, make("ada", targets[i], "word", 1), 1);
    }
    add(&all, make("ada", "https://h/gone", "", 1), 1);
    add(&all, make("eve", "https://h/eve", "word", 1), 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        char text[256] = "";
        credential_record_select(&all.record, "ada", cases[i].address, &lent.record);
        for (size_t k = 0; k < lent.record.n_entries; k++) {
            (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s ",
                           lent.entries[k]->credential->target);
        }
        if (strcmp(text, cases[i].lent) != 0) {
            fail_msg("%s gets '%s'", cases[i].address, text);
        }
    }
}

static void test_copies_become_equal(void **state)
{
    static const char *const secrets[] = {"", "a", "b"};
    static const char *const targets[] = {"a.io", "b.io", "c.io", "d.io", "e.io"};
    struct copy copies[3];
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(copies); i++) {
        copy_init(&copies[i]);
    }
    while (item_count < 60) {
        const char *owner = fly_rng_below(&rng, 2) == 0 ? "ada" : "bob";
        const char *target = targets[fly_rng_below(&rng, FLY_ARRAY_COUNT(targets))];
        const char *secret = secrets[fly_rng_below(&rng, FLY_ARRAY_COUNT(secrets))];
        Fly__V1__CredentialEntry *entry =
            make(owner, target, secret, 1 + (int64_t)fly_rng_below(&rng, 3));
        add(&copies[fly_rng_below(&rng, 2)], entry, 1);
    }
    credential_record_merge(&copies[2].record, &copies[1].record, 1);
    credential_record_merge(&copies[2].record, &copies[0].record, 1);
    credential_record_merge(&copies[0].record, &copies[1].record, 1);
    assert_int_equal(copies[0].record.n_entries, copies[2].record.n_entries);
    for (size_t i = 0; i < item_count; i++) {
        const struct item *item = &items[i];
        const Fly__V1__CredentialEntry *kept =
            credential_record_find(&copies[0].record, item->owner, item->target);
        const Fly__V1__CredentialEntry *other =
            credential_record_find(&copies[2].record, item->owner, item->target);
        assert_string_equal(kept->secret, other->secret);
        assert_true(kept->credential->changed_ms >= item->credential.changed_ms);
        assert_true(kept->credential->changed_ms > item->credential.changed_ms ||
                    item->secret[0] != '\0' || credential_is_removed(kept));
    }
}

static void test_removals_and_revocations(void **state)
{
    const struct token_note note = {
        .kind = TOKEN_NOTE_SUBJECT, .value = "ada", .expires_ms = 9000, .revoked_ms = 500};
    static const uint8_t key[16];
    void *memory = calloc(1, token_book_size());
    struct token_book *book = token_book_init(memory, key);
    Fly__V1__CredentialEntry *before = make("ada", "a.io", "word", 400);
    Fly__V1__CredentialEntry *after = make("ada", "b.io", "word", 600);
    struct copy copy;

    (void)state;
    copy_init(&copy);
    add(&copy, before, 1);
    add(&copy, after, 1);
    add(&copy, make("bob", "a.io", "word", 400), 1);
    assert_true(token_book_merge(book, &note, NULL));
    credential_record_revoke(&copy.record, book, 500);
    add(&copy, make("ada", "a.io", "word", 400), 1); /* from a node that was away */
    assert_true(credential_is_removed(copy.entries[0]));
    assert_false(credential_is_removed(copy.entries[1]) || credential_is_removed(copy.entries[2]));

    /* a change prevails even if the clock is behind */
    assert_int_equal(credential_record_next_ms(&copy.record, book, after->credential, 7), 601);
    assert_int_equal(
        credential_record_next_ms(&copy.record, book, make("ada", "c.io", "x", 1)->credential, 7),
        501);

    add(&copy, after, (int64_t)CREDENTIAL_REMOVAL_DAYS * DAY_MS);
    assert_int_equal(copy.record.n_entries, 3);
    add(&copy, after, (int64_t)(CREDENTIAL_REMOVAL_DAYS + 1) * DAY_MS);
    assert_int_equal(copy.record.n_entries, 2);
    assert_null(credential_record_find(&copy.record, "ada", "a.io"));

    /* a clock that was ahead has dated a credential after its owner's revocation */
    Fly__V1__CredentialEntry *postdated = make("ada", "d.io", "word", (int64_t)30 * DAY_MS);
    add(&copy, postdated, 1);
    credential_record_revoke(&copy.record, book, DAY_MS);
    assert_false(credential_is_removed(postdated));
    credential_record_revoke(&copy.record, book, 500);
    assert_true(credential_is_removed(postdated));
    free(memory);
}

/* Returns how many of the largest secrets were admitted. */
static size_t fill(struct copy *copy, const char *owner, struct fly_error *error)
{
    static char secret[CREDENTIAL_SECRET_MAX + 1];
    char target[32];

    memset(secret, 'x', CREDENTIAL_SECRET_MAX);
    for (size_t count = 0;; count++) {
        (void)snprintf(target, sizeof target, "r%zu.io", count);
        Fly__V1__CredentialEntry *entry = make(owner, target, secret, 1);
        if (credential_record_admit(&copy->record, entry, error) != FLY_OK) {
            return count;
        }
        add(copy, entry, 1);
    }
}

static void test_limits(void **state)
{
    struct fly_error error;
    struct copy copy;

    (void)state;
    copy_init(&copy);
    assert_int_equal(fill(&copy, "ada", &error), 7);
    assert_non_null(strstr(error.text, "of ada"));
    for (char owner[] = "b"; fill(&copy, owner, &error) > 0;) {
        owner[0]++;
    }
    assert_non_null(strstr(error.text, "the cluster's"));
    assert_true(fly__v1__credential_record__get_packed_size(&copy.record) <=
                CREDENTIAL_RECORD_BYTES_MAX);
    assert_int_equal(credential_record_admit(&copy.record, make("ada", "r0.io", "new", 2), &error),
                     FLY_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_targets),
        cmocka_unit_test_setup(test_selection, reset),
        cmocka_unit_test_setup(test_copies_become_equal, reset),
        cmocka_unit_test_setup(test_removals_and_revocations, reset),
        cmocka_unit_test_setup(test_limits, reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
