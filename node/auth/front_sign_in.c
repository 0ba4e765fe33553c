/*
 * front_sign_in - Authority, Invite, Login and Renew: how people come to a token without a shell on
 * the node that can make one.
 *
 * An invite is judged by its seal alone, and its note only lists it. A single use is decided in the
 * root slice: using it settles a key there as CANCEL does, and who finds it settled comes too late
 * (decision 0021). After the loss of that slice, the seal names its successor.
 */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/auth/auth.h"
#include "node/auth/front_tokens_parts.h"
#include "node/auth/key_holder.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "node/statedir/renewal.h"
#include "node/successor/key_home.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/base/time.h"
#include "proto/base/timeline.h"
#include "proto/model/invite.h"

enum { INVITE_EDGE_COUNT = 3 };
enum { PART_SIZE = 10 }; /* a point, 8 digits and the NUL */

#define CLAIM_SUBJECT "flylight-invites"
#define CLAIM_TOKEN_MS 60000
#define TOKEN_LIFE_MS INT64_C(3600000)

/* --- the issuer's key --- */

void front_issuer_load(struct front *f)
{
    const struct key_view *keys = f->config.keys;
    const struct token_secret_key *secret = key_view_secret(keys, &keys->active_issuer);

    gate_set_issuers(&f->gate, keys->issuers, keys->issuer_count);
    f->issues = secret != NULL;
    token_secret_key_wipe(&f->issuer);
    if (secret != NULL) {
        f->issuer = *secret;
        key_holder_prove(f);
    }
}

static uint32_t successor_in_seal(const struct front *f, uint32_t home)
{
    return home != f->config.root_tag ? home : 0;
}

/* An invite outlives a rotation, but not the retirement of its key. NULL: no key here sealed it. */
static const struct token_secret_key *find_sealer(const struct front *f,
                                                  const struct invite *invite, uint32_t home)
{
    for (uint32_t i = 0; i < f->config.keys->secret_count; i++) {
        if (invite_sealed_for(invite, &f->config.keys->secrets[i], successor_in_seal(f, home))) {
            return &f->config.keys->secrets[i];
        }
    }
    return NULL;
}

/* Only a lost slice could say whether such an invite was used. */
static bool is_of_lost_slice(const struct front *f, const struct invite *invite)
{
    const struct successor *s = key_home_successor(f);
    bool found = successor_is_lost(s, s->first) && find_sealer(f, invite, s->first) != NULL;

    for (uint32_t i = 0; i < s->known.count && !found; i++) {
        const uint32_t tag = s->known.slices[i].tag;
        found = successor_is_lost(s, tag) && find_sealer(f, invite, tag) != NULL;
    }
    return found;
}

/* A revocation ends an invite as it ends a token that was issued at the same time. */
static bool is_revoked(const struct front *f, const struct invite *invite)
{
    const struct token_public_key key =
        token_public_key_of(find_sealer(f, invite, router_key_home(f->config.router)));
    const struct token_key_id kid = token_key_id_of(&key);
    char id[INVITE_ID_TEXT_SIZE];

    invite_id_format(invite, id);
    return token_book_revoked(front_tokens_book(f), id, invite->subject, kid.text,
                              invite_issued_ms(invite)) != 0;
}

/* False: refused here. */
static bool may_issue(struct rpc_call *call, const struct gate_peer *user)
{
    if (user->narrowed) {
        front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "use `flyrpc token narrow` to delegate some of its permissions",
                        "a narrowed token cannot create other tokens");
        return false;
    }
    return true;
}

static void refuse(struct rpc_call *call, enum fly_status status, Fly__V1__Reason reason,
                   const char *text, const char *hint)
{
    front_turn_away(call, status, reason, false, hint, "%s", text);
}

/* --- Authority --- */

static void authority(struct front *f, const struct front_request *in)
{
    Fly__V1__AuthorityReply reply = FLY__V1__AUTHORITY_REPLY__INIT;
    char own[X509_CERT_TEXT_SIZE];
    char offered[X509_CERT_TEXT_SIZE];

    renewal_tls_ca(f->config.identity, own);
    identity_ca_offer(&f->config.identity->record, own, offered);
    reply.certificate = offered;
    rpc_call_reply(in->call, &reply.base);
}

