/* tunnel: which replicas the names of Compose services mean, and for whom. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/net/tunnel/choose.h"
#include "node/platform/net/tunnel/scope.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/ports/process_key.h"
#include "proto/model/vmid.h"

static Fly__V1__ServiceNetwork front = {.name = "shop_front"};
static Fly__V1__ServiceNetwork back = {.name = "shop_back"};
static Fly__V1__ServiceNetwork store = {
    .name = "shop_back", .n_aliases = 2, .aliases = (char *[]){"Store.example.org", "s3.internal"}};
static Fly__V1__ServiceNetwork own = {.name = "blog_default"};
static Fly__V1__ServiceLink link = {.alias = "database", .process = "db"};
static Fly__V1__PublishedPort ssh = {.port = 2222, .target = 22};
static Fly__V1__PublishedPort local = {.port = 5432, .target = 5432, .loopback = 1};

static Fly__V1__Service services[] = {
    {.app = "shop",
     .process = "web",
     .n_networks = 2,
     .networks = (Fly__V1__ServiceNetwork *[]){&front, &back},
     .n_links = 1,
     .links = (Fly__V1__ServiceLink *[]){&link}},
    {.app = "shop",
     .process = "db",
     .n_networks = 1,
     .networks = (Fly__V1__ServiceNetwork *[]){&store},
     .internal = 1},
    {.app = "shop",
     .process = "cdn",
     .n_networks = 1,
     .networks = (Fly__V1__ServiceNetwork *[]){&front}},
    {.app = "blog",
     .process = "app",
     .n_networks = 2,
     .networks = (Fly__V1__ServiceNetwork *[]){&own, &front}},
    {.app = "blog",
     .process = "db",
     .n_networks = 1,
     .networks = (Fly__V1__ServiceNetwork *[]){&own},
     .n_link_ports = 1,
     .link_ports = (uint32_t[]){3306}},
    {.app = "wiki",
     .process = "app",
     .n_networks = 1,
     .networks = (Fly__V1__ServiceNetwork *[]){&back}},
};

#define PROCESS(INDEX, NAME, ...)                                                                  \
    &(Fly__V1__AppProcess)                                                                         \
    {                                                                                              \
        .name = (NAME), .release = 1, .digest = #INDEX, .count = 1, .service = &services[INDEX],   \
        __VA_ARGS__                                                                                \
    }

static Fly__V1__AppProcess *processes[] = {PROCESS(0, "web", .web = 1, .port = 80, .n_publish = 1,
                                                   .publish = (Fly__V1__PublishedPort *[]){&ssh}),
                                           PROCESS(1, "db", .unpublished = 1, .n_publish = 1,
                                                   .publish = (Fly__V1__PublishedPort *[]){&local}),
                                           PROCESS(2, "cdn", .unpublished = 1),
                                           PROCESS(3, "app", .unpublished = 1),
                                           PROCESS(4, "db", .unpublished = 1),
                                           PROCESS(5, "app", .unpublished = 1)};
static Fly__V1__AppRelease releases[] = {{.n_processes = 3, .processes = processes},
                                         {.n_processes = 2, .processes = processes + 3},
                                         {.n_processes = 1, .processes = processes + 5}};
static const Fly__V1__App apps[] = {{.name = "shop", .owner = "ann", .current = &releases[0]},
                                    {.name = "blog", .owner = "ann", .current = &releases[1]},
                                    {.name = "wiki", .owner = "eve", .current = &releases[2]}};

static const Fly__V1__App *app_at(const void *user, size_t index)
{
    (void)user;
    return index < FLY_ARRAY_COUNT(apps) ? &apps[index] : NULL;
}

static const Fly__V1__App *find_app(const void *user, const char *owner, const char *name)
{
    for (size_t i = 0; app_at(user, i) != NULL; i++) {
        if (strcmp(apps[i].owner, owner) == 0 && strcmp(apps[i].name, name) == 0) {
            return &apps[i];
        }
    }
    return NULL;
}

static bool is_reachable(const void *user, uint64_t vm)
{
    (void)user;
    (void)vm;
    return true;
}

/* One replica of each service. None is healthy yet. */
static struct names *make_replicas(void)
{
    const size_t size = (names_size() + 15) / 16 * 16;
    struct names *names = names_init(memset(aligned_alloc(16, size), 0, size), 7);

