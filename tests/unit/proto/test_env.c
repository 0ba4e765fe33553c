/* env: what an edge takes out of a workload, and what stands there instead. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/model/env.h"

enum { MANY = WORKLOAD_VARIABLES_MAX + 1 };

static const uint8_t cluster_key[ENV_KEY_SIZE] = {7};
static const uint8_t other_key[ENV_KEY_SIZE] = {8};
static const struct env_launch launch = {
    .cluster_key = cluster_key, .subject = "ann", .key = {(const uint8_t *)"key", 3}};

static uint8_t memory[ENV_ARENA_SIZE] __attribute__((aligned(16)));
static uint8_t packed[2 * ENV_LAUNCH_MAX];
static char *words[] = {"program", "word"};
static Fly__V1__Variable variables[MANY];
static Fly__V1__Variable *list[MANY];

/* `pairs`: name, value, …, NULL */
static Fly__V1__Workload make(const char *const *pairs)
{
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;

    w.command = words;
    w.n_command = FLY_ARRAY_COUNT(words);
    w.env = list;
    for (; pairs[2 * w.n_env] != NULL; w.n_env++) {
        fly__v1__variable__init(&variables[w.n_env]);
        variables[w.n_env].name = (char *)(uintptr_t)pairs[2 * w.n_env];
        variables[w.n_env].value = (char *)(uintptr_t)pairs[2 * w.n_env + 1];
        list[w.n_env] = &variables[w.n_env];
    }
    return w;
}

static enum fly_status take_out(const Fly__V1__Workload *w, const struct env_launch *of,
                                struct fly_bytes *workload, struct fly_bytes *env,
                                struct fly_error *error)
{
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);

    FLY_CHECK(fly__v1__workload__get_packed_size(w) <= sizeof packed);
    return env_take_out((struct fly_bytes){packed, fly__v1__workload__pack(w, packed)}, of, &arena,
                        workload, env, error);
}

