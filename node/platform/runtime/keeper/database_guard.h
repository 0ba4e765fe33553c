/*
 * database_guard - keeps a VM from starting a database server on files that the server of another
 * VM uses. All other programs, such as clients and backup tools, keep their access. Shell.
 *
 * The keeper holds flock(2) on each data directory in which its VM runs a server. It stops a
 * second server in three ways:
 *
 * - Each data directory that the keeper has found gets a fanotify(7) mark. A starting server then
 *   waits for the keeper's permission, so a second server fails before it has written anything.
 * - Without such permission events, the directory gets a fence (database_fence.h) for as long as
 *   another VM runs a server in it.
 * - The keeper looks at the VM's processes regularly, and kills a second server. That covers new
 *   data directories.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_DATABASE_GUARD_H
#define FLY_NODE_RUNTIME_KEEPER_DATABASE_GUARD_H

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/database_servers.h"
#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/oci/cgroup.h"

enum { DATABASE_GUARD_DIRECTORIES = 16 };

struct data_directory {
    struct database_guard *guard;
    const struct database_server *server;
    int fd;
    dev_t device;
    ino_t inode;
    bool locked;
    pid_t admitted;            /* the last process that got permission; 0: none */
    int64_t used_ms;           /* when the VM last had a server in it */
    struct loop_watch opens;   /* of its marker; closed while the VM's server runs */
    struct loop_watch entries; /* takes the place of `opens` if the kernel refuses the mark */
    bool needs_fence;
    pid_t fenced_for; /* a process of the other VM's server; 0: there is no fence */
    int fence_error;  /* of the last attempt to set or remove the fence */
};

/* Zero at first. The caller sets the members up to `found`. */
struct database_guard {
    struct loop *loop;
    const struct vm *vm;
    const struct cgroup *cgroup;
    struct output *output;
    void (*found)(struct database_guard *guard); /* the VM runs a server on a volume; repeats */
    struct data_directory directories[DATABASE_GUARD_DIRECTORIES];
    size_t count;
    pid_t first; /* process 1 of the VM; 0: it does not exist yet */
    int64_t began_ms;
    int64_t refresh_ms; /* when the next regular refresh is due */
    struct loop_timer timer;
};

/* The volumes are exposed, and the program is about to start. */
void database_guard_begin(struct database_guard *guard);
/* The container exists, and its process 1 still holds the program back. */
void database_guard_enter(struct database_guard *guard, pid_t first);
/* Guards the directories that other VMs have begun to use. Call it before a command starts. */
void database_guard_refresh(struct database_guard *guard);
/* Tells a new command's stderr about each fence. A fenced server exits before the keeper sees it,
 * and PostgreSQL then advises the user to remove the lock file. */
void database_guard_announce(const struct database_guard *guard, int fd);
/* The program has left no process. Releases the volumes, and may be repeated. */
void database_guard_end(struct database_guard *guard);

#endif
