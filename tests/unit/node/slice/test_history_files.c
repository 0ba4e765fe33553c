/* What was appended to a history comes back, backwards and whole, until it is old or damaged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "node/slice/history/history_files.h"
#include "tests/unit/support/settled_clock.h"

enum { SLICE = 7, LOG = 9, EVENTS = 8192, BYTES = 1 << 20, DAY_S = 24 * 3600 };

static char dir[64];
static struct history_writer writer;
static struct retain ring;
static uint8_t blocks[HISTORY_FILE_BYTES];

static void append(uint64_t from, uint64_t to)
{
    uint64_t next = from;
    size_t size = 0;

    retain_start(&ring, from - 1);
    for (uint64_t seq = from; seq <= to; seq++) {
        retain_add(&ring, &(struct event){.seq = seq,
                                          .type = EVENT_VM_STARTED,
                                          .vm = seq * 3,
                                          .name = "a-name-that-makes-files-grow-quickly"});
    }
    while (next <= to) {
        size += history_block_encode(&ring, SLICE, LOG, &next, blocks + size);
    }
    assert_true(history_files_append(&writer, dir, LOG, from, blocks, size));
}

/* How many there are from `upto` back; *oldest is the last of them. */
static uint64_t read_back(uint64_t incarnation, uint64_t upto, uint64_t *oldest)
{
    uint64_t count = 0;
    uint64_t last = 0;
    size_t size = 0;
    struct event e;

    for (uint8_t *piece = NULL;
         (piece = history_files_read(dir, incarnation, upto, &size, &last));) {
        assert_true(size <= HISTORY_PIECE_BYTES);
        history_blocks_read((struct fly_bytes){piece, size}, SLICE, LOG, upto, &ring);
        free(piece);
        assert_true(ring.count > 0 && ring.last <= upto);
        for (uint64_t seq = retain_first(&ring); seq <= ring.last; seq++, count++) {
            const struct fly_bytes body = retain_at(&ring, seq);
            assert_int_equal(event_decode(body.data, body.size, SLICE, LOG, &e, NULL), FLY_OK);
            assert_int_equal(e.vm, seq * 3);
        }
        *oldest = retain_first(&ring);
        upto = *oldest - 1;
    }
    return count;
}

static int begin(void **state)
{
    *state = malloc(retain_size(EVENTS, BYTES));
    retain_init(&ring, *state, EVENTS, BYTES);
    writer = (struct history_writer){.size = 0};
    (void)snprintf(dir, sizeof dir, "/tmp/fly-history.XXXXXX");
    return mkdtemp(dir) == NULL;
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st;
    (void)kind;
    (void)at;
    return remove(path);
}

static int end(void **state)
{
    free(*state);
    return nftw(dir, remove_one, 4, FTW_DEPTH | FTW_PHYS);
}

static void over_files_and_gaps(void **state)
{
    uint64_t oldest = 0;

    (void)state;
    for (uint64_t from = 1; from < 50000; from += 5000) {
        append(from, from + 4999);
    }
    append(60001, 60001);
    assert_int_equal(read_back(LOG, UINT64_MAX, &oldest), 50001);
    assert_int_equal(read_back(LOG, 55555, &oldest), 50000);
    assert_int_equal(read_back(LOG, 12345, &oldest), 12345);
    assert_int_equal(read_back(LOG + 1, UINT64_MAX, &oldest), 0);
}

static void damage_costs_the_rest_of_its_file(void **state)
{
    struct stat st;
    uint64_t oldest = 0;

    (void)state;
    append(1, 10);
    append(11, 20);
    assert_int_equal(stat(writer.path, &st), 0);
    assert_int_equal(truncate(writer.path, st.st_size - 1), 0);
    assert_int_equal(read_back(LOG, UINT64_MAX, &oldest), 10);
    writer.size = 0; /* the next process */
    append(11, 30);
    assert_int_equal(read_back(LOG, UINT64_MAX, &oldest), 30);
    const int fd = open(writer.path, O_WRONLY);
    assert_int_equal(pwrite(fd, "x", 1, 100), 1);
    assert_int_equal(close(fd), 0);
    assert_int_equal(read_back(LOG, UINT64_MAX, &oldest), 10);
}

static void age(int64_t days)
{
    const struct timespec then = {.tv_sec = time(NULL) - days * DAY_S + 3600};

    assert_int_equal(utimensat(AT_FDCWD, writer.path, (struct timespec[]){then, then}, 0), 0);
    writer.begun_s -= DAY_S;
}

static void ninety_days_stay(void **state)
{
    uint64_t oldest = 0;

    (void)state;
    for (uint64_t seq = 1; seq <= 120; seq++) { /* two files a day, but for the first twenty */
        append(seq, seq);
        age(seq <= 20 ? 111 - (int64_t)seq : (121 - (int64_t)seq) / 2 + 40);
    }
    append(121, 121);
    assert_int_equal(read_back(LOG, UINT64_MAX, &oldest), 101);
    assert_int_equal(oldest, 21);
}

static void a_clock_that_jumps_ahead_costs_little(void **state)
{
    uint64_t oldest = 0;

    (void)state;
    for (uint64_t seq = 1; seq <= HISTORY_DAYS; seq++) {
        append(seq, seq);
        age(3650);
    }
    assert_int_equal(read_back(LOG, UINT64_MAX, &oldest), HISTORY_DAYS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(over_files_and_gaps, begin, end),
        cmocka_unit_test_setup_teardown(damage_costs_the_rest_of_its_file, begin, end),
        cmocka_unit_test_setup_teardown(ninety_days_stay, begin, end),
        cmocka_unit_test_setup_teardown(a_clock_that_jumps_ahead_costs_little, begin, end),
    };

    return cmocka_run_group_tests(tests, settle_clock, NULL);
}
