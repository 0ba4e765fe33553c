/* users - clients that change the apps concurrently, and repeat requests with unknown outcomes. */
#include <stdio.h>

#include "proto/model/first_answer.h"
#include "tests/sim/apps/parts.h"

#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name

static int pick_host(struct world *w)
{
    int host = pick(w, w->node_count);

    while (!w->nodes[host].runs) {
        host = pick(w, w->node_count);
    }
    return host;
}

void users_start_legacy_app(struct world *w, int app)
{
    struct build *b = build_create(w, app, 0, (uint32_t)between(w, 1, 5));
    char labels[APP_LABELS_SIZE];

    build_shape(w, b, NULL);
    b->legacy = true;
    b->release.n_processes = 1;
    b->ceiling[0] = b->processes[0].count;
    (void)snprintf(labels, sizeof labels, "release=%u-%s", b->release.number, b->digests[0]);
    if (build_is_leased(b, 0)) {
        (void)snprintf(labels, sizeof labels, "release=%u-%s,failover=%d", b->release.number,
                       b->digests[0], FAILOVER_S);
    }
    for (uint32_t i = 0; i < b->processes[0].count; i++) {
        const int host = pick_host(w);
        b->stored |= 1U << host;
        w->apps[app].volume_slice = b->processes[0].n_volumes > 0 ? slice_of(host) : 0;
        (void)vm_create(w, host, b, 0, labels);
    }
}

/* In every second seed, each release has its own image, and some roll back with data. */
static void add_image(struct world *w, struct build *b, const struct version *read)
{
    if (w->seed % 2 == 0) {
        return;
    }
    for (int i = 0; i <= COMMAND; i++) {
        b->processes[i].image = b->digests[0];
    }
    b->serves = chance(w, 400);
    if (w->build_count % 8 == 0) {
        b->rollout.snapshot_rule = FLY__V1__APP_SNAPSHOT_RULE__APP_SNAPSHOT_RULE_WAIVED;
    }
    if (read != NULL && read->app->n_snapshots > 0 && b->rollout.command == NULL &&
        chance(w, 700)) {
        b->restores = read->app->snapshots[pick(w, (int)read->app->n_snapshots)]->id;
        b->rollout.restores = &b->restores;
        b->rollout.n_restores = 1;
    }
}

/* Some releases ask for a minimum uptime that is longer than their timeout. Of those that replace
 * a release and crash, half have no health check and crash shortly before that time. */
static void choose_uptime(const struct world *w, struct build *b, bool replaces)
{
    enum { PROMISED_MS = 5000, LONG_MS = 18000, MARGIN_MS = 1000 };

    b->rollout.min_uptime_ms = w->build_count % 7 == 0 ? LONG_MS : 0;
    if (b->flaw == FLAW_CRASH && replaces && w->build_count % 2 == 0) {
        b->late_crash_ms = (b->rollout.min_uptime_ms != 0 ? LONG_MS : PROMISED_MS) - MARGIN_MS;
        for (int i = 0; i < PROCESSES; i++) {
            b->processes[i].checked = false;
        }
    }
}

/* Builds a release and stages it on up to two hosts. False: the edge reaches no host. */
static bool prepare_deploy(struct world *w, struct user *u, int edge, const struct version *read)
{
    const struct build *current = read != NULL ? read->decision->intent.current : NULL;
    struct build *b = build_create(w, u->app, read != NULL ? read->app->generation : 0,
                                   read != NULL ? read->app->last_number + 1 : 1);
    bool inherits = false;

    build_shape(w, b, chance(w, 800) ? current : NULL);
    for (int i = 0; i < PROCESSES && w->seed % 5 == 2; i++) {
        b->processes[i].stop_first = (w->seed / 5 + (uint64_t)i) % 3 != 0;
    }
    b->flaw = chance(w, 350) ? (enum flaw)between(w, FLAW_CRASH, FLAWS - 1) : FLAW_NONE;
    b->rollout.baseline = w->build_count % 2 == 0 ? FIRST_ANSWER_NO_ERROR : FIRST_ANSWER_UNTESTED;
    b->migrates = b->flaw == FLAW_NONE && w->seed % 3 == 0 && w->build_count % 2 == 0;
    b->rollout.allow_downtime = w->host_cores < HOST_CORES && chance(w, 400);
    b->processes[0].checked = b->processes[0].checked || b->flaw == FLAW_HANG;
    b->rollout.command = b->flaw == FLAW_COMMAND || chance(w, 200) ? &b->processes[COMMAND] : NULL;
    for (size_t i = 0;
         current != NULL && read->app->rollout == NULL && i < current->release.n_processes; i++) {
        inherits = inherits || (current->processes[i].n_volumes > 0 && chance(w, 500));
    }
    for (int i = 0; i <= COMMAND; i++) {
        const bool names_host = b->processes[i].n_volumes > 0 && !inherits;
        b->processes[i].slice = names_host ? w->apps[u->app].volume_slice : 0;
    }
    for (int i = 0, first = pick(w, w->node_count); i < w->node_count; i++) {
        const int host = (first + i) % w->node_count;
        if (u->request.n_staged < 2 && w->nodes[host].runs && node_reaches(w, edge, host)) {
            b->stored |= 1U << host;
            u->staged[u->request.n_staged++] = slice_of(host);
        }
    }
    choose_uptime(w, b, current != NULL);
    add_image(w, b, read);
    u->build = b;
    u->request.rollout = &b->rollout;
    u->request.any_revision = false;
    return b->stored != 0;
}

