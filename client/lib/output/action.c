#include "client/lib/output/action.h"

#include <stdbool.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"

static bool needs_target(const char *kind)
{
    static const char *const without[] = {ACTION_ADD_MACHINE,    ACTION_BACK_UP,
                                          ACTION_LIMIT_AUDIENCE, ACTION_SET_UP_BACKUPS,
                                          ACTION_VIEW_BACKUPS,   ACTION_VIEW_NOTIFICATIONS,
                                          ACTION_VIEW_TRASH,     ACTION_VIEW_USERS};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(without); i++) {
        if (strcmp(kind, without[i]) == 0) {
            return false;
        }
    }
    return true;
}

json_t *action_json(const char *kind, const char *target)
{
    if (kind == NULL || kind[0] == '\0') {
        return json_null();
    }
    if (!needs_target(kind)) {
        return json_pack("{s:s,s:n}", "kind", kind, "target");
    }
    return target != NULL && target[0] != '\0'
               ? json_pack("{s:o,s:o}", "kind", shape_text(kind), "target", shape_text(target))
               : json_null();
}
