#include "client/command/doctor/doctor_notify.h"

#include "fly/v1/notifications.rpc.h"
#include "proto/auth/token_chain.h"

enum { UNDELIVERED_MS = 30000 };

/* `others`: further ones, which get no finding of their own. */
static void put_undelivered(struct doctor *d, const Fly__V1__WebhookStatus *s,
                            const Fly__V1__Alert *a, size_t others)
{
    const bool failed = s->last != NULL && s->last->error[0] != '\0';

    doctor_put(d, FINDING_ALERTS_FAILING, NULL,
               doctor_text(d, "not delivered to %.100s%s%.150s%s: %s%.250s%s", s->origin,
                           failed ? " (" : "", failed ? s->last->error : "", failed ? ")" : "",
                           a->sent % 2 == 1 ? "Resolved: " : "", a->summary,
                           others > 0 ? "; further notices wait too" : ""),
               "repair the webhook and run flyrpc notify test, or flyrpc notify set URL");
}

/* A webhook that keeps accepting events works, however many wait for it. */
static void look_at_alerts(struct doctor *d, const Fly__V1__WebhookStatus *s)
{
    const bool failed = s->last != NULL && s->last->error[0] != '\0';
    const bool works = s->last != NULL && !failed && s->now_ms - s->last->time_ms < UNDELIVERED_MS;
    const size_t before = d->wrong;
    const Fly__V1__Alert *notice = NULL;
    size_t notices = 0;

    for (size_t i = 0; i < s->n_alerts && !works; i++) {
        const Fly__V1__Alert *a = s->alerts[i];
        if (a->sent == a->decided || (!failed && s->now_ms - a->changed_ms < UNDELIVERED_MS)) {
            continue;
        }
        if (a->owner[0] == '\0') {
            put_undelivered(d, s, a, 0);
        } else if (notices++ == 0) {
            notice = a;
        }
    }
    if (notice != NULL) {
        put_undelivered(d, s, notice, notices - 1);
    }
    if (s->check_error[0] != '\0') {
        doctor_put(d, FINDING_ALERTS_FAILING, NULL,
                   doctor_text(d, "the checks for alerts cannot run: %.400s", s->check_error),
                   "flyrpc notify show");
    }
    if (s->full) {
        doctor_put(d, FINDING_ALERTS_FAILING, NULL,
                   "too many alerts are open, so new problems cause none",
                   "fix the problems that flyrpc notify show lists");
    }
    if (d->wrong == before) {
        doctor_pass(d, "alerts", doctor_text(d, "no alert is overdue at %.200s", s->origin));
    }
}

void doctor_check_notifications(struct doctor *d)
{
    const Fly__V1__GetWebhookRequest request = FLY__V1__GET_WEBHOOK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct token_claims claims;

    if (!token_claims_peek(d->command->settings.token, &claims) ||
        (claims.scopes & TOKEN_SCOPE_ADMIN) == 0) {
        return;
    }
    /* The check of the keys reports it if no node with the keys answers. */
    if (command_try(d->command, &rpc_notifications_get, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__WebhookStatus *s = (const Fly__V1__WebhookStatus *)reply.message;
        if (s->origin[0] != '\0') {
            look_at_alerts(d, s);
        }
        if (s->heartbeat != NULL && s->heartbeat->error[0] != '\0') {
            doctor_put(d, FINDING_ALERTS_FAILING, NULL,
                       doctor_text(d, "the last heartbeat from %.64s failed: %.400s",
                                   s->heartbeat->node, s->heartbeat->error),
                       "repair the service, or flyrpc notify heartbeat URL");
        }
    }
    rpc_reply_fini(&reply);
}
