/*
 * agent with the real keeper and the real runtime: a VM starts, outlives keepers and agents that
 * are killed, is stopped, started and destroyed. Needs root and crun, as a host does.
 */
#include <errno.h>
#include <glob.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <sodium.h>

#include "fly/v1/common.pb-c.h"
#include "node/platform/runtime/agent/agent.h"
#include "proto/base/check.h"
#include "proto/model/env.h"
#include "proto/model/vmid.h"
#include "proto/model/workload.h"
#include "tests/unit/support/fork_quietly.h"
#include "tests/unit/support/skip.h"

enum { TICKET = 42, PORT_MIN = 21000, PORT_MAX = 21099 };

#define GREETING "\"gr\xc3\xbc\xc3\x9f\" \\n $HOME" /* stays as it is */

/* The log of a slice with one VM, which takes each observation at once. */
struct log {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct agent *agent;
    struct agent_vm vm;
    char text[AGENT_TEXT_SIZE]; /* of the last report */
    bool stored;
    int fd; /* that was opened; -1: none yet */
    char dir[256];
};

static struct log slice;

static bool is_over(enum vm_state state)
{
    return state == VM_STOPPED || state == VM_FAILED;
}

static void on_report(void *user, const struct agent_step *report)
{
    struct log *log = user;

    FLY_CHECK(pthread_mutex_lock(&log->lock) == 0);
    if (report->vm.turn == log->vm.turn && report->vm.seq == log->vm.seq) {
        log->vm.state = report->state;
        log->vm.seen = report->seen;
        log->vm.seq++;
        memcpy(log->text, report->text, sizeof log->text);
        (void)agent_want(log->agent, &log->vm);
    }
    FLY_CHECK(pthread_cond_broadcast(&log->changed) == 0);
    FLY_CHECK(pthread_mutex_unlock(&log->lock) == 0);
}

static void on_stored(void *user, uint64_t ticket, const struct fly_error *error)
{
    struct log *log = user;

    FLY_CHECK(ticket == TICKET && error->status == FLY_OK);
    FLY_CHECK(pthread_mutex_lock(&log->lock) == 0);
    log->stored = true;
    FLY_CHECK(pthread_cond_broadcast(&log->changed) == 0);
    FLY_CHECK(pthread_mutex_unlock(&log->lock) == 0);
}

static void on_opened(void *user, uint64_t ticket, int fd, const struct fly_error *error)
{
    struct log *log = user;

    if (ticket == AGENT_LINK) { /* a keeper asks about the private network */
        (void)close(fd);
        return;
    }
    FLY_CHECK(ticket == TICKET && (fd >= 0) == (error->status == FLY_OK));
    FLY_CHECK(pthread_mutex_lock(&log->lock) == 0);
    log->fd = fd;
    FLY_CHECK(pthread_cond_broadcast(&log->changed) == 0);
    FLY_CHECK(pthread_mutex_unlock(&log->lock) == 0);
}

static void on_uploaded(void *user, uint64_t ticket, uint64_t have, const struct fly_error *error)
{
    const struct log *log = user;
    const struct agent_upload asks = {.subject = "ann", .size = 1};

    FLY_CHECK(have == 0 && error->status == FLY_OK);
    (void)agent_upload(log->agent, &asks, ticket); /* and so on: it has always a part to take */
}

/* False: it has ended instead. ctest's limit ends a wait for what never comes. */
static bool wait_state(struct log *log, enum vm_state state, uint32_t restarts)
{
    bool ended = false;

    FLY_CHECK(pthread_mutex_lock(&log->lock) == 0);
    while (!ended && (log->vm.state != state || log->vm.seen.restarts < restarts)) {
        FLY_CHECK(pthread_cond_wait(&log->changed, &log->lock) == 0);
        ended = is_over(log->vm.state) && log->vm.state != state;
    }
    if (ended) {
        print_error("it has ended: %s\n", log->text);
    }
    FLY_CHECK(pthread_mutex_unlock(&log->lock) == 0);
    return !ended;
}

