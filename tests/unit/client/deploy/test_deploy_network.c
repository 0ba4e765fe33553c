/* deploy_network: which processes of an existing app are routed, and how the output shows it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

#include "client/deploy/rollout/network.h"
#include "client/deploy/rollout/spec.h"
#include "client/lib/app_output/app_network.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

enum { COUNT = 3 };

static char *names[COUNT] = {"web", "db", "jobs"};
static struct deploy_target target;
static struct program programs[COUNT + 1]; /* the last one is the release command */
static Fly__V1__AppProcess processes[COUNT];
static Fly__V1__AppProcess *list[COUNT] = {&processes[0], &processes[1], &processes[2]};
static Fly__V1__AppRelease release;

/* Each letter is a process: A has an address, r is relayed, and h uses the host's network. */
static void describe(const char *live, const char *wanted)
{
    static Fly__V1__Container on_host = FLY__V1__CONTAINER__INIT;

    on_host.host_network = true;
    fly__v1__app_release__init(&release);
    release.processes = list;
    release.n_processes = strlen(live);
    target = (struct deploy_target){.name = "shop", .live = &release};
    for (size_t i = 0; live[i] != '\0'; i++) {
        fly__v1__app_process__init(&processes[i]);
        processes[i].name = processes[i].digest = names[i];
        processes[i].subnet = live[i] == 'A' ? PRIVATE_SUBNET : 0;
        processes[i].host_network = live[i] == 'h';
    }
    for (size_t i = 0; wanted[i] != '\0'; i++) {
        struct deploy_process *p = &target.processes[target.process_count++];
        program_init(&programs[i]);
        programs[i].workload.subnet = wanted[i] == 'A' ? PRIVATE_SUBNET : 0;
        programs[i].workload.container = wanted[i] == 'h' ? &on_host : NULL;
        p->program = &programs[i];
        (void)fly_copy_string(p->name, sizeof p->name, names[i]);
    }
}

static void test_choice(void **state)
{
    static const struct {
        const char *what;
        const char *live;
        enum deploy_network option;
        const char *expected;
    } rows[] = {
        {"a relayed app gets a process", "r", DEPLOY_NETWORK_KEEP, "rr"},
        {"a routed app gets a process", "A", DEPLOY_NETWORK_KEEP, "AA"},
        {"a service leaves the host's network", "hA", DEPLOY_NETWORK_KEEP, "AA"},
        {"the same in a relayed app", "hr", DEPLOY_NETWORK_KEEP, "rr"},
        {"a service joins the host's network", "AA", DEPLOY_NETWORK_KEEP, "Ah"},
        {"one service was rolled back", "rA", DEPLOY_NETWORK_KEEP, "rAA"},
        {"a switch to routed", "rrh", DEPLOY_NETWORK_ROUTED, "AAh"},
        {"a switch to relayed", "Ar", DEPLOY_NETWORK_RELAYED, "rrr"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char wanted[COUNT + 1] = "";
        for (size_t k = 0; rows[i].expected[k] != '\0'; k++) {
            wanted[k] = rows[i].expected[k] == 'h' ? 'h' : 'r';
        }
        describe(rows[i].live, wanted);
        program_init(&programs[COUNT]);
        target.release_command.program = &programs[COUNT];
        target.network = rows[i].option;
        deploy_network_choose(&target);
        for (size_t k = 0; k < target.process_count; k++) {
            if (programs[k].workload.subnet != (rows[i].expected[k] == 'A' ? PRIVATE_SUBNET : 0)) {
                fail_msg("%s: process %zu", rows[i].what, k);
            }
        }
        assert_int_equal(programs[COUNT].workload.subnet, programs[0].workload.subnet);
    }
}

static void test_an_app_without_a_record_stays_relayed(void **state)
{
    static const struct deploy_release stored = {.number = 1};

    (void)state;
    describe("", "r");
    program_init(&programs[COUNT]);
    target.live = NULL;
    target.current = &stored;
    target.previous = &programs[COUNT];
    deploy_network_choose(&target);
    assert_false(deploy_network_is_routed(&target));
}

static void test_digests(void **state)
{
    static const uint8_t unmarked[FLY_WORKLOAD_SIZE];
    struct deploy_process *p = &target.processes[0];
    char routed[DEPLOY_DIGEST_SIZE];

    (void)state;
    assert_true(sodium_init() >= 0);
    describe("A", "r");
    deploy_network_choose(&target);
    deploy_spec_digest(&target, p);
    memcpy(routed, p->digest, sizeof routed);
    assert_memory_not_equal(target.of.made_of, unmarked, sizeof unmarked);

    p->program->workload.subnet = 0; /* as an older client reads it */
    deploy_spec_digest(&target, p);
    assert_string_not_equal(p->digest, routed);

    p->program->workload.subnet = PRIVATE_SUBNET;
    target.network = DEPLOY_NETWORK_ROUTED;
    deploy_network_switch(&target);
    deploy_spec_digest(&target, p);
    assert_string_equal(p->digest, routed);

    target.network = DEPLOY_NETWORK_RELAYED;
    deploy_network_switch(&target);
    assert_memory_equal(target.of.made_of, unmarked, sizeof unmarked);
}

static void test_words(void **state)
{
    static const char *const rows[][2] = {
        {"AA", "routed"}, {"hA", "routed"}, {"rh", "relayed"}, {"Ahr", "mixed"}, {"h", "host"}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        describe(rows[i][0], "");
        assert_string_equal(app_network_of_release(&release), rows[i][1]);
    }
    describe("", "");
    assert_null(app_network_of_release(&release));
}

static void test_addresses(void **state)
{
    Fly__V1__AppProcessAddress address = FLY__V1__APP_PROCESS_ADDRESS__INIT;
    Fly__V1__AppProcessAddress *addresses[] = {&address};
    Fly__V1__AppReplica replica = FLY__V1__APP_REPLICA__INIT;
    Fly__V1__App app = FLY__V1__APP__INIT;
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    char expected[PRIVATE_TEXT_SIZE];
    char text[PRIVATE_TEXT_SIZE];
    char id[VMID_TEXT_SIZE];

    (void)state;
    describe("AAr", "");
    app.current = &release;
    app.addresses = addresses;
    app.n_addresses = 1;
    address.process = "web";
    address.offset = 258;
    assert_string_equal(app_network_name_address(&app, &processes[0], text), "172.23.1.2");
    assert_string_equal(app_network_name_address(&app, &processes[1], text), "");
    address.process = "jobs";
    assert_string_equal(app_network_name_address(&app, &processes[2], text), "");

    vmid_format(vmid_make(7, 9), id);
    vm.id = id;
    replica.vm = &vm;
    replica.digest = "db";
    assert_string_equal(app_network_replica_address(&app, &replica, text),
                        private_format(private_address(vmid_make(7, 9)), expected));
    replica.digest = "jobs";
    assert_string_equal(app_network_replica_address(&app, &replica, text), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_choice),
        cmocka_unit_test(test_an_app_without_a_record_stays_relayed),
        cmocka_unit_test(test_digests),
        cmocka_unit_test(test_words),
        cmocka_unit_test(test_addresses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
