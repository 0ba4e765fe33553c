#include "client/lib/app_scale.h"

enum app_scale_release app_scale_release(const Fly__V1__AppProcess *live, uint32_t count)
{
    if (live == NULL) {
        return APP_SCALE_NO_RELEASE;
    }
    if (count > 1 && live->n_image_paths > 0 && live->n_volumes > 0) {
        return APP_SCALE_UNMOUNT;
    }
    return count == 1 && live->n_detached_paths > 0 ? APP_SCALE_MOUNT : APP_SCALE_NO_RELEASE;
}
