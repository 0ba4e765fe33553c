/*
 * admin - the regions that admins have added.
 */
#ifndef FLY_NODE_ADMIN_ADMIN_H
#define FLY_NODE_ADMIN_ADMIN_H

#include "node/server/front.h"

/* Another number whenever admins may have changed what the catalog says of regions. */
uint64_t front_regions_version(const struct front *f);
/* Puts the regions of `flyrpc regions add` into the catalog, over those of the regions file. */
void front_put_custom_regions(struct front *f);

#endif
