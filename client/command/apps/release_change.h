/* release_change - what an app's history says about the command that made a release. */
#ifndef FLY_CLIENT_COMMAND_APPS_RELEASE_CHANGE_H
#define FLY_CLIENT_COMMAND_APPS_RELEASE_CHANGE_H

#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

enum { RELEASE_CHANGE_SIZE = 64 };

/* What made a release of stored files: its event reads "deployed release 3 (secrets changed)".
 * "": a deploy made it. False: the record no longer has the event. */
bool release_change_find(const Fly__V1__App *app, uint32_t number,
                         char out[static RELEASE_CHANGE_SIZE]);
/* The later release with which a rollback went back beyond this one, or 0. */
uint32_t release_change_find_undoing(const Fly__V1__App *app, uint32_t number);

#endif
