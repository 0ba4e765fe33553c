/* inventory_match: a machine is one machine, whatever its name was and is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "node/inventory/inventory_known.h"
#include "node/inventory/inventory_match.h"
#include "node/slice/core/state/state_parts.h"
#include "proto/base/check.h"

#define HEAD "name,region,address,cores,memory_bytes\n"
#define WEB_1 HEAD "web-1,FRA,10.0.0.1:80,32,64GB\n"
#define OLD "flylight-machines-1\n"

enum { TAG = 0xabcdef };

/* "NAME CORES/GB VMS [cordoned]": VMS VMs of a core and a GB each. */
struct row {
    const char *what;
    const char *slice[5];
    const char *known;    /* DIR/machines; NULL: no such file */
    const char *file;     /* the machines' CSV; NULL: none */
    const char *hostname; /* --host with 8 cores and 16 GB in FRA, "joined alpha" where the slice is
                             not the founder's; NULL: without --host */
    /* by place "NAME CORES/GB", "+" before what is added; then what is gone and what is doubled */
    const char *outcome;
};

static const struct row rows[] = {
    {"a host is new", {0}, NULL, NULL, "alpha", "+alpha 8/16"},
    {"a host that joined is new", {0}, NULL, NULL, "joined alpha", "+node-abcdef 8/16"},
    {"its node's name is free", {0}, NULL, NULL, "joined free", "+node 8/16"},
    {"a row has its node's name",
     {0},
     NULL,
     HEAD "node,FRA,10.0.0.1:80,32,64GB\n",
     "joined free",
     "+node 32/64 +node-abcdef 8/16"},
    {"an existing host keeps its name",
     {"node-abcdef 8/16 0"},
     OLD "host node-abcdef free\n",
     NULL,
     "joined free",
     "node-abcdef 8/16"},
    {"another hostname", {"alpha 8/16 1"}, OLD "host alpha alpha\n", NULL, "beta", "alpha 8/16"},
    {"another hostname and size",
     {"alpha 4/8 0", "x 8/16 0"},
     OLD "host alpha alpha\n",
     NULL,
     "beta",
     "alpha 8/16 -x"},
    {"a host beside rows",
     {"web-1 32/64 1", "alpha 8/16 0"},
     OLD "at web-1 FRA 10.0.0.1:80\nhost alpha alpha\n",
     WEB_1,
     "beta",
     "web-1 32/64 alpha 8/16"},
    {"a host that the file has too",
     {"web-1 32/64 1"},
     OLD "host web-1 web-1\n",
     WEB_1,
     "beta",
     "web-1 32/64 listed"},
    {"the host's machine had been removed",
     {"x 8/16 1"},
     OLD "host alpha alpha\n",
     NULL,
     "beta",
     "+beta 8/16 -x"},
    {"the name of a busy machine goes to another address",
     {"web-1 32/64 1"},
     OLD "at web-1 FRA 10.0.0.1:80\n",
     HEAD "web-1,FRA,10.0.0.2:80,8,16GB\nold,FRA,10.0.0.1:80,32,64GB\n",
     NULL,
     "+web-1 8/16 web-1 32/64"},

    /* folders that have no DIR/machines yet */
    {"renamed with the upgrade", {"alpha 8/16 1"}, NULL, NULL, "beta", "alpha 8/16"},
    {"and it has another size now", {"alpha 4/8 1"}, NULL, NULL, "beta", "alpha 8/16"},
    {"doubled, no VMs", {"alpha 8/16 0", "beta 8/16 0"}, NULL, NULL, "beta", "alpha 8/16 -beta"},
    {"doubled, the first has VMs",
     {"alpha 8/16 3", "beta 8/16 0"},
     NULL,
     NULL,
     "beta",
     "alpha 8/16 -beta"},
    {"doubled, the second has VMs",
     {"alpha 8/16 0", "beta 8/16 3"},
     NULL,
     NULL,
     "gamma",
     "beta 8/16 -alpha"},
    {"doubled, both have VMs",
     {"alpha 8/16 3", "beta 8/16 2"},
     NULL,
     NULL,
     "beta",
     "alpha 6/14 ~beta"},
    {"three times",
     {"alpha 8/16 3", "beta 8/16 2", "gamma 8/16 0"},
     NULL,
     NULL,
     "gamma",
     "alpha 6/14 -gamma ~beta"},
    {"more than there is was given out",
     {"alpha 8/16 7", "beta 8/16 7"},
     NULL,
     NULL,
     "beta",
     "alpha 7/9 ~beta"},
    {"joined: it keeps the hostname", {"alpha 8/16 0"}, NULL, NULL, "joined alpha", "alpha 8/16"},
    {"joined: cordoned, as another slice had that hostname",
     {"alpha 8/16 0 cordoned"},
     NULL,
     NULL,
     "joined alpha",
     "+node-abcdef 8/16 -alpha"},
    {"and with VMs on it",
     {"alpha 8/16 2 cordoned"},
     NULL,
     NULL,
     "joined alpha",
     "+node-abcdef 6/14 ~alpha"},
    {"machines of a file that is gone are no host",
     {"web-1 32/64 1", "web-2 32/64 0"},
     NULL,
     NULL,
     "beta",
     "+beta 8/16 -web-1 -web-2"},

    {"and they fill the host",
     {"alpha 8/16 8 cordoned"},
     NULL,
     NULL,
     "joined alpha",
     "+node-abcdef 1/8 cordoned ~alpha"},

    /* the next start */
    {"doubled once, both have VMs",
     {"alpha 6/14 3", "beta 2/2 1 cordoned"},
     OLD "host alpha alpha\nhost beta alpha\n",
     NULL,
     "beta",
     "alpha 7/15 ~beta"},
    {"the first has none any more",
     {"beta 2/2 2 cordoned", "alpha 6/14 0"},
     OLD "host alpha alpha\nhost beta alpha\n",
     NULL,
     "beta",
     "alpha 6/14 ~beta"},
    {"the second has none any more",
     {"alpha 6/14 3", "beta 2/2 0 cordoned"},
     OLD "host alpha alpha\nhost beta alpha\n",
     NULL,
     "beta",
     "alpha 8/16 -beta"},

    /* rows */
    {"a row is renamed",
     {"old 32/64 0"},
     OLD "at old FRA 10.0.0.1:80\n",
     WEB_1,
     NULL,
     "+web-1 32/64 -old"},
    {"and has VMs", {"old 32/64 1"}, OLD "at old FRA 10.0.0.1:80\n", WEB_1, NULL, "old 32/64"},
    {"its name was made of its address",
     {"fra-10-0-0-1-80 32/64 1"},
     NULL,
     WEB_1,
     NULL,
     "fra-10-0-0-1-80 32/64"},
    {"its name is made of its address now",
     {"web-1 32/64 1"},
     OLD "at web-1 FRA 10.0.0.1:80\n",
     "region,address,cores,memory_bytes\nFRA,10.0.0.1:80,32,64GB\n",
     NULL,
     "web-1 32/64"},
    {"doubled by a title of a column, VMs under the old name",
     {"web-1 32/64 1", "fra-10-0-0-1-80 32/64 0"},
     NULL,
     WEB_1,
     NULL,
     "web-1 32/64 -fra-10-0-0-1-80"},
    {"VMs under the new one",
     {"web-1 32/64 0", "fra-10-0-0-1-80 32/64 1"},
     NULL,
     WEB_1,
     NULL,
     "fra-10-0-0-1-80 32/64 -web-1"},
    {"VMs under both",
     {"web-1 32/64 1", "fra-10-0-0-1-80 32/64 1"},
     NULL,
     WEB_1,
     NULL,
     "web-1 31/63 ~fra-10-0-0-1-80"},
    {"another region is another machine",
     {"old 32/64 1"},
     OLD "at old SIN 10.0.0.1:80\n",
     WEB_1,
     NULL,
     "+web-1 32/64 -old"},
    {"two rows changed their addresses",
     {"web-1 32/64 1", "web-2 32/64 1"},
     OLD "at web-1 FRA 10.0.0.2:80\nat web-2 FRA 10.0.0.1:80\n",
     WEB_1 "web-2,FRA,10.0.0.2:80,32,64GB\n",
     NULL,
     "web-1 32/64 web-2 32/64"},
};

