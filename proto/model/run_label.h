/* run_label - marks the temporary VM of `flyrpc run`, which the app's collaborators may use. */
#ifndef FLY_PROTO_MODEL_RUN_LABEL_H
#define FLY_PROTO_MODEL_RUN_LABEL_H

#include <string.h>

#include "proto/base/bytes.h"
#include "proto/model/placement.h"

#define RUN_LABEL "run-of=" /* followed by the name of the app */

/* Leaves `app` as it is unless the labels are those of such a VM. */
static inline void run_label_take_app(const char *labels, char app[static FLY_NAME_SIZE])
{
    if (strncmp(labels, RUN_LABEL, strlen(RUN_LABEL)) == 0) {
        (void)fly_copy_string(app, FLY_NAME_SIZE, labels + strlen(RUN_LABEL));
        app[strcspn(app, ",")] = '\0';
    }
}

#endif
