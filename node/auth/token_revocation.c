/* token_revocation - how a revocation begins, what it covers, and how long it lasts (decision
 * 0088). */
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/auth/auth.h"
#include "node/auth/core/memberships.h"
#include "node/auth/feature_state.h"
#include "node/auth/front_tokens_parts.h"
#include "node/server/version_gate.h"
#include "node/slice/host.h"
#include "node/statedir/renewal.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"
#include "proto/model/word_list.h"

int64_t token_latest_ms(const struct front *f, struct owner_now now)
{
    const int64_t behind_ms = clock_watch_behind_ms();
    const int64_t cluster_ms = front_wall_ms(f, now);
    const int64_t latest_ms = behind_ms > 0 && now.wall_ms + behind_ms > cluster_ms
                                  ? now.wall_ms + behind_ms
                                  : cluster_ms;
    struct credential own;

    if (latest_ms >= TIMELINE_EARLIEST_MS) {
        return latest_ms;
    }
    /* This node has never seen a possible date, but its credential was valid when it last ran. */
    renewal_credential(f->config.identity, &own);
    return own.expires_ms > latest_ms ? own.expires_ms : latest_ms;
}

struct token_revocations token_revocations_known(const struct front *f, const char *subject)
{
    const struct token_public_key key = token_public_key_of(&f->issuer);
    const struct token_key_id kid = token_key_id_of(&key);

    return token_book_revocations(front_tokens_book(f), subject, kid.text);
}

void token_revoke_id(struct front *f, const char *id, struct owner_now now)
{
    struct token_note note = {.kind = TOKEN_NOTE_ID,
                              .expires_ms = token_latest_ms(f, now) + GATE_LIFETIME_MAX_MS,
                              .revoked_ms = front_wall_ms(f, now)};

    if (fly_copy_string(note.value, sizeof note.value, id) && token_note_ok(&note)) {
        (void)token_note_down(auth_state(f)->tokens, &note);
    }
}

void token_keep_revoked(struct front *f, const char *id, const char *subject, const char *kid)
{
    token_book_keep(auth_state(f)->tokens->book, id, subject, kid, clock_watch_passed_ms());
}

bool front_user_is_present(const struct front *f, struct rpc_call *call, const char *user)
{
    const bool is_removed = token_book_has_removed(front_tokens_book(f), user);

    if (is_removed) {
        front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "an admin must invite the user again", "the user %s was removed", user);
    }
    return !is_removed;
}

/* A removal leaves teams behind if it was interrupted, or if its edge had not heard of them. */
static void empty_teams(struct front *f, const char *user)
{
    const struct token_book *book = front_tokens_book(f);
    char teams[FLY_TEAMS_SIZE];
    char team[WORD_LIST_WORD_SIZE];

    for (const char *at = memberships_of(book, user, teams);
         teams[0] != '\0' && word_list_next(&at, team);) {
        const struct token_note note =
            membership_note(book, user, team, true, "", front_wall_ms(f, host_now()));
        (void)token_note_down(auth_state(f)->tokens, &note);
    }
}

void token_end_removal(struct front *f, const char *user)
{
    if (token_book_has_removed(front_tokens_book(f), user)) {
        empty_teams(f, user);
        struct token_note note = *token_book_find(front_tokens_book(f), TOKEN_NOTE_SUBJECT, user);
        note.ended_removal_ms = note.removed_ms;
        (void)token_note_down(auth_state(f)->tokens, &note);
    }
}

/* A wrong clock may have dated a token after the revocation, so the ids are revoked too. */
static void revoke_known_tokens(struct front *f, const char *subject, struct owner_now now)
{
    const struct token_book *book = front_tokens_book(f);

    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == TOKEN_NOTE_ID && note->revoked_ms == 0 &&
            strcmp(note->subject, subject) == 0) {
            token_revoke_id(f, note->value, now);
        }
    }
}

static void revoke_tokens(struct front *f, const struct front_request *in)
{
    const Fly__V1__RevokeTokenRequest *q = in->message;
    const int64_t latest_ms = token_latest_ms(f, in->now);
    const struct gate_peer by = *in->user;
    struct token_note note = {.kind = (enum token_note_kind)q->kind,
                              .expires_ms = latest_ms + GATE_LIFETIME_MAX_MS,
                              .revoked_ms = latest_ms};

    if (note.kind == TOKEN_NOTE_INVITE) {
        const struct token_book *book = front_tokens_book(f);
        if (!token_book_invites(book, token_book_find(book, note.kind, q->value),
                                front_wall_ms(f, in->now))) {
            front_turn_away(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                            "`flyrpc users` shows whether the user has signed in",
                            "no open invite has this id: it may be used, withdrawn or expired");
            return;
        }
        note.kind = TOKEN_NOTE_ID;
    }
    if (!fly_copy_string(note.value, sizeof note.value, q->value) || !token_note_ok(&note) ||
        (q->removes_user && note.kind != TOKEN_NOTE_SUBJECT)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "invalid token id, subject or issuer key");
        return;
    }
    const struct token_note *before = token_book_find(front_tokens_book(f), note.kind, note.value);
    if (before != NULL && before->revoked_ms >= note.revoked_ms) {
        note.revoked_ms = before->revoked_ms + 1;
    }
    /* The revocation itself must not wait for an upgrade. */
    note.removed_ms = q->removes_user && front_allows(f, CHANGE_SSH_KEYS) ? note.revoked_ms : 0;
    if (note.kind == TOKEN_NOTE_SUBJECT) {
        revoke_known_tokens(f, note.value, in->now);
    }
    if (front_tokens_note(f, in->call, &note, in->now)) {
        fly_log_info("token.revoked", F_STR("what", note.value), F_STR("by", by.subject));
    }
}

const struct front_method revocation_methods[] = {
    {&rpc_edge_revoke_token, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE, .early = true,
     .handle = revoke_tokens},
    {.method = NULL},
};
