/*
 * volume_setup - brings files into a VM's volumes before its program starts: the image's for
 * "fill", the project's for "seed" and for a kept directory, and those of a removed replica that
 * the volume awaits. `flylayer volume` does the work, one step at a time, so that the keeper stays
 * responsive (node/platform/runtime/layer/volume/tool.h). Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_SETUP_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_SETUP_H

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/fs/volume_cover.h"
#include "node/platform/runtime/keeper/log/output.h"

struct volume_setup {
    struct fly_list *children;
    struct output *output;
    size_t entry;      /* those before it are ready */
    bool filled;       /* the entry's first step is done */
    bool only_reports; /* a failure of the step does not prevent the start */
    struct child child;
    int words; /* the child's output, until its result is taken; else -1 */
    int status;
};

void volume_setup_init(struct volume_setup *s, struct fly_list *children, struct output *output);
/* Works on the entry s->entry, which `place` describes. ABORTED: a step is running. */
enum fly_status volume_setup_advance(struct volume_setup *s, const struct vm *vm,
                                     const struct volume_place *place, int image_root, int ids,
                                     struct fly_error *error);
/* Makes the merge into this entry the next step, although the VM has done it before. */
void volume_setup_repeat_merge(struct volume_setup *s, size_t entry);
/* Kills a running step, and returns to the first entry. */
void volume_setup_cancel(struct volume_setup *s);

#endif