/* The digest that a log would have of it. */
static struct fly_workload digest_of(const char *const *pairs, const struct env_launch *of)
{
    static uint8_t room[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(room, sizeof room);
    const Fly__V1__Workload w = make(pairs);
    const Fly__V1__Workload *out = NULL;
    struct fly_workload digest;
    struct fly_bytes workload;
    struct fly_bytes env;
    struct fly_error error;

    assert_int_equal(take_out(&w, of, &workload, &env, &error), FLY_OK);
    assert_int_equal(workload_check(workload, &arena, &out, &digest, &error), FLY_OK);
    return digest;
}

static void test_taken_out(void **state)
{
    static const char *const pairs[] = {"B", "marker", "A", "", NULL};
    static uint8_t room[ENV_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(room, sizeof room);
    const Fly__V1__Workload w = make(pairs);
    const Fly__V1__Workload *out = NULL;
    struct fly_bytes workload;
    struct fly_bytes env;
    struct fly_error error;

    (void)state;
    assert_int_equal(take_out(&w, &launch, &workload, &env, &error), FLY_OK);
    assert_null(memmem(workload.data, workload.size, "marker", 6));
    assert_null(memmem(env.data, env.size, "program", 7));
    assert_int_equal(env_read(env, &arena, &out, &error), FLY_OK);
    assert_int_equal(out->n_env, 2);
    assert_string_equal(out->env[0]->name, "A");
    assert_string_equal(out->env[1]->value, "marker");
    assert_int_equal(workload_check(workload, &arena, &out, NULL, &error), FLY_OK);
    assert_true(out->n_env == 0 && out->n_command == 2 && out->env_commitment.len > 0);
}

static void test_without(void **state)
{
    static const char *const none[] = {NULL};
    uint8_t zero[ENV_KEY_SIZE] = {0};
    Fly__V1__Workload w = make(none);
    struct fly_bytes workload;
    struct fly_bytes env;
    struct fly_error error;

    (void)state;
    assert_int_equal(take_out(&w, &launch, &workload, &env, &error), FLY_OK);
    assert_ptr_equal(workload.data, packed);
    assert_int_equal(env.size, 0);
    size_t size = workload.size;
    w.env_commitment = (ProtobufCBinaryData){sizeof zero, zero}; /* a client's, for nothing */
    assert_int_equal(take_out(&w, &launch, &workload, &env, &error), FLY_OK);
    assert_int_equal(workload.size, size);
}

static void test_digest(void **state)
{
    static const char *const pairs[] = {"A", "1", "B", "2", NULL};
    static const char *const turned[] = {"B", "2", "A", "1", NULL};
    static const char *const other[] = {"A", "1", "B", "3", NULL};
    const struct env_launch launches[] = {
        {.cluster_key = other_key, .subject = "ann", .key = launch.key},
        {.cluster_key = cluster_key, .subject = "bob", .key = launch.key},
        {.cluster_key = cluster_key, .subject = "ann", .key = {(const uint8_t *)"yek", 3}},
    };
    const struct fly_workload digest = digest_of(pairs, &launch);
    struct fly_workload got = digest_of(turned, &launch);

    (void)state;
    assert_memory_equal(&got, &digest, sizeof digest);
    got = digest_of(other, &launch);
    assert_memory_not_equal(&got, &digest, sizeof digest);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(launches); i++) {
        got = digest_of(pairs, &launches[i]);
        assert_memory_not_equal(&got, &digest, sizeof digest);
    }
}

/* `part` must be in the refusal; NULL: it is good. */
static void expect(const char *what, const Fly__V1__Workload *w, const char *part)
{
    struct fly_error error = {.status = FLY_OK};
    struct fly_bytes workload;
    struct fly_bytes env;
    enum fly_status status = take_out(w, &launch, &workload, &env, &error);

    if ((status == FLY_OK) != (part == NULL) ||
        (part != NULL && strstr(error.text, part) == NULL)) {
        fail_msg("%s: %s '%s'", what, fly_status_name(status), error.text);
    }
}

static void test_names(void **state)
{
    static const struct {
        const char *name;
        const char *part;
    } rows[] = {
        {"A", NULL},
        {"_a9", NULL},
        {"PATH", NULL},
        {"PORTS", NULL},
        {"", "variable name"},
        {"9A", "variable name"},
        {"A B", "variable name"},
        {"\xc3\xa4", "name"},
        {"A=B", "name"},
        {"PORT", "--port"},
        {"FLY_X", "reserved"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const char *const pairs[] = {rows[i].name, "x", NULL};
        const Fly__V1__Workload w = make(pairs);
        expect(rows[i].name, &w, rows[i].part);
    }
    static const char *const twice[] = {"A", "1", "B", "1", "A", "2", NULL};
    const Fly__V1__Workload w = make(twice);
    expect("twice", &w, "'A' is set twice");
}

static void test_bounds(void **state)
{
    static char names[MANY][8];
    static char value[ENV_BYTES_MAX + 1];
    static char word[WORKLOAD_BYTES_MAX - 64];
    static const char *const one[] = {"A", value, NULL};
    static const size_t heads = 4 + 3 + 4; /* of the variable, its name and its value */
    const char *pairs[2 * MANY + 1] = {NULL};

    (void)state;
    for (size_t i = 0; i < MANY; i++) {
        (void)snprintf(names[i], sizeof names[i], "V%zu", i);
        pairs[2 * i] = names[i];
        pairs[2 * i + 1] = "x";
    }
    Fly__V1__Workload w = make(pairs);
    expect("a variable too many", &w, "limit 1024");
    w.n_env--;
    expect("all variables", &w, NULL);
    memset(value, 'x', ENV_BYTES_MAX - heads);
    memset(word, 'w', sizeof word - 1);
    words[1] = word;
    w = make(one);
    expect("all bytes, beside a long command", &w, NULL);
    value[ENV_BYTES_MAX - heads] = 'x';
    w = make(one);
    expect("a byte too many", &w, "385025 bytes");
    words[1] = "word";
}

/* Whatever the user says: volumes are found by their owner's name. */
static void test_owner_of_volumes(void **state)
{
    static const char *const none[] = {NULL};
    Fly__V1__Workload w = make(none);
    Fly__V1__Volume volume = FLY__V1__VOLUME__INIT;
    Fly__V1__Volume *volumes[] = {&volume};
    struct fly_bytes workload;
    struct fly_bytes env;
    struct fly_error error;

    (void)state;
    w.owner = "bob";
    w.volumes = volumes;
    w.n_volumes = 1;
    assert_int_equal(take_out(&w, &launch, &workload, &env, &error), FLY_OK);
    Fly__V1__Workload *out = fly__v1__workload__unpack(NULL, workload.size, workload.data);
    assert_non_null(out);
    assert_string_equal(out->owner, "ann");
    assert_int_equal(env.size, 0);
    fly__v1__workload__free_unpacked(out, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_taken_out), cmocka_unit_test(test_without),
        cmocka_unit_test(test_digest),    cmocka_unit_test(test_names),
        cmocka_unit_test(test_bounds),    cmocka_unit_test(test_owner_of_volumes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
