#include "node/platform/apps/trash/gauge.h"

#include "fly/v1/trash.pb-c.h"
#include "proto/base/clock.h"

enum { PAUSE_MS = 1000, QUESTION_SIZE = 16 };

static void on_measured(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct trash_gauge *gauge = user;

    (void)ticket;
    *gauge = (struct trash_gauge){.bytes = told->error.status == FLY_OK ? told->have : 0,
                                  .next_ms = fly_clock_boot_ms() + PAUSE_MS};
}

uint64_t trash_gauge_read(struct trash_gauge *gauge, struct fetch *fetch)
{
    Fly__V1__TrashQuestion q = FLY__V1__TRASH_QUESTION__INIT;
    uint8_t packed[QUESTION_SIZE];

    if (fetch != NULL && !gauge->asking && fly_clock_boot_ms() >= gauge->next_ms) {
        q.action = FLY__V1__TRASH_ACTION__TRASH_ACTION_MEASURE;
        const struct agent_upload about = {
            .bytes = {packed, fly__v1__trash_question__pack(&q, packed)}};
        gauge->asking = fetch_ask(fetch, AGENT_TRASH, &about, on_measured, gauge, 0);
    }
    return gauge->bytes;
}
