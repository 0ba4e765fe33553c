/*
 * volume_cover - what becomes of the release's files that a volume covers. Shell.
 *
 * A volume of a replica or a release command has "covers" in vm.json: "project", or "pulled" for
 * the files of a pulled image. The project's files are merged into a kept directory. Otherwise
 * their edits are only reported. The volume itself says whether it is kept
 * (proto/base/kept_volume.h), so that this survives backups, moves and the app.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_COVER_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_COVER_H

#include <limits.h>

#include "node/platform/runtime/keeper/base/vm.h"

/* An entry of "volumes" in vm.json, and where its image is mounted. */
struct volume_place {
    const json_t *entry;
    const char *image;
    char disk[64]; /* "": the source is a directory */
    bool nested;
};

enum volume_cover { VOLUME_COVER_IGNORE, VOLUME_COVER_MERGE, VOLUME_COVER_REPORT };

enum volume_cover volume_cover_decide(const struct vm *vm, const struct volume_place *place);
/* The text of KEPT_VOLUME_ORIGIN. Returns `out`. */
const char *volume_cover_origin(const struct vm *vm, const struct volume_place *place,
                                char out[static PATH_MAX]);
/* The release's directory at the volume's path, or that of its linked files. -1: errno. */
int volume_cover_open(const struct vm *vm, const struct volume_place *place, int image_root);
/* Both return the verb and the arguments for `flylayer volume`, which the caller owns. */
json_t *volume_cover_merge_step(const struct vm *vm, const struct volume_place *place);
/* NULL: neither this release nor the previous one has files there. */
json_t *volume_cover_report_step(const struct vm *vm, const struct volume_place *place,
                                 bool has_directory);

#endif
