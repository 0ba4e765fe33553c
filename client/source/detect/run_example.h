/* run_example - finds the `docker run` command with which an app's README starts the app. */
#ifndef FLY_CLIENT_SOURCE_DETECT_RUN_EXAMPLE_H
#define FLY_CLIENT_SOURCE_DETECT_RUN_EXAMPLE_H

#include <jansson.h>

/* Adds the variables of the first command whose image has the app's name to `variables`, as keys.
 * Returns the command's line; 0: there is no such command. */
unsigned run_example_find(const char *text, const char *app, json_t *variables);

#endif
