#include "proto/model/app/app_volumes.h"

#include <string.h>

#include "proto/base/start_script.h"
#include "proto/model/mounts.h"

bool app_volumes_has_script(const Fly__V1__Workload *w)
{
    return w->image == NULL && w->n_command == 3 && start_script_is(w->command[2]);
}

bool app_volumes_has_pulled_image(const Fly__V1__Workload *w)
{
    return w->image != NULL && (w->image->manifest[0] != '\0' ||
                                (w->release != NULL && w->release->image_manifest[0] != '\0'));
}

enum fly_status app_volumes_check(const Fly__V1__Workload *w, struct fly_error *error)
{
    const bool script = app_volumes_has_script(w);

    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *v = w->volumes[i];
        if (((script || (w->folder.len != 0 && !mounts_use_folder(w))) &&
             start_script_path_is(v->path, "/app")) ||
            (script && start_script_reserves(v->path))) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "volume '%s' at %.64s would hide the app's code: use a directory "
                                 "such as /app/data or /data",
                                 v->name, v->path);
        }
        for (size_t k = 0; script && k < w->n_volumes; k++) {
            if (start_script_path_below(v->path, "/app") &&
                start_script_path_below(w->volumes[k]->path, START_SCRIPT_HOME) &&
                start_script_path_is(w->volumes[k]->path + strlen(START_SCRIPT_HOME), v->path)) {
                return fly_error_set(
                    error, FLY_INVALID_ARGUMENT,
                    "volumes '%s' and '%s' are mounted at the same directory of the app", v->name,
                    w->volumes[k]->name);
            }
        }
    }
    return FLY_OK;
}