static Fly__V1__AppChange choose_change(struct world *w, const Fly__V1__App *record)
{
    static const Fly__V1__AppChange usual[] = {
        CHANGE(DEPLOY), CHANGE(DEPLOY), CHANGE(DEPLOY),  CHANGE(DEPLOY),        CHANGE(DEPLOY),
        CHANGE(SCALE),  CHANGE(SCALE),  CHANGE(SCALE),   CHANGE(STOP),          CHANGE(START),
        CHANGE(START),  CHANGE(MOVE),   CHANGE(DESTROY), CHANGE(COLLABORATORS),
    };

    if (!app_has_release(record) && chance(w, 800)) {
        return CHANGE(DEPLOY);
    }
    if (record != NULL && record->rollout != NULL && chance(w, 150)) {
        return CHANGE(CANCEL);
    }
    return usual[pick(w, FLY_ARRAY_COUNT(usual))];
}

static void begin_request(struct world *w, struct user *u, int edge)
{
    static char *collaborators[] = {TEXT("bob")};
    Fly__V1__ChangeAppRequest *q = &u->request;

    u->app = chance(w, 750) || w->host_cores < HOST_CORES ? 0 : 1;
    const struct version *read = w->nodes[edge].m.records[u->app].version;
    fly__v1__change_app_request__init(q);
    q->name = TEXT(w->apps[u->app].name);
    q->change = choose_change(w, read != NULL ? read->app : NULL);
    q->id = fly_rng_next(&w->rng) | 1;
    q->revision = read != NULL ? read->app->revision : 0;
    q->any_revision = chance(w, 500);
    q->staged = u->staged;
    q->slice = slice_of(pick_host(w));
    q->add = collaborators;
    q->n_add = q->change == CHANGE(COLLABORATORS);
    fly__v1__app_count__init(&u->count);
    u->count.process = chance(w, 300) ? TEXT("worker") : TEXT("");
    u->count.count = (uint32_t)between(w, 0, chance(w, 300) ? 1 : 5);
    u->counts[0] = &u->count;
    q->counts = u->counts;
    q->n_counts = q->change == CHANGE(SCALE);
    u->tries = (unsigned)between(w, 1, 40);
    u->build = NULL;
    if (q->change == CHANGE(DEPLOY) && !prepare_deploy(w, u, edge, read)) {
        q->id = 0;
    }
}

static void take_outcome(struct world *w, struct user *u)
{
    struct app *app = &w->apps[u->app];

    if (u->outcome == OUTCOME_ACKNOWLEDGED) {
        trace(w, "%s change %llx is acknowledged", app->name, (unsigned long long)u->request.id);
        FLY_CHECK(app->acknowledged_count < ACKNOWLEDGED_MAX);
        app->acknowledged[app->acknowledged_count++] = u->request.id;
        cover(COVER_ACKNOWLEDGED);
    }
    if (u->outcome != OUTCOME_UNKNOWN || --u->tries == 0) {
        u->request.id = 0;
        u->next_ms = w->now_ms + between(w, 0, chance(w, 400) ? 1500 : 25000);
    } else {
        u->next_ms = w->now_ms + between(w, 0, 600);
    }
    u->waits = false;
    u->outcome = OUTCOME_NONE;
}

void user_tick(struct world *w, struct user *u, bool active)
{
    if (u->outcome != OUTCOME_NONE) {
        take_outcome(w, u);
    }
    if (u->waits || u->next_ms > w->now_ms || !active) {
        return;
    }
    const int edge = pick(w, w->node_count);
    if (u->request.id == 0 && node_is_awake(w, edge)) {
        u->next_ms = w->now_ms + TICK_MS;
        begin_request(w, u, edge);
    }
    const int coordinator = node_coordinator(w, edge);
    u->waits = u->request.id != 0 && coordinator != NOBODY && node_reaches(w, edge, coordinator) &&
               coordinator_accept(w, coordinator, u);
}