static void begin_agent(struct log *log)
{
    const struct agent_config config = {.dir = log->dir,
                                        .keeper = FLY_BINARY "/bin/flykeeper",
                                        .port_min = PORT_MIN,
                                        .port_max = PORT_MAX};
    const struct agent_hooks hooks = {.user = log,
                                      .report = on_report,
                                      .stored = on_stored,
                                      .uploaded = on_uploaded,
                                      .opened = on_opened};
    struct fly_error error;

    FLY_CHECK(pthread_mutex_lock(&log->lock) == 0); /* no report comes before `agent` is set */
    if (agent_create(&log->agent, &config, &hooks, &error) != FLY_OK) {
        print_error("%s\n", error.text);
        abort();
    }
    FLY_CHECK(pthread_mutex_unlock(&log->lock) == 0);
}

/* What is wanted next; `state` follows from it. */
static void want(struct log *log, enum vm_want what)
{
    FLY_CHECK(pthread_mutex_lock(&log->lock) == 0);
    log->vm.want = what;
    log->vm.turn++;
    log->vm.seq++;
    log->vm.state = what == VM_WANT_RUN ? VM_CREATING : VM_STOPPING;
    log->vm.seen = (struct vm_seen){0};
    FLY_CHECK(agent_want(log->agent, &log->vm));
    FLY_CHECK(pthread_mutex_unlock(&log->lock) == 0);
}

