/*
 * flyrpc against a scripted edge, about programs in VMs: what it asks for, what it prints, and with
 * what it exits.
 */
#include "tests/unit/support/edge_fixture.h"

#include "tests/unit/support/flyrpc_fixture.h"

#include <jansson.h>

#include "proto/model/workload.h"

#define LAUNCH "flyrpc launch --region sin --memory 1 --cores 1 "

static const struct act good[] = {{.kind = ACT_OK}};

/* What came, and what is to be answered; one thread of the edge writes, under its lock. */
static struct {
    uint8_t workloads[2][WORKLOAD_BYTES_MAX];
    size_t sizes[2];
    size_t runs;
    Fly__V1__VmWant want;
    Fly__V1__Vm vm;  /* of Status and Want */
    size_t creating; /* so many looks it takes */
    bool old;
    uint64_t since[2]; /* of each Logs */
    uint32_t last_lines;
    size_t logs;
} world;

static void world_init(void)
{
    memset(&world, 0, sizeof world);
    fly__v1__vm__init(&world.vm);
    world.vm.id = "0123456789ab";
    world.vm.memory_bytes = 1000000000;
    world.vm.want = FLY__V1__VM_WANT__VM_WANT_RUN;
    world.vm.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    world.vm.port = 20001;
    world.vm.address = "10.0.0.5";
}

static void keep_run(const Fly__V1__RunRequest *request)
{
    FLY_CHECK(request->workload.len <= WORKLOAD_BYTES_MAX);
    if (world.runs < FLY_ARRAY_COUNT(world.sizes)) {
        world.sizes[world.runs] = request->workload.len;
        memcpy(world.workloads[world.runs], request->workload.data, request->workload.len);
    }
    world.runs++;
}

static void answer_vm(struct rpc_call *call)
{
    Fly__V1__StatusReply reply = FLY__V1__STATUS_REPLY__INIT;
    Fly__V1__Vm vm = world.vm;

    if (world.creating > 0) {
        world.creating--;
        vm.state = FLY__V1__VM_STATE__VM_STATE_CREATING;
    }
    reply.vm = &vm;
    rpc_call_reply(call, &reply.base);
}

/* Two lines in pieces; the first stream breaks within the second line. */
static void answer_logs(struct rpc_call *call, const Fly__V1__LogsRequest *request)
{
    static const char text[] = "2026-11-21T09:30:00.123Z out a\033[31mb\n"
                               "2026-11-21T09:31:00.123Z err two\n";
    const size_t size = sizeof text - 1;
    size_t to = world.logs == 0 ? size - 3 : size;

    world.last_lines = world.logs == 0 ? request->last_lines : world.last_lines;
    world.since[world.logs++ % 2] = request->since;
    for (size_t from = request->since > 1000 ? request->since - 1000 : 0; from < to; from += 10) {
        Fly__V1__LogsReply reply = FLY__V1__LOGS_REPLY__INIT;
        size_t part = to - from < 10 ? to - from : 10;
        reply.text = (ProtobufCBinaryData){part, (uint8_t *)(uintptr_t)text + from};
        reply.next = 1000 + from + part;
        FLY_CHECK(rpc_call_send(call, &reply.base) == FLY_OK);
    }
    if (to == size) {
        rpc_call_reply(call, NULL);
    } else {
        rpc_call_fail(call, FLY_UNAVAILABLE, "going away", (struct fly_bytes){0});
    }
}

static void answer_watch(struct rpc_call *call)
{
    Fly__V1__WatchReply reply = FLY__V1__WATCH_REPLY__INIT;
    Fly__V1__Event event = FLY__V1__EVENT__INIT;
    Fly__V1__Event *events[] = {&event};

    event.slice = "0000a1";
    event.type = FLY__V1__EVENT_TYPE__EVENT_VM_CHANGED;
    event.vm = world.vm.id;
    event.want = world.vm.want;
    event.state = world.vm.state;
    event.exit_code = world.vm.exit_code;
    reply.events = events;
    reply.n_events = 1;
    FLY_CHECK(rpc_call_send(call, &reply.base) == FLY_OK);
}

static bool takes(struct edge *edge, struct rpc_call *call)
{
    const struct rpc_method *method = rpc_call_method(call);
    const ProtobufCMessage *request = rpc_call_request(call);
    bool taken = true;

    (void)pthread_mutex_lock(&edge->lock);
    if (world.old) {
        rpc_call_fail(call, FLY_UNIMPLEMENTED, "no such method", (struct fly_bytes){0});
    } else if (method == &rpc_edge_run) {
        keep_run((const Fly__V1__RunRequest *)request);
        taken = false; /* the script of launches goes on */
    } else if (method == &rpc_edge_want || method == &rpc_edge_status) {
        world.want = method == &rpc_edge_want ? ((const Fly__V1__WantRequest *)request)->want
                                              : FLY__V1__VM_WANT__VM_WANT_NONE;
        answer_vm(call);
    } else if (method == &rpc_edge_watch) {
        answer_watch(call);
    } else if (method == &rpc_edge_logs) {
        answer_logs(call, (const Fly__V1__LogsRequest *)request);
    } else {
        taken = false;
    }
    (void)pthread_mutex_unlock(&edge->lock);
    return taken;
}

