/* record_file: the stored formats do not change, and every damaged file is set aside. */
#include <fcntl.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/apps/records/app_table.h"
#include "node/platform/backup/parts.h"
#include "node/platform/domains/table.h"
#include "node/platform/monitoring/alerts/parts.h"
#include "node/statedir/record_file.h"
#include "proto/base/check.h"

enum { FILE_MAX = 256 };

/* Files in the formats of 0.13.0. The last line of each is the checksum. */
static const char apps_hex[] = "666c796170707331020c0000000a0377656212036164612007"
                               "064c6eb2157e662b9d8e80050ce2bb8c1096b963aba30197c4f7173c443a331e";
static const char domains_hex[] =
    "666c79646f6d73310a1b0a0b6578616d706c652e6f726712036164611a0377656230075009"
    "12c279a7a361ad0a815e70039d472afcd53983da458eff5bba09cb5cd953870d";
static const char backups_hex[] =
    "666c796261636b310a04103c3007"
    "028ba7f366a95cf151cfa574cb9c46986d460ec9d0a4e49135494edf4fd834c3";
static const char webhook_hex[] =
    "0a1468747470733a2f2f6578616d706c652e6f72672f10071a03616461"
    "a70ec8c316d81736eb462f80711b887e696bf0836caa40f9399b5afa58e74272";

static struct identity identity;
static struct front front = {.config = {.identity = &identity}};
static const struct folder *const folder = &identity.folder;

/* Each function opens its file as the node does, and returns whether the record is there. With
 * `rewrite`, it then deletes the file and stores the record again. */
typedef bool open_fn(bool rewrite);

static void remove_file(const char *name)
{
    assert_int_equal(unlinkat(folder->fd, name, 0), 0);
}

static bool open_apps(bool rewrite)
{
    struct app_table t;

    table_open(&t, folder, 1);
    const struct app_entry *entry = table_find(&t, "web", "ada");
    const bool found = entry != NULL;
    assert_true(!found || (entry->app->revision == 7 && entry->sweeps && !entry->revives));
    if (rewrite) {
        remove_file("apps");
        table_touch(&t);
    }
    table_close(&t);
    return found;
}

static bool open_domains(bool rewrite)
{
    struct domain_table t;

    domain_table_open(&t, folder);
    const bool found = t.set.count == 1;
    assert_true(!found || strcmp(t.set.entries[0].record->name, "example.org") == 0);
    if (rewrite) {
        remove_file("domains");
        t.version++;
    }
    domain_table_close(&t);
    return found;
}

static bool open_backups(bool rewrite)
{
    struct backups b = {.f = &front};
    struct backups copy = {.f = &front};

    backup_record_open(&b);
    const bool found = b.settings != NULL;
    assert_true(!found || (b.settings->interval_s == 60 && b.settings->changed_ms == 7));
    if (rewrite) {
        remove_file("backups");
        backup_record_merge(&copy, b.settings, b.report);
    }
    backup_record_close(&copy);
    backup_record_close(&b);
    return found;
}

static bool open_webhook(bool rewrite)
{
    struct notify n = {.f = &front};

    notify_record_open(&n);
    const bool found = n.changed_ms != 0;
    assert_true(!found || strcmp(n.url, "https://example.org/") == 0);
    if (rewrite) {
        remove_file("webhook");
        notify_record_changed(&n);
    }
    notify_record_close(&n);
    return found;
}

struct sample {
    const char *name;
    const char *aside;
    const char *hex;
    size_t magic_size;
    open_fn *open;
};

static const struct sample samples[] = {
    {"apps", "apps.damaged", apps_hex, 8, open_apps},
    {"domains", "domains.damaged", domains_hex, 8, open_domains},
    {"backups", "backups.damaged", backups_hex, 8, open_backups},
    {"webhook", "webhook.damaged", webhook_hex, 0, open_webhook},
};

