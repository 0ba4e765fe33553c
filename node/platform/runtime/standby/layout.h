/*
 * layout - a group's directory, standby/ID below the agent's state directory. Shell.
 *
 *   state             a packed fly.v1.StandbyCopy
 *   lock              held by the flyvolume that changes the directory
 *   volumes/NAME/     a volume that VMs must not mount; a primary's are in ../../volumes/OWNER/
 *   lease             a FIFO, which the tracker reads for as long as the daemon may write
 *   tracker           the tracker's process id and lock
 *   sealed            exists while the tracker does not export the volumes
 *   qmp, nbd          the daemon's sockets
 *   daemon.log
 *   relay, disks      the relay's sockets, with a synchronous standby
 *   stream            a link to the status of the relay or the receiver
 *   receiver          the receiver's process id and lock
 *   NAME-release      a link to "PID RELEASE" of the tracker or the receiver
 *   out-ROUND         for the other host: a round's changes, or the hashes of a standby
 *   in-ROUND          the same from the other host
 *   round             the round that `state` names, until the images have it
 *   confirmed-ROUND   empty; its modification time is a later moment that the round also shows
 *
 * An old copy is the same directory under the name old-ID-TIME. It may have snapshots but no
 * images.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_LAYOUT_H
#define FLY_NODE_RUNTIME_STANDBY_LAYOUT_H

#include <sys/types.h>

#include "node/platform/standby/core/copy.h"

#define LAYOUT_TRACKER "tracker"
#define LAYOUT_RECEIVER "receiver"
#define LAYOUT_OLD "old-"
#define LAYOUT_GONE ".gone-"
#define LAYOUT_IN "in-"
#define LAYOUT_OUT "out-"
#define LAYOUT_CONFIRMED "confirmed-"
#define LAYOUT_SNAPSHOT "snapshot-"

enum { LAYOUT_NAME_SIZE = 48 };

/* PREFIX and 16 hexadecimal digits. Returns `out`. */
const char *layout_name(const char *prefix, uint64_t id, char out[static LAYOUT_NAME_SIZE]);
/* Whether the names in a copy are safe in paths. */
bool layout_names_ok(const Fly__V1__StandbyCopy *copy);
/* The state in the directory `dir`, for layout_free. NULL: errno; EBADMSG if it is damaged. */
Fly__V1__StandbyCopy *layout_read(int dir);
/* NULL is allowed. */
void layout_free(Fly__V1__StandbyCopy *copy);
/* Removes the files whose names begin with `prefix`. */
void layout_remove(int dir, const char *prefix);
/* The free bytes on the disk of `dir` that copies and rounds may take. They leave the host's
 * reserve and a margin, in which thin volumes can still write. */
uint64_t layout_spare_bytes(int dir);

/* Records that the calling process, which holds `lock` in the working directory, is of this
 * release. */
void layout_record_release(const char *lock);
/* The release that the process `pid` has recorded; 0: none. */
uint32_t layout_release_of(int dir, const char *lock, pid_t pid);

bool layout_is_tracked(int dir);
/* Tells the tracker when its lease ends. False: there is no tracker. */
bool layout_set_lease(int dir, int64_t until_ms);

#endif