/* Holds the edge's lock, and with it the world, but while a command runs. */
static void start(struct edge *edge, const struct act *acts, size_t count)
{
    edge_start(edge, acts, count);
    (void)pthread_mutex_lock(&edge->lock);
    world_init();
    edge->takes = takes;
}

static void stop(struct edge *edge)
{
    (void)pthread_mutex_unlock(&edge->lock);
    edge_stop(edge);
}

static int command(struct edge *edge, const char *line, char output[static OUTPUT_SIZE])
{
    (void)pthread_mutex_unlock(&edge->lock);
    int code = flyrpc(edge->url, line, output);
    (void)pthread_mutex_lock(&edge->lock);
    return code;
}

static void expect(struct edge *edge, int code, const char *line, const char *words)
{
    char output[OUTPUT_SIZE];
    int got = command(edge, line, output);

    if (got != code || strstr(output, words) == NULL) {
        fail_msg("%s: exit code %d, not %d with \"%s\": %s", line, got, code, words, output);
    }
}

static void test_workload(void **state)
{
    static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *workload = NULL;
    struct fly_error error;
    static struct edge edge;

    (void)state;
    start(&edge, good, 1);
    expect(&edge, 0,
           LAUNCH "--port 8080 --health /well --restart always --ttl 10m --rm -- sh -c \"echo hi\" "
                  "--json",
           "runs       sh -c 'echo hi' --json");
    stop(&edge);
    assert_int_equal(world.runs, 1);
    assert_int_equal(workload_check((struct fly_bytes){world.workloads[0], world.sizes[0]}, &arena,
                                    &workload, NULL, &error),
                     FLY_OK);
    assert_int_equal(workload->n_command, 4);
    assert_string_equal(workload->command[2], "echo hi");
    assert_string_equal(workload->command[3], "--json");
    assert_int_equal(workload->port, 8080);
    assert_string_equal(workload->health, "/well");
    assert_int_equal(workload->restart, FLY__V1__RESTART__RESTART_ALWAYS);
    assert_int_equal(workload->ttl_s, 600);
    assert_true(workload->remove);
}

static void test_links_and_volumes(void **state)
{
    static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *workload = NULL;
    struct fly_error error;
    static struct edge edge;

    (void)state;
    start(&edge, good, 1);
    expect(&edge, 0, LAUNCH "--link db:5432 --open --link api:80 --volume data:/var/db/:2 -- app",
           "runs       app");
    stop(&edge);
    assert_int_equal(workload_check((struct fly_bytes){world.workloads[0], world.sizes[0]}, &arena,
                                    &workload, NULL, &error),
                     FLY_OK);
    assert_true(workload->open);
    assert_int_equal(workload->n_links, 2);
    assert_string_equal(workload->links[0]->name, "db");
    assert_int_equal(workload->links[0]->port, 5432);
    assert_string_equal(workload->links[1]->name, "api");
    assert_int_equal(workload->n_volumes, 1);
    assert_string_equal(workload->volumes[0]->name, "data");
    assert_string_equal(workload->volumes[0]->path, "/var/db");
    assert_int_equal(workload->volumes[0]->size_bytes, 2000000000);
}

/* Who pastes the command that settles a launch runs the same program with the same key. */
static void test_unknown_then_settled(void **state)
{
    static const struct act acts[] = {{.kind = ACT_SILENT}, {.kind = ACT_OK}};
    static struct edge edge;
    char output[OUTPUT_SIZE];
    char again[512];

    (void)state;
    start(&edge, acts, FLY_ARRAY_COUNT(acts));
    assert_int_equal(
        command(
            &edge,
            LAUNCH
            "--port 80 --env PATH --restart no --link db:5432 --open --volume a:/b --rm --timeout "
            "1s -- app --key 1",
            output),
        75);
    const char *line = strstr(output, "  flyrpc launch ");
    assert_non_null(line);
    (void)snprintf(again, sizeof again, "%.*s", (int)strcspn(line, "\n"), line);
    expect(&edge, 0, again, "flyrpc logs 0123456789ab");
    stop(&edge);
    assert_int_equal(world.runs, 2);
    assert_true(key_equal(&edge.keys[0], &edge.keys[1]));
    assert_int_equal(world.sizes[0], world.sizes[1]);
    assert_memory_equal(world.workloads[0], world.workloads[1], world.sizes[0]);
}

