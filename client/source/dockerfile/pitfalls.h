/* pitfalls - recognizes a Dockerfile that serves .git, lacks built files, or is for development. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_PITFALLS_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_PITFALLS_H

#include "client/source/files/context.h"

/* Appends warnings to the array `notes`. `context` is loaded, and `text` is that of the Dockerfile,
 * or NULL. `target` is a stage, "" for the last one, or NULL if --build-target could choose one. */
void dockerfile_note_pitfalls(const struct context *context, const char *text, const char *target,
                              json_t *notes);
/* False: no instruction reads a file of the build context. */
bool dockerfile_may_use_source(const char *text);

/* The usual directories of web servers, as a pattern for fnmatch with FNM_EXTMATCH. */
#define WEB_ROOT "@(/var/www|/usr/share/nginx|/usr/share/caddy|/usr/local/apache2/htdocs)?(/*)"

#endif
