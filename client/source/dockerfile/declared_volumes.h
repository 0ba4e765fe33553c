/* declared_volumes - the VOLUME instructions of a Dockerfile, before its image exists. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_DECLARED_VOLUMES_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_DECLARED_VOLUMES_H

#include <stdbool.h>

/* Whether the last stage itself declares exactly this path. */
bool dockerfile_declares_volume(const char *text, const char *path);

#endif