/* --- Invite --- */

/* As many as fit, so that the invite outlives the first edge. */
static void add_other_edges(const struct directory *d, const struct gossip_member *first,
                            char out[static INVITE_EDGES_SIZE])
{
    char url[DIRECTORY_URL_SIZE];
    uint32_t count = 1;

    for (uint32_t i = 0; i < d->member_count && count < INVITE_EDGE_COUNT; i++) {
        const struct gossip_member *m = &d->members[i];
        const size_t used = strlen(out);
        directory_rpc_url(m, url);
        if (m != first && (m->credential.roles & m->meta.roles & NODE_ROLE_EDGE) != 0 &&
            directory_serves(m) && used + 1 + strlen(url) < INVITE_EDGES_SIZE) {
            out[used] = ',';
            memcpy(out + used + 1, url, strlen(url) + 1);
            count++;
        }
    }
}

/* The address of the edge that the user called: from gossip, or else from the request. */
static bool edge_url(const struct front *f, const struct peer *caller, const char *told,
                     char out[static INVITE_EDGES_SIZE])
{
    const struct directory *d = f->config.directory;
    char url[DIRECTORY_URL_SIZE];

    for (uint32_t i = 0; i < d->member_count; i++) {
        const bool called = caller->kind == PEER_NODE
                                ? node_id_equal(&d->members[i].credential.id, &caller->node.id)
                                : d->members[i].self;
        if (called && d->members[i].meta.rpc_port != 0) {
            directory_rpc_url(&d->members[i], url);
            (void)fly_copy_string(out, INVITE_EDGES_SIZE, url);
            add_other_edges(d, &d->members[i], out);
            return true;
        }
    }
    return told[0] != '\0' &&
           told[strspn(told, "abcdefghijklmnopqrstuvwxyz0123456789.:+/-[]_")] == '\0' &&
           fly_copy_string(out, INVITE_EDGES_SIZE, told);
}

/* An admin may do all that the scope tend allows, and few admins' tokens have that scope. */
static bool may_grant(const struct gate_peer *user, uint32_t scopes)
{
    const uint32_t implied = (user->scopes & TOKEN_SCOPE_ADMIN) != 0 ? TOKEN_SCOPE_TEND : 0;

    return (scopes & ~(user->scopes | implied)) == 0;
}

/* False: refused here. */
static bool read_invite_request(const struct front *f, struct rpc_call *call,
                                const struct gate_peer *user, int64_t wall_ms, struct invite *out)
{
    const Fly__V1__InviteRequest *q = (const Fly__V1__InviteRequest *)rpc_call_request(call);
    int64_t life_ms = q->life_s != 0 ? q->life_s * INT64_C(1000) : INVITE_LIFE_MAX_MS;
    int64_t session_ms =
        q->session_s != 0 ? q->session_s * INT64_C(1000) : INVITE_SESSION_DEFAULT_MS;
    const char *wrong = NULL;

    if (!fly_name_ok(q->subject)) {
        wrong = "a subject must be 1 to 63 characters from a-z, 0-9 and -";
    } else if (!token_scopes_parse(q->scope, ' ', &out->scopes)) {
        wrong = "an invite needs valid scopes";
    } else if (life_ms > INVITE_LIFE_MAX_MS) {
        wrong = "an invite can be valid for at most 23 hours";
    } else if (session_ms < INVITE_SESSION_MIN_MS || session_ms > INVITE_SESSION_MAX_MS) {
        wrong = "the session lifetime must be 1 minute to 365 days";
    } else if (!edge_url(f, rpc_call_peer(call), q->edge, out->edges)) {
        wrong = "this edge cannot determine its own address: specify the edge address";
    }
    if (wrong != NULL) {
        refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, wrong, NULL);
        return false;
    }
    if (!may_grant(user, out->scopes)) {
        refuse(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
               "cannot grant scopes that your own token lacks", NULL);
        return false;
    }
    (void)fly_copy_string(out->subject, sizeof out->subject, q->subject);
    out->expires_s = (uint32_t)((wall_ms + life_ms) / 1000);
    out->session_s = (uint32_t)(session_ms / 1000);
    return true;
}

