/* attributes - applies a seed's attributes (proto/model/seed_attributes.h). Shell. */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_ATTRIBUTES_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_ATTRIBUTES_H

#include "node/platform/runtime/layer/volume/manifest.h"

/* To the entries below the directory `data`. Does nothing if `file` does not exist. Skips malformed
 * records, missing entries and symbolic links, and exits on any other failure. */
void attributes_apply(int data, const char *file);
/* The paths that `file` marks as data, sorted. Adds none if `file` does not exist. */
void attributes_list_data(struct manifest *out, const char *file);

#endif
