#include "node/platform/runtime/agent/renewals.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/standby_parts.h"
#include "node/platform/runtime/standby/layout.h"
#include "proto/base/check.h"

struct group_lease {
    uint64_t group;
    int64_t until_ms;
    bool is_asked; /* a renewal awaits its answer; the node sends one at a time */
    uint64_t ticket;
};

struct stream_order {
    struct fly_list link;
    uint64_t group;
    uint64_t ended_id; /* 0: the order only observes */
    uint64_t ticket;
};

struct renewals {
    struct agent *agent;
    pthread_t thread;
    pthread_mutex_t telling; /* keeps an earlier lease from reaching a tracker after a later one */

    pthread_mutex_t mutex; /* for the rest; nobody holds it while waiting for a disk */
    pthread_cond_t changed;
    struct group_lease *leases;
    size_t lease_count;
    struct fly_list stream_orders;
    bool has_work;
    bool stop;
};

static void lock(pthread_mutex_t *mutex)
{
    FLY_CHECK(pthread_mutex_lock(mutex) == 0);
}

static void unlock(pthread_mutex_t *mutex)
{
    FLY_CHECK(pthread_mutex_unlock(mutex) == 0);
}

void renewals_wake(struct renewals *r)
{
    lock(&r->mutex);
    r->has_work = true;
    FLY_CHECK(pthread_cond_signal(&r->changed) == 0);
    unlock(&r->mutex);
}

/* --- volumes --- */

static struct group_lease *lease_of(struct renewals *r, uint64_t group)
{
    for (size_t i = 0; i < r->lease_count; i++) {
        if (r->leases[i].group == group) {
            return &r->leases[i];
        }
    }
    r->leases = reallocarray(r->leases, r->lease_count + 1, sizeof r->leases[0]);
    FLY_CHECK(r->leases != NULL);
    r->leases[r->lease_count] = (struct group_lease){.group = group};
    return &r->leases[r->lease_count++];
}

static void add_stream_order(struct renewals *r, const Fly__V1__StandbyOrder *order,
                             uint64_t ticket)
{
    struct stream_order *waiting = malloc(sizeof *waiting);

    FLY_CHECK(waiting != NULL);
    *waiting = (struct stream_order){
        .group = order->copy->id,
        .ended_id = order->verb == STANDBY_VERB(END_STREAM) ? order->stream : 0,
        .ticket = ticket};
    lock(&r->mutex);
    fly_list_append(&r->stream_orders, &waiting->link);
    unlock(&r->mutex);
}

bool renewals_take_order(struct renewals *r, struct fly_bytes packed, uint64_t ticket)
{
    Fly__V1__StandbyOrder *order = fly__v1__standby_order__unpack(NULL, packed.size, packed.data);
    bool is_taken = false;

    if (order == NULL) {
        return false;
    }
    if (order->verb == STANDBY_VERB(PERMIT) && order->copy != NULL) {
        lock(&r->mutex);
        struct group_lease *lease = lease_of(r, order->copy->id);
        lease->until_ms = order->until_ms;
        is_taken = order->only_renews && !lease->is_asked;
        if (is_taken) {
            lease->is_asked = true;
            lease->ticket = ticket;
        }
        unlock(&r->mutex);
    } else if (order->copy != NULL && (order->verb == STANDBY_VERB(END_STREAM) ||
                                       (order->verb == STANDBY_VERB(LIST) && order->only_stream))) {
        add_stream_order(r, order, ticket);
        is_taken = true;
    }
    fly__v1__standby_order__free_unpacked(order, NULL);
    if (is_taken) {
        renewals_wake(r);
    }
    return is_taken;
}