static void make_invite(struct front *f, const struct front_request *in)
{
    Fly__V1__InviteReply reply = FLY__V1__INVITE_REPLY__INIT;
    struct invite invite = {.scopes = 0};
    char word[INVITE_TEXT_MAX];
    char id[INVITE_ID_TEXT_SIZE];
    const int64_t wall_ms = front_wall_ms(f, in->now);

    if (!may_issue(in->call, in->user) ||
        !read_invite_request(f, in->call, in->user, wall_ms, &invite) ||
        key_home_require(f, in->call) == 0) {
        return;
    }
    memcpy(invite.tls_ca_hash, f->config.identity->record.tls_ca_hash, sizeof invite.tls_ca_hash);
    randombytes_buf(invite.id, sizeof invite.id);
    invite_stamp(&invite, wall_ms);
    const struct token_revocations known = token_revocations_known(f, invite.subject);
    if (known.subject_ms >= invite_issued_ms(&invite) ||
        known.key_ms >= invite_issued_ms(&invite)) {
        token_mark_of(known, invite.id + sizeof invite.id - TOKEN_MARK_SIZE);
    }
    invite_seal_for(&invite, &f->issuer, successor_in_seal(f, router_key_home(f->config.router)));
    (void)invite_encode(&invite, word);
    invite_id_format(&invite, id);
    front_invite_note(f, &invite, 0);
    token_end_removal(f, invite.subject);
    fly_log_info("node.invited", F_STR("subject", invite.subject), F_STR("id", id),
                 F_STR("by", in->user->subject));
    reply.invite = word;
    reply.id = id;
    reply.expires_at_ms = (int64_t)invite.expires_s * 1000;
    rpc_call_reply(in->call, &reply.base);
    sodium_memzero(word, sizeof word);
}

/* --- tokens --- */

static void reply_token(struct front *f, struct rpc_call *call, const struct token_claims *claims)
{
    Fly__V1__LoginReply reply = FLY__V1__LOGIN_REPLY__INIT;
    char text[TOKEN_TEXT_MAX + 1];
    struct fly_error error;

    if (!front_token_made(f, claims)) {
        refuse(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_TABLE_FULL,
               "too many active tokens", "revoke unused tokens; see flyrpc token list");
        return;
    }
    if (token_claims_sign(claims, &f->issuer, f->config.identity->record.id, text, &error) !=
        FLY_OK) {
        refuse(call, error.status, FLY__V1__REASON__REASON_NONE, error.text, NULL);
        return;
    }
    reply.token = text;
    rpc_call_reply(call, &reply.base);
    sodium_memzero(text, sizeof text);
}

static struct token_claims claims_for(const struct front *f, const char *subject, uint32_t scopes,
                                      int64_t wall_ms, int64_t life_ms)
{
    struct token_claims claims = {.issuer = "flylight",
                                  .scopes = scopes,
                                  .issued_ms = wall_ms,
                                  .not_before_ms = wall_ms,
                                  .expires_ms = wall_ms + life_ms};
    uint8_t random[16];

    (void)fly_copy_string(claims.subject, sizeof claims.subject, subject);
    randombytes_buf(random, sizeof random);
    fly_hex_encode(random, sizeof random, claims.id);
    token_mark_put(claims.id, token_revocations_known(f, subject));
    return claims;
}

/* --- Login --- */

/* False: refused here. */
static bool read_login(const struct front *f, struct rpc_call *call, int64_t wall_ms,
                       struct invite *out)
{
    const Fly__V1__LoginRequest *q = (const Fly__V1__LoginRequest *)rpc_call_request(call);
    struct fly_error error;

