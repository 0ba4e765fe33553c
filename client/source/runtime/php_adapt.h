/* php_adapt - edits the image's copy of a PHP app where no setting can make the app work. */
#ifndef FLY_CLIENT_SOURCE_RUNTIME_PHP_ADAPT_H
#define FLY_CLIENT_SOURCE_RUNTIME_PHP_ADAPT_H

#include "client/source/runtime/recipe_parts.h"

/* Apache sets it to "on" or "off". HTTPS itself is never "off", which many apps take for true. */
#define PHP_HTTPS_VARIABLE "FLYLIGHT_HTTPS"

/* Writes the steps, which run in the app's directory. */
void php_adapt_files(const struct recipe *r, FILE *out);

#endif
