/* network_fixture - app records and replicas, for the tests of the private network. */
#ifndef FLY_TESTS_UNIT_NODE_NET_NETWORK_FIXTURE_H
#define FLY_TESTS_UNIT_NODE_NET_NETWORK_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/net/private/owners.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/ports/process_key.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/vmid.h"

#define TEXT(literal) ((char *)(uintptr_t)(literal))

enum { APPS = 8, PROCESSES = 20, LISTED = 3, HOSTS = 3 };
enum version { NEXT, CURRENT };

struct process {
    Fly__V1__AppProcess pb;
    Fly__V1__Service service;
    Fly__V1__ServiceNetwork networks[LISTED];
    Fly__V1__ServiceNetwork *network_pointers[LISTED];
    char *alias;
    char *links[LISTED];
    Fly__V1__PublishedPort ports[LISTED];
    Fly__V1__PublishedPort *port_pointers[LISTED];
    char digest[8];
    struct app *app;
};

struct app {
    Fly__V1__App pb;
    Fly__V1__AppRollout rollout;
    Fly__V1__AppRelease releases[2];
    Fly__V1__AppProcess *pointers[2][PROCESSES];
    struct process processes[PROCESSES];
    size_t process_count;
    Fly__V1__AppProcessAddress addresses[PROCESSES];
    Fly__V1__AppProcessAddress *address_pointers[PROCESSES];
};

static struct {
    struct app apps[APPS];
    size_t app_count;
    uint32_t last_offset;
    int64_t last_ms;
    uint32_t absent_host;
    struct owners owners;
} world;

static struct names *names;
static struct tunnel_view view;

static inline const Fly__V1__App *app_at(const void *user, size_t index)
{
    (void)user;
    return index < world.app_count ? &world.apps[index].pb : NULL;
}

static inline const Fly__V1__App *find_app(const void *user, const char *owner, const char *name)
{
    const Fly__V1__App *app = NULL;

    for (size_t i = 0; (app = app_at(user, i)) != NULL; i++) {
        if (strcmp(app->owner, owner) == 0 && strcmp(app->name, name) == 0) {
            break;
        }
    }
    return app;
}

static inline bool is_reachable(const void *user, uint64_t vm)
{
    (void)user;
    return vmid_tag(vm) != world.absent_host;
}

static inline void reset(void)
{
    const size_t size = (names_size() + 15) / 16 * 16;

    names = names != NULL ? names : names_init(memset(aligned_alloc(16, size), 0, size), 7);
    for (uint32_t host = 1; host <= HOSTS; host++) {
        names_drop(names, host);
    }
    owners_fini(&world.owners);
    memset(&world, 0, sizeof world);
    world.last_offset = PRIVATE_NAMES_FIRST;
    view = (struct tunnel_view){names, find_app, is_reachable, NULL, app_at};
}

static inline int free_fixture(void **state)
{
    (void)state;
    owners_fini(&world.owners);
    free(names);
    return 0;
}

static inline struct app *add_app(const char *owner, const char *name)
{
    FLY_CHECK(world.app_count < APPS);
    struct app *app = &world.apps[world.app_count++];

    fly__v1__app__init(&app->pb);
    fly__v1__app_rollout__init(&app->rollout);
    app->pb.owner = TEXT(owner);
    app->pb.name = TEXT(name);
    app->pb.addresses = app->address_pointers;
    for (int i = NEXT; i <= CURRENT; i++) {
        fly__v1__app_release__init(&app->releases[i]);
        app->releases[i].processes = app->pointers[i];
    }
    app->rollout.release = &app->releases[NEXT];
    return app;
}

/* 0: the record has none. */
static inline uint32_t name_address(const struct app *app, const char *process)
{
    for (size_t i = 0; i < app->pb.n_addresses; i++) {
        if (strcmp(app->addresses[i].process, process) == 0) {
            return PRIVATE_SUBNET + app->addresses[i].offset;
        }
    }
    return 0;
}

