/*
 * kind - decides whether a source is deployed as one program or as a Compose project.
 *
 * An option or flylight.toml decides first. Otherwise a live app keeps its kind. A new app is a
 * project only if it has no other way to start, and its Compose file runs whatever application
 * stands beside it.
 */
#ifndef FLY_CLIENT_DEPLOY_DRIVER_KIND_H
#define FLY_CLIENT_DEPLOY_DRIVER_KIND_H

#include "client/deploy/prepare/deploy.h"

/* True: it is a project, and the app has its name (compose_name_app). False: it is a program,
 * unless the app of the program's name turns out to be a project. May call command_usage. */
bool kind_choose_project(struct deploy *d);
/* Once the app is read: whether it is a project that nothing asks to replace. */
bool kind_stays_project(struct deploy *d);

#endif
