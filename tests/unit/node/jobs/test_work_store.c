/* work_store: data of jobs comes back whole, and goes when no job has it. */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "node/platform/jobs/work_store.h"
#include "proto/base/check.h"

enum { SLICE = 0x1234, OTHER = 0x1235, SIZE = 20000 };

static char dir[] = "/tmp/fly-store.XXXXXX";
static struct work_store *store;

static struct store_task *task_of(enum store_what what, uint32_t slice)
{
    struct store_task *t = calloc(1, sizeof *t);

    assert_non_null(t);
    t->what = what;
    t->slice = slice;
    memset(t->to, 0xff, sizeof t->to);
    return t;
}

/* Freed by the caller. */
static struct store_task *run(struct store_task *task)
{
    struct store_task *ended = NULL;

    assert_true(work_store_begin(store, task));
    while ((ended = work_store_next(store)) == NULL) {
        (void)sched_yield();
    }
    assert_ptr_equal(ended, task);
    return ended;
}

static void keep(uint32_t slice, uint8_t fill, uint8_t ref[static WORK_REF_SIZE])
{
    struct store_task *t = task_of(STORE_WRITE, slice);

    t->data = malloc(SIZE);
    assert_non_null(t->data);
    memset(t->data, fill, SIZE);
    t->size = SIZE;
    assert_true(run(t)->ok);
    memcpy(ref, t->ref, WORK_REF_SIZE);
    store_task_free(t);
}

static bool is_there(uint32_t slice, const uint8_t ref[static WORK_REF_SIZE], uint8_t fill)
{
    struct store_task *t = task_of(STORE_READ, slice);

    memcpy(t->ref, ref, WORK_REF_SIZE);
    const bool there = run(t)->ok;
    if (there) {
        assert_int_equal(t->size, SIZE);
        assert_int_equal(t->data[0], fill);
        assert_memory_equal(t->data, t->data + 1, SIZE - 1);
    }
    store_task_free(t);
    return there;
}

/* Older than `older_s` seconds from now; `used` is all that is. Returns how many refs lack a file.
 */
static size_t clean(const uint8_t *used, size_t count, const uint8_t *from, int64_t older_s)
{
    struct store_task *t = task_of(STORE_CLEAN, SLICE);

    t->used = malloc(count * WORK_REF_SIZE + 1);
    assert_non_null(t->used);
    memcpy(t->used, used, count * WORK_REF_SIZE);
    t->used_count = count;
    if (from != NULL) {
        memcpy(t->from, from, WORK_DIGEST_SIZE);
    }
    t->older_than_s = time(NULL) - older_s;
    assert_true(run(t)->ok);
    const size_t missing = t->size / WORK_REF_SIZE;
    store_task_free(t);
    return missing;
}

static void test_unused_files_go_the_second_time(void **state)
{
    uint8_t refs[2][WORK_REF_SIZE];
    uint8_t other[WORK_REF_SIZE];
    uint8_t lost[WORK_REF_SIZE] = {0};

    (void)state;
    keep(SLICE, 1, refs[0]);
    keep(SLICE, 2, refs[1]);
    keep(OTHER, 3, other);
    assert_false(is_there(OTHER, refs[0], 1));

    assert_int_equal(clean(refs[0], 1, NULL, 60), 0); /* it is too young */
    assert_int_equal(clean(refs[0], 1, NULL, 60), 0);
    assert_true(is_there(SLICE, refs[1], 2));

    assert_int_equal(clean(refs[0], 1, NULL, -60), 0);
    assert_true(is_there(SLICE, refs[1], 2));
    keep(SLICE, 2, refs[1]); /* it is put again: it is new */
    assert_int_equal(clean(refs[0], 1, NULL, -60), 0);
    assert_true(is_there(SLICE, refs[1], 2));
    assert_int_equal(clean(refs[0], 1, NULL, -60), 0);
    assert_false(is_there(SLICE, refs[1], 2));

    assert_true(is_there(SLICE, refs[0], 1));
    assert_true(is_there(OTHER, other, 3));
    assert_int_equal(clean(lost, 1, NULL, 60), 1); /* what has no file is told */

    static const uint8_t last[WORK_DIGEST_SIZE] = {[0] = 0xff, [1] = 0xff, [2] = 0xff};
    for (int i = 0; i < 3; i++) { /* what lies before the part is not looked at */
        assert_int_equal(clean(lost, 0, last, -60), 0);
    }
    assert_true(is_there(SLICE, refs[0], 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_unused_files_go_the_second_time)};

    FLY_CHECK(mkdtemp(dir) != NULL);
    store = work_store_create(dir);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    work_store_destroy(store);
    return failed;
}
