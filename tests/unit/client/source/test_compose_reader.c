/* compose: projects resolve as in Docker Compose, and a refusal names the file and the line. */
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

#include "client/lib/scratch.h"
#include "client/source/compose/compose.h"
#include "proto/base/check.h"

enum { TEXT_SIZE = 2048 };

#define WEB(keys) "services:\n  web:\n    image: i\n    " keys "\n"

struct example {
    const char *what;
    const char *compose;
    const char *key; /* of the service web; NULL: `expected` is part of the refusal */
    const char *expected;
    const char *other_name;
    const char *other;
};

static const struct example examples[] = {
    {"plain scalars in environment", WEB("environment: {A: True, B: 0755, C: 1.10, D: no, E: }"),
     "environment", "{'A':'true','B':'493','C':'1.1','D':'no','E':null}", NULL, NULL},
    {"a long number keeps its digits", WEB("environment: {A: 123456789012345678901234}"),
     "environment", "{'A':'123456789012345678901234'}", NULL, NULL},
    {"references", WEB("environment: ['A=${NO:-${X:-z}}', 'B=$$X', 'C=$NO.', X, 'D=5$']"),
     "environment", "{'A':'1','B':'$X','C':'.','D':'5$','X':'1'}", ".env", "X=1\n"},
    {"the shell beats .env", WEB("user: $OUTER"), "user", "'shell'", ".env", "OUTER=file\n"},
    {"env_file", WEB("env_file: [a, {path: b, required: false}]\n    environment: {A: own}"),
     "environment", "{'A':'own','B':'1$`','C':'yaml'}", "a", "A=1\nB=$A$NO$$`\nC: yaml\nNO\n"},
    {"a raw env_file", WEB("env_file: [{path: a, format: raw}]"), "environment", "{'A':'$B #c'}",
     "a", "A=$B #c\n"},
    {"the project's name", "name: My.Shop\n" WEB("user: $COMPOSE_PROJECT_NAME"), "user", "'myshop'",
     NULL, NULL},
    {"a command", WEB("command: a \"b c\" d\\ e ''"), "command", "['a','b c','d e','']", NULL,
     NULL},
    {"an operator ends a command", WEB("command: a && b"), "command", "['a']", NULL, NULL},
    {"ports", WEB("ports: [22:22, '[::1]:5-6:7-8/udp']"), "ports",
     "[{'mode':'ingress','protocol':'tcp','published':'22','target':22},"
     "{'host_ip':'::1','mode':'ingress','protocol':'udp','published':'5','target':7},"
     "{'host_ip':'::1','mode':'ingress','protocol':'udp','published':'6','target':8}]",
     NULL, NULL},
    {"mounts", WEB("volumes: [/a/, './b:/b:ro,z']"), "volumes",
     "[{'target':'/a','type':'volume','volume':{}},"
     "{'bind':{'selinux':'z'},'read_only':true,'source':'./b','target':'/b','type':'bind'}]",
     NULL, NULL},
    {"times", WEB("healthcheck: {test: x, interval: 90s, timeout: 0.5s}"), "healthcheck",
     "{'interval':'1m30s','test':['CMD-SHELL','x'],'timeout':'500ms'}", NULL, NULL},
    {"sizes", WEB("mem_limit: 1.5g"), "mem_limit", "'1610612736'", NULL, NULL},
    {"own keys win, then the earlier merge",
     "x-a: &a {A: 1, B: 1}\nx-b: &b {B: 2, C: 2}\n" WEB("labels: {<<: [*a, *b], A: 3}"), "labels",
     "{'A':'3','B':'1','C':'2'}", NULL, NULL},
    {"an override appends", WEB("cap_add: [A, B]"), "cap_add", "['A','B','C']",
     "compose.override.yaml", WEB("cap_add: [B, C]")},
    {"an override replaces a command", WEB("command: a b"), "command", "['c']",
     "compose.override.yaml", WEB("command: c")},
    {"!override", WEB("cap_add: [A]"), "cap_add", "['C']", "compose.override.yaml",
     WEB("cap_add: !override [C]")},
    {"!reset", WEB("environment: [A=1, B=2]"), "environment", "{'B':'2'}", "compose.override.yaml",
     WEB("environment: {A: !reset null}")},
    {"extends", WEB("extends: {file: sub/b.yml, service: c}"), "build",
     "{'context':'sub/x','dockerfile':'Dockerfile'}", "sub/b.yml",
     "services: {b: {build: ./x}, c: {extends: b}}"},
    {"include", "include: [sub/b.yml]\n", "volumes",
     "[{'bind':{},'source':'d','target':'/d','type':'bind'}]", "sub/b.yml",
     WEB("volumes: [../d:/d]")},
    {"an active profile", WEB("depends_on: [db]") "  db: {image: i, profiles: [p]}", "depends_on",
     "{'db':{'condition':'service_started','required':true}}", ".env", "COMPOSE_PROFILES=q,p"},

    {"an inactive profile", WEB("depends_on: [db]") "  db: {image: i, profiles: [p]}", NULL,
     "compose.yaml:4: service web depends on db", NULL, NULL},
    {"bad YAML", WEB("a: b: c"), NULL, "compose.yaml:4: invalid YAML", NULL, NULL},
    {"a repeated key", WEB("image: j"), NULL, ":4: the key image is already defined", NULL, NULL},
    {"a bad port", WEB("ports: [70000]"), NULL, ":4: services.web.ports must be", NULL, NULL},
    {"a bad value in an anchor", "x: &a {tty: 3}\n" WEB("<<: *a"), NULL, "compose.yaml:1: ", NULL,
     NULL},
    {"a required variable", WEB("user: ${NO:?set it}"), NULL, ":4: NO is required: set it", NULL,
     NULL},
    {"an undefined volume", WEB("volumes: [data:/d]"), NULL, ":4: service web refers to data", NULL,
     NULL},
    {"a missing env_file", WEB("env_file: a"), NULL, ":4: cannot read a", NULL, NULL},
    {"a cycle of dependencies", WEB("links: [db]") "  db: {image: i, depends_on: [web]}", NULL,
     "forms a cycle", NULL, NULL},
    {"a cycle of extends", WEB("extends: web"), NULL, "forms a cycle", NULL, NULL},
    {"a cycle of includes", "include: [compose.yaml]", NULL, "forms a cycle", NULL, NULL},
    {"an alias in its anchor", "a: &a [*a]", NULL, "no anchor &a", NULL, NULL},
    {"alias expansion",
     "a: &a [x,x,x,x,x,x,x,x]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b]\n"
     "d: &d [*c,*c,*c,*c,*c,*c,*c,*c]\ne: &e [*d,*d,*d,*d,*d,*d,*d,*d]\n"
     "f: &f [*e,*e,*e,*e,*e,*e,*e,*e]\n",
     NULL, ":6: the project expands to more than", NULL, NULL},
    {"deep nesting", "a: [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[",
     NULL, "nesting is limited", NULL, NULL},
    {"a list as the file", "- a", NULL, "must be a mapping", NULL, NULL},
};

