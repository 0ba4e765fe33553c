/* image_record - writes into a release where its image came from (client/source/image/pulled.h). */
#ifndef FLY_CLIENT_DEPLOY_KEPT_IMAGE_RECORD_H
#define FLY_CLIENT_DEPLOY_KEPT_IMAGE_RECORD_H

#include "client/cli/command.h"
#include "client/source/image/image.h"

/* Makes `release` the workload's. The record comes from `image` if this command has read one, and
 * otherwise from the release that the workload had. */
void image_record_stamp(Fly__V1__Workload *workload, Fly__V1__Release *release,
                        const struct image *image);
/* Whether hosts accept a workload of this size. */
bool image_record_fits(Fly__V1__Workload workload);

#endif
