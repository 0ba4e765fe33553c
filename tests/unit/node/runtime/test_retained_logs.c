/*
 * The logs of destroyed replicas at an agent: which are retained, for how long, and how they are
 * read.
 */
#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/keeper/log/ring.h"
#include "tests/unit/support/settled_clock.h"
#include "tests/unit/support/state_folder.h"

static struct agent agent;
static struct folder parent;
static enum fly_status status; /* of the last answer */
static uint8_t answer[1 << 16];
static size_t answer_size;
static uint64_t vm_count;

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    (void)user;
    (void)ticket;
    status = told->error.status;
    answer_size = told->bytes.size;
    assert_true(answer_size <= sizeof answer);
    if (answer_size > 0) {
        memcpy(answer, told->bytes.data, answer_size);
    }
}

static void ask(const Fly__V1__AgentLogRequest *q)
{
    uint8_t packed[256];

    retained_logs_answer(
        &agent, (struct fly_bytes){packed, fly__v1__agent_log_request__pack(q, packed)}, 1);
}

/* Writes a file of the ring, which begins at the offset `begin`, and is `padding` bytes longer. */
static void write_log(uint64_t vm, int file, uint64_t begin, const char *text, off_t padding)
{
    char id[VMID_TEXT_SIZE];
    char path[64];

    vmid_format(vm, id);
    (void)snprintf(path, sizeof path, "%s/log.%d", id, file);
    const int fd = openat(agent.vms.fd, path, O_WRONLY | O_CREAT, 0600);
    const int size = dprintf(fd, "flylog %020llu\n%s", (unsigned long long)begin, text);
    assert_true(size > 0);
    assert_int_equal(ftruncate(fd, size + padding), 0);
    assert_int_equal(close(fd), 0);
}

/* Starts a VM called `name`, with a release of ann's app. */
static uint64_t start(const char *name, const char *app)
{
    char *words[] = {"true"};
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;
    Fly__V1__Release release = FLY__V1__RELEASE__INIT;
    struct agent_vm vm = {.id = vmid_make(7, ++vm_count)};
    struct fly_error error;
    uint8_t packed[256];
    char id[VMID_TEXT_SIZE];

    release.app = (char *)(uintptr_t)app;
    release.number = 3;
    release.digest = "0123456789abcdef";
    w.command = words;
    w.n_command = 1;
    w.owner = "ann";
    w.release = &release;
    const struct fly_bytes bytes = {packed, fly__v1__workload__pack(&w, packed)};
    (void)crypto_generichash(vm.workload.bytes, sizeof vm.workload.bytes, bytes.data, bytes.size,
                             NULL, 0);
    assert_int_equal(store_write(&agent, &vm.workload, bytes, &error), FLY_OK);
    assert_true(fly_copy_string(vm.name, sizeof vm.name, name));
    vmid_format(vm.id, id);
    assert_int_equal(mkdirat(agent.vms.fd, id, 0700), 0);
    retained_logs_note(&agent, &vm);
    return vm.id;
}

static uint64_t live_and_end(const char *app, off_t size)
{
    const uint64_t vm = start(app, app);

    write_log(vm, 0, 0, "a line\n", size);
    retained_logs_keep(&agent, vm);
    return vm;
}

static size_t listed(const char *owner, const char *app)
{
    Fly__V1__AgentLogRequest q = FLY__V1__AGENT_LOG_REQUEST__INIT;
    Fly__V1__RetainedLogsRequest which = FLY__V1__RETAINED_LOGS_REQUEST__INIT;

    which.owner = (char *)(uintptr_t)owner;
    which.app = (char *)(uintptr_t)app;
    q.list = &which;
    ask(&q);
    Fly__V1__RetainedLogsReply *reply =
        fly__v1__retained_logs_reply__unpack(NULL, answer_size, answer);
    const size_t count = reply->n_logs;
    fly__v1__retained_logs_reply__free_unpacked(reply, NULL);
    return count;
}

static bool on_disk(uint64_t vm)
{
    char id[VMID_TEXT_SIZE];

    vmid_format(vm, id);
    return faccessat(agent.logs.dir.fd, id, F_OK, 0) == 0;
}

static void restart_agent(void)
{
    struct fly_error error;

    retained_logs_close(&agent.logs);
    retained_logs_init(&agent.logs);
    assert_int_equal(retained_logs_open(&agent.logs, &parent, &error), FLY_OK);
}

static void check_pages(uint64_t vm, bool ended)
{
    static const struct {
        const char *what;
        uint64_t since;
        uint32_t last_lines;
        const char *text;
        uint64_t next;
    } rows[] = {
        {"the oldest that is kept", 0, 0, "one\ntwo\n", 108},
        {"the newer file", 108, 0, "three\n", 114},
        {"the end", 114, 0, "", 114},
        {"the last line", 0, 1, "", 108},
        {"last lines in both files", 0, 2, "", 104},
        {"more lines than there are", 0, 9, "", 100},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        Fly__V1__AgentLogRequest q = FLY__V1__AGENT_LOG_REQUEST__INIT;
        q.vm = vm;
        q.since = rows[i].since;
        q.last_lines = rows[i].last_lines;
        ask(&q);
        assert_int_equal(status, FLY_OK);
        Fly__V1__AgentLogReply *page = fly__v1__agent_log_reply__unpack(NULL, answer_size, answer);
        if (page->next != rows[i].next || page->text.len != strlen(rows[i].text) ||
            (page->text.len > 0 && memcmp(page->text.data, rows[i].text, page->text.len) != 0)) {
            fail_msg("%s", rows[i].what);
        }
        assert_string_equal(page->log->owner, "ann");
        assert_int_equal(page->log->release, 3);
        assert_int_equal(page->log->ended_ms != 0, ended);
        fly__v1__agent_log_reply__free_unpacked(page, NULL);
    }
}