static const char joined[] = "joined ";

static bool has_joined(const struct row *row)
{
    return row->hostname != NULL && strncmp(row->hostname, joined, strlen(joined)) == 0;
}

static struct fly_bytes bytes_of(const char *text)
{
    return (struct fly_bytes){.data = (const uint8_t *)text, .size = strlen(text)};
}

static struct slice_state *make_slice(const struct row *row)
{
    static const struct slice_config config = {.machines_max = 64, .records_max = 16};
    struct slice_state *s = slice_state_init(calloc(1, slice_state_size(&config)), &config);

    s->core.totals.tag = TAG;
    for (uint32_t i = 0; i < 5 && row->slice[i] != NULL; i++) {
        struct slice_machine m = {.region = "FRA"};
        char word[16] = "";
        unsigned gb = 0;
        assert_true(sscanf(row->slice[i], "%63s %u/%u %u %15s", m.name, &m.cores, &gb, &m.vm_count,
                           word) >= 4);
        m.memory_bytes = gb * UINT64_C(1000000000);
        m.cores_used = m.vm_count;
        m.memory_used_bytes = m.vm_count * UINT64_C(1000000000);
        m.cordoned = word[0] != '\0';
        state_machine_put(s, i, &m);
    }
    return s;
}

static void make_inventory(const struct row *row, struct inventory *out)
{
    struct fly_error error;

    *out = (struct inventory){.node = "node"};
    if (row->file != NULL &&
        inventory_parse_machines(out, "m", bytes_of(row->file), &error) != FLY_OK) {
        fail_msg("%s", error.text);
    }
    if (row->hostname != NULL) {
        struct inventory_machine m = {
            .region = "FRA", .cores = 8, .memory_bytes = UINT64_C(16000000000)};
        (void)snprintf(m.name, sizeof m.name, "%s",
                       row->hostname + (has_joined(row) ? strlen(joined) : 0));
        assert_int_equal(inventory_add_machine(out, &m, &error), FLY_OK);
        out->host = out->machine_count;
        out->node_name_is_free = strcmp(m.name, "free") == 0;
    }
}