static void put(const char *directory, const char *name, const char *text)
{
    char path[2 * SCRATCH_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/sub", directory);
    (void)mkdir(path, 0700);
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

/* The key of the service web with ' for ", or the refusal. */
static void read_key(const struct compose_request *request, const char *key,
                     char out[static TEXT_SIZE])
{
    struct compose_project project;
    struct fly_error error;

    if (compose_read(request, &project, &error) != FLY_OK) {
        (void)snprintf(out, TEXT_SIZE, "%s", error.text);
        return;
    }
    const json_t *web = json_object_get(json_object_get(project.config, "services"), "web");
    const size_t size = json_dumpb(json_object_get(web, key), out, TEXT_SIZE - 1,
                                   JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
    out[size] = '\0';
    for (char *quote = strchr(out, '"'); quote != NULL; quote = strchr(quote, '"')) {
        *quote = '\'';
    }
    compose_free(&project);
}

static void test_examples(void **state)
{
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(examples); i++) {
        const struct example *e = &examples[i];
        char directory[SCRATCH_PATH_SIZE];
        char seen[TEXT_SIZE];
        assert_true(scratch_folder(directory));
        put(directory, "compose.yaml", e->compose);
        if (e->other != NULL) {
            put(directory, e->other_name, e->other);
        }
        read_key(&(struct compose_request){.directory = directory}, e->key, seen);
        scratch_remove(directory);
        if (e->key != NULL ? strcmp(seen, e->expected) != 0 : strstr(seen, e->expected) == NULL) {
            fail_msg("%s: %s", e->what, seen);
        }
    }
}

static void test_warnings_omit_passwords(void **state)
{
    char directory[SCRATCH_PATH_SIZE];
    struct compose_project project;

    (void)state;
    assert_true(scratch_folder(directory));
    put(directory, "compose.yaml", WEB("environment: [A=ab$hush1, 'B=${NAMED}']"));
    put(directory, ".env", "A=1\nPASSWORD=ab$hush2\nOTHER=\"$hush2\"\n");
    assert_int_equal(
        compose_read(&(struct compose_request){.directory = directory}, &project, NULL), FLY_OK);
    char *text = json_dumps(project.warnings, 0);
    assert_null(strstr(text, "hush"));
    assert_non_null(strstr(text, ".env:2: the variable after a $ is not set"));
    assert_non_null(strstr(text, ".env:3: the variable after a $ is not set"));
    assert_non_null(strstr(text, "compose.yaml:4: the variable after a $ is not set"));
    assert_non_null(strstr(text, "compose.yaml:4: the variable NAMED is not set"));
    free(text);
    compose_free(&project);
    scratch_remove(directory);
}

static void test_origins_and_warnings(void **state)
{
    char directory[SCRATCH_PATH_SIZE];
    struct compose_project project;

    (void)state;
    assert_true(scratch_folder(directory));
    put(directory, "compose.yaml", WEB("user: $NO$NO\n    command: echo $$A > b"));
    put(directory, "compose.override.yaml", "\n" WEB("tty: true"));
    assert_int_equal(
        compose_read(&(struct compose_request){.directory = directory}, &project, NULL), FLY_OK);
    assert_string_equal(compose_origin(&project, "services", "web", "command", NULL),
                        "compose.yaml:5");
    assert_string_equal(compose_origin(&project, "services", "web", "tty", "absent", NULL),
                        "compose.override.yaml:5");
    assert_int_equal(json_array_size(project.warnings), 2);
    json_t *printable = compose_printable(&project);
    char *text = json_dumps(printable, JSON_COMPACT);
    assert_non_null(strstr(text, "[\"echo\",\"$$A\"]"));
    free(text);
    json_decref(printable);
    compose_free(&project);
    scratch_remove(directory);
}

static void test_confined(void **state)
{
    static const char *const escapes[] = {WEB("env_file: ../outside"), WEB("env_file: link"),
                                          "include: [../outside]"};
    char directory[SCRATCH_PATH_SIZE];
    char inside[2 * SCRATCH_PATH_SIZE];
    char link[3 * SCRATCH_PATH_SIZE];
    char seen[TEXT_SIZE];
    const struct compose_request request = {.directory = inside, .confined = true};

    (void)state;
    assert_true(scratch_folder(directory));
    put(directory, "outside", "A: 1\n");
    (void)snprintf(inside, sizeof inside, "%s/sub", directory);
    (void)snprintf(link, sizeof link, "%s/link", inside);
    assert_int_equal(symlink("../outside", link), 0);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(escapes); i++) {
        put(inside, "compose.yaml", escapes[i]);
        read_key(&request, "environment", seen);
        assert_non_null(strstr(seen, "is outside the project"));
    }
    const struct compose_request cloned = {.directory = inside, .clone = inside};
    put(inside, "compose.yaml", WEB("env_file: link"));
    read_key(&cloned, "environment", seen);
    assert_non_null(strstr(seen, "link leads outside the repository"));
    const struct compose_request nested = {.directory = inside, .clone = directory};
    read_key(&nested, "environment", seen);
    assert_null(strstr(seen, "outside the repository"));
    assert_int_equal(setenv("FLYRPC_MARK", "seen", 1), 0);
    put(inside, "compose.yaml", WEB("user: ${FLYRPC_MARK:-unseen}"));
    read_key(&cloned, "user", seen);
    assert_string_equal(seen, "'unseen'");
    put(inside, "compose.yaml", WEB("user: ${OUTER:-unseen}"));
    read_key(&request, "user", seen);
    assert_string_equal(seen, "'unseen'");
    scratch_remove(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_examples), cmocka_unit_test(test_origins_and_warnings),
        cmocka_unit_test(test_warnings_omit_passwords), cmocka_unit_test(test_confined)};

    (void)clearenv();
    (void)setenv("OUTER", "shell", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