    names_list_begin(names, 1);
    for (uint64_t i = 0; i < FLY_ARRAY_COUNT(services); i++) {
        struct vm vm = {
            .id = vmid_make(1, i + 1), .seq = i + 1, .state = VM_CREATING, .want = VM_WANT_RUN};
        vm.workload.bytes[0] = 1;
        (void)snprintf(vm.labels, sizeof vm.labels, "release=1-%s", processes[i]->digest);
        (void)fly_copy_string(vm.name, sizeof vm.name, services[i].app);
        (void)fly_copy_string(vm.subject, sizeof vm.subject, i == 5 ? "eve" : "ann");
        assert_true(names_list_put(names, &vm));
    }
    names_list_end(names);
    return names;
}

static const struct row {
    const char *what;
    const char *owner, *app, *service; /* who asks */
    const char *name, *process;
    uint32_t port;
    bool linked;
    int reached; /* in `services`; -1: none */
} rows[] = {
    {"a service of the project", "ann", "shop", "web", "db", "", 9, false, 1},
    {"the same name in another project", "ann", "blog", "app", "db", "", 9, false, 4},
    {"an alias", "ann", "shop", "web", "store.example.org", "", 9, false, 1},
    {"an alias whose suffix the keeper took", "ann", "shop", "web", "s3", "", 9, false, 1},
    {"a link's alias", "ann", "shop", "web", "database", "", 9, false, 1},
    {"another service's link", "ann", "shop", "db", "database", "", 9, false, -1},
    {"no common network", "ann", "shop", "cdn", "db", "", 5432, false, -1},
    {"nor by the long name", "ann", "shop", "cdn", "shop", "db", 5432, false, -1},
    {"a network of two projects", "ann", "blog", "app", "cdn", "", 9, false, 2},
    {"the other way", "ann", "shop", "cdn", "app", "", 9, false, 3},
    {"a service outside that network", "ann", "blog", "db", "cdn", "", 9, false, -1},
    {"another user's network of that name", "eve", "wiki", "app", "db", "", 9, false, -1},
    {"a service that has left the project", "ann", "shop", "old", "db", "", 9, false, -1},
    {"another app reaches the web port", "ann", "api", "", "shop", "", 80, true, 0},
    {"and a published port", "ann", "api", "", "shop", "", 22, true, 0},
    {"but no other port", "ann", "api", "", "shop", "", 9, true, -1},
    {"nor a port published on loopback", "ann", "api", "", "shop", "db", 5432, true, -1},
    {"nor a project that publishes nothing", "ann", "api", "", "blog", "", 80, true, -1},
    {"a link reaches a link port", "ann", "api", "", "blog", "db", 3306, true, 4},
    {"and no other port of that service", "ann", "api", "", "blog", "db", 3307, true, -1},
    {"an app without a link does not", "ann", "api", "", "blog", "db", 3306, false, -1},
};

static void test_names(void **state)
{
    struct names *names = make_replicas();
    const struct tunnel_view view = {names, find_app, is_reachable, NULL, app_at};
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct row *r = &rows[i];
        const struct tunnel_wish wish = {r->owner,       r->app,    r->name,
                                         r->process,     r->linked, .own_service = r->service,
                                         .port = r->port};
        const struct named_vm *vm = tunnel_choose(&view, &wish, 0, &error);
        const int reached = vm != NULL ? (int)vmid_number(vm->id) - 1 : -1;
        if (reached != r->reached || tunnel_knows(&view, &wish) != (reached >= 0 || r->linked)) {
            fail_msg("%s: reached %d", r->what, reached);
        }
    }
    free(names);
}

static void test_an_edge_reaches_only_the_ports_that_it_serves(void **state)
{
    static const struct {
        const char *what;
        const char *digest;
        uint32_t port;
        bool udp;
        bool served;
    } dials[] = {
        {"the stable port", "0", 80, false, true},
        {"a published port", "0", 22, false, true},
        {"a port published on loopback", "1", 5432, false, true},
        {"the edge's own number for it", "0", 2222, false, false},
        {"the other protocol", "0", 22, true, false},
        {"another service's port", "1", 22, false, false},
        {"a private service", "2", 80, false, false},
        {"no port", "2", 0, false, false},
        {"a port that wraps around", "0", 65536 + 22, false, false},
        {"a process that the record lacks", "9", 80, false, false},
    };
    Fly__V1__App shop = apps[0];

    (void)state;
    shop.port = 20000;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(dials); i++) {
        if (scope_edges_serve(&shop, process_key_of(1, dials[i].digest), dials[i].port,
                              dials[i].udp) != dials[i].served) {
            fail_msg("%s", dials[i].what);
        }
    }
    assert_false(scope_edges_serve(NULL, process_key_of(1, "0"), 80, false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_an_edge_reaches_only_the_ports_that_it_serves),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
