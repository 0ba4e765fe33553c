/*
 * front_tokens_push - makes the nodes' token books equal.
 *
 * What is new here is pushed to every living member at once, and again until it has it. Beside
 * that, each node asks the next one in the order of their ids now and then whether both know the
 * same, and takes what it lacks; so a node that was away learns what it missed, and each knows how
 * long ago it heard from anybody.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/auth/feature_state.h"
#include "node/auth/front_tokens_parts.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum { PUSH_AGAIN_MS = 100, CALL_MS = 2000 };

/* --- what is new here --- */

static void push(struct front_tokens *t, const struct token_note *note)
{
    t->pushes[t->push_count++ % TOKEN_PUSHES_MAX] = *note;
    t->due_ms = 0;
}

bool token_note_down(struct front_tokens *t, const struct token_note *note)
{
    bool full = false;

    if (token_book_merge(t->book, note, &full)) {
        push(t, token_book_find(t->book, note->kind, note->value));
    }
    return !full;
}

/* --- others --- */

/* They are asked for in one order mostly: the search begins behind the last one. */
static struct token_member *member_of(struct front_tokens *t, const struct node_id *id)
{
    if (t->members == NULL) {
        t->members = calloc(DIRECTORY_MEMBERS_MAX, sizeof *t->members);
        FLY_CHECK(t->members != NULL);
    }
    for (uint32_t i = 0; i < t->member_count; i++) {
        uint32_t at = (t->member_next + i) % t->member_count;
        if (memcmp(&t->members[at].id, id, sizeof *id) == 0) {
            t->member_next = at + 1;
            return &t->members[at];
        }
    }
    if (t->member_count == DIRECTORY_MEMBERS_MAX) { /* who was here once makes room */
        t->member_count = 0;
    }
    struct token_member *m = &t->members[t->member_count++];
    *m = (struct token_member){.id = *id};
    return m;
}

static bool talks(const struct gossip_member *m)
{
    return !m->self && m->state == GOSSIP_ALIVE;
}

/* What a reply brought; if it was new, others may lack it too. */
static void learn(struct front *f, Fly__V1__TokenNote *const *notes, size_t count, bool tell)
{
    const int64_t passed_ms = auth_state(f)->tokens->passed_ms;
    struct token_note note;

    for (size_t i = 0; i < count; i++) {
        if (!token_note_read(notes[i], &note) ||
            !token_book_wants(auth_state(f)->tokens->book, &note, passed_ms)) {
            continue;
        }
        if (tell) {
            (void)token_note_down(auth_state(f)->tokens, &note);
        } else {
            (void)token_book_merge(auth_state(f)->tokens->book, &note, NULL);
        }
    }
    auth_state(f)->tokens->due_ms = 0;
}

static void due_at(struct front_tokens *t, int64_t ms)
{
    t->due_ms = ms < t->due_ms ? ms : t->due_ms;
}

static void on_pushed(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct front *f = user;
    struct front_tokens *t = auth_state(f)->tokens;
    struct token_member *m = &t->members[context >> 48];

    m->asking = false;
    if (reply->status == FLY_OK) {
        m->has = context & 0xffffffffffff;
        t->heard_ms = host_now().boot_ms;
    } else {
        m->again_ms = host_now().boot_ms + PUSH_AGAIN_MS;
    }
    if (m->has != t->push_count) { /* whoever has all needs no turn */
        due_at(t, m->again_ms);
    }
    rpc_reply_fini(reply);
}

/* The pushes that a member lacks, in their order. */
static void push_to(struct front *f, const struct gossip_member *to, int64_t now_ms)
{
    struct front_tokens *t = auth_state(f)->tokens;
    struct token_member *m = member_of(t, &to->credential.id);
    struct note_message messages[TOKEN_PUSH_NOTES_MAX];
    Fly__V1__TokenNote *pointers[TOKEN_PUSH_NOTES_MAX];
    Fly__V1__TokenNotesRequest request = FLY__V1__TOKEN_NOTES_REQUEST__INIT;

    if (m->asking || m->has == t->push_count) {
        return;
    }
    if (now_ms < m->again_ms) {
        due_at(t, m->again_ms);
        return;
    }
    uint64_t from =
        t->push_count - m->has > TOKEN_PUSHES_MAX ? t->push_count - TOKEN_PUSHES_MAX : m->has;
    while (from < t->push_count && request.n_notes < TOKEN_PUSH_NOTES_MAX) {
        token_note_fill(&messages[request.n_notes], &t->pushes[from++ % TOKEN_PUSHES_MAX]);
        pointers[request.n_notes] = &messages[request.n_notes].pb;
        request.n_notes++;
    }
    request.digest = token_book_digest(t->book);
    request.notes = pointers;
    uint64_t context = (uint64_t)(m - t->members) << 48 | from;
    const struct remote_call remote = {.to = to,
                                       .method = &rpc_slice_token_notes,
                                       .request = &request.base,
                                       .timeout_ms = CALL_MS};
    m->asking = front_send(f, &remote, on_pushed, f, context);
    if (!m->asking) {
        m->again_ms = now_ms + LINK_PAUSE_MS;
        due_at(t, m->again_ms);
    }
}