/* A routed process that is in no release yet. */
static inline struct process *make_process(struct app *app, const char *name)
{
    FLY_CHECK(app->process_count < PROCESSES);
    struct process *p = &app->processes[app->process_count++];

    fly__v1__app_process__init(&p->pb);
    (void)snprintf(p->digest, sizeof p->digest, "%x", (uint8_t)app->process_count);
    p->app = app;
    p->pb.name = TEXT(name);
    p->pb.release = p->pb.count = 1;
    p->pb.digest = p->digest;
    p->pb.subnet = PRIVATE_SUBNET;
    p->pb.links = p->links;
    p->pb.publish = p->port_pointers;
    return p;
}

static inline struct process *add_process(struct app *app, enum version version, const char *name)
{
    struct process *p = make_process(app, name);

    app->pointers[version][app->releases[version].n_processes++] = &p->pb;
    if (version == NEXT) {
        app->pb.rollout = &app->rollout;
    } else {
        app->pb.current = &app->releases[CURRENT];
    }
    if (name_address(app, name) == 0) {
        Fly__V1__AppProcessAddress *entry = &app->addresses[app->pb.n_addresses];
        fly__v1__app_process_address__init(entry);
        entry->process = TEXT(name);
        entry->offset = ++world.last_offset;
        app->address_pointers[app->pb.n_addresses++] = entry;
    }
    return p;
}

static inline struct process *add_command(struct app *app)
{
    struct process *p = make_process(app, "release");

    app->rollout.command = &p->pb;
    return p;
}

/* Makes the process a service. `network` NULL: it joins none. */
static inline struct process *join(struct process *p, const char *network)
{
    if (p->pb.service == NULL) {
        fly__v1__service__init(p->pb.service = &p->service);
        p->service.app = p->app->pb.name;
        p->service.process = p->pb.name;
        p->service.networks = p->network_pointers;
    }
    if (network != NULL) {
        const size_t at = p->service.n_networks++;
        fly__v1__service_network__init(p->network_pointers[at] = &p->networks[at]);
        p->networks[at].name = TEXT(network);
    }
    return p;
}

/* In the service's first network. */
static inline void give_alias(struct process *p, const char *alias)
{
    p->alias = TEXT(alias);
    p->networks[0].aliases = &p->alias;
    p->networks[0].n_aliases = 1;
}

static inline void link_to(struct process *p, const char *app)
{
    p->links[p->pb.n_links++] = TEXT(app);
}

static inline Fly__V1__PublishedPort *publish(struct process *p, uint32_t target)
{
    const size_t at = p->pb.n_publish++;

    fly__v1__published_port__init(p->port_pointers[at] = &p->ports[at]);
    p->ports[at].port = 1000 + target;
    p->ports[at].target = target;
    return &p->ports[at];
}

/* Each VM is younger than all before it. */
static inline uint64_t put_vm(const struct process *p, uint64_t id, enum vm_state state,
                              bool healthy)
{
    struct vm vm = {.id = id, .state = state, .created_ms = ++world.last_ms};

    vm.seen.healthy = healthy;
    (void)snprintf(vm.labels, sizeof vm.labels, "release=1-%s", p->digest);
    (void)fly_copy_string(vm.name, sizeof vm.name, p->app->pb.name);
    (void)fly_copy_string(vm.subject, sizeof vm.subject, p->app->pb.owner);
    assert_true(names_put(names, &vm));
    return id;
}

static inline uint64_t fresh_id(uint32_t host)
{
    return vmid_make(host, (uint64_t)world.last_ms + 1);
}

static inline uint64_t run(const struct process *p, uint32_t host)
{
    return put_vm(p, fresh_id(host), VM_STARTED, true);
}

/* The id of a VM on `host` that has the address of `other`. */
static inline uint64_t twin_id(uint32_t host, uint64_t other)
{
    uint64_t number = 1;

    while (private_address(vmid_make(host, number)) != private_address(other)) {
        number++;
    }
    return vmid_make(host, number);
}

static inline struct tunnel_wish wish_of(const struct process *asker, const char *name,
                                         const char *process)
{
    struct tunnel_wish wish = {.subject = asker->app->pb.owner,
                               .own_app = asker->app->pb.name,
                               .name = name,
                               .process = process,
                               .own_key = process_key_of(1, asker->digest),
                               .own_service = asker->pb.service != NULL ? asker->pb.name : ""};

    for (size_t i = 0; i < asker->pb.n_links; i++) {
        wish.linked = wish.linked || strcmp(asker->links[i], name) == 0;
    }
    return wish;
}

#endif
