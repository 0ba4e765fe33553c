#include "node/front/apps/app_access.h"

#include <string.h>

enum fly_status app_access_stage(const struct front *f, const struct gate_peer *user,
                                 const Fly__V1__Workload *w, struct fly_error *error)
{
    (void)f;
    return strcmp(user->subject, w->owner) == 0 || (user->scopes & TOKEN_SCOPE_ADMIN) != 0
               ? FLY_OK
               : fly_error_set(error, FLY_PERMISSION_DENIED, "app %s belongs to %s",
                               w->release->app, w->owner);
}
