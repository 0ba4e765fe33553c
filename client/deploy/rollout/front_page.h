/* front_page - opens a live app's address, and says what would stop or endanger a visitor. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_FRONT_PAGE_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_FRONT_PAGE_H

#include "client/deploy/deploy_target.h"

/* Acts after a first release with `opens_front_page`, and after a release that starts without the
 * files that the app had written. The edge must already route `address`. */
void front_page_check(const struct deploy_target *t, const Fly__V1__AppStatus *now,
                      const char *address);

#endif
