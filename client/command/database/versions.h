/* versions - the versions and variants in the names of database images. Pure. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_VERSIONS_H
#define FLY_CLIENT_COMMAND_DATABASE_VERSIONS_H

#include <stdbool.h>

enum { VERSION_PARTS_MAX = 3, VERSION_IMAGE_SIZE = 320 };

struct version {
    unsigned parts[VERSION_PARTS_MAX];
    unsigned count; /* 0: it is not known */
};

/* Of a text such as "17.2-1.pgdg13" or "1:11.4.5+maria", which may be NULL. */
struct version version_parse(const char *text);
/* Of the tag: the number after "pg", or else its first one. */
struct version version_of_image(const char *image);
/* Compares the parts that both have, so 11.4 is not older than 11.4.5. */
bool version_is_older(struct version a, struct version b);
/* The image with this version in its tag, and without a digest. False: the tag has no version, or
 * the name is too long. */
bool version_replace(const char *image, const char *version, char out[static VERSION_IMAGE_SIZE]);

bool version_same_repository(const char *a, const char *b);
/* Whether the tags have the same letters, as 17-alpine and 17.2-alpine have. */
bool version_same_flavour(const char *a, const char *b);

#endif
