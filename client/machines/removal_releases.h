/* removal_releases - copies the releases that only a leaving host stores, so that rollbacks work.
 */
#ifndef FLY_CLIENT_MACHINES_REMOVAL_RELEASES_H
#define FLY_CLIENT_MACHINES_REMOVAL_RELEASES_H

#include "client/machines/removal_survey.h"

/* The node must run. Adds a loss for each app with a release that no other host has taken. Safe to
 * repeat. */
enum fly_status removal_releases_copy(struct command *command, const struct survey *survey,
                                      const struct removal_node *node, struct losses *uncopied,
                                      struct fly_error *error);

#endif
