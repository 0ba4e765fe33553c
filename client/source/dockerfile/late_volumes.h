/*
 * late_volumes - moves VOLUME behind the last RUN. Older versions of buildah discard what a RUN
 * step does in a volume, such as a chown, whereas Docker keeps it.
 */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_LATE_VOLUMES_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_LATE_VOLUMES_H

/* Takes `text`, which may be NULL, and returns the text for a buildah of this version. The caller
 * frees it. `target` is the stage to build; NULL: the last one. */
char *late_volumes_adapt(char *text, unsigned version, const char *target);

#endif