/* Without a command it is a useless machine, which ends soon. */
static void store(struct log *log, char **command, size_t count)
{
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;
    static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    static uint8_t env_memory[ENV_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    struct fly_arena env_arena = fly_arena_over(env_memory, sizeof env_memory);
    uint8_t key[ENV_KEY_SIZE] = {0};
    const struct env_launch launch = {.cluster_key = key, .subject = "ann"};
    struct fly_bytes bytes;
    struct fly_bytes clear;
    uint8_t box[1024 + ENV_SEAL_SIZE];
    const Fly__V1__Workload *out = NULL;
    struct fly_error error;
    Fly__V1__Variable greeting = FLY__V1__VARIABLE__INIT;
    Fly__V1__Variable seconds = FLY__V1__VARIABLE__INIT;
    Fly__V1__Variable *env[] = {&greeting, &seconds};
    uint8_t packed[1024];

    greeting.name = "GREETING";
    greeting.value = GREETING;
    seconds.name = "USELESS_SECONDS";
    seconds.value = "1";
    w.env = env;
    w.n_env = FLY_ARRAY_COUNT(env);
    w.useless = count == 0;
    w.command = command;
    w.n_command = count;
    w.port = 8080;
    w.health = "none";
    FLY_CHECK(env_take_out((struct fly_bytes){packed, fly__v1__workload__pack(&w, packed)}, &launch,
                           &env_arena, &bytes, &clear, &error) == FLY_OK);
    FLY_CHECK(workload_check(bytes, &arena, &out, &log->vm.workload, &error) == FLY_OK);
    agent_env_key(log->agent, key);
    FLY_CHECK(crypto_box_seal(box, clear.data, clear.size, key) == 0);
    FLY_CHECK(agent_store(log->agent, "ann", &log->vm.workload, bytes,
                          (struct fly_bytes){box, clear.size + ENV_SEAL_SIZE}, TICKET));
    FLY_CHECK(pthread_mutex_lock(&log->lock) == 0);
    while (!log->stored) {
        FLY_CHECK(pthread_cond_wait(&log->changed, &log->lock) == 0);
    }
    FLY_CHECK(pthread_mutex_unlock(&log->lock) == 0);
}

static void init_log(struct log *log)
{
    uint64_t number = (uint64_t)getpid(); /* a host knows its VMs by their ids */

    *log = (struct log){.fd = -1,
                        .vm = {.id = vmid_make(0xabcdef, number),
                               .name = "steady-heron-1",
                               .cores = 1,
                               .memory_bytes = 100000000}};
    FLY_CHECK(pthread_mutex_init(&log->lock, NULL) == 0);
    FLY_CHECK(pthread_cond_init(&log->changed, NULL) == 0);
    (void)snprintf(log->dir, sizeof log->dir, "%s/test-agent-XXXXXX", FLY_BINARY);
    FLY_CHECK(mkdtemp(log->dir) != NULL);
}

static void path_of(const struct log *log, const char *file, char *out, size_t max)
{
    char id[VMID_TEXT_SIZE];

    vmid_format(log->vm.id, id);
    (void)snprintf(out, max, "%s/vms/%s%s", log->dir, id, file);
}

/* The keeper's own word for who it is. */
static pid_t keeper_of(const struct log *log)
{
    char path[512];
    int pid = 0;

    path_of(log, "/lock", path, sizeof path);
    FILE *file = fopen(path, "r");
    FLY_CHECK(file != NULL && fscanf(file, "%d", &pid) == 1 && pid > 1);
    (void)fclose(file);
    return pid;
}

static void wait_removed(const struct log *log)
{
    char path[512];
    char cgroup[64];
    char id[VMID_TEXT_SIZE];
    struct stat info;
    glob_t clear;

    path_of(log, "", path, sizeof path);
    while (stat(path, &info) == 0) {
        (void)poll(NULL, 0, 20);
    }
    assert_int_equal(errno, ENOENT);
    vmid_format(log->vm.id, id);
    (void)snprintf(path, sizeof path, "/run/flylight/%s-*", id); /* its variables */
    while (glob(path, 0, NULL, &clear) == 0) {
        globfree(&clear);
        (void)poll(NULL, 0, 20);
    }
    (void)snprintf(cgroup, sizeof cgroup, "/sys/fs/cgroup/fly-%s-*", id);
    assert_int_equal(glob(cgroup, 0, NULL, &clear), GLOB_NOMATCH);
    (void)snprintf(cgroup, sizeof cgroup, "/sys/fs/cgroup/pids/fly-%s-*", id);
    assert_int_equal(glob(cgroup, 0, NULL, &clear), GLOB_NOMATCH);
}

/* Whatever became of a test, nothing of it runs on. */
static int destroy(void **state)
{
    char *const argv[] = {"rm", "-rf", slice.dir, NULL};

    (void)state;
    if (slice.dir[0] == '\0') {
        return 0;
    }
    if (slice.agent == NULL) {
        begin_agent(&slice);
        agent_settled(slice.agent);
    }
    agent_gone(slice.agent, slice.vm.id);
    wait_removed(&slice);
    agent_destroy(slice.agent);
    pid_t pid = fork();
    if (pid == 0) {
        (void)execvp(argv[0], argv);
        _exit(1);
    }
    return waitpid(pid, NULL, 0) == pid ? 0 : -1;
}

static bool can_run(void)
{
    return geteuid() == 0 && agent_obstacle(NULL, NULL) == RUNTIME_NO_OBSTACLE;
}

/* The first agent lives in a process that is killed while its VM runs. */
static void start_in_another_process(struct log *log, char **command, size_t count)
{
    int ready[2];

    assert_int_equal(pipe(ready), 0);
    pid_t pid = fork_quietly();
    if (pid == 0) {
        begin_agent(log);
        agent_settled(log->agent);
        store(log, command, count);
        want(log, VM_WANT_RUN);
        FLY_CHECK(wait_state(log, VM_STARTED, 0));
        FLY_CHECK(write(ready[1], &log->vm, sizeof log->vm) == (ssize_t)sizeof log->vm);
        (void)pause();
        _exit(1);
    }
    (void)close(ready[1]);
    assert_int_equal(read(ready[0], &log->vm, sizeof log->vm), sizeof log->vm);
    (void)close(ready[0]);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

/* The VM prints it, as is seen by the connection that agent_log gives. */
static void expect_printed(struct log *log, const char *text)
{
    static const char ask[] = "{\"do\":\"log\",\"since\":0,\"follow\":true}\n";
    char got[8192] = "";
    size_t size = 0;

    assert_true(agent_log(log->agent, log->vm.id, TICKET));
    FLY_CHECK(pthread_mutex_lock(&log->lock) == 0);
    while (log->fd < 0) {
        FLY_CHECK(pthread_cond_wait(&log->changed, &log->lock) == 0);
    }
    FLY_CHECK(pthread_mutex_unlock(&log->lock) == 0);
    assert_int_equal(send(log->fd, ask, sizeof ask - 1, MSG_NOSIGNAL), sizeof ask - 1);
    while (strstr(got, text) == NULL) {
        struct pollfd wait = {.fd = log->fd, .events = POLLIN};
        assert_int_equal(poll(&wait, 1, -1), 1);
        ssize_t more = recv(log->fd, got + size, sizeof got - 1 - size, 0);
        assert_true(more > 0);
        size += (size_t)more;
        got[size] = '\0';
    }
    (void)close(log->fd);
}

static void test_life(void **state)
{
    char *command[] = {"sh", "-c", "printf '%s\\n' \"$GREETING $PORT\"; exec sleep 1000"};

    (void)state;
    if (!can_run()) {
        skip_because("needs root on a machine that can run containers");
    }
    init_log(&slice);
    start_in_another_process(&slice, command, FLY_ARRAY_COUNT(command));
    uint16_t port = slice.vm.seen.port;
    assert_in_range(port, PORT_MIN, PORT_MAX);
    pid_t keeper = keeper_of(&slice);

    begin_agent(&slice);
    assert_true(agent_want(slice.agent, &slice.vm));
    agent_settled(slice.agent);
    expect_printed(&slice, " out " GREETING " 8080\n");
    assert_int_equal(keeper_of(&slice), keeper); /* it was found, not started again */

    for (uint32_t i = 0; i < 2; i++) { /* SIGTERM comes when the host is shut down */
        keeper = keeper_of(&slice);
        assert_int_equal(kill(keeper, i == 0 ? SIGKILL : SIGTERM), 0);
        assert_true(wait_state(&slice, VM_STARTED, i + 1));
        assert_int_not_equal(keeper_of(&slice), keeper);
    }
    assert_int_equal(slice.vm.seen.port, port);

    want(&slice, VM_WANT_STOP);
    assert_true(wait_state(&slice, VM_STOPPED, 0));
    want(&slice, VM_WANT_RUN);
    assert_true(wait_state(&slice, VM_STARTED, 0));
    assert_int_equal(kill(keeper_of(&slice), SIGKILL), 0); /* and so it cannot clean up */
}

static void test_refused(void **state)
{
    char *command[] = {"/data/none"}; /* what the host has, the agent looks for itself */

    (void)state;
    if (!can_run()) {
        skip_because("needs root on a machine that can run containers");
    }
    init_log(&slice);
    begin_agent(&slice);
    on_uploaded(&slice, TICKET, 0, &(struct fly_error){.status = FLY_OK});
    store(&slice, command, 1);
    want(&slice, VM_WANT_RUN);
    assert_true(wait_state(&slice, VM_FAILED, 0));
    assert_string_equal(slice.text, "cannot run /data/none: No such file or directory");
    assert_int_equal(slice.vm.seen.reason, FLY__V1__VM_REASON__VM_REASON_RUNTIME);
}

static void test_useless(void **state)
{
    (void)state;
    if (!can_run()) {
        skip_because("needs root on a machine that can run containers");
    }
    init_log(&slice);
    begin_agent(&slice);
    store(&slice, NULL, 0);
    want(&slice, VM_WANT_RUN);
    assert_true(wait_state(&slice, VM_STOPPED, 0));
    assert_int_equal(slice.vm.seen.exit_code, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_life, destroy),
        cmocka_unit_test_teardown(test_refused, destroy),
        cmocka_unit_test_teardown(test_useless, destroy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
