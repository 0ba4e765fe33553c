/* tunnel: which VM a name means for another one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/net/tunnel/choose.h"
#include "proto/base/bytes.h"
#include "proto/model/vmid.h"

struct given {
    const char *name;
    const char *subject;
    uint16_t port;
    enum condition { STOPPED, UNHEALTHY, HEALTHY, CUT_OFF } condition;
    const char *digest; /* of its process in release 1; NULL: it was launched */
};

#define PROCESS(NAME, COUNT, ...)                                                                  \
    &(Fly__V1__AppProcess)                                                                         \
    {                                                                                              \
        .name = (NAME), .release = 1, .digest = (NAME), .count = (COUNT), __VA_ARGS__              \
    }

/* ann's app "shop", which links to "db" */
static Fly__V1__AppProcess *processes[] = {
    PROCESS("web", 2, .web = 1, .n_links = 1, .links = (char *[]){"db"}),
    PROCESS("worker", 1, .web = 0), PROCESS("console", 0, .web = 0)};
static Fly__V1__AppRelease release = {.number = 1, .n_processes = 3, .processes = processes};
static Fly__V1__AppEntrances no_entrances;
static const Fly__V1__App shop = {.owner = "ann", .current = &release, .entrances = &no_entrances};

static const Fly__V1__App *find_app(const void *user, const char *owner, const char *name)
{
    (void)user;
    return strcmp(owner, "ann") == 0 && strcmp(name, "shop") == 0 ? &shop : NULL;
}

static bool is_reachable(const void *user, uint64_t vm)
{
    const struct given *given = user;

    return given[vmid_number(vm) - 1].condition != CUT_OFF;
}

/* The VMs, each older than the next, with ids from 1 on. */
static struct names *make(const struct given *given)
{
    void *memory = aligned_alloc(16, (names_size() + 15) / 16 * 16);

    assert_non_null(memory);
    memset(memory, 0, names_size());
    struct names *names = names_init(memory, 7);
    names_list_begin(names, 1);
    for (uint64_t i = 0; given[i].name != NULL; i++) {
        struct vm vm = {.id = vmid_make(1, i + 1),
                        .seq = i + 1,
                        .state = given[i].condition == STOPPED ? VM_STOPPED : VM_STARTED,
                        .want = VM_WANT_RUN,
                        .created_ms = (int64_t)(1000 * (i + 1)),
                        .seen = {.port = given[i].port, .healthy = given[i].condition >= HEALTHY}};
        vm.workload.bytes[0] = 1;
        if (given[i].digest != NULL) {
            (void)snprintf(vm.labels, sizeof vm.labels, "release=1-%s", given[i].digest);
        }
        (void)fly_copy_string(vm.name, sizeof vm.name, given[i].name);
        (void)fly_copy_string(vm.subject, sizeof vm.subject, given[i].subject);
        assert_true(names_list_put(names, &vm));
    }
    names_list_end(names);
    return names;
}

#define LINK(NAME)                                                                                 \
    {                                                                                              \
        "ann", "api", (NAME), "", .linked = true, .own_created_ms = 9000                           \
    }
#define FROM(APP, NAME, PROCESS)                                                                   \
    {                                                                                              \
        "ann", (APP), (NAME), (PROCESS), .linked = false                                           \
    }
#define VM(NAME, SUBJECT, PORT, CONDITION)                                                         \
    {                                                                                              \
        (NAME), (SUBJECT), (PORT), (CONDITION), NULL                                               \
    }
#define SHOP                                                                                       \
    {                                                                                              \
        {"shop", "ann", 80, UNHEALTHY, "web"},                                                     \
        {                                                                                          \
            "shop", "ann", 0, HEALTHY, "worker"                                                    \
        }                                                                                          \
    }

