/* sibling - finds another program of the same installation. */
#ifndef FLY_BASE_SIBLING_H
#define FLY_BASE_SIBLING_H

#include <limits.h>
#include <stdbool.h>

/* Looks beside this program, and in the package's directory for private programs. */
bool fly_find_sibling(const char *name, char out[static PATH_MAX]);

#endif
