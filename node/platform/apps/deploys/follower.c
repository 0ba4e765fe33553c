#include "node/platform/apps/deploys/follower.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/auth/auth.h"
#include "node/auth/key_holder.h"
#include "node/platform/apps/deploys/feature_state.h"
#include "node/platform/apps/records/apps.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "node/server/worker.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/base/timeline.h"
#include "proto/model/compat/sentences.h"
#include "proto/model/edge_worker.h"
#include "proto/model/git_source.h"

enum {
    POLL_MS = 15000,
    RETRY_MAX_MS = 300000,
    LOOK_MS = 1000,  /* at the records */
    KEEP_MS = 10000, /* between two extensions of the revocations that have ended branches */
    PROBE_MS = 2000,
    WAKE_GAP_MS = 1000, /* between the starts of two checks that webhooks ask for */
    BRIEF_MS = 5000,    /* an older command is deploying, or waits for a slow git server */
    BRIEF_MAX = 4,      /* younger commands, of all users */
    RUNNING_PER_USER_MAX = 4,
    SCOPES = EDGE_WORKER_GIT_SCOPES | TOKEN_SCOPE_REGIONS,
};

/* One followed branch. */
struct branch {
    struct fly_list link;
    char owner[TOKEN_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];
    char user[TOKEN_SUBJECT_SIZE]; /* who began following */
    int64_t since_ms;              /* as in AppFollow: tells this branch from the app's next one */
    int64_t due_ms;                /* of the next poll, or of the end of the running one */
    int64_t pause_ms;
    int64_t began_ms; /* of the latest poll */
    bool woken;       /* a webhook has arrived since then */
    bool revoked;     /* the running command only records that */
    bool queues;      /* the running command only records a commit that waits for its turn */
    int64_t queue_ms; /* when such a command may run next */
    struct deploy_worker worker;
    struct deploy_output output;
};

struct follower {
    struct fly_list branches; /* the longest waiting first */
    uint32_t running;
    uint64_t version; /* of the records that `branches` reflects */
    int64_t due_ms;
    int64_t look_ms;
    int64_t probe_ms;
    int64_t yield_ms; /* until then, another node follows the branches */
    int64_t began_wall_ms;
    int64_t keep_ms;
    uint64_t book_version; /* at that time */
};

static struct branch *branch_at(const struct fly_list *link)
{
    return FLY_CONTAINER(link, struct branch, link);
}

static void branch_free(struct branch *b)
{
    if (b->worker.pid != 0) {
        deploy_worker_abandon(&b->worker);
    }
    fly_list_drop(&b->link);
    deploy_output_fini(&b->output);
    free(b);
}

/* --- whose rights --- */

static struct gate_peer user_of(const Fly__V1__AppFollow *follow)
{
    struct gate_peer user = {.scopes = SCOPES};

    (void)fly_copy_string(user.subject, sizeof user.subject, follow->by);
    return user;
}

/* A deploy would start a stopped app, so such an app waits. */
static bool is_followed(const struct front *f, const Fly__V1__App *app)
{
    if (app == NULL || app->follow == NULL || app->current == NULL || app->stopped ||
        !fly_name_ok(app->follow->by) ||
        compat_follow_failure(app->follow) == CAUSE(TOKEN_REVOKED)) {
        return false;
    }
    const struct gate_peer user = user_of(app->follow);
    return apps_may_change(app, &user) && apps_resolve(f, &user, "", app->name) == app;
}

static bool is_revoked(const struct front *f, const Fly__V1__AppFollow *follow)
{
    const struct token_key_id key = token_key_id_of(&f->config.keys->active_issuer);

    return token_book_revoked(f->config.gate.book, follow->token, follow->by, key.text,
                              follow->since_ms) != 0;
}

/* A stopped or unshared app cannot record that following has ended, so the revocation must last. */
static void keep_revocations(struct front *f, struct owner_now now)
{
    const struct token_key_id key = token_key_id_of(&f->config.keys->active_issuer);
    const int64_t latest_ms = token_latest_ms(f, now);

    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__AppFollow *follow = apps_at(f, i)->follow;
        if (follow == NULL || compat_follow_failure(follow) == CAUSE(TOKEN_REVOKED)) {
            continue;
        }
        const int64_t revoked_ms =
            token_book_revoked(f->config.gate.book, follow->token, follow->by, key.text, 0);
        /* a clock that was ahead has dated the branch after the revocation */
        if (revoked_ms != 0 && !is_revoked(f, follow) &&
            timeline_is_ahead(follow->since_ms, latest_ms) &&
            !timeline_is_ahead(revoked_ms, latest_ms)) {
            token_revoke_id(f, follow->token, now);
        }
        token_keep_revoked(f, follow->token, follow->by, key.text);
    }
}

