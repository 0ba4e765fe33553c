#include "node/platform/standby/core/lead.h"

#include <string.h>

/* After an orderly shutdown, no loss is acceptable. */
static struct lead judge(const Fly__V1__StandbyPromotion *promotion, int64_t span_ms)
{
    const int64_t bound_ms = promotion->shutting_down ? 0 : promotion->max_loss_ms;

    return (struct lead){.verdict = span_ms > bound_ms ? LEAD_AHEAD : LEAD_WITHIN,
                         .span_ms = span_ms,
                         .bound_ms = bound_ms};
}

/* Whether the record's figure is an upper bound of the loss. */
static bool is_bounded(const Fly__V1__StandbyPromotion *promotion)
{
    return !promotion->unleased && !promotion->loss_estimated;
}

/* A failover applies the bound to the lag, and the writes under the last lease come on top of it.
 * A user's promotion is judged by its whole loss. */
static struct lead judge_recorded(const Fly__V1__StandbyPromotion *promotion)
{
    struct lead lead = judge(promotion, promotion->loss_ms);

    if (promotion->by[0] == '\0' && !promotion->shutting_down &&
        promotion->lag_ms <= promotion->max_loss_ms) {
        lead.verdict = LEAD_WITHIN;
    }
    return lead;
}

static struct lead lead_of_primary(const Fly__V1__StandbyCopy *copy,
                                   const Fly__V1__StandbyPromotion *promotion)
{
    if (promotion->synchronous && !promotion->shutting_down) {
        return (struct lead){.verdict = LEAD_WITHIN,
                             .span_ms = promotion->loss_ms,
                             .bound_ms = promotion->max_loss_ms,
                             .estimated = !is_bounded(promotion),
                             .unsynced = true};
    }
    if (is_bounded(promotion)) {
        return judge_recorded(promotion);
    }
    if (copy->written_ms == 0) {
        return (struct lead){.verdict = LEAD_UNKNOWN};
    }
    const int64_t written_ms = copy->written_ms - promotion->copy_time_ms;
    struct lead lead =
        judge(promotion, written_ms > promotion->loss_ms ? written_ms : promotion->loss_ms);
    lead.estimated = true;
    return lead;
}

/* A former standby has only what its primary had, so it is ahead only of an older copy that was
 * promoted in its place. A handover has raised its epoch, which the record may not have followed.
 */
static struct lead lead_of_standby(const Fly__V1__StandbyCopy *copy,
                                   const Fly__V1__AppStandby *entry)
{
    struct lead lead = {.verdict = LEAD_WITHIN};
    bool estimated = false;

    for (size_t i = 0; i < entry->n_promotions; i++) {
        const Fly__V1__StandbyPromotion *promotion = entry->promotions[i];
        const int64_t span_ms = copy->round->time_ms - promotion->copy_time_ms;
        if (promotion->ended_epoch != copy->epoch &&
            !(copy->handed_over && promotion->ended_epoch + 1 == copy->epoch)) {
            continue;
        }
        if (span_ms > lead.span_ms) {
            lead = judge(promotion, span_ms);
        }
        if (!is_bounded(promotion) || judge(promotion, promotion->loss_ms).verdict != LEAD_WITHIN) {
            estimated = true; /* the record does not bound what the primary had */
        }
    }
    lead.estimated = estimated;
    return lead;
}

struct lead lead_of(const Fly__V1__StandbyCopy *copy, uint32_t slice,
                    const Fly__V1__AppStandby *entry)
{
    if (copy->role != ROLE_OLD || copy->size_bytes == 0) {
        return (struct lead){.verdict = LEAD_NONE};
    }
    if (entry != NULL && copy->round != NULL) {
        return lead_of_standby(copy, entry);
    }
    /* A restore has removed the entry. The handover lost nothing, but the copy may be newer than
     * the backup that the user chose, so it does not expire. */
    if (entry == NULL && copy->handed_over) {
        return (struct lead){.verdict = LEAD_WITHIN, .estimated = true};
    }
    for (size_t i = 0; entry != NULL && i < entry->n_promotions; i++) {
        const Fly__V1__StandbyPromotion *promotion = entry->promotions[i];
        if (promotion->ended_epoch == copy->epoch && promotion->former_primary == slice) {
            return lead_of_primary(copy, promotion);
        }
    }
    return (struct lead){.verdict = LEAD_UNKNOWN};
}

const char *lead_name(enum lead_verdict verdict)
{
    static const char *const names[] = {[LEAD_NONE] = "",
                                        [LEAD_WITHIN] = "within",
                                        [LEAD_AHEAD] = "ahead",
                                        [LEAD_UNKNOWN] = "unknown"};

    return names[verdict];
}

static bool has_volume(const Fly__V1__AppStandby *entry, const char *volume)
{
    for (size_t i = 0; i < entry->n_volumes; i++) {
        if (strcmp(entry->volumes[i], volume) == 0) {
            return true;
        }
    }
    return false;
}

int64_t lead_expiry_ms(const Fly__V1__StandbyCopy *copy, uint32_t slice,
                       const Fly__V1__AppStandby *entry, Fly__V1__StandbyCopy *const *all,
                       size_t count)
{
    const struct lead lead = lead_of(copy, slice, entry);
    int64_t expires_ms = copy->retired_ms + COPY_OLD_MS;

    if (entry == NULL || entry->failover_s == 0 || lead.verdict != LEAD_WITHIN || lead.estimated ||
        lead.span_ms > lead.bound_ms) {
        return 0;
    }
    for (size_t i = 0; i < copy->n_volumes; i++) {
        if (!has_volume(entry, copy->volumes[i])) {
            return 0; /* it may have that volume's only copy */
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i]->id == copy->id && all[i]->role == ROLE_OLD && all[i]->size_bytes != 0 &&
            all[i]->epoch >= copy->epoch && all[i]->retired_ms > copy->retired_ms &&
            all[i]->retired_ms < expires_ms) {
            expires_ms = all[i]->retired_ms;
        }
    }
    return expires_ms;
}

int64_t lead_certain_expiry_ms(const Fly__V1__StandbyCopy *copy, int64_t expires_ms,
                               const struct timeline *timeline)
{
    if (expires_ms == 0 || !timeline_is_possible(copy->retired_ms)) {
        return 0;
    }
    const int64_t left_ms =
        expires_ms - copy->retired_ms - timeline_age_ms(timeline, copy->retired_ms);
    return timeline_wall_ms(timeline) + left_ms;
}
