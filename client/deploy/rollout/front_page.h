/* front_page - opens a live app's address, and says what would stop or endanger a visitor. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_FRONT_PAGE_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_FRONT_PAGE_H

#include "client/deploy/deploy_target.h"
#include "client/source/files/context.h"

/* The release has these files, so front_page_check tests whether the app serves their .git or .env.
 */
void front_page_add_source(struct deploy_target *t, const struct context *files);
/* Opens the first page after a first release, and after a release that starts without the files
 * that the app had written. It does so only where a host has requested / already, because an app
 * with its own health check may still be creating its database. The edge must route `address`. */
void front_page_check(const struct deploy_target *t, const Fly__V1__AppStatus *now,
                      const char *address);

#endif
