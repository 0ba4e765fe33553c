/*
 * front_tokens - what this node knows of users' tokens (node/auth/core/token_book.h): its life, and
 * what admins ask of it.
 */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/auth/auth.h"
#include "node/auth/feature_state.h"
#include "node/auth/front_tokens_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/model/invite.h"

enum {
    EXPIRE_MS = 60000,
    SAVE_LOOK_MS = 10, /* while a call waits for the disk */
    SAVE_MS = 5000,    /* it does not wait longer */
};

#define DAY_MS INT64_C(86400000)

/* --- its life --- */

const struct token_book *front_tokens_create(struct front *f)
{
    const struct identity *identity = f->config.identity;
    struct front_tokens *t = calloc(1, sizeof *t);
    void *memory = calloc(1, token_book_size());
    const struct owner_now now = host_now();
    uint8_t key[16];

    FLY_CHECK(t != NULL && memory != NULL);
    randombytes_buf(key, sizeof key);
    t->book = token_book_init(memory, key);
    t->heard_ms = now.boot_ms;
    if (identity != NULL && identity->folder.fd > 0) {
        token_notes_load(t->book, &identity->folder);
        t->file = late_file_create(&identity->folder, BOOK_FILE);
    }
    t->handed = token_book_version(t->book);
    auth_state(f)->tokens = t;
    return t->book;
}

const struct token_book *front_tokens_book(const struct front *f)
{
    return auth_state(f)->tokens->book;
}

void front_tokens_destroy(struct front *f)
{
    struct front_tokens *t = auth_state(f)->tokens;

    token_notes_save(t);
    late_file_destroy(t->file);
    free(t->members);
    free(t->book);
    free(t);
}

bool front_tokens_idle(const struct front *f)
{
    return auth_state(f)->tokens->waiting_count == 0;
}

bool front_token_made(struct front *f, const struct token_claims *claims)
{
    struct token_note note = {.kind = TOKEN_NOTE_ID,
                              .scopes = claims->scopes,
                              .expires_ms = claims->expires_ms,
                              .issued_ms = claims->issued_ms};

    (void)fly_copy_string(note.value, sizeof note.value, claims->id);
    (void)fly_copy_string(note.subject, sizeof note.subject, claims->subject);
    return token_note_down(auth_state(f)->tokens, &note);
}

void front_invite_note(struct front *f, const struct invite *invite, int64_t used_ms)
{
    struct token_note note = {.kind = TOKEN_NOTE_INVITE,
                              .scopes = invite->scopes,
                              .expires_ms = (int64_t)invite->expires_s * 1000,
                              .issued_ms = invite_issued_ms(invite),
                              .revoked_ms = used_ms};

    invite_id_format(invite, note.value);
    (void)fly_copy_string(note.subject, sizeof note.subject, invite->subject);
    if (token_note_ok(&note)) {
        (void)token_note_down(auth_state(f)->tokens, &note);
    }
}

void token_note_use(struct front *f, const struct gate_peer *user, int64_t wall_ms)
{
    struct front_tokens *t = auth_state(f)->tokens;

    if (user->renews || user->expires_ms - user->issued_ms <= DAY_MS) {
        return;
    }
    const struct token_note *known = token_book_find(t->book, TOKEN_NOTE_ID, user->id);
    /* A narrowed token does not tell when its original expires, and a job's needs no successor. */
    const bool is_unlisted = user->narrowed || strcmp(user->subject, TOKEN_BACKUP_SUBJECT) == 0;
    const int64_t issued_ms = user->narrowed ? 0 : user->issued_ms;
    if (known != NULL ? known->used_ms > wall_ms - DAY_MS && known->issued_ms >= issued_ms
                      : is_unlisted) {
        return;
    }
    struct token_note note = {.kind = TOKEN_NOTE_ID,
                              .scopes = user->scopes,
                              .expires_ms = user->expires_ms,
                              .issued_ms = issued_ms,
                              .used_ms = wall_ms};
    (void)fly_copy_string(note.value, sizeof note.value, user->id);
    (void)fly_copy_string(note.subject, sizeof note.subject, user->subject);
    if (token_note_ok(&note)) {
        (void)token_note_down(t, &note);
    }
}

void front_tokens_learn(struct front *f, const struct token_note *note)
{
    if (token_book_merge(auth_state(f)->tokens->book, note, NULL)) {
        auth_state(f)->tokens->due_ms = 0;
    }
}

/* --- when nobody was heard --- */

int64_t front_tokens_unheard_ms(const struct front *f, int64_t now_ms)
{
    return token_unheard_ms(f, now_ms);
}

bool front_tokens_doubtful(const struct front *f, struct rpc_call *call, int64_t now_ms)
{
    if (!f->config.strict) {
        return false;
    }
    const int64_t ms = token_unheard_ms(f, now_ms);
    const bool returning = !auth_state(f)->tokens->compared && peers_count(f->config.peers) > 0 &&
                           (token_notes_others(f) || f->config.directory->member_count <= 1);
    char since[32] = "since it started";

    if (!returning && ms < TOKEN_UNHEARD_MS) {
        return false;
    }
    if (!returning) {
        (void)snprintf(since, sizeof since, "for %lld s", (long long)(ms / 1000));
    }
    front_turn_away(
        call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
        "use another edge; this edge was started with `flynode run --revocation strict`",
        "this edge has had no update %s on which tokens were revoked", since);
    return true;
}

