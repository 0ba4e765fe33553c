#include "node/platform/apps/host/stage_host.h"

#include <stdlib.h>
#include <string.h>

#include "node/placement/launch.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/records/app_access.h"
#include "node/platform/storage/release_store.h"
#include "node/platform/storage/runtime_needs.h"
#include "node/server/front_timers.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/container/host_access.h"

enum {
    HOLD_MS = 2000,    /* after this time a call is answered with `fetching` */
    LINGER_MS = 10000, /* a failure waits so long for the repeated call */
    STAGINGS_MAX = 128,
};

/* Outlives the calls that wait for it, so that a repeated call finds the transfer in progress. */
struct staging {
    struct fly_list link;
    struct front *front;
    struct front_timer timer;
    struct fly_workload workload;
    char uploader[FLY_SUBJECT_SIZE];
    bool runs;
    bool image;
    uint64_t ticket; /* of the call that waits; 0: none */
    bool failed;
    struct refusal refusal;
};

const Fly__V1__Workload *stage_check(const struct front *f, struct rpc_call *call,
                                     const struct gate_peer *user, struct fly_bytes packed,
                                     struct fly_workload *digest)
{
    struct front_needs needs;
    struct fly_error error;

    if (!front_workload(call, packed, digest, &needs)) {
        return NULL;
    }
    if (needs.workload->release == NULL || !fly_name_ok(needs.workload->owner)) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "a staged workload needs a release and a valid owner");
        return NULL;
    }
    if (app_access_stage(f, user, needs.workload, &error) != FLY_OK) {
        front_turn_away(call, error.status, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "ask the app's owner, or use a token with the scope admin", "%s",
                        error.text);
        return NULL;
    }
    return needs.workload;
}

/* --- refusals --- */

static void explain_lack(const struct front *f, enum host_lack_kind kind, const char *what,
                         const char *arch, struct refusal *r)
{
    struct host_lack lack = {.kind = kind};
    struct host_facts facts;

    (void)hosts_own(f->config.hosts, &facts);
    (void)fly_copy_string(lack.machine, sizeof lack.machine, facts.machine);
    (void)fly_copy_string(lack.what, sizeof lack.what, what);
    front_hosts_say_lack(f, &lack, f->config.region, arch, r);
}

static void explain(struct staging *s, const struct fly_error *error, bool fetching)
{
    const struct front *f = s->front;
    const enum fly_status status = error->status;
    struct refusal *r = &s->refusal;
    struct host_facts facts;

    (void)hosts_own(f->config.hosts, &facts);
    if (status == FLY_NOT_FOUND || (fetching && status == FLY_UNAVAILABLE && !f->stopping)) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_FOLDER_MISSING, false,
                    "upload the files with `flyrpc deploy`",
                    "the app's %s is not on machine %s: %s", s->image ? "image" : "directory",
                    facts.machine, error->text);
        r->slice = f->config.tag;
    } else if (!fetching && (status == FLY_UNIMPLEMENTED || status == FLY_ALREADY_EXISTS)) {
        explain_lack(f, status == FLY_UNIMPLEMENTED ? HOST_LACKS_PROGRAM : HOST_LACKS_VOLUME,
                     error->text, "", r);
    } else if (!fetching && status == FLY_PERMISSION_DENIED) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_HOST_ACCESS, false,
                    HOST_ACCESS_HINT, "machine %s does not allow the host access: %s",
                    facts.machine, error->text);
    } else if (status == FLY_RESOURCE_EXHAUSTED) {
        refusal_set(r, status, FLY__V1__REASON__REASON_REGION_FULL, false,
                    "request less with --disk, or free disk space on a host", "machine %s: %s",
                    facts.machine, error->text);
        r->advice =
            (struct setting_advice){"free disk space on a host, or request less with", "disk", ""};
    } else {
        refusal_set(r, status, FLY__V1__REASON__REASON_NONE, status == FLY_UNAVAILABLE, NULL,
                    "machine %s cannot store the release: %s", facts.machine, error->text);
    }
}

/* --- a staging in progress --- */

static struct rpc_call *take_call(struct staging *s)
{
    struct rpc_call *call = s->ticket != 0 ? front_slot_give(&s->front->served, s->ticket) : NULL;

    s->ticket = 0;
    return call;
}