/* An id that extends another token's id is revoked with that token. The token for recording a
 * revocation is independent. */
static enum fly_status sign_token(const struct front *f, const Fly__V1__AppFollow *follow,
                                  bool independent, int64_t wall_ms,
                                  char out[static TOKEN_TEXT_MAX + 1], struct fly_error *error)
{
    struct token_claims claims = {.issuer = "flylight",
                                  .scopes = SCOPES,
                                  .issued_ms = wall_ms,
                                  .not_before_ms = wall_ms,
                                  .expires_ms = wall_ms + DEPLOY_WORKER_LIFE_MS};
    struct token_limits limits = {.scopes = SCOPES, .expires_ms = claims.expires_ms};
    struct token_chain chain;
    uint8_t id[16];

    (void)fly_copy_string(claims.subject, sizeof claims.subject, follow->by);
    if (independent || follow->token[0] == '\0' ||
        snprintf(claims.id, sizeof claims.id, "%s.f", follow->token) >= (int)sizeof claims.id) {
        randombytes_buf(id, sizeof id);
        fly_hex_encode(id, sizeof id, claims.id);
        token_mark_put(claims.id, token_revocations_known(f, follow->by));
    }
    enum fly_status status =
        token_claims_sign(&claims, &f->issuer, f->config.identity->record.id, out, error);
    if (status != FLY_OK || follow->region[0] == '\0') {
        return status;
    }
    (void)fly_copy_string(limits.region, sizeof limits.region, follow->region);
    status = token_chain_peek(out, strlen(out), &chain, error);
    status = status == FLY_OK ? token_chain_narrow(&chain, &limits, out, error) : status;
    sodium_memzero(&chain, sizeof chain);
    return status;
}

/* --- which node --- */

static void on_probed(void *front, uint64_t context, struct rpc_reply *reply)
{
    struct front *f = front;
    const struct directory *d = f->config.directory;
    const Fly__V1__HostReply *host = (const Fly__V1__HostReply *)reply->message;

    for (uint32_t i = 0; reply->status == FLY_OK && i < d->member_count; i++) {
        const struct node_id *id = &d->members[i].credential.id;
        if (memcmp(id->bytes, &context, sizeof context) == 0 &&
            key_holder_proof_valid(f, id, host->issuer_proof)) {
            deploys_state(f)->follower->yield_ms =
                host_now().boot_ms + POLL_MS + (int64_t)2 * PROBE_MS;
        }
    }
    rpc_reply_fini(reply);
}

/* Asks the nodes with lower ids whether they hold the key. Only peers and edges know the apps. */
static void probe(struct front *f, int64_t now_ms)
{
    const struct directory *d = f->config.directory;
    const struct node_id *own = &f->config.identity->credential.id;
    const Fly__V1__HostRequest request = FLY__V1__HOST_REQUEST__INIT;
    struct follower *follower = deploys_state(f)->follower;
    const bool first = now_ms > follower->probe_ms + POLL_MS;

    follower->probe_ms = now_ms + POLL_MS;
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct remote_call remote = {
            .to = m, .method = &rpc_slice_host, .request = &request.base, .timeout_ms = PROBE_MS};
        uint64_t context = 0;
        memcpy(&context, m->credential.id.bytes, sizeof context);
        if (directory_serves(m) &&
            (m->credential.roles & m->meta.roles & (NODE_ROLE_PEER | NODE_ROLE_EDGE)) != 0 &&
            directory_precedes(m, own) && front_send(f, &remote, on_probed, f, context) && first) {
            follower->yield_ms = now_ms + PROBE_MS;
        }
    }
}

/* --- polling --- */

static void finish(struct follower *follower, struct branch *b, const char *failure, int64_t now_ms)
{
    const int64_t doubled_ms = 2 * b->pause_ms < RETRY_MAX_MS ? 2 * b->pause_ms : RETRY_MAX_MS;

    if (failure != NULL) {
        fly_log_warn("follow.failed", F_STR("app", b->app), F_STR("owner", b->owner),
                     F_STR("error", failure));
    }
    if (b->queues) { /* the branch still waits for its turn */
        b->due_ms = now_ms;
        b->queue_ms = now_ms + POLL_MS;
    } else {
        b->due_ms = now_ms + (failure != NULL ? b->pause_ms : POLL_MS);
        b->pause_ms = failure != NULL ? doubled_ms : POLL_MS;
    }
    deploy_output_fini(&b->output);
    follower->running--;
}