/* --- the turn --- */

static void answer_waiting(struct front *f, int64_t now_ms, bool ends)
{
    struct front_tokens *t = auth_state(f)->tokens;
    const Fly__V1__RevokeTokenReply revoked = FLY__V1__REVOKE_TOKEN_REPLY__INIT;
    const Fly__V1__SetReply set = FLY__V1__SET_REPLY__INIT;
    uint64_t durable = t->file != NULL ? late_file_durable(t->file) : UINT64_MAX;

    for (uint32_t i = 0; i < TOKEN_WAITING_MAX && t->waiting_count > 0; i++) {
        struct token_waiting *w = &t->waiting[i];
        if (w->call == NULL || (durable < w->version && now_ms < w->until_ms && !ends)) {
            continue;
        }
        if (durable >= w->version) {
            rpc_call_reply(w->call, rpc_call_method(w->call) == &rpc_edge_revoke_token
                                        ? &revoked.base
                                        : &set.base);
        } else {
            rpc_call_fail(
                w->call, FLY_UNAVAILABLE,
                "the change is in effect, but is not yet saved on this edge's disk: try again",
                (struct fly_bytes){.size = 0});
        }
        w->call = NULL;
        t->waiting_count--;
    }
}

void front_tokens_turn(struct front *f, struct owner_now now)
{
    struct front_tokens *t = auth_state(f)->tokens;

    if (now.boot_ms < t->due_ms && !token_notes_company(f)) {
        return;
    }
    t->due_ms = now.boot_ms + TOKEN_ASK_MS;
    if (now.boot_ms >= t->expire_ms) {
        /* One round late, so that whatever needs a revocation has extended it by now. */
        token_book_expire(t->book, t->passed_ms);
        t->passed_ms = clock_watch_passed_ms();
        token_book_extend(t->book, t->passed_ms);
        t->expire_ms = now.boot_ms + EXPIRE_MS;
    }
    token_notes_save(t);
    answer_waiting(f, now.boot_ms, false);
    if (t->waiting_count > 0) {
        t->due_ms = now.boot_ms + SAVE_LOOK_MS;
    }
    if (f->config.links == NULL || f->stopping) {
        return;
    }
    token_notes_turn(f, now.boot_ms);
}

int64_t front_tokens_deadline(const struct front *f)
{
    return auth_state(f)->tokens->due_ms;
}

void front_tokens_abandon(struct front *f, struct owner_now now)
{
    answer_waiting(f, now.boot_ms, true);
}

bool front_tokens_note(struct front *f, struct rpc_call *call, const struct token_note *note,
                       struct owner_now now)
{
    return front_tokens_notes(f, call, note, 1, now);
}

bool front_tokens_notes(struct front *f, struct rpc_call *call, const struct token_note *notes,
                        size_t count, struct owner_now now)
{
    struct front_tokens *t = auth_state(f)->tokens;
    const bool sets = count == 0 || notes[0].set_ms != 0;
    bool fits = true;
    uint32_t i = 0;

    if (t->waiting_count == TOKEN_WAITING_MAX) {
        front_refuse_overloaded(call, sets ? "settings" : "revocations");
        return false;
    }
    for (size_t k = 0; k < count; k++) {
        fits = token_note_down(t, &notes[k]) && fits;
    }
    if (!fits) {
        front_turn_away(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_TABLE_FULL, false,
                        sets ? "a removed quota frees its entry after a month"
                             : "revoke all tokens of a subject with one entry: --subject",
                        "the list of %s is full", sets ? "quotas and regions" : "revoked tokens");
        return false;
    }
    while (t->waiting[i].call != NULL) {
        i++;
    }
    t->waiting[i] = (struct token_waiting){
        .call = call, .version = token_book_version(t->book), .until_ms = now.boot_ms + SAVE_MS};
    t->waiting_count++;
    t->due_ms = 0;
    front_tokens_turn(f, now);
    return true;
}

/* --- Tokens and RevokeToken --- */

static void list(struct front *f, const struct front_request *in)
{
    Fly__V1__TokensReply reply = FLY__V1__TOKENS_REPLY__INIT;
    struct note_message *messages = NULL;
    const struct token_book *book = auth_state(f)->tokens->book;
    const int64_t wall_ms = front_wall_ms(f, in->now);
    int64_t ms = token_unheard_ms(f, in->now.boot_ms);

    reply.tokens = token_notes_all(book, &messages);
    for (size_t i = 0; i < token_book_count(book); i++) {
        Fly__V1__TokenNote *note = reply.tokens[i];
        if (note->set_at_ms != 0 || note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_INVITE ||
            (note->revoked_at_ms == 0 && note->expires_at_ms <= wall_ms)) {
            continue;
        }
        if (note->revoked_at_ms == 0) { /* with the token from which it was made */
            note->revoked_at_ms = token_book_revoked(book, note->value, "", "", INT64_MAX);
        }
        reply.tokens[reply.n_tokens++] = note;
    }
    reply.unheard_ms = ms >= TOKEN_UNHEARD_MS ? (uint64_t)ms : 0;
    rpc_call_reply(in->call, &reply.base);
    free(reply.tokens);
    free(messages);
}

const struct front_method token_methods[] = {
    {&rpc_edge_tokens, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE, .early = true,
     .handle = list},
    {&rpc_slice_token_notes, .roles = NODE_ROLE_ALL, .handle = token_notes_take},
    {.method = NULL},
};
