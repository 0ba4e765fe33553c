#include "node/platform/apps/deploys/hooks.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/deploys.rpc.h"
#include "node/auth/holder_exchange.h"
#include "node/platform/apps/deploys/feature_state.h"
#include "node/platform/apps/deploys/follower.h"
#include "node/platform/apps/records/apps.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/app/app_life.h"

enum {
    SECRET_BYTES = 24,
    SECRET_SIZE = 2 * SECRET_BYTES + 1,
    BODY_MAX = 512 << 10,
    VERIFICATIONS_PER_S = 20, /* anonymous callers spend the loop's time */
    WAKE_MS = 2000,
};

/* The latest delivery for one app. */
struct delivery {
    struct fly_list link;
    char owner[TOKEN_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];
    char secret[SECRET_SIZE];
    int64_t boot_ms;
    bool ping;
};

struct hooks {
    struct fly_list deliveries;
    int64_t second; /* of the boot clock */
    uint32_t verifications;
};

static bool has_hook(const Fly__V1__App *app)
{
    return app != NULL && app->current != NULL && app->follow != NULL;
}

static void derive_secret(const struct front *f, const char *owner, const char *app, uint64_t salt,
                          char out[static SECRET_SIZE])
{
    char purpose[TOKEN_SUBJECT_SIZE + FLY_NAME_SIZE + 64];
    uint8_t bytes[SECRET_BYTES];

    (void)snprintf(purpose, sizeof purpose, "flylight follow hook v1 %016" PRIx64 " %s %s", salt,
                   app, owner);
    (void)crypto_generichash(bytes, sizeof bytes, (const uint8_t *)purpose, strlen(purpose),
                             f->issuer.bytes, sizeof f->issuer.bytes);
    fly_hex_encode(bytes, sizeof bytes, out);
    sodium_memzero(bytes, sizeof bytes);
}

static void secret_of(const struct front *f, const Fly__V1__App *app, char out[static SECRET_SIZE])
{
    derive_secret(f, app->owner, app->name, app->follow->hook_salt, out);
}

/* --- what this node has seen --- */

static void forget(struct delivery *d)
{
    fly_list_drop(&d->link);
    sodium_memzero(d, sizeof *d);
    free(d);
}

/* Also forgets the deliveries of apps that no longer follow a branch. */
static struct delivery *find_delivery(const struct front *f, const Fly__V1__App *app)
{
    struct fly_list *list = &deploys_state(f)->hooks->deliveries;
    struct delivery *found = NULL;

    for (struct fly_list *at = list->next; at != list;) {
        struct delivery *d = FLY_CONTAINER(at, struct delivery, link);
        const Fly__V1__App *record = apps_find(f, d->owner, d->app);
        at = at->next;
        if (record == app) {
            found = d;
        } else if (!has_hook(record)) {
            forget(d);
        }
    }
    return found;
}

/* Returns whether following is paused. */
static bool take_delivery(struct front *f, const Fly__V1__App *app, uint64_t salt, bool ping,
                          struct owner_now now)
{
    struct delivery *d = find_delivery(f, app);

    if (d == NULL) {
        d = calloc(1, sizeof *d);
        FLY_CHECK(d != NULL);
        (void)fly_copy_string(d->owner, sizeof d->owner, app->owner);
        (void)fly_copy_string(d->app, sizeof d->app, app->name);
        fly_list_append(&deploys_state(f)->hooks->deliveries, &d->link);
    }
    derive_secret(f, app->owner, app->name, salt, d->secret);
    d->boot_ms = now.boot_ms;
    d->ping = ping;
    return !ping && !follower_wake(f, app);
}

/* --- Deploys.GetHook --- */

static void get(struct front *f, const struct front_request *in)
{
    const Fly__V1__GetFollowHookRequest *q = in->message;
    const Fly__V1__App *app = apps_resolve(f, in->user, "", q->app);
    Fly__V1__FollowHook reply = FLY__V1__FOLLOW_HOOK__INIT;
    char secret[SECRET_SIZE];

    if (app_is_listed(app) && app->current == NULL) {
        front_refuse(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                     "deploy it with `flyrpc deploy`", "%s has no release yet", app->name);
    } else if (app == NULL || app->current == NULL) {
        front_refuse(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                     "list apps with `flyrpc apps`", "no such app: %.64s", q->app);
    } else if (!apps_may_change(app, in->user)) {
        front_refuse(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                     "the owner can add you with `flyrpc apps share`",
                     "the app %s belongs to %s, but the token belongs to %s", app->name, app->owner,
                     in->user->subject);
    } else if (app->follow == NULL) {
        front_refuse(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                     "deploy the app with --follow", "%s follows no branch", app->name);
    } else if (front_may_be_in(in->call, in->user, app->current->region)) {
        const struct delivery *d = find_delivery(f, app);
        secret_of(f, app, secret);
        reply.secret = q->with_secret ? secret : reply.secret;
        reply.node = (char *)(uintptr_t)f->config.node_name;
        if (d != NULL && strcmp(d->secret, secret) == 0) {
            reply.delivered_ms = front_wall_ms(f, in->now) - (in->now.boot_ms - d->boot_ms);
            reply.ping = d->ping;
        }
        rpc_call_reply(in->call, &reply.base);
        sodium_memzero(secret, sizeof secret);
    }
}

