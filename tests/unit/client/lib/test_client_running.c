/* running: what a VM's program does, in words and as JSON. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"

#define STATE(name) FLY__V1__VM_STATE__VM_STATE_##name
#define WANT(name) FLY__V1__VM_WANT__VM_WANT_##name
#define REASON(name) FLY__V1__VM_REASON__VM_REASON_##name

static const struct {
    struct running r;
    const char *words;
    const char *json;
} stories[] = {
    {{.state = STATE(STARTED)}, "started", "{}"},
    {{.want = WANT(RUN), .state = STATE(CREATING)},
     "creating",
     "{'want':'run','port':null,'health':null,'exit_code':null,'signal':null,'reason':null,"
     "'restarts':0}"},
    {{.want = WANT(RUN), .state = STATE(CREATING), .exit_code = 3, .restarts = 1},
     "creating: exit code 3, 1 restart",
     "{'want':'run','port':null,'health':null,'exit_code':3,'signal':null,'reason':null,"
     "'restarts':1}"},
    {{.want = WANT(RUN), .state = STATE(STARTED), .port = 20001, .healthy = true},
     "started",
     "{'want':'run','port':20001,'health':'healthy','exit_code':null,'signal':null,'reason':null,"
     "'restarts':0}"},
    {{.want = WANT(RUN), .state = STATE(STARTED), .reason = REASON(UNHEALTHY), .restarts = 2},
     "started: the program does not answer its health check, 2 restarts",
     "{'want':'run','port':null,'health':'unhealthy','exit_code':0,'signal':null,"
     "'reason':'unhealthy','restarts':2}"},
    {{.want = WANT(STOP), .state = STATE(STOPPED), .signal = 15},
     "stopped",
     "{'want':'stop','port':null,'health':null,'exit_code':null,'signal':15,'reason':null,"
     "'restarts':0}"},
    {{.want = WANT(RUN), .state = STATE(STOPPED)},
     "stopped: exit code 0",
     "{'want':'run','port':null,'health':null,'exit_code':0,'signal':null,'reason':null,"
     "'restarts':0}"},
    {{.want = WANT(RUN), .state = STATE(FAILED), .signal = 11},
     "failed: killed by SIGSEGV",
     "{'want':'run','port':null,'health':null,'exit_code':null,'signal':11,'reason':null,"
     "'restarts':0}"},
    {{.want = WANT(RUN), .state = STATE(FAILED), .signal = 200},
     "failed: killed by signal 200",
     NULL},
    {{.want = WANT(RUN),
      .state = STATE(FAILED),
      .signal = 9,
      .reason = REASON(MEMORY),
      .memory_bytes = 1000000000},
     "failed: killed: exceeded its 1 GB of memory",
     "{'want':'run','port':null,'health':null,'exit_code':null,'signal':9,'reason':'memory',"
     "'restarts':0}"},
    {{.want = WANT(RUN), .state = STATE(FAILED), .reason = REASON(RUNTIME)},
     "failed: the host could not start the program",
     "{'want':'run','port':null,'health':null,'exit_code':null,'signal':null,'reason':'runtime',"
     "'restarts':0}"},
    {{.want = WANT(RUN), .state = STATE(STARTED), .reason = REASON(DISK), .healthy = true},
     "started: the disk is full",
     NULL},
    {{.want = WANT(RUN), .state = STATE(DESTROYED), .exit_code = 3}, "destroyed", NULL},
    /* of a newer server */
    {{.want = WANT(RUN), .state = STATE(FAILED), .reason = 250, .exit_code = 1},
     "failed: exit code 1",
     NULL},
};

static void test_stories(void **state)
{
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(stories); i++) {
        char words[SHAPE_VM_WORDS_SIZE];
        shape_vm_words(&stories[i].r, words);
        assert_string_equal(words, stories[i].words);
        if (stories[i].json == NULL) {
            continue;
        }
        char text[512];
        (void)snprintf(text, sizeof text, "%s", stories[i].json);
        for (char *c = text; (c = strchr(c, '\'')) != NULL;) {
            *c = '"';
        }
        json_t *want = json_loads(text, 0, NULL);
        json_t *got = json_object();
        assert_non_null(want);
        assert_true(running_put_json(&stories[i].r, got));
        if (!json_equal(want, got)) {
            fail_msg("%s: %s", stories[i].words, json_dumps(got, JSON_COMPACT));
        }
        json_decref(want);
        json_decref(got);
    }
}

static void test_url(void **state)
{
    static const struct {
        uint32_t port;
        Fly__V1__VmState state;
        const char *address;
        const char *url;
    } urls[] = {
        {20001, STATE(STARTED), "10.0.0.5", "http://10.0.0.5:20001"},
        {20001, STATE(CREATING), "[fd00::5]", "http://[fd00::5]:20001"},
        {20001, STATE(STOPPED), "10.0.0.5", ""},
        {20001, STATE(STARTED), "", ""},
        {20001, STATE(STARTED), "x/?", ""},
        {0, STATE(STARTED), "10.0.0.5", ""},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(urls); i++) {
        Fly__V1__Vm vm = FLY__V1__VM__INIT;
        char url[RUNNING_URL_SIZE];
        vm.port = urls[i].port;
        vm.state = urls[i].state;
        vm.address = (char *)(uintptr_t)urls[i].address;
        assert_int_equal(running_url(&vm, url), urls[i].url[0] != '\0');
        assert_string_equal(url, urls[i].url);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_stories), cmocka_unit_test(test_url)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