static size_t bytes_of(const struct sample *s, uint8_t out[static FILE_MAX])
{
    size_t size = 0;

    assert_int_equal(sodium_hex2bin(out, FILE_MAX, s->hex, strlen(s->hex), NULL, &size, NULL), 0);
    return size;
}

static void write_file(const char *name, const uint8_t *bytes, size_t size)
{
    const int fd = openat(folder->fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, bytes, size), size);
    assert_int_equal(close(fd), 0);
}

static void expect_and_remove(const char *name, const uint8_t *bytes, size_t size)
{
    char stored[FILE_MAX];
    struct fly_error error;
    ssize_t stored_size = -1;

    assert_int_equal(folder_read(folder, name, stored, sizeof stored, &stored_size, &error),
                     FLY_OK);
    assert_int_equal(stored_size, size);
    assert_memory_equal(stored, bytes, size);
    remove_file(name);
}

static void expect_set_aside(const struct sample *s, const uint8_t *bytes, size_t size)
{
    write_file(s->name, bytes, size);
    assert_false(s->open(false));
    assert_false(folder_has(folder, s->name));
    expect_and_remove(s->aside, bytes, size);
}

static void test_stored_bytes(void **state)
{
    uint8_t bytes[FILE_MAX];

    (void)state;
    for (const struct sample *s = samples; s < samples + FLY_ARRAY_COUNT(samples); s++) {
        const size_t size = bytes_of(s, bytes);
        write_file(s->name, bytes, size);
        assert_true(s->open(true));
        expect_and_remove(s->name, bytes, size);
        assert_false(s->open(false)); /* a missing file is not damage */
        assert_false(folder_has(folder, s->aside));
    }
}

static void test_damage_at_every_offset(void **state)
{
    uint8_t bytes[FILE_MAX] = {0};

    (void)state;
    for (const struct sample *s = samples; s < samples + FLY_ARRAY_COUNT(samples); s++) {
        const size_t size = bytes_of(s, bytes);
        for (size_t at = 0; at < size; at++) {
            bytes[at] ^= (uint8_t)(1U << at % 8);
            expect_set_aside(s, bytes, size);
            bytes[at] ^= (uint8_t)(1U << at % 8);
            expect_set_aside(s, bytes, at);
        }
        expect_set_aside(s, bytes, size + 1);
    }
}

static void expect_set_aside_with_sum(const struct sample *s, uint8_t *bytes, size_t size)
{
    (void)crypto_generichash(bytes + size, crypto_generichash_BYTES, bytes, size, NULL, 0);
    expect_set_aside(s, bytes, size + crypto_generichash_BYTES);
}

static void test_invalid_contents_with_a_valid_checksum(void **state)
{
    uint8_t bytes[FILE_MAX];

    (void)state;
    for (const struct sample *s = samples; s < samples + FLY_ARRAY_COUNT(samples); s++) {
        const size_t size = bytes_of(s, bytes) - crypto_generichash_BYTES;
        expect_set_aside_with_sum(s, bytes, size - 1);
        expect_set_aside_with_sum(s, bytes, s->magic_size + 1);
        if (s->magic_size > 0) {
            (void)bytes_of(s, bytes);
            bytes[s->magic_size - 1] = '2';
            expect_set_aside_with_sum(s, bytes, size);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_bytes),
        cmocka_unit_test(test_damage_at_every_offset),
        cmocka_unit_test(test_invalid_contents_with_a_valid_checksum),
    };
    char dir[512];
    struct fly_error error;

    (void)snprintf(dir, sizeof dir, "%s/test-record-file-XXXXXX", FLY_BINARY);
    if (sodium_init() < 0 || mkdtemp(dir) == NULL ||
        folder_open(dir, &identity.folder, &error) != FLY_OK) {
        return 1;
    }
    const int failures = cmocka_run_group_tests(tests, NULL, NULL);
    folder_close(&identity.folder);
    return failures;
}
