/* runtimes: which language runtimes a command takes from its host. */
#include "proto/model/host/runtimes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"

#define TEXT(literal) ((char *)(uintptr_t)(literal))

static bool read_file(void *user, const char *path, char *out, size_t size)
{
    static const char *const files[][2] = {
        {".packages/bin/gunicorn", "#!/usr/bin/python3\nimport sys\n"},
        {"node_modules/.bin/next", "#!/usr/bin/env -S node --no-warnings\n"},
        {".flylight-tools/bin/npm", "#!/usr/bin/env node\n"},
        {"node_modules/.bin/php", "\177ELF"},
        {"server", "\177ELF"},
        {"start.sh", "#!/bin/sh\nset -e\n# node is not needed\nif [ -f x ]; then\n  perl x\nfi\n"
                     "f() {\n  ruby y\n}\nexec gunicorn \\\n  node\n"},
        {"loop.sh", "#!/bin/bash\n./loop.sh\n"},
        {"text.sh", "cat >x <<EOF\nnode\nEOF\n"},
    };

    (void)user;
    path += strncmp(path, "./", 2) == 0 ? 2 : 0;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        if (strcmp(files[i][0], path) == 0) {
            return snprintf(out, size, "%s", files[i][1]) >= 0;
        }
    }
    return false;
}

static const char *runtimes_of(const Fly__V1__Workload *w)
{
    static char text[128];
    char *programs[RUNTIMES_COUNT];
    const size_t count =
        runtimes_list(runtimes_of_workload(w, &(struct runtimes_files){read_file, NULL}), programs);

    text[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        (void)fly_append_string(text, sizeof text, i > 0 ? " " : "");
        (void)fly_append_string(text, sizeof text, programs[i]);
    }
    return text;
}

static const char *runtimes_of_script(const char *steps, const char *start)
{
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;
    char script[4096];

    (void)snprintf(script, sizeof script,
                   "%s%s && echo \"$FLY_VM\" >$d/vm || exit 1; fi; cd $d/app; ln -sf "
                   "/usr/bin/python3 $d/bin/python; [ $# -eq 0 ] || exec \"$@\"; %s",
                   start_script_copy, steps, start);
    w.command = (char *[]){TEXT("sh"), TEXT("-c"), script};
    w.n_command = 3;
    return runtimes_of(&w);
}

static void test_start_commands(void **state)
{
    static const char *const cases[][2] = {
        {"exec env python3 app.py", "python3"},
        {"exec env A=1 B='x y' python app.py", "python3"},
        {"/usr/bin/python3.11 -m http.server", "python3"},
        {"exec env gunicorn app:app", "python3"},
        {"exec env next start", "node"},
        {"exec env npm start", "node"},
        {"npx serve", "node npm"},
        {"ruby migrate.rb 2>&1 && exec java -jar app.jar | perl -p", "ruby java perl"},
        {"while true; do node job.js; done", "node"},
        {"exec env ./start.sh", "python3"},
        {"exec env bash /app/start.sh", "python3"},
        {"exec env ./server --role node python3", ""},
        {"exec env php", ""}, /* the app's own */
        {"/opt/node", ""},
        {"echo 'a; node' \"b && ruby\" $(date) perl", ""},
        {"node x.js || ./server", ""},
        {"command -v node && node x.js; ./server", ""},
        {"if true; then node x.js; fi; ruby y.rb", "ruby"},
        {"./loop.sh", ""},
        {"sh text.sh", ""},
        {"echo \"unfinished", ""},
        {"", ""},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const char *found = runtimes_of_script("", cases[i][0]);
        if (strcmp(found, cases[i][1]) != 0) {
            fail_msg("%s: '%s'", cases[i][0], found);
        }
    }
}

static void test_installers(void **state)
{
    (void)state;
    assert_string_equal(runtimes_of_script(" && (need() { :; } && need npm npm)", "./server"),
                        "node npm");
    assert_string_equal(runtimes_of_script(" && need pip3 python3-pip", "gunicorn"), "python3");
}

static void test_without_a_start_script(void **state)
{
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;
    Fly__V1__Image image = FLY__V1__IMAGE__INIT;

    (void)state;
    assert_string_equal(runtimes_of(&w), "");
    w.command = (char *[]){TEXT("node"), TEXT("-c"), TEXT("ruby")};
    w.n_command = 3;
    assert_string_equal(runtimes_of(&w), "node");
    w.command[0] = TEXT("/bin/sh");
    assert_string_equal(runtimes_of(&w), "ruby");
    w.image = &image;
    assert_string_equal(runtimes_of(&w), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_start_commands),
        cmocka_unit_test(test_installers),
        cmocka_unit_test(test_without_a_start_script),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