    if (invite_decode(q->invite, out, &error) != FLY_OK) {
        refuse(call, error.status, FLY__V1__REASON__REASON_TOKEN_INVALID, error.text, NULL);
    } else if (is_of_lost_slice(f, out)) {
        refuse(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_TOKEN_INVALID,
               "the invite has ended, because the slice that recorded its use was declared lost",
               "ask for a new invite code: flyrpc users invite");
    } else if (key_home_require(f, call) == 0) {
        return false;
    } else if (find_sealer(f, out, router_key_home(f->config.router)) == NULL) {
        refuse(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_TOKEN_INVALID,
               "the invite does not belong to this cluster, or its key was retired", NULL);
    } else if ((int64_t)out->expires_s * 1000 <= wall_ms) {
        refuse(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_TOKEN_EXPIRED,
               "the invite has expired", "ask for a new invite code: flyrpc users invite");
    } else if (timeline_is_ahead(invite_issued_ms(out), wall_ms)) {
        refuse(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_TOKEN_INVALID,
               "the invite is dated in the future: a node's clock is wrong, or was wrong",
               "ask for a new invite code: flyrpc users invite");
    } else if (is_revoked(f, out)) {
        refuse(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_TOKEN_INVALID,
               "the invite was revoked", "ask for a new invite code: flyrpc users invite");
    } else {
        return true;
    }
    return false;
}

static void send_claim(struct front *f, const struct front_request *in, uint32_t slice,
                       const struct owner_call *claim, const char *token)
{
    struct refusal r;

    front_slot_await(&f->directs, claim->cookie, slice, in->now.boot_ms);
    if (!router_call(f->config.router, slice, claim, token, in->call, in->now)) {
        absence_refusal(f, slice, &r, "cannot record the use of the invite");
        r.retryable = false; /* a person waits at the sign-in, and learns the cause at once */
        refusal_turn_away(front_slot_give(&f->directs, claim->cookie), &r);
    }
}

static void login(struct front *f, const struct front_request *in)
{
    const int64_t wall_ms = front_wall_ms(f, in->now);
    const struct token_claims own =
        claims_for(f, CLAIM_SUBJECT, TOKEN_SCOPE_LAUNCH, wall_ms, CLAIM_TOKEN_MS);
    struct owner_call claim = {.kind = OWNER_CANCEL, .subject = CLAIM_SUBJECT};
    struct invite invite;
    char token[TOKEN_TEXT_MAX + 1];
    struct fly_error error;

    if (!may_issue(in->call, in->user) || !read_login(f, in->call, wall_ms, &invite)) {
        return;
    }
    /* another node asks for a token even here */
    FLY_CHECK(token_claims_sign(&own, &f->issuer, f->config.identity->record.id, token, &error) ==
              FLY_OK);
    invite_key(&invite, &claim.key);
    claim.cookie = front_slot_take(&f->directs, in->call);
    if (claim.cookie == 0) {
        front_refuse_overloaded(in->call, "calls");
    } else {
        send_claim(f, in, router_key_home(f->config.router), &claim, token);
    }
    sodium_memzero(token, sizeof token);
}

static void front_login_answer(struct front *f, struct rpc_call *call, const struct owner_answer *a,
                               struct owner_now now)
{
    const int64_t wall_ms = front_wall_ms(f, now);
    struct invite invite;
    char id[INVITE_ID_TEXT_SIZE];

    if (a->code != OWNER_CANCELLED) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                     "try again; if the invite is then reported as used, ask for a new one",
                     "cannot check whether the invite was already used: %s",
                     absence_of(f, front_slot_slice(&f->directs, a->cookie)).text);
        return;
    }
    if (a->replayed) {
        refuse(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_TOKEN_INVALID,
               "the invite was already used: an invite is valid for one sign-in",
               "ask for a new invite code: flyrpc users invite");
        return;
    }
    if (!read_login(f, call, wall_ms, &invite)) {
        return;
    }
    struct token_claims claims =
        claims_for(f, invite.subject, invite.scopes, wall_ms, invite.session_s * INT64_C(1000));
    claims.renew_s = invite.session_s;
    invite_id_format(&invite, id);
    front_invite_note(f, &invite, wall_ms);
    fly_log_info("node.signed_in", F_STR("subject", claims.subject), F_STR("token", claims.id),
                 F_STR("invite", id));
    reply_token(f, call, &claims);
}

