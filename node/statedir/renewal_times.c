/* renewal_times - when a node renews its credential, and when it restarts for new certificates. */
#include "node/statedir/renewal.h"

#include "proto/base/timeline.h"

#define LIFE_MS (IDENTITY_CREDENTIAL_YEARS * IDENTITY_YEAR_MS)

int64_t renewal_due_ms(const struct credential *c)
{
    const int64_t life_ms = c->expires_ms - c->issued_ms;

    return c->expires_ms - (life_ms < LIFE_MS ? life_ms : LIFE_MS) / 3;
}

bool renewal_is_postdated(struct x509_period period, int64_t now_ms)
{
    return now_ms < period.from_ms && now_ms >= TIMELINE_EARLIEST_MS;
}

bool renewal_is_due(const struct credential *c, struct x509_period tls, int64_t now_ms)
{
    return now_ms >= renewal_due_ms(c) || now_ms >= tls.until_ms - LIFE_MS / 3 ||
           renewal_is_postdated(tls, now_ms);
}

bool renewal_is_overlong(const struct credential *c, int64_t now_ms)
{
    return timeline_is_ahead(c->expires_ms - LIFE_MS, now_ms);
}

bool renewal_needs_restart(struct x509_period in_use, struct x509_period renewed, int64_t margin_ms,
                           int64_t now_ms)
{
    if (!x509_period_has(renewed, now_ms)) {
        return false;
    }
    return !x509_period_has(in_use, now_ms) ||
           (in_use.until_ms - now_ms < margin_ms && renewed.until_ms > in_use.until_ms);
}
