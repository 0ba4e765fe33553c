/* stack: shared networks, static addresses, and services that look after Docker. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "client/deploy/compose/translate.h"
#include "client/deploy/compose/values.h"
#include "client/lib/scratch.h"
#include "proto/base/check.h"

#define ADDRESS "networks: {default: {ipv4_address: 172.20.0.5}}"
#define SOCKET "volumes: ['/var/run/docker.sock:/var/run/docker.sock']"

static char directory[SCRATCH_PATH_SIZE];

static void write_file(const char *name, const char *text)
{
    FILE *file = fopen(stack_format("%s/%s", directory, name), "we");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

/* The keys of the services a and b, in YAML's flow style. */
static struct stack *translate(const char *a, const char *b, const char *rest)
{
    const struct compose_request request = {.directory = directory, .name = "shop"};
    struct stack *stack = deploy_allocate(sizeof *stack);
    struct fly_error error = {0};

    write_file("compose.yaml",
               stack_format("services:\n  a: {%s%s}\n  b: {%s%s}\n%s\n",
                            strstr(a, "image:") != NULL ? "" : "image: x, ", a,
                            strstr(b, "image:") != NULL ? "" : "image: x, ", b, rest));
    if (compose_read(&request, &stack->project, &error) != FLY_OK) {
        fail_msg("%s, %s: %s", a, b, error.text);
    }
    stack->app = "shop";
    stack->directory = directory;
    stack_translate(stack);
    return stack;
}

static bool contains(const json_t *sentences, const char *text)
{
    for (size_t i = 0; i < json_array_size(sentences); i++) {
        if (strstr(value_text(json_array_get(sentences, i)), text) != NULL) {
            return true;
        }
    }
    return false;
}

static void test_findings(void **state)
{
    static const struct {
        const char *a;
        const char *b;
        const char *refusal; /* NULL: the project is accepted */
        const char *note;
    } rows[] = {
        {"", "network_mode: 'service:a'", NULL, "would bypass a VPN"},
        {"", "network_mode: 'service:a', ports: ['81:80']", "move this key to that service", NULL},
        {"", "network_mode: 'service:a', sysctls: {net.ipv4.ip_forward: 1}", "move net.ipv4", NULL},
        {"scale: 2", "network_mode: 'service:a'", "limited to one replica", NULL},
        {"network_mode: host", "network_mode: 'service:a'", "'network_mode: host' here", NULL},

        {ADDRESS, "", NULL, "nothing else in the project mentions 172.20.0.5"},
        {ADDRESS, "environment: {A: 172.20.0.50, B: 1172.20.0.5}", NULL, "has no effect"},
        {ADDRESS, "environment: {URL: 'http://172.20.0.5:80'}", "b.environment relies on", NULL},
        {ADDRESS, "dns: 172.20.0.5", "b.dns relies on", NULL},
        {ADDRESS, "env_file: conf/upstream", "b.environment relies on", NULL},
        {ADDRESS, "volumes: ['./conf:/etc/x:ro']", "conf/upstream relies on 172.20.0.5", NULL},
        {ADDRESS, "build: .", "conf/upstream relies on", NULL},
        {"networks: {default: {ipv4_address: '${IP}'}}", "build: .", NULL, "mentions 172.20.0.6"},
        {"networks: {default: {ipv6_address: 'fd00::5'}}", "command: 'ping fd00::5'", "relies",
         NULL},

        {"", "image: 'containrrr/watchtower:1', " SOCKET, "add the line 'profiles: [docker-only]'",
         NULL},
        {"", "image: willfarrell/autoheal, " SOCKET, "health_restart_after", NULL},
        {"", SOCKET, "if this service only looks after Docker", NULL},
        {"", "image: containrrr/watchtower, profiles: [docker-only], " SOCKET, NULL, NULL},
    };

    (void)state;
    assert_int_equal(mkdir(stack_format("%s/conf", directory), 0700), 0);
    write_file("conf/upstream", "SERVER=172.20.0.5\n");
    write_file(".env", "IP=172.20.0.6\n");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct stack *s = translate(rows[i].a, rows[i].b, "");
        if (rows[i].refusal != NULL ? !contains(s->unsupported, rows[i].refusal)
                                    : json_array_size(s->unsupported) > 0) {
            fail_msg("%s: %s", rows[i].b, json_dumps(s->unsupported, 0));
        }
        if (rows[i].note != NULL && !contains(s->notes, rows[i].note)) {
            fail_msg("%s: %s", rows[i].b, json_dumps(s->notes, 0));
        }
    }
}

static void test_a_needed_service_is_no_helper(void **state)
{
    (void)state;
    assert_false(contains(translate("depends_on: [b]", SOCKET, "")->unsupported, "profiles"));
    assert_false(contains(translate("", "ports: ['80:80'], " SOCKET, "")->unsupported, "profiles"));
}

static void test_a_chain_has_one_owner(void **state)
{
    const struct stack *s = translate("ports: ['80:80']", "network_mode: 'service:a'",
                                      "  c: {image: x, network_mode: 'service:b'}");
    const Fly__V1__Service *last = stack_workload(stack_find(s, "c"))->service;

    (void)state;
    assert_int_equal(json_array_size(s->unsupported), 0);
    assert_true(stack_workload(stack_find(s, "a"))->service->shares_network);
    assert_false(stack_workload(stack_find(s, "b"))->service->shares_network);
    assert_string_equal(last->network_of, "a");
    assert_int_equal(last->n_networks, 0);
}

static void test_the_time_zone_follows_the_main_service(void **state)
{
    struct stack *s = translate("ports: ['80:80']", "", "");

    (void)state;
    s->kept_options = json_pack("{s:{s:s}}", "removed", "time-zone", "Europe/Berlin");
    stack_translate(s);
    assert_string_equal(stack_workload(stack_find(s, "a"))->time_zone, "Europe/Berlin");
    assert_null(json_object_get(s->options, "removed"));
    json_decref(s->kept_options);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_findings),
        cmocka_unit_test(test_a_needed_service_is_no_helper),
        cmocka_unit_test(test_a_chain_has_one_owner),
        cmocka_unit_test(test_the_time_zone_follows_the_main_service),
    };

    FLY_CHECK(scratch_folder(directory));
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(directory);
    return failed;
}
