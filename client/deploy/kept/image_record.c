#include "client/deploy/kept/image_record.h"

#include <stdlib.h>
#include <string.h>

#include "client/deploy/kept/persistent.h"
#include "client/source/image/pulled.h"

enum { EDGE_BYTES = 1024 }; /* for what an edge adds to a workload */

static char *hold(const char *text)
{
    return (char *)(uintptr_t)json_string_value(persistent_hold(json_string(text)));
}

bool image_record_fits(Fly__V1__Workload workload)
{
    workload.n_env = 0; /* variables have their own limit */
    return fly__v1__workload__get_packed_size(&workload) + EDGE_BYTES <= WORKLOAD_BYTES_MAX;
}

void image_record_stamp(Fly__V1__Workload *workload, Fly__V1__Release *release,
                        const struct image *image)
{
    const Fly__V1__Release *earlier = workload->release;

    if (image->manifest[0] != '\0') {
        char *config = pulled_write_config(image);
        release->image_manifest = hold(image->manifest);
        release->image_tag_digest = hold(image->tag_digest);
        release->image_config = hold(config);
        free(config);
    } else if (image->layer_count == 0 && earlier != NULL && workload->image != NULL) {
        release->image_manifest = earlier->image_manifest;
        release->image_tag_digest = earlier->image_tag_digest;
        release->image_config = earlier->image_config;
    }
    workload->release = release;
    /* The record only saves requests, so it must not make a workload too large. */
    if (!image_record_fits(*workload)) {
        release->image_config = hold("");
    }
    if (!image_record_fits(*workload)) {
        release->image_manifest = release->image_tag_digest = hold("");
    }
}
