/* sources - packs the local files of a service into its workload's folder. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_SOURCES_H
#define FLY_CLIENT_DEPLOY_COMPOSE_SOURCES_H

#include "client/deploy/compose/stack.h"

/* `live` is the app's current release, or NULL. What cannot be uploaded goes to stack->missing. */
void sources_pack(struct stack_service *service, const Fly__V1__AppRelease *live);
/* Adds the findings of sources_pack, without packing. */
void sources_check(const struct stack_service *service, const Fly__V1__AppRelease *live);

#endif
