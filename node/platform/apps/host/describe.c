#include "node/platform/apps/host/describe.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/host/release_fetch.h"
#include "node/platform/apps/records/shared_state.h"
#include "proto/base/check.h"
#include "proto/model/failover.h"
#include "proto/model/workload.h"

/* The stored workload of one VM's release. */
struct description {
    struct fly_list link;
    uint64_t vm;
    int64_t asked_ms;
    bool answered;
    Fly__V1__Workload *workload; /* NULL: the host does not store the release */
};

static struct description *find(const struct reconciler *r, uint64_t vm)
{
    struct app_host_state *state = app_host_state(r->f);

    for (struct fly_list *at = state->descriptions.next; at != &state->descriptions;
         at = at->next) {
        if (FLY_CONTAINER(at, struct description, link)->vm == vm) {
            return FLY_CONTAINER(at, struct description, link);
        }
    }
    return NULL;
}

static void drop(struct description *one)
{
    fly_list_drop(&one->link);
    message_free(one->workload);
    free(one);
}

static void on_read(void *user, uint64_t vm, const struct agent_told *told)
{
    const struct front *f = user;
    struct description *one = reconciler_of(f) != NULL ? find(reconciler_of(f), vm) : NULL;

    if (one == NULL || one->answered) {
        return;
    }
    if (told->error.status == FLY_UNAVAILABLE) {
        drop(one);
        return;
    }
    Fly__V1__ReleasesReply *reply =
        fly__v1__releases_reply__unpack(NULL, told->bytes.size, told->bytes.data);
    const Fly__V1__HostRelease *kept =
        reply != NULL && reply->n_releases > 0 ? reply->releases[0] : NULL;
    if (kept != NULL && kept->workload.len > 0) {
        one->workload = fly__v1__workload__unpack(NULL, kept->workload.len, kept->workload.data);
    }
    one->answered = true;
    message_free(reply);
}

/* NULL: the agent has yet to answer. */
static const struct description *description_of(struct reconciler *r,
                                                const Fly__V1__AppReplica *replica, int64_t now_ms)
{
    const struct front_config *config = &r->f->config;
    const struct release_key key = {replica->vm->subject, replica->vm->name, replica->release,
                                    replica->digest};
    uint64_t vm = 0;

    FLY_CHECK(vmid_parse(replica->vm->id, &vm));
    struct description *one = find(r, vm);
    if (one == NULL &&
        release_read(r->f, &key, config->hooks->env_key(config->agent_user), on_read, r->f, vm)) {
        one = calloc(1, sizeof *one);
        FLY_CHECK(one != NULL);
        *one = (struct description){.vm = vm, .asked_ms = now_ms};
        fly_list_append(&app_host_state(r->f)->descriptions, &one->link);
    }
    return one != NULL && one->answered ? one : NULL;
}

static void take_workload(Fly__V1__AppRelease *release, const Fly__V1__Workload *w,
                          struct pool *pool)
{
    Fly__V1__AppProcess *p = release->processes[0];

    p->web = w->port != 0;
    p->port = w->port;
    p->unpublished = w->unpublished;
    p->http2 = w->http2;
    p->sticky = w->sticky;
    p->open = w->open;
    p->site = workload_is_site(w);
    p->checked =
        strcmp(workload_health(w), "none") != 0 || (w->check != NULL && w->check->n_command > 0);
    p->start_period_ms = w->check != NULL ? w->check->start_period_ms : 0;
    p->volumes = pool_take(pool, w->n_volumes, sizeof(void *));
    for (; p->n_volumes < w->n_volumes; p->n_volumes++) {
        p->volumes[p->n_volumes] = w->volumes[p->n_volumes]->name;
    }
    p->links = pool_take(pool, w->n_links, sizeof(void *));
    for (; p->n_links < w->n_links; p->n_links++) {
        p->links[p->n_links] = w->links[p->n_links]->name;
    }
    if (w->release != NULL) {
        p->arch = w->release->arch;
        p->sleep_ms = w->sleep_ms;
        p->subnet = w->subnet;
        p->name = w->release->process[0] != '\0' ? w->release->process : p->name;
        release->region = w->release->region;
        release->source = w->release->source;
    }
}

static Fly__V1__AppRelease *release_of(const Fly__V1__AppReplica *replica,
                                       const Fly__V1__Workload *w, struct pool *pool)
{
    Fly__V1__AppRelease *release = pool_message(pool, &fly__v1__app_release__descriptor);
    Fly__V1__AppProcess *p = pool_message(pool, &fly__v1__app_process__descriptor);

    release->processes = pool_take(pool, 1, sizeof(void *));
    release->processes[release->n_processes++] = p;
    release->number = p->release = replica->release;
    release->region = replica->vm->region;
    release->failover_s = failover_seconds(replica->vm->labels);
    release->failover = release->failover_s != 0 ? FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE
                                                 : FLY__V1__APP_FAILOVER__APP_FAILOVER_DEFAULT;
    p->name = pool_text(pool, w == NULL || w->port != 0 ? "web" : "worker");
    p->digest = replica->digest;
    p->cores = replica->vm->cores;
    p->memory_bytes = replica->vm->memory_bytes;
    RESERVATION_SET(p, RESERVATION_OF(replica->vm));
    if (w != NULL) {
        take_workload(release, w, pool);
    }
    return release;
}

static bool is_described(const Fly__V1__AppReport *report, const Fly__V1__AppReplica *replica)
{
    for (size_t i = 0; i < report->n_unmanaged; i++) {
        if (app_process_is(report->unmanaged[i]->processes[0], replica->release, replica->digest)) {
            return true;
        }
    }
    return false;
}

void describe_unmanaged(struct reconciler *r, Fly__V1__AppReport *report, struct pool *pool,
                        int64_t now_ms)
{
    report->unmanaged = pool_take(pool, report->n_replicas, sizeof(void *));
    for (size_t i = 0; i < report->n_replicas; i++) {
        const Fly__V1__AppReplica *replica = report->replicas[i];
        if (replica->slice != r->f->config.tag || is_described(report, replica) ||
            strlen(replica->digest) > APP_DIGEST_MAX) {
            continue;
        }
        const struct description *one = description_of(r, replica, now_ms);
        if (one == NULL) {
            report->busy = true;
            continue;
        }
        report->unmanaged[report->n_unmanaged++] = release_of(replica, one->workload, pool);
        report->stored = one->workload != NULL ? replica->release : report->stored;
    }
}

void describe_expire(struct reconciler *r, int64_t before_ms)
{
    struct app_host_state *state = app_host_state(r->f);

    for (struct fly_list *at = state->descriptions.next, *next = NULL; at != &state->descriptions;
         at = next) {
        next = at->next;
        if (FLY_CONTAINER(at, struct description, link)->asked_ms < before_ms) {
            drop(FLY_CONTAINER(at, struct description, link));
        }
    }
}
