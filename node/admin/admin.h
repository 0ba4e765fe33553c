/*
 * admin - cordoned machines and cluster settings.
 */
#ifndef FLY_NODE_ADMIN_ADMIN_H
#define FLY_NODE_ADMIN_ADMIN_H

#include "node/server/front.h"

/* Another number whenever admins may have changed what the catalog says of regions. */
uint64_t front_regions_version(const struct front *f);
/* Puts the regions of `flyrpc regions add` into the catalog, over those of the regions file. */
void front_put_custom_regions(struct front *f);

/* Machines that people cordoned. */
void front_cordons_create(struct front *f);
void front_cordons_destroy(struct front *f);
bool front_cordons_idle(const struct front *f);
void front_cordons_turn(struct front *f, struct owner_now now);
int64_t front_cordons_deadline(const struct front *f);
void front_cordons_abandon(struct front *f);

#endif
