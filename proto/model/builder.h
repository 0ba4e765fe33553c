/* builder - what clients and hosts agree on about VMs that build images (Workload.builder). Pure.
 */
#ifndef FLY_PROTO_MODEL_BUILDER_H
#define FLY_PROTO_MODEL_BUILDER_H

/* The values of a host's setting `builder`. Any other value names an image that has buildah. */
#define BUILDER_AUTO "auto" /* the host's buildah if it can read the Dockerfile, or an image */
#define BUILDER_BUILDAH "buildah" /* only the host's buildah */
#define BUILDER_OFF "off"

/* Where the VM finds its owner's cache. */
#define BUILDER_CACHE_PATH "/cache"

enum { BUILDER_SETTING_SIZE = 200 };

#endif
