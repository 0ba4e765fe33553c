/* fetch_image - runs skopeo for a client that lacks it (client/source/image/edge_fetch.h). */
#ifndef FLY_CLIENT_WORKER_FETCH_IMAGE_H
#define FLY_CLIENT_WORKER_FETCH_IMAGE_H

#include "fly/v1/deploys.pb-c.h"

/* Writes the download of a checked DEPLOY_ACTION_FETCH_IMAGE into `file`. A failure is printed as
 * {"error":{"message":…,"fault":…}}. Returns the exit code. */
int worker_fetch_image(const Fly__V1__StartDeployRequest *order, int file);

#endif