/* --- Deploys.DeliverHook --- */

static bool proves(const Fly__V1__DeliverFollowHookRequest *q, const char secret[SECRET_SIZE])
{
    crypto_auth_hmacsha256_state state;
    uint8_t expected[crypto_auth_hmacsha256_BYTES];

    if (q->signature.len != sizeof expected) {
        return strlen(q->secret) == SECRET_SIZE - 1 &&
               sodium_memcmp(q->secret, secret, SECRET_SIZE - 1) == 0;
    }
    (void)crypto_auth_hmacsha256_init(&state, (const uint8_t *)secret, SECRET_SIZE - 1);
    (void)crypto_auth_hmacsha256_update(&state, q->body.data, q->body.len);
    (void)crypto_auth_hmacsha256_final(&state, expected);
    sodium_memzero(&state, sizeof state);
    return sodium_memcmp(expected, q->signature.data, sizeof expected) == 0;
}

/* The URL names no owner, and after a partition two users may have apps of one name. */
static const Fly__V1__App *verify(const struct front *f, const Fly__V1__DeliverFollowHookRequest *q)
{
    const Fly__V1__App *proved = NULL;
    char secret[SECRET_SIZE];
    bool tried = false;

    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        if (has_hook(app) && strcmp(app->name, q->app) == 0) {
            secret_of(f, app, secret);
            proved = proves(q, secret) ? app : proved;
            tried = true;
        }
    }
    if (!tried) { /* the time of the answer must not reveal which apps exist */
        derive_secret(f, "", "", 0, secret);
        (void)proves(q, secret);
    }
    sodium_memzero(secret, sizeof secret);
    return proved;
}

static void on_woken(void *user, uint64_t context, struct rpc_reply *reply)
{
    (void)user;
    (void)context;
    rpc_reply_fini(reply);
}

static void wake_others(struct front *f, const Fly__V1__App *app, bool ping)
{
    Fly__V1__WakeFollowerRequest request = FLY__V1__WAKE_FOLLOWER_REQUEST__INIT;

    request.owner = app->owner;
    request.app = app->name;
    request.hook_salt = app->follow->hook_salt;
    request.ping = ping;
    for (size_t i = 0; i < HOLDERS_MAX; i++) {
        const struct remote_call remote = {.to = holder_member(f, i),
                                           .method = &rpc_deploys_wake_follower,
                                           .request = &request.base,
                                           .timeout_ms = WAKE_MS};
        (void)front_send(f, &remote, on_woken, NULL, 0);
    }
}

static bool may_verify(struct hooks *hooks, int64_t now_ms)
{
    if (hooks->second != now_ms / 1000) {
        hooks->second = now_ms / 1000;
        hooks->verifications = 0;
    }
    return hooks->verifications++ < VERIFICATIONS_PER_S;
}

static void deliver(struct front *f, const struct front_request *in)
{
    const Fly__V1__DeliverFollowHookRequest *q = in->message;
    Fly__V1__DeliverFollowHookReply reply = FLY__V1__DELIVER_FOLLOW_HOOK_REPLY__INIT;

    if (q->body.len > BODY_MAX) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "the body exceeds %d KiB", BODY_MAX >> 10);
        return;
    }
    if (!may_verify(deploys_state(f)->hooks, in->now.boot_ms)) {
        front_turn_away(in->call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_RATE, true,
                        "try again in a moment", "too many webhook requests");
        return;
    }
    const Fly__V1__App *app = verify(f, q);
    if (app == NULL) {
        front_refuse(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false, NULL,
                     "no such webhook, or the secret is wrong");
        return;
    }
    reply.paused = take_delivery(f, app, app->follow->hook_salt, q->ping, in->now);
    wake_others(f, app, q->ping);
    rpc_call_reply(in->call, &reply.base);
}

/* --- Deploys.WakeFollower --- */

static void wake(struct front *f, const struct front_request *in)
{
    const Fly__V1__WakeFollowerRequest *q = in->message;
    const Fly__V1__WakeFollowerReply reply = FLY__V1__WAKE_FOLLOWER_REPLY__INIT;
    const Fly__V1__App *app = f->issues && f->open ? apps_find(f, q->owner, q->app) : NULL;

    if (has_hook(app)) {
        (void)take_delivery(f, app, q->hook_salt, q->ping, in->now);
    }
    rpc_call_reply(in->call, &reply.base);
}

const struct front_method hook_methods[] = {
    {&rpc_deploys_get_hook, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_ISSUER, .handle = get},
    {&rpc_deploys_deliver_hook, .open = true, .route = ROUTE_ISSUER, .handle = deliver},
    {&rpc_deploys_wake_follower, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER, .route = ROUTE_ANY_NODE,
     .handle = wake},
    {.method = NULL},
};

struct hooks *hooks_create(void)
{
    struct hooks *hooks = calloc(1, sizeof *hooks);

    FLY_CHECK(hooks != NULL);
    fly_list_init(&hooks->deliveries);
    return hooks;
}

void hooks_destroy(struct hooks *hooks)
{
    for (struct fly_list *at = hooks->deliveries.next; at != &hooks->deliveries;) {
        struct delivery *d = FLY_CONTAINER(at, struct delivery, link);
        at = at->next;
        forget(d);
    }
    free(hooks);
}
