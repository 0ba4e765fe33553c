/*
 * node_launch - launches of programs: the agent stores what is to run before the slice's log has
 * the VM, and says what the machine lacks for it.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.pb-c.h"
#include "node/platform/apps/core/record.h"
#include "node/platform/apps/host/release_fetch.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/parts.h"
#include "node/platform/storage/volume_records.h"
#include "node/slice/cookie.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/failover.h"
#include "proto/model/workload.h"

/* A call that waits for its workload to be on the disk. */
struct run {
    struct fly_list link;
    struct owner_call call;
    struct fly_error error;
    uint64_t volume_plans;
};

void node_launch_stored(void *user, uint64_t cookie, const struct fly_error *error)
{
    struct node *n = user;
    struct run *run = (struct run *)(uintptr_t)cookie;

    run->error = *error;
    (void)platform_post(n, MAIL_CONTROL, MAIL_AGENT_STORED, run);
}

/* Valid until the next call. NULL: the description is invalid, which the agent will say. */
static const Fly__V1__Workload *read_workload(const struct owner_call *call)
{
    static _Alignas(16) uint8_t memory[WORKLOAD_ARENA_SIZE]; /* the loop's thread only */
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    struct fly_error error;

    return workload_check(call->description, &arena, &w, NULL, &error) == FLY_OK ? w : NULL;
}

static uint64_t plan_volumes(struct node *n, const struct owner_call *call,
                             const Fly__V1__Workload *w)
{
    uint64_t plans = 0;

    for (size_t i = 0; w != NULL && i < w->n_volumes; i++) {
        const uint64_t plan = volume_records_plan(n->front, call->subject, w->volumes[i]->name);
        plans = plan > plans ? plan : plans;
    }
    return plans;
}

static void store(struct node *n, const struct owner_call *call, struct owner_now now)
{
    struct node_agent *a = &n->platform->agent;

    /* A node that will not run the program is the key's home all the same. It stores nothing,
     * because a stored workload would list and hold its image here. */
    if (call->purpose == PURPOSE_KEY || a->agent == NULL || agent_phase(a->agent) == AGENT_COMES) {
        host_call(n->host, call, now);
        return;
    }
    const Fly__V1__Workload *w = read_workload(call);
    if (w != NULL && w->builder && strcmp(n->config->builder, BUILDER_OFF) == 0) {
        struct owner_call refused = *call;
        refused.description = refused.env = (struct fly_bytes){.size = 0};
        refused.lack = (struct host_lack){.kind = HOST_LACKS_ACCESS, .what = "builder is off"};
        (void)fly_copy_string(refused.lack.machine, sizeof refused.lack.machine,
                              n->reconcile.host_name);
        host_call(n->host, &refused, now);
        return;
    }
    struct run *run = calloc(1, sizeof *run);
    FLY_CHECK(run != NULL);
    run->call = *call;
    run->call.description = run->call.env = (struct fly_bytes){.size = 0};
    const bool full = n->platform->programs.count >= AGENT_PROGRAMS_MAX;
    if (full || !volume_records_expect(n->front, call->subject, w) || a->jobs >= AGENT_JOBS_MAX ||
        !agent_store(a->agent, call->subject, &call->workload, call->description, call->env,
                     (uint64_t)(uintptr_t)run)) {
        run->call.host_status = FLY_RESOURCE_EXHAUSTED;
        run->call.host_text =
            full ? "a host is limited to 3,000 VMs with a program: destroy unused VMs"
                 : "this host cannot accept more programs at the moment";
        host_call(n->host, &run->call, now);
        free(run);
        return;
    }
    run->volume_plans = plan_volumes(n, call, w);
    a->jobs++;
    fly_list_append(&a->runs, &run->link);
}

/* --- a successor: its description is one that the agent keeps --- */

static void pass_on(struct node *n, struct owner_call *call)
{
    call->lack = (struct host_lack){.kind = HOST_LACKS_PROGRAM, .what = HOST_LACKS_RELEASE};
    if (n->host != NULL) {
        host_call(n->host, call, host_now());
    }
}

/* The record pins a process to the host of its volumes, and limits what a collaborator may use. A
 * stored workload must not bring more. Another node's word is not enough to mount a volume. */
static bool is_declared(const struct node *n, const struct owner_call *call,
                        const Fly__V1__Workload *w)
{
    const Fly__V1__App *app = apps_find(n->front, call->subject, call->name);
    const Fly__V1__AppProcess *p =
        app != NULL ? app_process_stored(app, w->release->number, w->release->digest) : NULL;

    if (cookie_decode(call->cookie).kind != COOKIE_APPS) {
        return w->n_volumes == 0;
    }
    return p != NULL && app_process_declares(p, w);
}

/* False: it is not here. */
static bool take_release(const struct node *n, const Fly__V1__ReleasesReply *reply,
                         struct owner_call *call)
{
    static _Alignas(16) uint8_t memory[WORKLOAD_ARENA_SIZE]; /* the loop's thread only */
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__HostRelease *kept =
        reply != NULL && reply->n_releases > 0 ? reply->releases[0] : NULL;
    const Fly__V1__Workload *w = NULL;
    struct fly_error error;

    if (kept == NULL ||
        workload_check((struct fly_bytes){kept->workload.data, kept->workload.len}, &arena, &w,
                       &call->workload, &error) != FLY_OK ||
        w->release == NULL || !is_declared(n, call, w) ||
        !failover_release_is(call->labels, w->release->digest)) {
        return false;
    }
    call->description = (struct fly_bytes){kept->workload.data, kept->workload.len};
    call->env = (struct fly_bytes){kept->env.data, kept->env.len};
    return true;
}

