/* exec: what a keeper is asked, and the pipes or the terminal that a program gets. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/programs/exec/exec.h"
#include "node/platform/programs/exec/exec_pipes.h"

enum { ENDS = 3 };

static void test_check(void **state)
{
    static char word[] = "a";
    static char nothing[] = "";
    static char long_word[EXEC_COMMAND_MAX];
    char *many[EXEC_WORDS_MAX + 1];
    const struct {
        const char *what;
        char *first;
        size_t count;
        enum fly_status status;
    } rows[] = {
        {"one word", word, 1, FLY_OK},
        {"as many as may be", word, EXEC_WORDS_MAX, FLY_OK},
        {"one more", word, EXEC_WORDS_MAX + 1, FLY_INVALID_ARGUMENT},
        {"none", word, 0, FLY_INVALID_ARGUMENT},
        {"a program without a name", nothing, 1, FLY_INVALID_ARGUMENT},
        {"as long as may be", long_word, 1, FLY_OK},
        {"a byte longer", long_word, 2, FLY_INVALID_ARGUMENT},
    };
    struct fly_error error;

    (void)state;
    memset(long_word, 'a', sizeof long_word - 1);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
        for (size_t k = 0; k < sizeof many / sizeof many[0]; k++) {
            many[k] = k == 0 ? rows[i].first : word;
        }
        start.command = many;
        start.n_command = rows[i].count;
        if (exec_check(&start, &error) != rows[i].status) {
            fail_msg("%s", rows[i].what);
        }
    }
    assert_int_equal(exec_check(NULL, &error), FLY_INVALID_ARGUMENT);
}

static void test_check_kinds(void **state)
{
    static char *words[] = {"sh"};
    static char *bad_variable[] = {"NAME"};
    static Fly__V1__ExecProgram plain = {.n_command = 1, words, "", 0, NULL, ""};
    static Fly__V1__ExecProgram only_user = {.user = "root", .directory = ""};
    static Fly__V1__ExecProgram relative = {.n_command = 1, words, "", 0, NULL, "data"};
    static Fly__V1__ExecProgram no_value = {.n_command = 1, words, "", 1, bad_variable, ""};
    static const struct {
        const char *what;
        Fly__V1__ExecStart start;
        bool valid;
    } rows[] = {
        {"a program", {.program = &plain}, true},
        {"a port", {.port = 65535}, true},
        {"a copy", {.copy = 1}, true},
        {"a copy as a user", {.copy = 1, .program = &only_user}, true},
        {"a user without a command", {.program = &only_user}, false},
        {"two commands", {.n_command = 1, .command = words, .program = &plain}, false},
        {"a copy with a command", {.copy = 1, .program = &plain}, false},
        {"a port with a command", {.port = 80, .n_command = 1, .command = words}, false},
        {"a port with a user", {.port = 80, .program = &only_user}, false},
        {"a port out of range", {.port = 65536}, false},
        {"a relative directory", {.program = &relative}, false},
        {"a variable without a value", {.program = &no_value}, false},
        {"an option of a newer client", {.base.n_unknown_fields = 1, .copy = 1}, false},
    };
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        Fly__V1__ExecStart start = rows[i].start;
        start.terminal = "";
        if ((exec_check(&start, &error) == FLY_OK) != rows[i].valid) {
            fail_msg("%s", rows[i].what);
        }
    }
}

/* As the keeper does it; the number of descriptors that came. */
static size_t hear(int socket, char *line, size_t max, int ends[static ENDS])
{
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(ENDS * sizeof(int))];
    } control;
    struct iovec into = {.iov_base = line, .iov_len = max - 1};
    struct msghdr message = {.msg_iov = &into,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control.space};
    ssize_t size = recvmsg(socket, &message, 0);
    struct cmsghdr *part = CMSG_FIRSTHDR(&message);

    assert_true(size > 0 && part != NULL);
    line[size] = '\0';
    size_t count = (part->cmsg_len - CMSG_LEN(0)) / sizeof(int);
    memcpy(ends, CMSG_DATA(part), count * sizeof(int));
    return count;
}