static void test_wait(void **state)
{
    static struct edge edge;

    (void)state;
    start(&edge, good, 1);
    world.creating = 2;
    expect(&edge, 0, LAUNCH "--wait --port 80 -- app", "url        http://10.0.0.5:20001");
    world.vm.state = FLY__V1__VM_STATE__VM_STATE_FAILED;
    world.vm.exit_code = 3;
    expect(&edge, 1, LAUNCH "--wait --port 80 -- app", "state      failed: exit code 3");
    assert_int_equal(world.last_lines, 50);
    world.logs = 1;
    expect(&edge, 1, LAUNCH "--wait --port 80 -- app", "Z err two");
    world.creating = 1000;
    expect(&edge, 75, LAUNCH "--wait --port 80 --timeout 1s --key a -- app", "--wait");
    world.vm.restarts = 3; /* again and again, before it was well */
    expect(&edge, 1, LAUNCH "--wait --port 80 -- app", "3 restarts");
    stop(&edge);
}

static void test_commands(void **state)
{
    static const struct {
        const char *command;
        Fly__V1__VmWant want;
    } wants[] = {
        {"flyrpc stop 0123456789ab", FLY__V1__VM_WANT__VM_WANT_STOP},
        {"flyrpc start 0123456789ab", FLY__V1__VM_WANT__VM_WANT_RUN},
        {"flyrpc restart 0123456789ab", FLY__V1__VM_WANT__VM_WANT_RESTART},
        {"flyrpc status 0123456789ab", FLY__V1__VM_WANT__VM_WANT_NONE},
    };
    static struct edge edge;

    (void)state;
    start(&edge, good, 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(wants); i++) {
        expect(&edge, 0, wants[i].command, "http://10.0.0.5:20001");
        assert_int_equal(world.want, wants[i].want);
    }
    expect(&edge, 0, "env -u DISPLAY -u WAYLAND_DISPLAY flyrpc open 0123",
           "http://10.0.0.5:20001\n");
    world.vm.port = 0;
    expect(&edge, 1, "flyrpc open 0123", "has no address: started");
    expect(&edge, 1, "flyrpc open 0123", "the VM is private or has no port");
    world.vm.want = FLY__V1__VM_WANT__VM_WANT_NONE;
    expect(&edge, 1, "flyrpc open 0123", "the VM runs no program");
    expect(&edge, 0, "flyrpc status 0123", "runs       nothing");
    stop(&edge);
}

static void test_watch(void **state)
{
    static struct edge edge;

    (void)state;
    start(&edge, good, 1);
    expect(&edge, 0, "flyrpc watch --timeout 500ms", "  state=started\n");
    world.vm.state = FLY__V1__VM_STATE__VM_STATE_FAILED;
    world.vm.exit_code = 3;
    expect(&edge, 0, "flyrpc watch --timeout 500ms", "  state=\"failed: exit code 3\"\n");
    expect(&edge, 1, "flyrpc watch --for vm=0123456789ab --timeout 20s", "VM failed: exit code 3");
    stop(&edge);
}

