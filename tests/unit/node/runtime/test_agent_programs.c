/* Whether a host has the program that somebody wants to run in a VM. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/workload.h"

static const struct {
    const char *what;
    const char *command;
    const char *script; /* in the folder, as `run`; NULL: there is no folder */
    const char *lacks;  /* NULL: nothing */
} wanted[] = {
    {"a program of the host", "sh", NULL, NULL},
    {"none", "no-such-program", NULL, "no-such-program"},
    {"by its path", "/bin/sh", NULL, NULL},
    {"none there", "/usr/bin/no-such-program", NULL, "/usr/bin/no-such-program"},
    {"of the host, where no VM sees it", "/usr/../proc/self/exe", NULL, "/usr/../proc/self/exe"},
    {"not the host's", "/data/made-there", NULL, NULL},
    {"nobody's folder", "./run", NULL, NULL},
    {"a script", "./run", "#!/bin/sh\nexit\n", NULL},
    {"without its program", "./run", "#! /usr/bin/no-such -x\n", "/usr/bin/no-such"},
    {"found by env", "/app/run", "#!/usr/bin/env no-such\n", "no-such"},
    {"with options", "./run", "#!/usr/bin/env -S no-such -x\n", "no-such"},
    {"with variables", "./run", "#!/usr/bin/env -S A=b no-such\n", "no-such"},
    {"env alone", "./run", "#!/usr/bin/env\n", NULL},
    {"no script", "./run",
     "\x7f"
     "ELF",
     NULL},
    {"empty", "./run", "", NULL},
    {"not in the folder", "../outside", "", NULL},
    {"not in it either", "./none", "", NULL},
    {"a word is no script", "run", "#!/usr/bin/no-such\n", "run"},
};

static void write_file(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0700);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    assert_int_equal(close(fd), 0);
}

static void test_programs(void **state)
{
    static struct agent agent;
    uint8_t digest[FLY_WORKLOAD_SIZE] = {0xab};
    uint8_t packed[512];
    char dir[] = "/tmp/fly-programs.XXXXXX";
    char path[128];
    char folder[2 * FLY_WORKLOAD_SIZE + 1];

    (void)state;
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    fly_hex_encode(digest, sizeof digest, folder);
    assert_int_equal(mkdir(folder, 0700), 0);
    write_file("outside", "#!/usr/bin/no-such\n");
    (void)snprintf(path, sizeof path, "%s/run", folder);
    agent.folders.dir.fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(wanted); i++) {
        char *words[] = {(char *)(uintptr_t)wanted[i].command};
        Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;
        struct fly_error error = {.text = ""};
        w.command = words;
        w.n_command = 1;
        if (wanted[i].script != NULL) {
            w.folder = (ProtobufCBinaryData){sizeof digest, digest};
            write_file(path, wanted[i].script);
        }
        const struct fly_bytes description = {packed, fly__v1__workload__pack(&w, packed)};
        enum fly_status status = programs_check(&agent, description, &error);
        const char *lacks = wanted[i].lacks != NULL ? wanted[i].lacks : "";
        if (status != (lacks[0] != '\0' ? FLY_UNIMPLEMENTED : FLY_OK) ||
            strcmp(error.text, lacks) != 0) {
            fail_msg("%s: %d %s", wanted[i].what, (int)status, error.text);
        }
    }
    assert_int_equal(unlink(path) + unlink("outside") + rmdir(folder) + rmdir(dir), 0);
    assert_int_equal(close(agent.folders.dir.fd), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_programs)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
