/* delay_load: a stub passes on every kind of argument, at its first call and at later ones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <monetary.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/delay_load/delay_load.h"
#include "client/lib/output/exits.h"

#ifdef DELAYED_JUMP
DELAYED("libm.so.6", "fma")
DELAYED("libc.so.6", "strfmon")
DELAYED("libc.so.6", "qecvt_r")
DELAYED("libc.so.6", "getresgid")
DELAYED("libflylight-missing.so.1", "missing_function")

double multiply_and_add(double a, double b, double c) __asm__("fma");
int put_digits(long double value, int count, int *point, int *sign, char *out,
               size_t size) __asm__("qecvt_r");
void missing_function(void);

static void test_floating_point_arguments(void **state)
{
    (void)state;
    for (int call = 0; call < 2; call++) {
        assert_int_equal((int)multiply_and_add(2, 3, 4), 10);
    }
}

static void test_variable_arguments_beyond_the_registers(void **state)
{
    char text[32];

    (void)state;
    for (int call = 0; call < 2; call++) {
        assert_int_equal(strfmon(text, sizeof text, "%.0n%.0n%.0n%.0n%.0n%.0n%.0n%.0n%.0n", 1.0,
                                 2.0, 3.0, 4.0, 5.0, 6.0, 7.0, 8.0, 9.0),
                         9);
        assert_string_equal(text, "123456789");
    }
}

static void test_integers_and_pointers(void **state)
{
    (void)state;
    for (int call = 0; call < 2; call++) {
        char text[32] = "";
        int point = 0;
        int sign = 0;
        assert_int_equal(put_digits(-123.5L, 4, &point, &sign, text, sizeof text), 0);
        assert_string_equal(text, "1235");
        assert_int_equal(point, 3);
        assert_int_not_equal(sign, 0);
    }
}

static void test_loading_keeps_errno(void **state)
{
    gid_t ids[3];

    (void)state;
    errno = ENOSPC;
    assert_int_equal(getresgid(&ids[0], &ids[1], &ids[2]), 0);
    assert_int_equal(errno, ENOSPC);
}

static void test_missing_library_ends_the_program(void **state)
{
    const pid_t child = fork();
    int status = 0;

    (void)state;
    if (child == 0) {
        missing_function();
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), EXIT_ERROR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_floating_point_arguments),
        cmocka_unit_test(test_variable_arguments_beyond_the_registers),
        cmocka_unit_test(test_integers_and_pointers),
        cmocka_unit_test(test_loading_keeps_errno),
        cmocka_unit_test(test_missing_library_ends_the_program),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
#else
int main(void)
{
    return 77; /* this processor has no stubs */
}
#endif
