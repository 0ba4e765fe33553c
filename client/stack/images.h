/* images - reads the services' images from their registries, or builds them on this machine. */
#ifndef FLY_CLIENT_STACK_IMAGES_H
#define FLY_CLIENT_STACK_IMAGES_H

#include "client/stack/stack.h"

/* Sets `image` of every service, and reads or builds each image once. `arch` and `build_args` are
 * from the command line, and may be NULL. Returns an exit code, and has shown any failure. */
int images_load(const struct stack *stack, struct command *command, const char *arch,
                json_t *build_args);

#endif
