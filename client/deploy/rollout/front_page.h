/* front_page - opens a live app's address, and says what would stop or endanger a visitor. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_FRONT_PAGE_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_FRONT_PAGE_H

#include "client/deploy/deploy_target.h"

/* Acts after a first release, and after a release that starts without the files that the app had
 * written. It acts only where a host has requested / already, because an app with its own health
 * check may still be creating its database. The edge must route `address`. */
void front_page_check(const struct deploy_target *t, const Fly__V1__AppStatus *now,
                      const char *address);

#endif
