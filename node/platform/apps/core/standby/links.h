/*
 * links - the apps that an app reaches through its links, directly or through one another. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_LINKS_H
#define FLY_NODE_APPS_CORE_STANDBY_LINKS_H

#include "node/platform/apps/core/record.h"

enum { LINKS_REACHED_MAX = 63 };

/* The app to which a link of `owner` leads; NULL: there is none. */
typedef const Fly__V1__App *links_find(const void *user, const char *name, const char *owner);

/* Nearest first, and without the app itself. */
struct linked_apps {
    const Fly__V1__App *apps[LINKS_REACHED_MAX];
    const Fly__V1__App *via[LINKS_REACHED_MAX]; /* the direct link on the way to each */
    size_t count;
    bool incomplete; /* there are more */
};

void links_follow(const Fly__V1__App *app, links_find *find, const void *user,
                  struct linked_apps *out);

#endif