static void reply(struct rpc_call *call, bool fetching)
{
    Fly__V1__StageReply message = FLY__V1__STAGE_REPLY__INIT;

    message.fetching = fetching;
    if (call != NULL) {
        rpc_call_reply(call, &message.base);
    }
}

static void free_staging(struct staging *s)
{
    front_timer_unset(&s->timer);
    fly_list_drop(&s->link);
    free(s);
}

static void on_timer(struct front *f, struct front_timer *timer)
{
    struct staging *s = FLY_CONTAINER(timer, struct staging, timer);

    (void)f;
    if (s->failed) {
        free_staging(s);
    } else {
        reply(take_call(s), true);
    }
}

static void on_stored(void *user, const struct fly_error *error,
                      const struct release_result *result)
{
    struct staging *s = user;
    struct rpc_call *call = take_call(s);

    if (error->status == FLY_OK) {
        runtime_needs_note(app_host_state(s->front)->runtime_needs, result);
    }
    if (error->status == FLY_OK || (call == NULL && s->front->stopping)) {
        reply(call, false);
        free_staging(s);
        return;
    }
    explain(s, error, result->fetching);
    if (call != NULL) {
        refusal_send(call, &s->refusal);
        free_staging(s);
    } else {
        s->failed = true;
        front_timer_set(s->front, &s->timer, LINGER_MS, on_timer);
    }
}

/* NULL: too many are in progress. */
static struct staging *find_or_start(struct front *f, const struct fly_workload *workload,
                                     const Fly__V1__StagedWorkload *staged)
{
    size_t count = 0;

    for (struct fly_list *at = app_host_state(f)->stagings.next; at != &app_host_state(f)->stagings;
         at = at->next, count++) {
        struct staging *s = FLY_CONTAINER(at, struct staging, link);
        if (memcmp(&s->workload, workload, sizeof *workload) == 0 &&
            s->runs == (staged->runs != 0) && strcmp(s->uploader, staged->uploader) == 0) {
            return s;
        }
    }
    if (count == STAGINGS_MAX) {
        return NULL;
    }
    struct staging *s = calloc(1, sizeof *s);
    FLY_CHECK(s != NULL);
    s->front = f;
    s->workload = *workload;
    s->runs = staged->runs;
    (void)fly_copy_string(s->uploader, sizeof s->uploader, staged->uploader);
    fly_list_append(&app_host_state(f)->stagings, &s->link);
    release_store(f, staged, on_stored, s);
    return s;
}

/* False: refused here. */
static bool host_suits(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                       const Fly__V1__SliceStageRequest *q)
{
    struct host_facts facts;
    struct refusal r;

    if (f->config.platform->fetch == NULL) {
        refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, NULL,
                    "node %s runs no programs", f->config.node_name);
    } else if (!front_may_be_in(call, user, f->config.region)) {
        return false;
    } else if (!hosts_own(f->config.hosts, &facts)) {
        refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, NULL,
                    "host %s is still starting", f->config.node_name);
    } else if (q->staged->runs && q->arch[0] != '\0' && strcmp(q->arch, facts.arch) != 0) {
        explain_lack(f, HOST_LACKS_ARCH, facts.arch, q->arch, &r);
    } else {
        return true;
    }
    refusal_turn_away(call, &r);
    return false;
}

void stage_here(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                const Fly__V1__SliceStageRequest *q)
{
    Fly__V1__StagedWorkload staged = *q->staged;
    struct fly_workload digest;
    const Fly__V1__Workload *w = stage_check(
        f, call, user, (struct fly_bytes){staged.workload.data, staged.workload.len}, &digest);

    if (w == NULL || !host_suits(f, call, user, q)) {
        return;
    }
    staged.uploader = (char *)(uintptr_t)user->subject;
    struct staging *s = find_or_start(f, &digest, &staged);
    if (s != NULL && s->failed) {
        refusal_send(call, &s->refusal);
        free_staging(s);
        return;
    }
    const uint64_t ticket = s != NULL ? front_slot_take(&f->served, call) : 0;
    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    reply(take_call(s), true); /* only the latest call waits */
    s->ticket = ticket;
    s->image = w->image != NULL;
    front_timer_set(f, &s->timer, HOLD_MS, on_timer);
}