static void expect_passes(int from, int to)
{
    char byte = 0;

    assert_int_equal(write(from, "x", 1), 1);
    assert_int_equal(read(to, &byte, 1), 1);
    assert_int_equal(byte, 'x');
}

static void test_pipes(void **state)
{
    char program[] = "say";
    char argument[] = "\"ä\n";
    char *command[] = {program, argument};
    Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
    Fly__V1__ExecRequest request = FLY__V1__EXEC_REQUEST__INIT;
    struct exec_pipes pipes;
    char line[256];
    char byte = 0;
    int ctl[2];
    int ends[ENDS];

    (void)state;
    start.command = command;
    start.n_command = 2;
    request.start = &start;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ctl), 0);
    assert_true(exec_pipes_open(&pipes, ctl[0], &request));
    assert_int_equal(hear(ctl[1], line, sizeof line, ends), ENDS);
    assert_string_equal(line, "{\"do\":\"exec\",\"command\":[\"say\",\"\\\"ä\\n\"]}\n");
    expect_passes(pipes.input, ends[0]);
    expect_passes(ends[1], pipes.output);
    expect_passes(ends[2], pipes.errors);
    assert_int_equal(read(pipes.output, &byte, 1), -1);
    assert_int_equal(errno, EAGAIN); /* the node never waits */
    for (int i = 0; i < ENDS; i++) {
        assert_int_equal(close(ends[i]), 0);
    }
    assert_int_equal(read(pipes.output, &byte, 1), 0); /* no other end was kept */
    (void)close(pipes.input);
    (void)close(pipes.output);
    (void)close(pipes.errors);
    (void)close(ctl[0]);
    (void)close(ctl[1]);
}

static void test_terminal(void **state)
{
    char program[] = "sh";
    char kind[] = "vt100";
    char *command[] = {program};
    Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
    Fly__V1__TerminalSize size = FLY__V1__TERMINAL_SIZE__INIT;
    Fly__V1__ExecRequest request = FLY__V1__EXEC_REQUEST__INIT;
    struct exec_pipes pipes;
    struct winsize window;
    char line[256];
    int ctl[2];
    int ends[ENDS];

    (void)state;
    start.command = command;
    start.n_command = 1;
    start.terminal = kind;
    size.rows = 31;
    size.columns = 97;
    request.start = &start;
    request.size = &size;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ctl), 0);
    assert_true(exec_pipes_open(&pipes, ctl[0], &request));
    assert_int_equal(hear(ctl[1], line, sizeof line, ends), 1);
    assert_non_null(strstr(line, "\"terminal\":\"vt100\""));
    assert_int_equal(ioctl(ends[0], TIOCGWINSZ, &window), 0);
    assert_int_equal(window.ws_row, 31);
    assert_int_equal(window.ws_col, 97);
    expect_passes(pipes.input, ends[0]); /* without waiting for the end of a line */
    expect_passes(ends[0], pipes.output);

    exec_order(ctl[0], &request); /* the size of the start is not told twice */
    request.start = NULL;
    size.columns = 0;
    exec_order(ctl[0], &request); /* the keeper would refuse it, and end the program */
    size.columns = 97;
    exec_order(ctl[0], &request);
    ssize_t got = read(ctl[1], line, sizeof line - 1);
    assert_true(got > 0);
    line[got] = '\0';
    assert_string_equal(line, "{\"do\":\"size\",\"rows\":31,\"columns\":97}\n");
    (void)close(ends[0]);
    (void)close(pipes.input);
    (void)close(pipes.output);
    (void)close(ctl[0]);
    (void)close(ctl[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_check),
        cmocka_unit_test(test_check_kinds),
        cmocka_unit_test(test_pipes),
        cmocka_unit_test(test_terminal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
