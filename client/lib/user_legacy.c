#include "client/lib/user_legacy.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/app_groups.h"
#include "client/lib/holdings.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"

struct search {
    struct session *session;
    const char *user;
    int64_t timeout_ms;
    json_t *found;
};

static bool is_removed(const Fly__V1__TokensReply *all, const char *user)
{
    bool was_revoked = false;
    bool has_token = false;

    for (size_t i = 0; i < all->n_tokens; i++) {
        const Fly__V1__TokenNote *note = all->tokens[i];
        if (note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT) {
            was_revoked = was_revoked || strcmp(note->value, user) == 0;
        } else if (note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_ID) {
            has_token = has_token || (strcmp(note->subject, user) == 0 && note->revoked_at_ms == 0);
        }
    }
    return was_revoked && !has_token;
}

static void add(const struct search *s, const char *lead, const char *name)
{
    (void)json_array_append_new(s->found, json_sprintf("%s%s", lead, name));
}

static void add_each(const struct search *s, const char *lead, char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        add(s, lead, names[i]);
    }
}

/* A node without the app platform has neither apps nor volumes. */
static bool call(const struct search *s, const struct rpc_method *method,
                 const ProtobufCMessage *request, struct rpc_reply *reply, const char *kind)
{
    const enum fly_status status =
        session_call_again(s->session, method, request, s->timeout_ms, reply, NULL);

    if (status != FLY_OK && status != FLY_UNIMPLEMENTED) {
        add(s, kind, " that cannot be listed now");
    }
    return status == FLY_OK;
}

static void add_apps(const struct search *s)
{
    Fly__V1__UsersRequest request = FLY__V1__USERS_REQUEST__INIT;
    struct rpc_reply last = {0};

    do {
        struct rpc_reply reply = {0};
        const bool is_read = call(s, &rpc_edge_users, &request.base, &reply, "any apps");
        rpc_reply_fini(&last);
        rpc_reply_move(&last, &reply);
        const Fly__V1__UsersReply *page = (const void *)last.message;
        for (size_t i = 0; is_read && i < page->n_users; i++) {
            const Fly__V1__User *user = page->users[i];
            if (strcmp(user->name, s->user) == 0) {
                add_each(s, "the app ", user->apps, user->n_apps);
                add_each(s, "access to the app ", user->shared_apps, user->n_shared_apps);
                add_each(s, "the destroyed app ", user->trashed_apps, user->n_trashed_apps);
            }
        }
        request.after = is_read ? page->next : NULL;
    } while (request.after != NULL && request.after[0] != '\0');
    rpc_reply_fini(&last);
}

static void add_volumes(const struct search *s)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.subject = (char *)(uintptr_t)s->user;
    if (call(s, &rpc_edge_volumes, &request.base, &reply, "any volumes")) {
        const Fly__V1__VolumesReply *all = (const void *)reply.message;
        for (size_t i = 0; i < all->n_volumes; i++) {
            add(s, "the volume ", all->volumes[i]->name);
        }
        for (size_t i = 0; i < all->n_missing; i++) {
            add(s, "the volume ", all->missing[i]->name);
        }
        if (!all->all_recorded && all->n_unreachable + all->n_absent > 0) {
            add(s, "any volumes", " of the hosts that do not answer");
        }
    }
    rpc_reply_fini(&reply);
}

/* Waiters have ended with the user's tokens. */
static void add_holdings(const struct search *s)
{
    const struct holdings_query query = {HOLDINGS_STARTED | HOLDINGS_BOOKED | HOLDINGS_SHARED,
                                         .user = s->user, .timeout_ms = s->timeout_ms};
    struct holdings held = {.count = 0};
    char text[HOLDING_TEXT_SIZE];

    (void)holdings_fetch(&held, s->session, &query);
    for (size_t i = 0; i < held.count; i++) {
        const struct holding *one = &held.items[i];
        if (one->vm == NULL || app_groups_release(one->vm) == 0) { /* no replica of an app */
            add(s, "", holding_describe(one, text));
        }
    }
    if (held.incomplete != 0) {
        add(s, "any reservations", " that cannot be listed now");
    }
    holdings_fini(&held);
}

json_t *user_legacy_list(struct session *session, const char *user, int64_t timeout_ms,
                         struct failure *failure)
{
    const Fly__V1__TokensRequest request = FLY__V1__TOKENS_REQUEST__INIT;
    struct search s = {session, user, timeout_ms, NULL};
    struct rpc_reply reply = {0};

    if (session_call_again(session, &rpc_edge_tokens, &request.base, timeout_ms, &reply, failure) ==
        FLY_OK) {
        s.found = json_array();
    }
    if (s.found != NULL && is_removed((const void *)reply.message, user)) {
        add_apps(&s);
        add_volumes(&s);
        add_holdings(&s);
    }
    rpc_reply_fini(&reply);
    return s.found;
}

void user_legacy_refuse(const json_t *legacy, const char *user, const char *hint,
                        struct failure *failure)
{
    char text[sizeof failure->message];
    const size_t room = sizeof text - sizeof " and 18446744073709551615 more";
    size_t used = 0;
    size_t shown = 0;

    fly_text_append(text, sizeof text, &used, "%.63s was removed, and the new user would get",
                    user);
    for (; shown < json_array_size(legacy); shown++) {
        const json_t *phrase = json_array_get(legacy, shown);
        if (shown > 0 && used + strlen(", ") + json_string_length(phrase) > room) {
            fly_text_append(text, sizeof text, &used, " and %zu more",
                            json_array_size(legacy) - shown);
            break;
        }
        fly_text_append(text, sizeof text, &used, "%s %s", shown > 0 ? "," : "",
                        json_string_value(phrase));
    }
    (void)failure_set(failure, FLY_FAILED_PRECONDITION, text);
    failure->connected = true;
    (void)snprintf(failure->hint, sizeof failure->hint, "%s", hint);
}
