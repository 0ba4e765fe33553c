/*
 * next_image - the image that `flyrpc database update` or `upgrade` gives a database.
 *
 * Functions that return an int return an exit code, and have shown any refusal.
 */
#ifndef FLY_CLIENT_COMMAND_DATABASE_NEXT_IMAGE_H
#define FLY_CLIENT_COMMAND_DATABASE_NEXT_IMAGE_H

#include "client/command/database/database.h"
#include "client/command/database/versions.h"

/* `to` and `image` are the options, and may be NULL. Refuses an image of another repository. */
int next_image_choose(const struct database *d, const char *to, const char *image,
                      const char **chosen);
/* The version that the server's image states in its variables, or else in its tag. */
struct version next_image_version(const struct database *d, const struct program *server);
/* "17.2" */
const char *next_image_text(struct version version);

#endif
