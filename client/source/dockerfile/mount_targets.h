/*
 * mount_targets - makes the relative targets of RUN --mount absolute, for a buildah that rejects
 * them. The Dockerfiles of `docker init` have such targets.
 */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_MOUNT_TARGETS_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_MOUNT_TARGETS_H

#include "client/source/dockerfile/features.h"

/* From this version on, buildah resolves such targets itself. */
enum { MOUNT_TARGETS_SINCE = 133 };

/* Returns the new text, in which each instruction keeps its line number. The caller frees it.
 * NULL: the text does not determine the working directory of the instruction `unresolved`. */
char *mount_targets_resolve(const char *text, struct dockerfile_feature *unresolved);
/* Returns the text as a buildah of this version understands it, and the caller frees it. NULL: that
 * buildah does not support `lack`. */
char *dockerfile_adapt(const char *text, unsigned version, struct dockerfile_feature *lack);

#endif