static void on_asked(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct front *f = user;

    (void)context;
    if (reply->status == FLY_OK) {
        const Fly__V1__TokenNotesReply *m = (const Fly__V1__TokenNotesReply *)reply->message;
        auth_state(f)->tokens->heard_ms = host_now().boot_ms;
        auth_state(f)->tokens->compared = true;
        learn(f, m->notes, m->n_notes, true);
        if (token_book_digest(auth_state(f)->tokens->book) !=
            m->digest) { /* it lacks some of ours */
            for (size_t i = 0;
                 i < token_book_count(auth_state(f)->tokens->book) && i < TOKEN_PUSHES_MAX; i++) {
                push(auth_state(f)->tokens, token_book_at(auth_state(f)->tokens->book, i));
            }
        }
    } else if (!auth_state(f)->tokens->compared) {
        auth_state(f)->tokens->ask_ms = host_now().boot_ms + PUSH_AGAIN_MS;
        due_at(auth_state(f)->tokens, auth_state(f)->tokens->ask_ms);
    }
    rpc_reply_fini(reply);
}

/* Each has another next one, so that together they are a ring. */
static const struct gossip_member *next_member(const struct front *f)
{
    const struct directory *d = f->config.directory;
    const struct node_id *own = &f->config.identity->credential.id;
    const struct gossip_member *next = NULL;
    const struct gossip_member *first = NULL;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct node_id *id = &m->credential.id;
        if (!talks(m)) {
            continue;
        }
        if (first == NULL || memcmp(id, &first->credential.id, sizeof *id) < 0) {
            first = m;
        }
        if (memcmp(id, own, sizeof *id) > 0 &&
            (next == NULL || memcmp(id, &next->credential.id, sizeof *id) < 0)) {
            next = m;
        }
    }
    return next != NULL ? next : first;
}

static void ask_next(struct front *f, int64_t now_ms)
{
    const struct gossip_member *next = next_member(f);
    Fly__V1__TokenNotesRequest request = FLY__V1__TOKEN_NOTES_REQUEST__INIT;

    request.digest = token_book_digest(auth_state(f)->tokens->book);
    const struct remote_call remote = {.to = next,
                                       .method = &rpc_slice_token_notes,
                                       .request = &request.base,
                                       .timeout_ms = CALL_MS};
    bool left = front_send(f, &remote, on_asked, f, 0);
    auth_state(f)->tokens->ask_ms = now_ms + (left || next == NULL ? TOKEN_ASK_MS : PUSH_AGAIN_MS);
    auth_state(f)->tokens->alone = next == NULL;
}

bool token_notes_company(const struct front *f)
{
    return auth_state(f)->tokens->alone && next_member(f) != NULL;
}

void token_notes_take(struct front *f, const struct front_request *in)
{
    const Fly__V1__TokenNotesRequest *q = in->message;
    Fly__V1__TokenNotesReply reply = FLY__V1__TOKEN_NOTES_REPLY__INIT;
    struct note_message *messages = NULL;
    const struct token_book *book = auth_state(f)->tokens->book;

    auth_state(f)->tokens->heard_ms = host_now().boot_ms;
    learn(f, q->notes, q->n_notes, false);
    reply.digest = token_book_digest(book);
    if (q->n_notes == 0 && q->digest != reply.digest) {
        reply.notes = token_notes_all(book, &messages);
        reply.n_notes = token_book_count(book);
    }
    rpc_call_reply(in->call, &reply.base);
    free(reply.notes);
    free(messages);
}

/* --- how long nobody was heard --- */

bool token_notes_others(const struct front *f)
{
    const struct directory *d = f->config.directory;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && m->state != GOSSIP_LEFT) {
            return true;
        }
    }
    return false;
}

int64_t token_unheard_ms(const struct front *f, int64_t now_ms)
{
    return token_notes_others(f) ? now_ms - auth_state(f)->tokens->heard_ms : 0;
}

static void look_unheard(struct front *f, int64_t now_ms)
{
    const int64_t ms = token_unheard_ms(f, now_ms);
    struct front_tokens *t = auth_state(f)->tokens;

    if (t->unheard != (ms >= TOKEN_UNHEARD_MS)) {
        t->unheard = !t->unheard;
        if (t->unheard) {
            fly_log_warn(
                "tokens.unheard", F_I64("since_s", ms / 1000),
                F_STR("effect", f->config.strict
                                    ? "user requests are rejected until another node is reachable"
                                    : "tokens revoked since then are still accepted"));
        } else {
            fly_log_info("tokens.heard", F_STR("node", f->config.node_name));
        }
    }
}

void token_notes_turn(struct front *f, int64_t now_ms)
{
    struct front_tokens *t = auth_state(f)->tokens;
    const struct directory *d = f->config.directory;

    for (uint32_t i = 0; t->push_count > 0 && i < d->member_count; i++) {
        if (talks(&d->members[i])) {
            push_to(f, &d->members[i], now_ms);
        }
    }
    if (now_ms >= t->ask_ms || token_notes_company(f)) {
        ask_next(f, now_ms);
    }
    t->due_ms = t->ask_ms < t->due_ms ? t->ask_ms : t->due_ms;
    look_unheard(f, now_ms);
}