static void begin(struct front *f, struct branch *b, const Fly__V1__AppFollow *follow,
                  struct owner_now now)
{
    Fly__Worker__Follow step = FLY__WORKER__FOLLOW__INIT;
    char token[TOKEN_TEXT_MAX + 1];
    struct fly_error error;

    b->revoked = is_revoked(f, follow);
    if (b->woken) {
        fly_log_info("follow.webhook", F_STR("app", b->app), F_STR("owner", b->owner));
    }
    b->woken = false;
    b->began_ms = now.boot_ms;
    b->due_ms = now.boot_ms + DEPLOY_WORKER_LIFE_MS;
    deploys_state(f)->follower->running++;
    step.step = b->revoked  ? FLY__WORKER__FOLLOW__STEP__REVOKED
                : b->queues ? FLY__WORKER__FOLLOW__STEP__QUEUE
                            : FLY__WORKER__FOLLOW__STEP__SYNC;
    step.app = b->app;
    if (sign_token(f, follow, b->revoked, front_wall_ms(f, now), token, &error) != FLY_OK ||
        worker_start(&b->worker, f, &WORKER_ORDER(FOLLOW, follow, &step), token, -1, &error) !=
            FLY_OK) {
        finish(deploys_state(f)->follower, b, error.text, now.boot_ms);
    }
    sodium_memzero(token, sizeof token);
}

static void watch(struct front *f, struct branch *b, bool wanted, int64_t now_ms)
{
    char failure[DEPLOY_LINE_SIZE];

    if (deploy_worker_poll(&b->worker, &b->output)) {
        deploy_output_finish(&b->output, failure);
        finish(deploys_state(f)->follower, b, b->worker.exit_code != 0 ? failure : NULL, now_ms);
    } else if (!wanted) {
        deploy_worker_interrupt(&b->worker);
    } else if (now_ms >= b->due_ms) { /* a rollout has its own limits, and may need longer */
        deploy_worker_terminate(&b->worker);
    }
}

enum room { ROOM_NONE, ROOM_TO_QUEUE, ROOM_TO_DEPLOY };

/* A slow command counts only against its own user, so it delays no other user's branch. */
static enum room find_room(const struct follower *follower, const struct branch *b, int64_t now_ms)
{
    uint32_t brief = 0;
    uint32_t own = 0;
    uint32_t own_slow = 0;
    bool user_queues = false;

    for (const struct fly_list *at = follower->branches.prev; at != &follower->branches;
         at = at->prev) { /* a branch that begins moves to the end */
        const struct branch *other = branch_at(at);
        if (other->worker.pid == 0) {
            continue;
        }
        const bool is_brief = now_ms - other->began_ms < BRIEF_MS;
        const bool is_own = strcmp(other->user, b->user) == 0;
        if (is_brief && ++brief >= BRIEF_MAX) {
            return ROOM_NONE;
        }
        if (is_own && other->queues) {
            user_queues = true;
        } else if (is_own) {
            own++;
            own_slow += is_brief ? 0 : 1;
        }
    }
    if (own < RUNNING_PER_USER_MAX) {
        return ROOM_TO_DEPLOY;
    }
    const bool is_due = now_ms >= b->queue_ms || (b->woken && now_ms >= b->began_ms + WAKE_GAP_MS);
    return is_due && own_slow == own && !user_queues ? ROOM_TO_QUEUE : ROOM_NONE;
}

static void advance(struct front *f, struct branch *b, struct owner_now now)
{
    struct follower *follower = deploys_state(f)->follower;
    const Fly__V1__App *app = apps_find(f, b->owner, b->app);
    const bool current = is_followed(f, app) && app->follow->since_ms == b->since_ms;
    const bool due =
        now.boot_ms >= b->due_ms || (b->woken && now.boot_ms >= b->began_ms + WAKE_GAP_MS);

    if (b->worker.pid != 0) {
        watch(f, b, b->revoked || (current && !is_revoked(f, app->follow)), now.boot_ms);
    } else if (!current) {
        branch_free(b);
        follower->version = 0; /* the app may follow another branch */
    } else if (due && now.boot_ms >= follower->yield_ms && !f->stopping &&
               !f->config.directory->in_minority) {
        const enum room room = find_room(follower, b, now.boot_ms);
        if (room == ROOM_NONE) {
            return;
        }
        b->queues = room == ROOM_TO_QUEUE;
        begin(f, b, app->follow, now);
        fly_list_drop(&b->link);
        fly_list_append(&follower->branches, &b->link);
    }
}

