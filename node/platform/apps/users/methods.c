/* methods - Edge.Users: joins the records of apps and the token registry by the user's name. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/auth/auth.h"
#include "node/platform/apps/records/app_names.h"
#include "node/platform/apps/records/apps.h"
#include "node/server/handler.h"
#include "node/server/pool.h"
#include "proto/base/check.h"
#include "proto/model/app/app_life.h"

enum { PAGE_BYTES = 256 << 10, FACT_BYTES = 256 };

enum fact_kind {
    FACT_APP,
    FACT_SHARED_APP,
    FACT_TRASHED_APP,
    FACT_TOKEN,
    FACT_INVITE,
    FACT_REVOCATION
};

/* One thing that is known of a user. */
struct fact {
    const char *user;
    enum fact_kind kind;
    const char *name; /* of the app, or the token's id */
    const Fly__V1__App *app;
    const struct token_note *note;
};

struct facts {
    struct fact *list;
    size_t count;
    size_t capacity;
    const char *after;
};

static void add(struct facts *all, struct fact fact)
{
    if (strcmp(fact.user, all->after) <= 0) {
        return;
    }
    if (all->count == all->capacity) {
        all->capacity = 2 * all->capacity + 64;
        all->list = reallocarray(all->list, all->capacity, sizeof fact);
        FLY_CHECK(all->list != NULL);
    }
    all->list[all->count++] = fact;
}

static void add_apps(const struct front *f, struct facts *all)
{
    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        if (app_holds_name(app)) {
            add(all, (struct fact){app->owner, FACT_APP, app->name, app, NULL});
        } else if (app_name_is_kept(app)) {
            add(all, (struct fact){app->owner, FACT_TRASHED_APP, app->name, app, NULL});
        }
        for (size_t k = 0; app_holds_name(app) && k < app->n_collaborators; k++) {
            add(all, (struct fact){app->collaborators[k], FACT_SHARED_APP, app->name, app, NULL});
        }
    }
}

static void add_tokens(const struct token_book *book, int64_t wall_ms, struct facts *all)
{
    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == TOKEN_NOTE_SUBJECT) {
            add(all, (struct fact){note->value, FACT_REVOCATION, "", NULL, note});
        } else if (note->kind == TOKEN_NOTE_ID && note->expires_ms > wall_ms &&
                   token_book_revoked(book, note->value, "", "", INT64_MAX) == 0) {
            add(all, (struct fact){note->subject, FACT_TOKEN, note->value, NULL, note});
        } else if (token_book_invites(book, note, wall_ms)) {
            add(all, (struct fact){note->subject, FACT_INVITE, note->value, NULL, note});
        }
    }
}

static int compare(const void *x, const void *y)
{
    const struct fact *a = x;
    const struct fact *b = y;
    const int order = strcmp(a->user, b->user);

    return order != 0 ? order : strcmp(a->name, b->name);
}

static Fly__V1__TokenNote *describe_token(const struct token_note *note, struct pool *pool)
{
    Fly__V1__TokenNote *out = pool_message(pool, &fly__v1__token_note__descriptor);

    out->kind = (Fly__V1__TokenNoteKind)note->kind;
    out->value = pool_text(pool, note->value);
    out->subject = pool_text(pool, note->subject);
    out->scope = pool_take(pool, TOKEN_SCOPES_TEXT_SIZE, 1);
    token_scopes_format(note->scopes, ',', out->scope);
    out->expires_at_ms = note->expires_ms;
    out->used_at_ms = note->used_ms;
    return out;
}

static Fly__V1__User *describe_user(const struct fact *facts, size_t count, struct pool *pool)
{
    Fly__V1__User *user = pool_message(pool, &fly__v1__user__descriptor);
    char shared[FLY_SUBJECT_SIZE + FLY_NAME_SIZE];

    user->name = pool_text(pool, facts[0].user);
    user->apps = (char **)pool_take(pool, count, sizeof(char *));
    user->shared_apps = (char **)pool_take(pool, count, sizeof(char *));
    user->trashed_apps = (char **)pool_take(pool, count, sizeof(char *));
    user->tokens = (Fly__V1__TokenNote **)pool_take(pool, count, sizeof(void *));
    user->invites = (Fly__V1__TokenNote **)pool_take(pool, count, sizeof(void *));
    for (const struct fact *fact = facts; fact < facts + count; fact++) {
        switch (fact->kind) {
        case FACT_APP:
            user->apps[user->n_apps++] = fact->app->name;
            break;
        case FACT_SHARED_APP:
            (void)snprintf(shared, sizeof shared, "%s/%s", fact->app->owner, fact->app->name);
            user->shared_apps[user->n_shared_apps++] = pool_text(pool, shared);
            break;
        case FACT_TRASHED_APP:
            user->trashed_apps[user->n_trashed_apps++] = fact->app->name;
            break;
        case FACT_TOKEN:
            user->tokens[user->n_tokens++] = describe_token(fact->note, pool);
            break;
        case FACT_INVITE:
            user->invites[user->n_invites++] = describe_token(fact->note, pool);
            break;
        case FACT_REVOCATION:
            user->revoked_at_ms = fact->note->revoked_ms;
            break;
        }
    }
    return user;
}

static void list_users(struct front *f, const struct front_request *in)
{
    struct facts all = {.after = ((const Fly__V1__UsersRequest *)in->message)->after};
    Fly__V1__UsersReply reply = FLY__V1__USERS_REPLY__INIT;
    struct pool pool = {0};
    size_t end = 0;

    if (!apps_synced(f)) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again", "this node has just started and is still reading the apps");
        return;
    }
    add_apps(f, &all);
    add_tokens(front_tokens_book(f), front_wall_ms(f, in->now), &all);
    if (all.count > 0) {
        qsort(all.list, all.count, sizeof all.list[0], compare);
    }
    reply.users = (Fly__V1__User **)pool_take(&pool, all.count, sizeof(void *));
    for (size_t first = 0; first < all.count && first < PAGE_BYTES / FACT_BYTES; first = end) {
        while (end < all.count && strcmp(all.list[end].user, all.list[first].user) == 0) {
            end++;
        }
        reply.users[reply.n_users++] = describe_user(&all.list[first], end - first, &pool);
    }
    if (end < all.count) {
        reply.next = reply.users[reply.n_users - 1]->name;
    }
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
    free(all.list);
}

const struct front_method user_methods[] = {
    {&rpc_edge_users, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE, .handle = list_users},
    {.method = NULL},
};
