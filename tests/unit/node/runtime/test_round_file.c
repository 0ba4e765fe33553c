/* round_file: random rounds rebuild their image, and a damaged file never reaches outside it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/runtime/standby/round_file.h"
#include "proto/base/rng.h"

enum { VOLUMES = 2, SIZE = 300000, SEEDS = 60, DAMAGES = 20 };

static const uint64_t sizes[VOLUMES] = {SIZE, SIZE / 3};
static uint8_t source[VOLUMES][SIZE];
static uint8_t target[VOLUMES][SIZE];

static bool write_extent(void *user, const struct round_extent *e)
{
    (void)user;
    assert_true(e->volume < VOLUMES && e->offset + e->size <= sizes[e->volume]);
    if (e->data != NULL) {
        memcpy(&target[e->volume][e->offset], e->data, e->size);
    } else {
        memset(&target[e->volume][e->offset], 0, e->size);
    }
    return true;
}

static int make_round(struct fly_rng *rng)
{
    const int fd = memfd_create("round", MFD_CLOEXEC);
    struct round_writer *writer = round_writer_create(fd);

    for (uint64_t left = fly_rng_below(rng, 12); left > 0; left--) {
        struct round_extent e = {.volume = (uint32_t)fly_rng_below(rng, VOLUMES)};
        e.offset = fly_rng_below(rng, sizes[e.volume]);
        e.size = fly_rng_below(rng, sizes[e.volume] - e.offset + 1);
        uint8_t *bytes = &source[e.volume][e.offset];
        const uint64_t kind = fly_rng_below(rng, 3);
        memset(bytes, (int)kind, e.size);
        fly_rng_fill(rng, bytes, kind == 2 ? e.size : 0);
        e.data = kind != 0 ? bytes : NULL;
        assert_true(round_writer_add(writer, &e));
    }
    assert_true(round_writer_finish(writer));
    round_writer_destroy(writer);
    return fd;
}

static void damage(int fd, struct fly_rng *rng)
{
    uint8_t good[ROUND_DIGEST_SIZE];
    uint8_t bad[ROUND_DIGEST_SIZE];
    uint64_t size = 0;
    uint8_t byte = 0;

    assert_true(round_file_digest(fd, good, &size));
    for (int i = 0; i < DAMAGES; i++) {
        const off_t at = (off_t)fly_rng_below(rng, i % 2 == 0 || size < 64 ? size : 64);
        assert_int_equal(pread(fd, &byte, 1, at), 1);
        const uint8_t other = (uint8_t)(byte ^ (1 + fly_rng_below(rng, 255)));
        assert_int_equal(pwrite(fd, &other, 1, at), 1);
        (void)round_file_each(fd, sizes, VOLUMES, write_extent, NULL);
        assert_true(round_file_digest(fd, bad, &size));
        assert_memory_not_equal(good, bad, sizeof good);
        assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    }
    assert_int_equal(ftruncate(fd, (off_t)fly_rng_below(rng, size)), 0);
    assert_false(round_file_each(fd, sizes, VOLUMES, write_extent, NULL));
}

static void test_rounds(void **state)
{
    struct fly_rng rng;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        fly_rng_seed(&rng, seed);
        memcpy(target, source, sizeof target);
        const int fd = make_round(&rng);
        assert_true(round_file_each(fd, sizes, VOLUMES, write_extent, NULL));
        assert_memory_equal(target, source, sizeof target);
        damage(fd, &rng);
        (void)close(fd);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rounds)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