static const struct {
    const char *what;
    struct tunnel_wish wish;
    struct given given[4];
    uint64_t vms; /* a bit for each that may be meant; 0: none */
    const char *words;
} rows[] = {
    {"none of this name", LINK("db"), {VM("web", "ann", 0, HEALTHY)}, 0, "no VM has this name"},
    {"one's own, though another's is older",
     LINK("db"),
     {VM("db", "eve", 80, HEALTHY), VM("db", "ann", 0, HEALTHY)},
     2,
     ""},
    {"one's own, though only another's runs",
     LINK("db"),
     {VM("db", "eve", 80, HEALTHY), VM("db", "ann", 80, STOPPED)},
     0,
     "not running"},
    {"all healthy replicas",
     LINK("db"),
     {VM("db", "ann", 0, HEALTHY), VM("db", "ann", 0, UNHEALTHY), VM("db", "ann", 0, HEALTHY)},
     5,
     ""},
    {"an unhealthy replica before an unreachable one",
     LINK("db"),
     {VM("db", "ann", 0, CUT_OFF), VM("db", "ann", 0, UNHEALTHY)},
     2,
     ""},
    {"another's, of whoever has the name",
     LINK("db"),
     {VM("db", "bob", 0, HEALTHY), VM("db", "eve", 80, HEALTHY), VM("db", "eve", 80, HEALTHY)},
     6,
     ""},
    {"another's without a port: the oldest",
     LINK("db"),
     {VM("db", "bob", 0, HEALTHY), VM("db", "eve", 0, HEALTHY)},
     1,
     ""},
    {"not of a user who took the name after the launch",
     {"ann", "api", "db", "", .linked = true, .own_created_ms = 500},
     {VM("db", "eve", 80, HEALTHY)},
     0,
     "no VM has this name"},
    {"of the link's owner, whoever has the name",
     {"ann", "api", "db", "", .linked = true, .link_owner = "bob"},
     {VM("db", "eve", 80, HEALTHY), VM("db", "bob", 0, HEALTHY)},
     2,
     ""},
    {"an app's link stays with its owner",
     {"ann", "shop", "db", "", .linked = true, .own_created_ms = 9000},
     {VM("db", "eve", 80, HEALTHY)},
     0,
     "no VM has this name"},
    {"an app's name means its main process", LINK("shop"), SHOP, 1, ""},
    {"an app without replicas is not another's VM",
     LINK("shop"),
     {VM("shop", "eve", 80, HEALTHY)},
     0,
     "still starting"},
    {"of unknown replicas, those with a port",
     LINK("shop"),
     {VM("shop", "ann", 0, HEALTHY), VM("shop", "ann", 80, HEALTHY)},
     2,
     ""},
    {"a process of the own app", FROM("shop", "worker", ""), SHOP, 2, ""},
    {"the own app", FROM("shop", "shop", ""), SHOP, 1, ""},
    {"a process that is scaled to 0", FROM("shop", "console", ""), SHOP, 0, "scaled to 0"},
    {"a process of an app that links here", FROM("db", "shop", "worker"), SHOP, 2, ""},
    {"a process that the app lacks", FROM("db", "shop", "cron"), SHOP, 0, "no process or"},
    {"an app without a link", FROM("api", "shop", ""), SHOP, 0, "no process or"},
    {"another app's process", FROM("api", "worker", ""), SHOP, 0, "no process or"},
    {"another user's app that links to this name",
     {"eve", "db", "shop", "", .linked = false},
     SHOP,
     0,
     "no process or"},
};

static void test_choose(void **state)
{
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct names *names = make(rows[i].given);
        const struct tunnel_view view = {names, find_app, is_reachable, rows[i].given, NULL};
        uint64_t seen = 0;
        error.text[0] = '\0';
        for (uint32_t chance = 0; chance < 8; chance++) {
            const struct named_vm *vm = tunnel_choose(&view, &rows[i].wish, chance, &error);
            seen |= vm != NULL ? UINT64_C(1) << (vmid_number(vm->id) - 1) : 0;
        }
        if (seen != rows[i].vms || strstr(error.text, rows[i].words) == NULL) {
            fail_msg("%s: %llu, \"%s\"", rows[i].what, (unsigned long long)seen, error.text);
        }
        free(names);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_choose)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