static void on_release(void *user, uint64_t cookie, const struct agent_told *told)
{
    struct node *n = user;
    struct owner_call *call = (struct owner_call *)(uintptr_t)cookie;
    Fly__V1__ReleasesReply *reply =
        fly__v1__releases_reply__unpack(NULL, told->bytes.size, told->bytes.data);

    if (n->host != NULL && n->platform->agent.told && take_release(n, reply, call)) {
        (void)fly_copy_string(call->region, sizeof call->region, n->platform->agent.region);
        store(n, call, host_now());
    } else {
        pass_on(n, call);
    }
    fly__v1__releases_reply__free_unpacked(reply, NULL);
    free(call);
}

static void ask_release(struct node *n, const struct owner_call *given)
{
    struct owner_call *call = malloc(sizeof *call);
    char digest[FLY_LABELS_SIZE];
    uint8_t env_key[ENV_KEY_SIZE] = {0};

    FLY_CHECK(call != NULL);
    *call = *given;
    failover_digest(call->labels, digest);
    struct release_key key = {call->subject, call->name, failover_release(call->labels), digest};
    const Fly__V1__App *app = apps_find(n->front, call->subject, call->name);
    const Fly__V1__AppProcess *p = app != NULL ? app_process_of(app, key.number, digest) : NULL;
    if (p != NULL) { /* an unchanged service keeps the label of an earlier release */
        key.number = app_release_of(app, p)->number;
    }
    if (n->platform->agent.told) {
        agent_env_key(n->platform->agent.agent, env_key);
    }
    if (!n->platform->agent.told || call->name[0] == '\0' ||
        !release_read(n->front, &key, env_key, on_release, n, (uint64_t)(uintptr_t)call)) {
        pass_on(n, call);
        free(call);
    }
}

void node_launch(void *user, const struct owner_call *call, struct owner_now now)
{
    if (call->succeeds) {
        ask_release(user, call);
    } else {
        store(user, call, now);
    }
}

/* --- the agent's answer --- */

/* What keeps this machine from running it, though the slice may have room. */
static void look_for_lack(const struct node *n, struct run *run)
{
    struct host_lack *lack = &run->call.lack;

    lack->memory_bytes = n->platform->facts.fixed.memory_bytes;
    lack->memory_free_bytes = facts_memory_free(&n->platform->facts);
    if (run->call.arch[0] != '\0' && strcmp(run->call.arch, n->platform->facts.fixed.arch) != 0) {
        lack->kind = HOST_LACKS_ARCH;
        (void)fly_copy_string(lack->what, sizeof lack->what, n->platform->facts.fixed.arch);
    } else if (run->error.status == FLY_UNIMPLEMENTED) {
        lack->kind = HOST_LACKS_PROGRAM;
        (void)fly_copy_string(lack->what, sizeof lack->what, run->error.text);
    } else if (run->error.status == FLY_ALREADY_EXISTS) {
        lack->kind = HOST_LACKS_VOLUME;
        (void)fly_copy_string(lack->what, sizeof lack->what, run->error.text);
    } else if (run->error.status == FLY_PERMISSION_DENIED) {
        lack->kind = HOST_LACKS_ACCESS;
        (void)fly_copy_string(lack->what, sizeof lack->what, run->error.text);
    } else if (lack->memory_free_bytes < RESERVED(&run->call).memory_bytes) {
        lack->kind = HOST_LACKS_MEMORY;
    }
    (void)fly_copy_string(lack->machine, sizeof lack->machine, n->reconcile.host_name);
}

/* The agent went away, or the edge does not have its key for variables yet: the edge asks again,
 * with what it knows by then. All else stays as it is. */
static void put_off(struct run *run)
{
    bool soon =
        run->error.status == FLY_UNAVAILABLE || run->error.status == FLY_FAILED_PRECONDITION;

    fly_log_warn("workload.refused", F_STR("error", run->error.text));
    run->call.host_status = soon ? FLY_UNAVAILABLE : FLY_RESOURCE_EXHAUSTED;
    run->call.host_text = soon ? "the host is not ready for this program yet"
                               : "the host could not store the workload description";
}

static void call_owner(struct front *f, void *user)
{
    struct node *n = f->config.agent_user;
    struct run *run = user;

    if (n->host != NULL) {
        host_call(n->host, &run->call, host_now());
    }
    free(run);
}

void node_launch_deliver(struct node *n, void *letter)
{
    struct run *run = letter;

    fly_list_drop(&run->link);
    look_for_lack(n, run);
    bool lacks = run->call.lack.kind != HOST_LACKS_NOTHING;
    run->call.folder_missing = run->error.status == FLY_NOT_FOUND && !lacks;
    run->call.disk_short = run->error.status == FLY_RESOURCE_EXHAUSTED && !lacks;
    if (run->error.status != FLY_OK && !run->call.folder_missing && !run->call.disk_short &&
        !lacks) {
        put_off(run);
    }
    volume_records_await(n->front, run->error.status == FLY_OK ? run->volume_plans : 0, call_owner,
                         run);
}

void node_launch_fini(struct node *n)
{
    for (struct fly_list *at = n->platform->agent.runs.next;
         at != NULL && at != &n->platform->agent.runs;) {
        struct run *run = FLY_CONTAINER(at, struct run, link);
        at = at->next;
        free(run);
    }
}