static void say(char *out, size_t max, const char *mark, const char *name)
{
    size_t used = strlen(out);

    (void)snprintf(out + used, max - used, "%s%s%s", used > 0 ? " " : "", mark, name);
}

static void say_outcome(const struct inventory_match *x, const struct inventory *inventory,
                        const struct slice_state *s, char *out, size_t max)
{
    out[0] = '\0';
    for (size_t i = 0; i < inventory->machine_count; i++) {
        struct inventory_machine m;
        char text[128];
        if (i + 1 == inventory->host && inventory_match_listed(x) != NULL) {
            say(out, max, "", "listed");
            continue;
        }
        inventory_match_wanted(x, i, &m);
        (void)snprintf(text, sizeof text, "%s %u/%llu%s", m.name, m.cores,
                       (unsigned long long)(m.memory_bytes / 1000000000),
                       m.cordoned ? " cordoned" : "");
        say(out, max, inventory_match_slot(x, i) == SLICE_NONE ? "+" : "", text);
    }
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        if (inventory_match_gone(x, slot)) {
            say(out, max, "-", slice_machine_at(s, slot)->name);
        }
    }
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        if (inventory_match_doubled(x, slot) != SLICE_NONE) {
            say(out, max, "~", slice_machine_at(s, slot)->name);
        }
    }
}

