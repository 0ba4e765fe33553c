/*
 * late_volumes - moves VOLUME behind the last RUN. Older versions of buildah discard what a RUN
 * step does in a volume, such as a chown, whereas Docker keeps it.
 */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_LATE_VOLUMES_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_LATE_VOLUMES_H

#include <stdbool.h>

/* Takes `text`, which may be NULL, and returns the text for a buildah of this version. The caller
 * frees it. `target` is the stage to build; NULL: the last one. */
char *late_volumes_adapt(char *text, unsigned version, const char *target);
/* Whether the last stage itself declares exactly this path. */
bool dockerfile_declares_volume(const char *text, const char *path);

#endif
