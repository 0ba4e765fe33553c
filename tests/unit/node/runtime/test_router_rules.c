/* rules: the plans that the agent, which is root, accepts from its node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/runtime/agent/network/rules.h"
#include "proto/base/check.h"
#include "proto/base/private_subnet.h"

#define NAME (PRIVATE_SUBNET + PRIVATE_NAMES_FIRST)
#define REPLICA (PRIVATE_SUBNET + PRIVATE_REPLICAS_FIRST)

static uint32_t members[2];
static uint32_t backends[2];
static uint32_t local[2];
static uint32_t remote;
static uint32_t starting;
static uint32_t reached;
static Fly__V1__NetworkGroup groups[2];
static Fly__V1__NetworkPort port;
static Fly__V1__NetworkCallers callers;
static Fly__V1__NetworkPlan plan = {.n_groups = 2,
                                    .groups = (Fly__V1__NetworkGroup *[]){&groups[0], &groups[1]},
                                    .n_callers = 1,
                                    .callers = (Fly__V1__NetworkCallers *[]){&callers},
                                    .n_remote = 1,
                                    .remote = &remote,
                                    .n_starting = 1,
                                    .starting = &starting};

static void reset(void)
{
    static Fly__V1__NetworkPort *ports[] = {&port};

    for (uint32_t i = 0; i < 2; i++) {
        members[i] = backends[i] = REPLICA + i;
        local[i] = REPLICA + 2 * i;
        groups[i] = (Fly__V1__NetworkGroup){.address = NAME + i,
                                            .n_members = 1,
                                            .members = &members[i],
                                            .n_backends = 1,
                                            .backends = &backends[i]};
    }
    remote = REPLICA + 1;
    starting = REPLICA;
    reached = 0;
    port = (Fly__V1__NetworkPort){.group = 1, .port = 80};
    callers = (Fly__V1__NetworkCallers){.n_addresses = 2,
                                        .addresses = local,
                                        .n_groups = 1,
                                        .groups = &reached,
                                        .n_ports = 1,
                                        .ports = ports};
}

static void test_validity(void **state)
{
    static const struct {
        const char *what;
        uint32_t *field;
        uint32_t value;
        bool valid;
    } rows[] = {
        {"the last port", &port.port, UINT16_MAX, true},
        {"a group without a name", &groups[0].address, 0, true},
        {"the last name", &groups[0].address, REPLICA - 1, true},
        {"the gateway as a name", &groups[0].address, PRIVATE_GATEWAY, false},
        {"a name outside the subnet", &groups[0].address, NAME + 0x10000, false},
        {"a replica as a name", &groups[0].address, REPLICA + 2, false},
        {"one name for two groups", &groups[0].address, NAME + 1, false},
        {"a member of two groups", &members[0], REPLICA + 1, false},
        {"a member outside the subnet", &members[0], REPLICA - 0x10000, false},
        {"a backend of two groups", &backends[0], REPLICA + 1, false},
        {"a backend outside the subnet", &backends[0], 0x0a002000, false},
        {"a name as a backend", &backends[0], NAME, false},
        {"a repeated caller", &local[1], REPLICA, false},
        {"a caller that is also remote", &local[1], REPLICA + 1, false},
        {"a name as a caller", &local[1], NAME, false},
        {"the gateway as a remote replica", &remote, PRIVATE_GATEWAY, false},
        {"no address for a starting replica", &starting, 0, false},
        {"a group that the plan lacks", &reached, 2, false},
        {"a port of such a group", &port.group, 2, false},
        {"a port that wraps around", &port.port, 65536 + 80, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        reset();
        *rows[i].field = rows[i].value;
        if (rules_plan_valid(&plan) != rows[i].valid) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_a_small_plan_cannot_ask_for_huge_rules(void **state)
{
    static uint32_t addresses[1024];
    static uint32_t indexes[RULES_PERMISSIONS_MAX / 1024];

    (void)state;
    reset();
    for (uint32_t i = 0; i < FLY_ARRAY_COUNT(addresses); i++) {
        addresses[i] = REPLICA + 2 + i;
    }
    callers.addresses = addresses;
    callers.n_addresses = FLY_ARRAY_COUNT(addresses);
    callers.groups = indexes;
    callers.n_groups = FLY_ARRAY_COUNT(indexes);
    assert_false(rules_plan_valid(&plan));
    callers.n_ports = 0;
    assert_true(rules_plan_valid(&plan));
}

static void test_no_set_is_empty(void **state)
{
    const Fly__V1__NetworkPlan empty = FLY__V1__NETWORK_PLAN__INIT;
    char *text = rules_text(&empty);

    (void)state;
    assert_null(strstr(text, "daddr"));
    assert_null(strstr(text, "saddr {"));
    assert_null(strstr(text, "saddr ."));
    assert_non_null(strstr(text, "hook forward priority 0; policy drop"));
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_validity),
        cmocka_unit_test(test_a_small_plan_cannot_ask_for_huge_rules),
        cmocka_unit_test(test_no_set_is_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
