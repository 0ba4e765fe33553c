#include "client/command/doctor/token_findings.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"

enum {
    WARNING_DAYS = 14,
    IN_USE_DAYS = 90, /* a git remote may be pushed to rarely */
};

#define DAY_MS INT64_C(86400000)

/* In the last quarter of its life, and within WARNING_DAYS. `issued_ms` is 0 if it is unknown. */
static bool expires_soon(int64_t issued_ms, int64_t expires_ms, int64_t now_ms)
{
    const int64_t left_ms = expires_ms - now_ms;

    return left_ms > 0 && left_ms <= WARNING_DAYS * DAY_MS &&
           left_ms <= (expires_ms - issued_ms) / 4;
}

static void report(struct doctor *d, const Fly__V1__TokenNote *note, int64_t now_ms)
{
    char left[COMMAND_AGE_TEXT];
    char scope[TOKEN_SCOPES_TEXT_SIZE];
    char fix[DOCTOR_TEXT_SIZE];
    uint32_t scopes = 0;

    command_age_text((uint64_t)(note->expires_at_ms - now_ms), left);
    (void)token_scopes_parse(note->scope, ' ', &scopes);
    token_scopes_format(scopes, ',', scope);
    (void)snprintf(fix, sizeof fix,
                   "replace it with one from flyrpc token create --subject %.63s --scope %s --ttl "
                   "90d, then run flyrpc token revoke %.64s",
                   note->subject, scope, note->value);
    doctor_put(d, FINDING_TOKEN_EXPIRING, note->value,
               doctor_text(d, "the token %.64s of %.63s is in use and expires in %s", note->value,
                           note->subject, left),
               fix);
    /* The notifier reads the key, to tell the token's expiry from a recovery. */
    doctor_alert(d, "token:%.63s/%.64s/%" PRId64, note->subject, note->value, note->expires_at_ms);
}

/* Returns whether it has reported the caller's own token. */
static bool check_tokens_in_use(struct doctor *d, const char *own_id, int64_t now_ms)
{
    const Fly__V1__TokensRequest request = FLY__V1__TOKENS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const Fly__V1__TokensReply *all =
        command_try(d->command, &rpc_edge_tokens, &request.base, &reply, NULL) == FLY_OK
            ? (const Fly__V1__TokensReply *)reply.message
            : NULL;
    bool reported_own = false;

    if (all == NULL) {
        doctor_unknown(d, "token:");
    }
    for (size_t i = 0; all != NULL && i < all->n_tokens; i++) {
        const Fly__V1__TokenNote *note = all->tokens[i];
        const bool in_use =
            note->used_at_ms != 0 && note->used_at_ms > now_ms - IN_USE_DAYS * DAY_MS;
        if (in_use && note->revoked_at_ms == 0 &&
            expires_soon(note->issued_at_ms, note->expires_at_ms, now_ms)) {
            report(d, note, now_ms);
            reported_own = reported_own || strcmp(note->value, own_id) == 0;
        }
    }
    rpc_reply_fini(&reply);
    return reported_own;
}

void doctor_check_tokens(struct doctor *d, int64_t now_ms)
{
    struct token_claims own;
    char left[COMMAND_AGE_TEXT];

    if (!token_claims_peek(d->command->settings.token, &own)) {
        return;
    }
    if ((own.scopes & TOKEN_SCOPE_ADMIN) != 0 && check_tokens_in_use(d, own.id, now_ms)) {
        return;
    }
    const bool needs_successor = own.renew_s == 0 &&
                                 expires_soon(own.issued_ms, own.expires_ms, now_ms) &&
                                 own.expires_ms - own.issued_ms > DAY_MS;
    command_age_text(own.expires_ms > now_ms ? (uint64_t)(own.expires_ms - now_ms) : 0, left);
    (void)doctor_text(d, "your token belongs to %s and expires in %s%s", own.subject, left,
                      own.renew_s != 0 ? " if unused" : "");
    if (needs_successor) {
        doctor_put(d, FINDING_TOKEN_EXPIRING, own.id, d->text,
                   "ask an admin for flyrpc token create --scope LIST --ttl 90d");
    } else {
        doctor_pass(d, "token", d->text);
    }
}
