/*
 * member_copy - a rescue's work on a copy of this node's etcd data, with etcd's own programs.
 *
 *   STATE/etcd/rescue/copy/   the member's directory; etcd runs alone there to apply its log
 *                     NAME/   what `snapshot restore` makes of that, for the seat NAME
 *
 * The member's own data never changes. One job runs at a time, on a worker thread. Shell.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_COPY_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_COPY_H

#include <stdatomic.h>
#include <uv.h>

#include "node/cluster/managed_etcd/council.h"
#include "node/cluster/managed_etcd/council_name.h"
#include "node/statedir/folder.h"

/* The result of the last job. */
struct copy_report {
    struct fly_error error; /* of a job that could not be done; damaged data is no such error */
    uint64_t revision;      /* etcd's, plus one; 0: there is no readable copy */
    int64_t written_ms;     /* when the original last changed */
};

struct member_copy {
    uv_loop_t *loop;
    const struct folder *etcd;
    void (*done)(struct member_copy *copy); /* on the loop's thread */
    bool runs;
    struct copy_report report; /* the job owns this and the rest while it runs */
    atomic_bool is_cancelled;
    char name[COUNCIL_NAME_SIZE];
    char url[COUNCIL_NAME_SIZE + 16];
    pid_t paused;
    bool applies_log;
    uint32_t minor;   /* of the store's version; 0: not known */
    bool is_packaged; /* the package's etcd is to run the copy */
    uv_work_t work;
};

/* Copies the directory `data`, and finds its revision. `process`: the member's, which pauses while
 * its files are copied; or 0. etcd does not run a removed member, so `applies_log` is then false.
 * Sets `is_packaged` also if the system has a newer etcd than the package and the store. */
void member_copy_prepare(struct member_copy *c, const char *data, pid_t process, bool applies_log,
                         uint32_t minor);
/* Makes the data of a store whose only member has this seat. */
void member_copy_restore(struct member_copy *c, const struct node_id *node, uint32_t seat);
/* Moves the restored directory `data` into STATE/etcd, if there is one. */
void member_copy_install(const struct folder *etcd, const char *data);
bool member_copy_exists(const struct folder *etcd);
void member_copy_discard(struct member_copy *c);
/* Ends the running job soon, and fails all later ones. */
void member_copy_cancel(struct member_copy *c);

#endif
