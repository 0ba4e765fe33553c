/* links - finds the links of a planned release that lead nowhere. */
#ifndef FLY_CLIENT_DEPLOY_PROGRAM_LINKS_H
#define FLY_CLIENT_DEPLOY_PROGRAM_LINKS_H

#include "client/deploy/prepare/deploy.h"

/* Only warns, because the target may be deployed later. */
void deploy_links_warn(struct deploy *d);

#endif