/* Nothing is lost or comes twice when the edge breaks off within a line. */
static void test_logs(void **state)
{
    static struct edge edge;
    char output[OUTPUT_SIZE];

    (void)state;
    start(&edge, good, 1);
    assert_int_equal(command(&edge, "flyrpc logs 0123 --lines 7", output), 0);
    assert_string_equal(output, "2026-11-21T09:30:00.123Z out a\033[31mb\n"
                                "2026-11-21T09:31:00.123Z err two\n");
    assert_int_equal(world.last_lines, 7);
    assert_int_equal(world.since[0], 0);
    assert_int_equal(world.since[1], 1000 + sizeof "2026-11-21T09:30:00.123Z out a\033[31mb");

    assert_int_equal(command(&edge, "flyrpc logs 0123 --json --since 2026-11-21T09:31Z", output),
                     0);
    json_t *line = json_loads(output, JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(line);
    assert_string_equal(json_string_value(json_object_get(line, "time")),
                        "2026-11-21T09:31:00.123Z");
    assert_string_equal(json_string_value(json_object_get(line, "from")), "err");
    assert_string_equal(json_string_value(json_object_get(line, "text")), "two");
    assert_int_equal(json_integer_value(json_object_get(line, "next")), 1070);
    json_decref(line);
    stop(&edge);
}

/* Before anybody is asked. */
static void test_refused(void **state)
{
    static const struct {
        const char *command;
        const char *words;
    } bads[] = {
        {LAUNCH "app", "give the program after --"},
        {LAUNCH "--port 80", "give it after --"},
        {LAUNCH "--rm --", "give it after --"},
        {LAUNCH "--", "give it after --"},
        {LAUNCH "--port 0 -- app", "invalid port"},
        {LAUNCH "--port 65536 -- app", "invalid port"},
        {LAUNCH "--health well -- app", "must be none, tcp, any, or a path"},
        {LAUNCH "--health / -- app", "needs a port"},
        {LAUNCH "--restart never -- app", "not one of on-failure"},
        {LAUNCH "--ttl 500ms -- app", "invalid duration"},
        {LAUNCH "--ttl 400d -- app", "invalid duration"},
        {LAUNCH "-- \"\"", "no command given"},
        {LAUNCH "-- $(seq 300)", "limit 256"},
        {LAUNCH "-- $(seq -s , 9000)", "move the command into a script"},
        {LAUNCH "--env 1A=x -- app", "do not start with a digit"},
        {LAUNCH "--env FLY_VM=x -- app", "are reserved"},
        {LAUNCH "--env NOT_HERE -- app", "use NOT_HERE=VALUE"},
        {LAUNCH "--env A=1 --env A=1 -- app", "A is given twice"},
        {LAUNCH "--env A=1", "give it after --"},
        {LAUNCH "$(for n in A B C D; do echo --env $n=$(seq -s , 18000); done) -- app",
         "limit 385024"},
        {LAUNCH "--env-file /nowhere -- app", "/nowhere: No such file"},
        {LAUNCH "--env-file / -- app", "Is a directory"},
        {LAUNCH "--volume data -- app", "such as data:/var/lib/db"},
        {LAUNCH "--volume data:srv -- app", "such as data:/var/lib/db"},
        {LAUNCH "--volume da+ta:/srv -- app", "such as data:/var/lib/db"},
        {LAUNCH "--volume data:/srv:1MB -- app", "from 10MB to 10TB"},
        {LAUNCH "--volume data:/srv:z -- app", "is not ro, rw or a size"},
        {LAUNCH "--volume data:/srv: -- app", "is not ro, rw or a size"},
        {LAUNCH "--volume data:/srv:ro:rw -- app", "more than one mode"},
        {LAUNCH "--volume data:/srv:1:ro:2 -- app", "more than one size"},
        {LAUNCH "--volume data:/srv,ro -- app", "follows a colon"},
        {LAUNCH "--volume data:/srv/../x -- app", "write the path"},
        {LAUNCH "--volume ./data:/srv -- app", "host directory"},
        {LAUNCH "--volume data:/proc -- app", "other than /"},
        {LAUNCH "--link db: -- app", "such as db or db:5432"},
        {LAUNCH "--link db:0 -- app", "such as db or db:5432"},
        {LAUNCH "--link db:65536 -- app", "such as db or db:5432"},
        {LAUNCH "--link db:80x -- app", "such as db or db:5432"},
        {LAUNCH "--link :80 -- app", "such as db or db:5432"},
        {LAUNCH "--link DB:80 -- app", "such as db or db:5432"},
        {LAUNCH "--link db:80 --link db:80 -- app", "is given twice"},
        {LAUNCH "$(seq -f --link=a:%g 1025) -- app", "at most 1024 links"},
        {LAUNCH "--link db:80", "give it after --"},
        {"flyrpc logs 0123 --since yesterday", "not a time"},
        {"flyrpc logs 0123 --since 2026-11", "not a time"},
        {"flyrpc logs 0123 --lines 0", "not a number"},
        {"flyrpc stop", "VM|APP[/SERVICE] is missing"},
    };
    static struct edge edge;

    (void)state;
    start(&edge, good, 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bads); i++) {
        expect(&edge, 64, bads[i].command, bads[i].words);
    }
    assert_int_equal(edge.hellos, 0);
    stop(&edge);
}

static void test_old_edge(void **state)
{
    static const char *const commands[] = {LAUNCH "-- app", LAUNCH "--open -- app",
                                           "flyrpc stop 0123", "flyrpc logs 0123"};
    static struct edge edge;

    (void)state;
    start(&edge, good, 1);
    world.old = true;
    edge.version = "0.12.0";
    for (size_t i = 0; i < FLY_ARRAY_COUNT(commands); i++) {
        expect(&edge, 75, commands[i], "runs Flylight 0.12.0, and must run");
    }
    stop(&edge);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_workload),
        cmocka_unit_test(test_unknown_then_settled),
        cmocka_unit_test(test_wait),
        cmocka_unit_test(test_commands),
        cmocka_unit_test(test_logs),
        cmocka_unit_test(test_watch),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_old_edge),
        cmocka_unit_test(test_links_and_volumes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