/* -1: errno. */
static int open_group(const struct renewals *r, uint64_t group)
{
    char name[LAYOUT_NAME_SIZE];
    char path[PATH_MAX + sizeof "/standby/" + LAYOUT_NAME_SIZE];

    (void)snprintf(path, sizeof path, "%s/standby/%s", r->agent->dir, layout_name("", group, name));
    return open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

int64_t renewals_tell_tracker(struct renewals *r, uint64_t group)
{
    const int dir = open_group(r, group);

    if (dir < 0) {
        return 0;
    }
    lock(&r->telling);
    lock(&r->mutex);
    const int64_t until_ms = lease_of(r, group)->until_ms;
    unlock(&r->mutex);
    const bool is_told = layout_set_lease(dir, until_ms);
    const int error = errno;
    unlock(&r->telling);
    (void)close(dir);
    errno = error;
    return is_told ? until_ms : 0;
}

/* False: the table has no such index. */
static bool take_lease(struct renewals *r, size_t index, struct group_lease *out)
{
    lock(&r->mutex);
    const bool exists = index < r->lease_count;
    if (exists) {
        *out = r->leases[index];
        r->leases[index].is_asked = false;
    }
    unlock(&r->mutex);
    return exists;
}

static void renew_volumes(struct renewals *r)
{
    const struct agent_hooks *hooks = &r->agent->hooks;
    struct group_lease lease;

    for (size_t i = 0; take_lease(r, i, &lease); i++) {
        if (!lease.is_asked) {
            continue;
        }
        struct agent_told told = {.error.status = FLY_OK}; /* with an empty StandbyAnswer */
        if (renewals_tell_tracker(r, lease.group) == 0) {
            (void)fly_error_set(&told.error, FLY_UNAVAILABLE, "cannot reach the tracker");
        }
        hooks->told(hooks->user, lease.ticket, &told);
    }
}

/* NULL: none waits. The caller frees it. */
static struct stream_order *take_stream_order(struct renewals *r)
{
    struct stream_order *order = NULL;

    lock(&r->mutex);
    if (!fly_list_empty(&r->stream_orders)) {
        order = FLY_CONTAINER(r->stream_orders.next, struct stream_order, link);
        fly_list_drop(&order->link);
    }
    unlock(&r->mutex);
    return order;
}

static void serve_streams(struct renewals *r)
{
    for (struct stream_order *order; (order = take_stream_order(r)) != NULL; free(order)) {
        const int dir = open_group(r, order->group);
        standby_streams_answer(r->agent, dir, order->group, order->ended_id, order->ticket);
        if (dir >= 0) {
            (void)close(dir);
        }
    }
}

/* --- VMs --- */

/* A keeper that does not listen yet gets its lease when the agent finds it. */
static void tell_keeper(const struct agent *a, struct agent_renewal renewal)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    char name[VMID_TEXT_SIZE];
    char line[64];
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return;
    }
    vmid_format(renewal.vm, name);
    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/%s/ctl", a->vms.fd, name);
    const int size = snprintf(line, sizeof line, "{\"do\":\"lease\",\"until_ms\":%" PRId64 "}\n",
                              renewal.until_ms);
    if (connect(fd, (const struct sockaddr *)&at, sizeof at) == 0) {
        (void)send(fd, line, (size_t)size, MSG_NOSIGNAL);
    }
    (void)close(fd);
}

static void renew_vms(struct agent *a)
{
    struct agent_renewal renewal;

    lock(&a->lock);
    while (agent_core_next_renewal(a->core, &renewal)) {
        unlock(&a->lock);
        tell_keeper(a, renewal);
        lock(&a->lock);
    }
    unlock(&a->lock);
}

/* --- the thread --- */

/* False: the thread is to end. */
static bool await_work(struct renewals *r)
{
    lock(&r->mutex);
    while (!r->has_work) {
        FLY_CHECK(pthread_cond_wait(&r->changed, &r->mutex) == 0);
    }
    r->has_work = false;
    const bool stops = r->stop;
    unlock(&r->mutex);
    return !stops;
}

static void *run(void *user)
{
    struct renewals *r = user;

    while (await_work(r)) {
        renew_vms(r->agent);
        renew_volumes(r);
        serve_streams(r);
    }
    return NULL;
}

struct renewals *renewals_create(struct agent *a)
{
    struct renewals *r = malloc(sizeof *r);
    sigset_t all;
    sigset_t before;

    FLY_CHECK(r != NULL);
    *r = (struct renewals){.agent = a,
                           .telling = PTHREAD_MUTEX_INITIALIZER,
                           .mutex = PTHREAD_MUTEX_INITIALIZER,
                           .changed = PTHREAD_COND_INITIALIZER};
    fly_list_init(&r->stream_orders);
    (void)sigfillset(&all); /* signals are for the process's main loop */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int error = pthread_create(&r->thread, NULL, run, r);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error != 0) {
        free(r);
        errno = error;
        return NULL;
    }
    return r;
}

void renewals_destroy(struct renewals *r)
{
    if (r == NULL) {
        return;
    }
    lock(&r->mutex);
    r->stop = true;
    unlock(&r->mutex);
    renewals_wake(r);
    FLY_CHECK(pthread_join(r->thread, NULL) == 0);
    while (!fly_list_empty(&r->stream_orders)) {
        free(take_stream_order(r));
    }
    free(r->leases);
    free(r);
}
