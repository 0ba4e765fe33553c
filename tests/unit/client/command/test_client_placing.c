/* Which machines take a VM, why the others do not, and which of them a launch goes to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/model/placing_wire.h"

#define GB UINT64_C(1000000000)

static Fly__V1__Host arm = FLY__V1__HOST__INIT;

static Fly__V1__Machine machine(const char *name, const char *slice, uint32_t cores_free,
                                uint64_t memory_free)
{
    Fly__V1__Machine m = FLY__V1__MACHINE__INIT;

    m.name = (char *)(uintptr_t)name;
    m.slice = (char *)(uintptr_t)slice;
    m.region = (char *)(uintptr_t) "SIN";
    m.state = (char *)(uintptr_t) "free";
    m.cores = 16;
    m.cores_free = cores_free;
    m.memory_bytes = 64 * GB;
    m.memory_free_bytes = memory_free * GB;
    return m;
}

static void test_lacks(void **state)
{
    static const struct {
        const char *what;
        uint32_t cores_free;
        uint64_t memory_free;
        const char *is; /* its state; NULL: free */
        bool cordoned;
        bool host; /* it runs programs, on arm64 with 8 GB free */
        struct placing_spec spec;
        const char *words;
        uint64_t fits;
    } rows[] = {
        {"room for some", 16, 64, .spec = {.cores = 4, .memory_bytes = 6 * GB}, .words = "",
         .fits = 4},
        {"memory decides", 16, 13, .spec = {.cores = 4, .memory_bytes = 6 * GB}, .words = "",
         .fits = 2},
        {"cores are in use", 3, 64, .spec = {.cores = 4, .memory_bytes = 6 * GB},
         .words = "too few cores free"},
        {"it never has so many", 16, 64, .spec = {.cores = 17, .memory_bytes = 6 * GB},
         .words = "too few cores"},
        {"everything at once", 3, 5, .spec = {.cores = 4, .memory_bytes = 6 * GB},
         .is = "unreachable", .cordoned = true,
         .words = "slice owner unreachable, cordoned, too few cores free, too little memory free"},
        {"never so much memory", 16, 64, .spec = {.cores = 1, .memory_bytes = 65 * GB},
         .words = "too little memory"},
        {"no host", 16, 64, .spec = {.cores = 1, .memory_bytes = GB, .runs = true},
         .words = "cannot run programs"},
        {"a host", 16, 64, .host = true, .spec = {.cores = 1, .memory_bytes = GB, .runs = true},
         .words = "", .fits = 16},
        {"different architecture", 16, 64, .host = true,
         .spec = {.cores = 1, .memory_bytes = GB, .runs = true, .arch = "amd64"},
         .words = "different architecture"},
        {"the host is busy with other things", 16, 64, .host = true,
         .spec = {.cores = 1, .memory_bytes = 9 * GB, .runs = true},
         .words = "memory in use by other programs on the host"},
        {"an allocation does not mind", 16, 64, .host = true,
         .spec = {.cores = 1, .memory_bytes = 9 * GB}, .words = "", .fits = 7},
    };

    (void)state;
    arm.arch = (char *)(uintptr_t) "arm64";
    arm.memory_free_bytes = 8 * GB;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__Machine m = machine("m", "1", rows[i].cores_free, rows[i].memory_free);
        char words[PLACING_WORDS_SIZE];
        m.cordoned = rows[i].cordoned;
        m.programs = rows[i].host;
        m.host = rows[i].host ? &arm : NULL;
        m.state = rows[i].is != NULL ? (char *)(uintptr_t)rows[i].is : m.state;
        placing_words(placing_judge_message(&m, &rows[i].spec).lacks, words);
        if (strcmp(words, rows[i].words) != 0 ||
            placing_judge_message(&m, &rows[i].spec).fits != rows[i].fits) {
            fail_msg("%s: \"%s\", %llu fit", rows[i].what, words,
                     (unsigned long long)placing_judge_message(&m, &rows[i].spec).fits);
        }
    }
}

/* Of each slice the freest ones, and a host only for want of others, or for a program. */
static void test_next(void **state)
{
    static const struct {
        struct placing_spec spec;
        const char *next; /* names, in order */
    } rows[] = {
        {{.cores = 4, .memory_bytes = GB}, "bcfi"},
        {{.cores = 9, .memory_bytes = GB}, "ei"},
        {{.cores = 16, .memory_bytes = GB}, ""},
        {{.cores = 4, .memory_bytes = GB, .runs = true}, "ei"},
        {{.cores = 1, .memory_bytes = 40 * GB}, "dg"},
        {{.cores = 4, .memory_bytes = GB, .packing = PACKING_SPREAD}, "i"},
        {{.cores = 4, .memory_bytes = GB, .packing = PACKING_BINPACK}, "f"},
        {{.cores = 6, .memory_bytes = GB, .packing = PACKING_BINPACK}, "bc"},
    };
    Fly__V1__Machine all[] = {
        machine("a", "1", 4, 10), machine("b", "1", 8, 10),  machine("c", "1", 8, 10),
        machine("d", "1", 2, 50), machine("e", "1", 12, 10), machine("f", "2", 5, 10),
        machine("g", "2", 1, 50), machine("h", "2", 0, 10),  machine("i", "3", 15, 10),
    };

    (void)state;
    all[4].programs = all[8].programs = true;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const Fly__V1__Machine *machines[FLY_ARRAY_COUNT(all)];
        char names[FLY_ARRAY_COUNT(all) + 1] = "";
        for (size_t k = 0; k < FLY_ARRAY_COUNT(all); k++) {
            machines[k] = &all[k];
        }
        size_t count = placing_next(machines, FLY_ARRAY_COUNT(all), &rows[i].spec);
        for (size_t k = 0; k < count; k++) {
            names[k] = machines[k]->name[0];
        }
        assert_string_equal(names, rows[i].next);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lacks), cmocka_unit_test(test_next)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