/* Returns the app's branch, which it adds if necessary. */
static struct branch *add_branch(struct follower *follower, const Fly__V1__App *app, int64_t now_ms)
{
    for (struct fly_list *at = follower->branches.next; at != &follower->branches; at = at->next) {
        if (strcmp(branch_at(at)->app, app->name) == 0 &&
            strcmp(branch_at(at)->owner, app->owner) == 0) {
            return branch_at(at);
        }
    }
    struct branch *b = calloc(1, sizeof *b);
    FLY_CHECK(b != NULL);
    (void)fly_copy_string(b->owner, sizeof b->owner, app->owner);
    (void)fly_copy_string(b->app, sizeof b->app, app->name);
    (void)fly_copy_string(b->user, sizeof b->user, app->follow->by);
    b->since_ms = app->follow->since_ms;
    b->pause_ms = POLL_MS;
    /* after a restart, the node first learns what was revoked in the meantime */
    b->due_ms = now_ms + (b->since_ms < follower->began_wall_ms ? POLL_MS : 0);
    fly_list_append(&follower->branches, &b->link);
    return b;
}

bool follower_wake(struct front *f, const Fly__V1__App *app)
{
    struct follower *follower = deploys_state(f)->follower;
    const int64_t now_ms = host_now().boot_ms;

    if (!is_followed(f, app)) {
        return false;
    }
    struct branch *b = add_branch(follower, app, now_ms);
    /* A webhook does not shorten the wait for revocations after a restart. */
    b->woken = b->began_ms != 0 || b->due_ms <= now_ms;
    follower->due_ms = follower->look_ms = now_ms;
    return true;
}

static void look(struct front *f, struct owner_now now)
{
    struct follower *follower = deploys_state(f)->follower;

    follower->look_ms = now.boot_ms + LOOK_MS;
    if (follower->version != apps_version(f) + 1) {
        follower->version = apps_version(f) + 1;
        for (size_t i = 0; i < apps_count(f); i++) {
            if (is_followed(f, apps_at(f, i))) {
                (void)add_branch(follower, apps_at(f, i), now.boot_ms);
            }
        }
    }
    if (!fly_list_empty(&follower->branches) && now.boot_ms >= follower->probe_ms) {
        probe(f, now.boot_ms);
    }
}

void follower_turn(struct front *f, struct owner_now now)
{
    struct follower *follower = deploys_state(f)->follower;

    if (now.boot_ms >= follower->keep_ms ||
        follower->book_version != token_book_version(f->config.gate.book)) {
        keep_revocations(f, now);
        follower->keep_ms = now.boot_ms + KEEP_MS;
        follower->book_version = token_book_version(f->config.gate.book);
    }
    if (!f->issues || !f->open) {
        return;
    }
    if (follower->version != apps_version(f) + 1 && follower->look_ms < follower->due_ms) {
        follower->due_ms = follower->look_ms;
    }
    if (now.boot_ms < follower->due_ms) {
        return;
    }
    if (!apps_synced(f) && follower->running == 0) {
        follower->due_ms = follower->look_ms = now.boot_ms + LOOK_MS;
        return;
    }
    if (now.boot_ms >= follower->look_ms) {
        look(f, now);
    }
    const struct fly_list *last = follower->branches.prev;
    for (struct fly_list *at = follower->branches.next, *next; at != &follower->branches;
         at = next) {
        next = at == last ? &follower->branches : at->next; /* a branch may move to the end */
        advance(f, branch_at(at), now);
    }
    follower->due_ms = follower->running > 0 ? now.boot_ms + DEPLOY_WORKER_POLL_MS
                       : !fly_list_empty(&follower->branches) || follower->version == 0
                           ? follower->look_ms
                           : INT64_MAX;
}

int64_t follower_deadline(const struct front *f)
{
    return f->issues && f->open ? deploys_state(f)->follower->due_ms : INT64_MAX;
}

struct follower *follower_create(void)
{
    struct follower *follower = calloc(1, sizeof *follower);

    FLY_CHECK(follower != NULL);
    fly_list_init(&follower->branches);
    follower->began_wall_ms = host_now().wall_ms;
    return follower;
}

void follower_destroy(struct follower *follower)
{
    for (struct fly_list *at = follower->branches.next; at != &follower->branches;) {
        struct branch *b = branch_at(at);
        at = at->next;
        branch_free(b);
    }
    free(follower);
}
