#include "node/cluster/join/renewing.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <sodium.h>

#include "node/cluster/join/join.h"
#include "node/cluster/peers/directory.h"
#include "node/statedir/renewal.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/time.h"

enum {
    LOOK_S = 3600, /* a wall clock may be set meanwhile */
    AGAIN_S = 1,   /* nobody gave one; then twice as long, up to LOOK_S */
    QUIET_S = 8,   /* members are still being found: no word about it */
    ASK_MS = 3000, /* for each member */
};

struct renewing {
    struct identity *identity;
    struct gossip_thread *gossip;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool ending;
    time_t again_s; /* the thread's: until it asks again, if it has to */
};

static bool is_ending(struct renewing *r)
{
    (void)pthread_mutex_lock(&r->mutex);
    bool ending = r->ending;
    (void)pthread_mutex_unlock(&r->mutex);
    return ending;
}

/* By the members that admit, until one gives it. */
static enum fly_status ask_members(struct renewing *r, struct identity *copy,
                                   struct fly_error *error)
{
    struct gossip_member *members = calloc(DIRECTORY_MEMBERS_MAX, sizeof *members);
    enum fly_status status =
        fly_error_set(error, FLY_UNAVAILABLE, "no node with the admit role is alive");

    FLY_CHECK(members != NULL);
    uint32_t count = gossip_thread_members(r->gossip, members, DIRECTORY_MEMBERS_MAX);
    for (uint32_t i = 0; i < count && i < DIRECTORY_MEMBERS_MAX && status != FLY_OK; i++) {
        const struct gossip_member *m = &members[i];
        struct join_address at = {.port = m->meta.rpc_port, .tls = m->meta.tls};
        if (m->self || (m->credential.roles & NODE_ROLE_ADMIT) == 0 || m->state != GOSSIP_ALIVE ||
            is_ending(r)) {
            continue;
        }
        memcpy(at.ip, m->meta.address.ip, sizeof at.ip);
        *copy = *r->identity; /* without what a refused answer left in it */
        status = join_renew(copy, &at, ASK_MS, error);
    }
    free(members);
    return status;
}

static enum fly_status renew(struct renewing *r, struct fly_error *error)
{
    struct identity *copy = malloc(sizeof *copy);
    char until[FLY_TIME_TEXT_SIZE];

    FLY_CHECK(copy != NULL);
    *copy = *r->identity; /* nobody but this thread changes it */
    enum fly_status status = copy->has_admission ? identity_renew(copy, fly_clock_wall_ms(), error)
                                                 : ask_members(r, copy, error);
    if (status == FLY_OK) {
        renewal_take(r->identity, &copy->credential);
        gossip_thread_set_credential(r->gossip, &copy->credential);
        fly_time_format(copy->credential.expires_ms, until);
        fly_log_info("node.credential_renewed", F_STR("until", until));
    }
    sodium_memzero(copy, sizeof *copy);
    free(copy);
    return status;
}

/* Seconds until the next look. */
static time_t look(struct renewing *r)
{
    const struct credential *c = &r->identity->credential;
    char until[FLY_TIME_TEXT_SIZE];
    struct fly_error error;

    if (fly_clock_wall_ms() < renewal_due_ms(c) || renew(r, &error) == FLY_OK) {
        r->again_s = AGAIN_S;
        return LOOK_S;
    }
    time_t wait_s = r->again_s;
    r->again_s = 2 * wait_s < LOOK_S ? 2 * wait_s : LOOK_S;
    if (wait_s > QUIET_S) {
        fly_time_format(c->expires_ms, until);
        fly_log_warn(
            "node.credential_runs_out", F_STR("at", until), F_STR("error", error.text),
            F_STR("hint", "start a node with the admit role, running this version or later"));
    }
    return wait_s;
}

static void *run(void *user)
{
    struct renewing *r = user;

    (void)pthread_mutex_lock(&r->mutex);
    while (!r->ending) {
        (void)pthread_mutex_unlock(&r->mutex);
        time_t wait_s = look(r);
        (void)pthread_mutex_lock(&r->mutex);
        struct timespec until;
        FLY_CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
        until.tv_sec += wait_s;
        while (!r->ending && pthread_cond_timedwait(&r->changed, &r->mutex, &until) == 0) {
            /* woken for nothing */
        }
    }
    (void)pthread_mutex_unlock(&r->mutex);
    return NULL;
}

struct renewing *renewing_create(struct identity *identity, struct gossip_thread *gossip)
{
    struct renewing *r = calloc(1, sizeof *r);
    pthread_condattr_t monotonic;
    sigset_t all;
    sigset_t old;

    FLY_CHECK(r != NULL);
    r->identity = identity;
    r->gossip = gossip;
    r->again_s = AGAIN_S;
    FLY_CHECK(pthread_mutex_init(&r->mutex, NULL) == 0);
    FLY_CHECK(pthread_condattr_init(&monotonic) == 0 &&
              pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    FLY_CHECK(pthread_cond_init(&r->changed, &monotonic) == 0);
    (void)pthread_condattr_destroy(&monotonic);
    (void)sigfillset(&all); /* signals are the loop's */
    FLY_CHECK(pthread_sigmask(SIG_BLOCK, &all, &old) == 0);
    FLY_CHECK(pthread_create(&r->thread, NULL, run, r) == 0);
    FLY_CHECK(pthread_sigmask(SIG_SETMASK, &old, NULL) == 0);
    return r;
}

void renewing_destroy(struct renewing *r)
{
    if (r == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&r->mutex);
    r->ending = true;
    (void)pthread_cond_signal(&r->changed);
    (void)pthread_mutex_unlock(&r->mutex);
    (void)pthread_join(r->thread, NULL);
    (void)pthread_cond_destroy(&r->changed);
    (void)pthread_mutex_destroy(&r->mutex);
    free(r);
}
