/* journal_aside: libraft's io_destroy() comes here, and is waited for only while a journal closes.
 */
#include <dlfcn.h>
#include <errno.h>
#include <linux/aio_abi.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/slice/journal/journal_state.h"

static aio_context_t new_context(void)
{
    aio_context_t context = 0;

    assert_int_equal(syscall(SYS_io_setup, 1L, &context), 0);
    return context;
}

static bool is_there(aio_context_t context)
{
    return syscall(SYS_io_submit, context, 0L, NULL) == 0;
}

static void test_libraries_find_ours(void **state)
{
    (void)state;
    assert_ptr_not_equal(dlsym(RTLD_DEFAULT, "syscall"), dlsym(RTLD_NEXT, "syscall"));
    assert_int_equal(syscall(SYS_getpid), getpid());
}

static void test_not_waited_for(void **state)
{
    const aio_context_t context = new_context();

    (void)state;
    assert_true(is_there(context));
    assert_int_equal(syscall(SYS_io_destroy, 0L), 0); /* the kernel would have refused it */
    assert_int_equal(syscall(SYS_io_destroy, context), 0);
    while (is_there(context)) {
        (void)sched_yield();
    }
}

static void test_waited_for_while_closing(void **state)
{
    const aio_context_t context = new_context();

    (void)state;
    journal_aside_closing(true);
    assert_int_equal(syscall(SYS_io_destroy, 0L), -1);
    assert_int_equal(errno, EINVAL);
    assert_int_equal(syscall(SYS_io_destroy, context), 0);
    assert_false(is_there(context));
    journal_aside_closing(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_libraries_find_ours),
                                       cmocka_unit_test(test_waited_for_while_closing),
                                       cmocka_unit_test(test_not_waited_for)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