static void test_read_and_delete(void **state)
{
    Fly__V1__AgentLogRequest q = FLY__V1__AGENT_LOG_REQUEST__INIT;

    (void)state;
    q.vm = start("shop", "shop");
    write_log(q.vm, 1, 100, "one\ntwo\n", 0);
    write_log(q.vm, 0, 108, "three\n", 0);
    check_pages(q.vm, false);
    retained_logs_keep(&agent, q.vm);
    retained_logs_keep(&agent, q.vm); /* removing the VM's directory may need several attempts */
    check_pages(q.vm, true);
    restart_agent();
    check_pages(q.vm, true);
    assert_int_equal(listed("ann", "shop"), 1);
    assert_int_equal(listed("bob", "shop"), 0);
    q.deletes = true;
    ask(&q);
    assert_false(on_disk(q.vm));
    ask(&q);
    assert_int_equal(status, FLY_NOT_FOUND);
}

static void test_listed_while_stopping(void **state)
{
    struct local local = {.id = start("shop", "shop")};
    const struct agent_vm vm = {.id = local.id, .want = VM_WANT_RUN, .turn = 1};

    (void)state;
    agent.core = agent_core_init(calloc(1, agent_core_size()));
    agent.settled = true;
    assert_int_equal(pthread_mutex_init(&agent.lock, NULL), 0);
    fly_list_append(&agent.locals, &local.link);
    assert_true(agent_core_want(agent.core, &vm, 0));
    assert_int_equal(listed("ann", "shop"), 0);
    agent_core_gone(agent.core, vm.id, 0);
    assert_int_equal(listed("ann", "shop"), 1);
    assert_int_equal(listed("bob", "shop"), 0);
    retained_logs_keep(&agent, vm.id);
    assert_int_equal(listed("ann", "shop"), 1);
    fly_list_drop(&local.link);
    free(agent.core);
}

static void test_only_replicas(void **state)
{
    const uint64_t vm = start("shop-run", "shop");

    (void)state;
    write_log(vm, 0, 0, "a line\n", 0);
    retained_logs_keep(&agent, vm);
    assert_false(on_disk(vm));
}

static void test_age(void **state)
{
    const struct timespec old = {.tv_sec = time(NULL) - RETAINED_MS / 1000 - 1};
    const uint64_t vm = live_and_end("shop", 0);
    char id[VMID_TEXT_SIZE];

    (void)state;
    (void)live_and_end("shop", 0);
    vmid_format(vm, id);
    assert_int_equal(utimensat(agent.logs.dir.fd, id, (struct timespec[]){old, old}, 0), 0);
    restart_agent();
    assert_false(on_disk(vm));
    assert_int_equal(listed("ann", "shop"), 1);
}

static void test_limits(void **state)
{
    const off_t size = 2 * RING_FILE_SIZE - 100;
    char app[8];

    (void)state;
    (void)live_and_end("quiet", 0);
    for (int i = 0; i < RETAINED_APP_LOGS + 5; i++) {
        (void)live_and_end("many", 0);
        (void)live_and_end("loud", size);
    }
    assert_int_equal(listed("ann", "many"), RETAINED_APP_LOGS);
    assert_int_equal(listed("ann", "loud"), RETAINED_APP_BYTES / size);
    assert_int_equal(listed("ann", "quiet"), 1);
    uint64_t newest = 0;
    for (int i = 0; i < 40; i++) {
        (void)snprintf(app, sizeof app, "app%d", i);
        newest = live_and_end(app, size);
    }
    uint64_t total = 0;
    for (size_t i = 0; i < agent.logs.count; i++) {
        total += agent.logs.list[i].log->size;
    }
    assert_in_range(total, RETAINED_HOST_BYTES - size, RETAINED_HOST_BYTES);
    assert_true(on_disk(newest));
}

static int set_up(void **state)
{
    struct fly_error error;

    assert_int_equal(place_make(state), 0);
    parent = folder_part(((const struct place *)*state)->parent);
    agent.hooks.told = on_told;
    fly_list_init(&agent.locals);
    assert_int_equal(store_open(&agent.workloads, &parent, "workloads", &error), FLY_OK);
    assert_int_equal(store_open(&agent.vms, &parent, "vms", &error), FLY_OK);
    retained_logs_init(&agent.logs);
    assert_int_equal(retained_logs_open(&agent.logs, &parent, &error), FLY_OK);
    return 0;
}

static int tear_down(void **state)
{
    retained_logs_close(&agent.logs);
    folder_close(&agent.workloads);
    folder_close(&agent.vms);
    folder_close(&parent);
    return place_remove(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_read_and_delete, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_listed_while_stopping, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_only_replicas, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_age, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_limits, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, settle_clock, NULL);
}
