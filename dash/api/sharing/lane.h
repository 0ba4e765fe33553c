/* lane - one machine of the timeline, as the rule of proto/model/placing.h judges it for a user. */
#ifndef FLY_DASH_API_SHARING_LANE_H
#define FLY_DASH_API_SHARING_LANE_H

#include "client/lib/holdings.h"
#include "dash/api/machine_page.h"

struct lane_view {
    const char *subject;
    const char *teams;
    bool is_admin;
    int64_t now_ms;
    int64_t since_ms; /* these two: of the bookings and gaps to write */
    int64_t until_ms;
    json_t *awaited; /* from awaited_fetch; may be NULL */
};

enum lane_room {
    LANE_TAKEN,
    LANE_FREE_DEVICES, /* only a share with devices fits now */
    LANE_FREE,
};

enum lane_room lane_room(const struct machine_page_row *row, const struct lane_view *view);
/* `holdings` may have those of other machines too. */
void lane_put(struct json_out *out, const struct machine_page *page,
              const struct machine_page_row *row, const struct holdings *holdings,
              const struct lane_view *view);

#endif
