/*
 * edge_fetch - has an edge run skopeo for a computer that lacks it (DEPLOY_ACTION_FETCH_IMAGE).
 * client/worker/fetch_image.h is the other end. Errors go on after the image's name, as in image.h.
 */
#ifndef FLY_CLIENT_SOURCE_IMAGE_EDGE_FETCH_H
#define FLY_CLIENT_SOURCE_IMAGE_EDGE_FETCH_H

#include "client/lib/session/session.h"
#include "client/source/image/skopeo.h"
#include "fly/v1/deploys.pb-c.h"

/* What skopeo was to fetch, and where it was to put the result. */
struct edge_fetch {
    Fly__V1__ImageFetch__Part part;
    const char *source;    /* docker://NAME */
    const char *arch;      /* DIRECTORY */
    int file;              /* MANIFEST, CONFIG: an empty file */
    const char *directory; /* LAYERS: the layout of skopeo_copy. DIRECTORY: it is created */
};

/* From now on, an edge of this session's cluster stands in for a missing skopeo. Each fetch has a
 * connection of its own, because it may interrupt an upload. */
void edge_fetch_allow(const struct session *session);
/* A registry on this computer's loopback interface is not the edge's. */
bool edge_fetch_is_possible(const struct skopeo *skopeo);
/* Sets skopeo->fault, which stays SKOPEO_MISSING if the edge could not even try. */
enum fly_status edge_fetch_run(struct skopeo *skopeo, const struct edge_fetch *fetch,
                               struct fly_error *error);

#endif
