/*
 * world - one Compose project on up to three simulated hosts.
 *
 * The decisions come from node/platform/apps/core. There is one true record, of which each host has
 * a late copy; sim_apps covers how records are replicated. Each part calls only those declared
 * before it.
 */
#ifndef FLY_TESTS_SIM_SERVICES_WORLD_H
#define FLY_TESTS_SIM_SERVICES_WORLD_H

#include "node/platform/apps/core/decide/change.h"
#include "node/platform/apps/core/decide/status.h"
#include "node/platform/apps/core/timers.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

enum { SERVICES = 6, VOLUMES = 3, HOSTS_MAX = 3, VMS_MAX = 48, BUILDS_MAX = 256, TICK_MS = 100 };

#define TEXT(literal) ((char *)(uintptr_t)(literal))
#define VM_MEMORY UINT64_C(100000000)
#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name
#define CONDITION(name) FLY__V1__SERVICE_CONDITION__SERVICE_CONDITION_##name

/* What stays the same in all releases. A service depends only on those before it. */
struct service {
    char name[4];
    bool job; /* it exits with code 0 */
    bool checked;
    bool resumes; /* its host starts it after a power cut, as for `restart: always` */
    unsigned volumes;
    char *volume_names[VOLUMES];
    Fly__V1__Service pb;
    Fly__V1__ServiceDependency dependencies[SERVICES];
    Fly__V1__ServiceDependency *pointers[SERVICES];
};

enum flaw { FLAW_NONE, FLAW_EXITS, FLAW_HANGS };

/* One workload of a service. Its digest is its index. Times are the latest ones; 0: never. */
struct build {
    int service;
    enum flaw flaw;
    char digest[8];
    int64_t writes_ms; /* its first start writes to its volume for this long before it listens */
    bool written;      /* that has finished */
    int64_t began_ms;
    int64_t ran_ms;
    int64_t healthy_ms;
    int64_t healthy_run_ms; /* when the latest run began that has been healthy */
    int64_t completed_ms;
};

struct sim_vm {
    Fly__V1__Vm logged;
    Fly__V1__AppReplica replica;
    Fly__V1__AppStart start;
    char id[12];
    struct build *build;
    uint32_t turn; /* that the host acts on */
    bool runs;
    bool stopping;
    bool lost;    /* to a power cut */
    bool resumed; /* by its host */
    int64_t began_ms;
    int64_t next_ms; /* of its start, or of its end */
    int64_t ready_ms;
    int64_t written_ms; /* when its writes end; 0: it makes none */
};

struct host {
    char name[4];
    int64_t boot_ms;  /* it has no power before this time */
    int64_t agent_ms; /* and until this one, its log shows the time before the power cut */
    const Fly__V1__App *record;
    bool revives;
    struct sim_vm *vms[VMS_MAX];
    size_t vm_count;
};

/* What a user, or the power company, has done last. */
struct episode {
    const char *name;
    int64_t began_ms;
    unsigned renewed; /* a bit for each service that must start anew before its dependents do */
    bool disturbed;   /* a host lost power in the middle */
};

struct world {
    uint64_t seed;
    bool verbose;
    struct fly_rng rng;
    struct fly_arena arena;
    int64_t now_ms;
    struct service services[SERVICES];
    struct build builds[BUILDS_MAX];
    int build_count;
    struct host hosts[HOSTS_MAX];
    int host_count;
    uint32_t host_room;        /* for so many VMs */
    int volume_hosts[VOLUMES]; /* plus 1; 0: it does not exist */
    unsigned vm_serial;
    const Fly__V1__App *record;
    struct app_timers timers;
    struct episode episode;
    unsigned stopped; /* a bit for each service that the user has stopped */
};

/* --- world.c --- */

__attribute__((format(printf, 2, 3))) _Noreturn void violated(const struct world *w,
                                                              const char *format, ...);
#define REQUIRE(w, condition, ...) ((condition) ? (void)0 : violated(w, __VA_ARGS__))
__attribute__((format(printf, 2, 3))) void trace(const struct world *w, const char *format, ...);
/* Zeroed memory that lasts as long as the seed. */
void *world_alloc(struct world *w, size_t size);
bool chance(struct world *w, unsigned per_mille);
int between(struct world *w, int low, int high);
struct build *build_of(struct world *w, const char *digest);

/* --- checks.c --- */

/* The VM's program is about to begin. */
void check_begin(struct world *w, int host, const struct sim_vm *vm);
/* The VM's program gets its stop signal. */
void check_stop(struct world *w, const struct sim_vm *vm);
/* The cluster has come to rest. */
void check_rest(struct world *w, const Fly__V1__AppStatus *status);

/* --- hosts.c --- */

bool host_is_up(const struct world *w, int host);
void host_cut_power(struct world *w, int host);
void host_tick(struct world *w, int host);
/* The view lasts until the next call. */
const struct app_view *hosts_view(struct world *w);

/* --- coordinator.c --- */

/* False: the change was refused. */
bool coordinator_change(struct world *w, Fly__V1__ChangeAppRequest *request);
/* Advances the world until nothing is left to do, and checks the result. */
void coordinator_settle(struct world *w);

/* --- users.c --- */

void users_write_project(struct world *w);
void users_play_episode(struct world *w);

#endif
