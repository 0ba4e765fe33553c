#include "node/notices/core/message.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/time.h"
#include "proto/model/booking.h"

/* An extended reservation ends anew. The offset keeps ends at full minutes from the boundary. */
void notice_id(const struct notice *n, char out[static NOTICE_ID_SIZE])
{
    const uint64_t round =
        n->kind == NOTICE_ENDING ? (uint64_t)(n->of.ends_ms + 30000) / 60000 : n->seq;
    char vm[VMID_TEXT_SIZE];

    vmid_format(n->of.vm, vm);
    (void)snprintf(out, NOTICE_ID_SIZE, "%s:%s", notice_kind_word((Fly__V1__NoticeKind)n->kind),
                   vm);
    if (round != 0) {
        (void)snprintf(out + strlen(out), NOTICE_ID_SIZE - strlen(out), "/%" PRIu64, round);
    }
}

/* "2030-01-02 16:05 UTC" */
static const char *minute_text(int64_t ms, char out[static FLY_TIME_TEXT_SIZE])
{
    char full[FLY_TIME_TEXT_SIZE];

    fly_time_format(ms, full);
    (void)snprintf(out, FLY_TIME_TEXT_SIZE, "%.10s %.5s UTC", full, full + sizeof "2030-01-02");
    return out;
}

Fly__V1__OwnerNotice *notice_message_fill(struct notice_message *m, const struct notice *n)
{
    Fly__V1__OwnerNotice *pb = &m->pb;
    char starts[FLY_TIME_TEXT_SIZE];
    char ends[FLY_TIME_TEXT_SIZE];

    *pb = (Fly__V1__OwnerNotice)FLY__V1__OWNER_NOTICE__INIT;
    m->notice = *n;
    notice_id(n, m->id);
    vmid_format(n->of.vm, m->vm);
    pb->id = m->id;
    pb->kind = (Fly__V1__NoticeKind)n->kind;
    pb->time_ms = n->time_ms;
    pb->owner = m->notice.of.owner;
    pb->vm = m->vm;
    pb->name = m->notice.of.name;
    pb->machine = m->notice.of.machine;
    pb->starts_at_ms = n->of.booked_ms;
    pb->ends_at_ms = n->of.ends_ms;
    pb->by = m->notice.by;
    pb->reason = m->notice.reason;
    pb->held = n->of.held;
    pb->taken = n->is_taken;
    /* Slice time drifts, so an end at 18:00 may have become 17:59:59.999. */
    (void)notice_words(pb, minute_text(pb->starts_at_ms, starts),
                       minute_text(pb->ends_at_ms + BOOKING_SLACK_MS / 2, ends), m->text);
    pb->text = m->text;
    return pb;
}