/* --- Renew --- */

static void renew(struct front *f, const struct front_request *in)
{
    const char *text = in->token;
    const int64_t wall_ms = front_wall_ms(f, in->now);
    struct token_claims claims;

    if (!may_issue(in->call, in->user)) {
        return;
    }
    /* it was verified when it was shown */
    if (text == NULL || !token_claims_peek(text, &claims) || claims.renew_s == 0) {
        refuse(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOKEN_INVALID,
               "this token cannot be renewed", NULL);
        return;
    }
    claims.issued_ms = claims.not_before_ms = wall_ms;
    claims.expires_ms = wall_ms + claims.renew_s * INT64_C(1000);
    reply_token(f, in->call, &claims);
}

/* --- CreateToken --- */

/* Of who may only pass on a part of what he has: it ends when his own token does, by time or by
 * revocation, which goes by the beginning of the id. False: refused here. */
static bool make_part(struct rpc_call *call, const struct gate_peer *own,
                      struct token_claims *claims)
{
    char id[TOKEN_ID_SIZE + PART_SIZE];

    int size = snprintf(id, sizeof id, "%s.%.*s", own->id, PART_SIZE - 2, claims->id);
    if (size >= TOKEN_ID_SIZE) {
        refuse(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOKEN_INVALID,
               "this token's delegation chain is too long: use an earlier token in the chain",
               NULL);
        return false;
    }
    memcpy(claims->id, id, (size_t)size + 1);
    claims->expires_ms =
        claims->expires_ms < own->expires_ms ? claims->expires_ms : own->expires_ms;
    return true;
}

static void create_token(struct front *f, const struct front_request *in)
{
    const Fly__V1__CreateTokenRequest *q = in->message;
    const int64_t life_ms = q->life_s != 0 ? q->life_s * INT64_C(1000) : TOKEN_LIFE_MS;
    const struct gate_peer *own = in->user;
    uint32_t scopes = 0;

    if (!may_issue(in->call, in->user)) {
        return;
    }
    if (!fly_name_ok(q->subject) || !token_scopes_parse(q->scope, ' ', &scopes) ||
        life_ms > INVITE_SESSION_MAX_MS) {
        refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
               "a token needs a subject (a-z, 0-9 and -), valid scopes, and a lifetime of at most "
               "365 days",
               NULL);
    } else if (!may_grant(own, scopes)) {
        refuse(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
               "cannot grant scopes that your own token lacks", NULL);
    } else if ((own->scopes & TOKEN_SCOPE_ADMIN) == 0 && strcmp(own->subject, q->subject) != 0) {
        refuse(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
               "creating a token for another user needs the scope admin", NULL);
    } else {
        struct token_claims claims =
            claims_for(f, q->subject, scopes, front_wall_ms(f, in->now), life_ms);
        if ((own->scopes & TOKEN_SCOPE_ADMIN) == 0 && !make_part(in->call, own, &claims)) {
            return;
        }
        reply_token(f, in->call, &claims);
    }
}

const struct front_method sign_in_methods[] = {
    {&rpc_edge_authority, .open = true, .route = ROUTE_EDGE, .early = true, .handle = authority},
    {&rpc_edge_invite, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER, .handle = make_invite},
    {&rpc_edge_login, .open = true, .route = ROUTE_ISSUER, .answer = front_login_answer,
     .handle = login},
    {&rpc_edge_renew, .scope = TOKEN_SCOPE_ALL, .route = ROUTE_ISSUER, .handle = renew},
    {&rpc_edge_create_token, .scope = TOKEN_SCOPE_ALL, .route = ROUTE_ISSUER,
     .handle = create_token},
    {.method = NULL},
};
