/*
 * link_saver - saves changed linked files (volume_links.h) in their volumes. A child process does
 * the writing, which waits while a backup has frozen the volume. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_LINK_SAVER_H
#define FLY_NODE_RUNTIME_KEEPER_FS_LINK_SAVER_H

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/fs/volume_links.h"

#define LINK_SAVER_WAITING "saving the kept files in their volume"

enum link_saver_phase {
    LINK_SAVER_IDLE,
    LINK_SAVER_RECOVERING,
    LINK_SAVER_WATCHING,
    LINK_SAVER_FINISHING,
};

/* Zero at first. The caller sets `finished`. */
struct link_saver {
    void (*finished)(struct link_saver *saver);
    struct volume_links links;
    enum link_saver_phase phase;
    struct loop_timer check;
    struct child copier; /* while the program runs */
    struct child mover;  /* before and after that */
    int64_t copy_began_ms;
    int64_t rested_ms; /* when the pauses that the copies have earned would end */
    struct loop_watch
        saves; /* inotify(7), while the phase is WATCHING; a host may have none left */
};

/* Before a start: ends the watch of a refused start. False: a child is still writing. */
bool link_saver_rest(struct link_saver *saver);
/* After that and volume_links_make: saves what a killed keeper has left. False: repeat all three
 * later. */
bool link_saver_recover(struct link_saver *saver);
/* When the program starts. */
void link_saver_watch(struct link_saver *saver);
/* When the program has ended. False: `finished` follows when the volumes have the files. The end
 * must not be reported before, or a snapshot or a successor would see an earlier version. */
bool link_saver_finish(struct link_saver *saver);
/* Before the volumes are unmounted. Waits for a child. */
void link_saver_stop(struct link_saver *saver);

#endif
