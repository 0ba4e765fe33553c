/* skip - leaves out one cmocka test, and prints the reason in the form that `tests/run` lists. */
#ifndef FLY_TESTS_UNIT_SUPPORT_SKIP_H
#define FLY_TESTS_UNIT_SUPPORT_SKIP_H

#define skip_because(reason) (print_message("skipped: %s\n", reason), skip())

#endif
