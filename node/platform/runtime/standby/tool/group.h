/*
 * group - the directory in which flyvolume works, and the places of its volumes.
 *
 * The program performs one order and exits, so an error ends it, and nothing is freed before.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_GROUP_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_GROUP_H

#include <limits.h>

#include "node/platform/runtime/standby/layout.h"
#include "proto/model/cause.h"

/* The working directory is the group's. */
struct group {
    const char *state_dir;
    char name[LAYOUT_NAME_SIZE];
    int lock;
    Fly__V1__StandbyCopy *copy; /* NULL: there is none yet */
    bool lease_ended; /* in the tracker: the lease has run out, and no order has ended it */
};

/* Writes the packed answer to standard error, and exits. */
_Noreturn void finish(const Fly__V1__StandbyAnswer *answer);
__attribute__((format(printf, 2, 3))) _Noreturn void fail_because(Fly__V1__Cause cause,
                                                                  const char *format, ...);
#define fail(...) fail_because(CAUSE(OTHER), __VA_ARGS__)
/* Fails with "cannot WHAT: " and the text of errno, unless `ok`. */
void require(bool ok, const char *what);
/* `undo` runs before a failure is reported. NULL: nothing does. */
void on_failure(void (*undo)(void));
/* For `undo`. */
const char *failure_text(void);
void pause_ms(int ms);
/* False: the lock was held for all of that time. */
bool lock_within(int fd, int64_t patience_ms);
/* Fails unless the disk keeps its reserve after `bytes` more. */
void require_space(uint64_t bytes);
/* For small rounds, which may use the host's reserve: whether the disk keeps a minimum after
 * `bytes` more. */
bool has_minimal_space(uint64_t bytes);
void require_minimal_space(void);

/* Enters and locks the directory `name`. */
void tool_group_open(struct group *g, const char *state_dir, const char *name, bool create);
/* Unlocks the directory, for a program that goes on. */
void tool_group_close(struct group *g);
void group_store(const struct group *g);
void group_sync_directory(void);
/* Renames the directory. */
void group_rename(struct group *g, const char *name);
void group_delete(struct group *g);

enum place { PLACE_LIVE, PLACE_PARKED };

/* The path of `file` in a volume's directory; "": of that directory. Returns `out`. */
const char *group_path(const struct group *g, size_t volume, enum place place, const char *file,
                       char out[static PATH_MAX]);
enum place group_place(const struct group *g, size_t volume);
/* Whether the daemon's export covers the volume's image. */
bool group_is_exported(const struct group *g, size_t volume);
/* Whether the tracker has a relay, for a synchronous standby. */
bool group_is_relayed(const struct group *g);
/* As volume_image_uncover, or fails. */
int group_open_below_export(const struct group *g, size_t volume);
/* Deletes a parked volume's directory with all that is in it. */
void group_delete_parked(const char *volume);
/* Excludes snapshots and the like, until the program exits. */
void group_lock_volumes(const struct group *g);
/* Moves all volumes there. */
void group_put(const struct group *g, enum place place);
/* Sets or clears the file that tells volumes.sh of the standby, and names the group. */
void group_mark(const struct group *g, bool marked);

#endif