static void test_rows(void **state)
{
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct slice_state *s = make_slice(&rows[i]);
        struct inventory_known known = {0};
        struct inventory inventory;
        struct fly_error error;
        char text[1024];

        make_inventory(&rows[i], &inventory);
        if (rows[i].known != NULL) {
            assert_int_equal(inventory_known_decode(bytes_of(rows[i].known), &known, &error),
                             FLY_OK);
        }
        known.root_tag = has_joined(&rows[i]) ? TAG + 1 : TAG;
        struct inventory_match *x = inventory_match_create(&inventory, s, &known);
        assert_non_null(x);
        say_outcome(x, &inventory, s, text, sizeof text);
        if (strcmp(text, rows[i].outcome) != 0) {
            fail_msg("%s: '%s'", rows[i].what, text);
        }
        inventory_match_destroy(x);
        inventory_known_fini(&known);
        inventory_fini(&inventory);
        free(s);
    }
}

/* What is kept is what the next start reads; what is damaged is told, and nothing of it counts. */
static void test_known(void **state)
{
    static const char *const damaged[] = {
        "",
        "flylight-machines-2\nhost a a\n",
        OLD "host a\n",
        OLD "host a a a\n",
        OLD "host A a\n",
        OLD "at a FRA\n",
        OLD "at a FRA h:1 x\n",
        OLD "at a FRARFRARFRARFRAR h:1\n",
        OLD "near a FRA h:1\n",
        OLD "host a a",
        OLD "\n",
    };
    static const struct row row = {
        "", {"old 32/64 1", "alpha 8/16 1", "beta 8/16 1", "gone 1/1 1"}, NULL, WEB_1, "alpha", ""};
    static const char kept[] = OLD "at old FRA 10.0.0.1:80\nhost alpha gamma\nhost beta gamma\n"
                                   "at gone FRA h:9\n";
    struct slice_state *s = make_slice(&row);
    struct inventory_known before;
    struct inventory_known now = {0};
    struct inventory_known after;
    struct inventory inventory;
    struct fly_error error;
    struct stat first;
    struct stat second;
    char dir[512];
    char path[600];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(damaged); i++) {
        if (inventory_known_decode(bytes_of(damaged[i]), &before, &error) != FLY_DATA_LOSS ||
            before.count != 0 || before.there) {
            fail_msg("damage %zu", i);
        }
    }
    (void)snprintf(dir, sizeof dir, "%s/test-known-XXXXXX", FLY_BINARY);
    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof path, "%s/machines", dir);
    assert_int_equal(inventory_known_read(dir, &before, &error), FLY_OK);
    assert_false(before.there);
    inventory_known_fini(&before);

    make_inventory(&row, &inventory);
    assert_int_equal(inventory_known_decode(bytes_of(kept), &before, &error), FLY_OK);
    struct inventory_match *x = inventory_match_create(&inventory, s, &before);
    assert_true(inventory_match_keep(x, &before, &now));
    assert_string_equal(inventory_match_hostname(x), "gamma");
    assert_int_equal(inventory_known_write(dir, &(struct inventory_known){0}, &now, &error),
                     FLY_OK);
    assert_int_equal(inventory_known_read(dir, &after, &error), FLY_OK);
    assert_int_equal(after.count, before.count);
    assert_memory_equal(after.machines, before.machines, after.count * sizeof *after.machines);

    assert_int_equal(stat(path, &first), 0);
    assert_int_equal(inventory_known_write(dir, &after, &now, &error), FLY_OK);
    assert_int_equal(stat(path, &second), 0);
    assert_true(first.st_ino == second.st_ino); /* the same text is not written again */
    inventory_match_destroy(x);
    inventory_known_fini(&before);
    inventory_known_fini(&now);
    inventory_known_fini(&after);
    inventory_fini(&inventory);
    free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows),
        cmocka_unit_test(test_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
