/* launch_order - the JSON body of a launch, which a place in the line repeats. */
#ifndef FLY_DASH_API_LAUNCH_ORDER_H
#define FLY_DASH_API_LAUNCH_ORDER_H

#include "dash/api/task.h"

struct order {
    char region[REGION_LIST_SIZE];
    bool near;
    bool placed;
    struct api_place place;
    struct api_need need;
    char name[EVENT_NAME_SIZE];
    enum vm_packing packing;
    struct launching_candidates candidates;
    struct launch_choices choices;
    struct launch_part more[FLY_PARTS_MAX - 1];
    size_t more_count;
    bool key_given;
    struct keytext key;
};

/* Reads a JSON object into a zeroed order. False: answered. */
bool api_take_order(struct http_call *call, json_t *object, struct order *order);
/* Each VM counts as a launch, and a refused request counts as none. Reservations count only against
 * a limit that the admin has set. False: answered. */
bool api_count_launches(struct api *api, struct http_call *call, const struct order *order);
struct launch_part api_order_part(const struct order *order);

#endif
