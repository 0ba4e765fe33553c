/* removed - saves the files that a merge will remove in the host's trash. Shell. */
#ifndef FLY_IMAGES_VOLUME_REMOVED_H
#define FLY_IMAGES_VOLUME_REMOVED_H

#include "node/images/volume/manifest.h"
#include "node/images/volume/report.h"

/* `data` is the volume's directory, to which `plan` has not been applied yet. Adds the files and
 * their entry in the trash to `report`. Exits if a file cannot be read. */
void removed_save(int data, const struct manifest *plan, struct report *report);

#endif
