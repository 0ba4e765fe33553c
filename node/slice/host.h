/*
 * host - one slice hosted by this node: its owner over its log, and recovery between them.
 *
 * When an append fails after its submission the owner stops (every proposal UNKNOWN), the log is
 * closed and opened again, with a pause that doubles, and a new owner with a new boot reads it from
 * its start: only then is any key spoken of again (DESIGN 4.7). Damage is not repaired here, and a
 * journal that is stuck cannot be opened again by this process: `fatal` is called and the node
 * stops.
 *
 * The log is a journal in the slice's folder, or in etcd, and moves from one to the other when it
 * is told to. In etcd another node may lead the slice; without a folder this is such a standby: it
 * follows the log, leads when it is told to, and then its owner keeps what there is and takes no
 * new VMs. Shell; all on the loop's thread.
 */
#ifndef FLY_NODE_SLICE_HOST_H
#define FLY_NODE_SLICE_HOST_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "node/slice/core/leader/owner.h"
#include "node/slice/journal/journal.h"

struct host;

#define HOST_MEMBERS "members" /* as `etcd_servers`: those that the nodes run */
#define HOST_VMS_FILE "vms"    /* in a log that was set aside for a rival's */
#define HOST_DISPUTED "two stores have met, and no launch works until an admin chooses one"

/* What has replaced the store. A rival began without this node, which may have written on. */
enum host_successor {
    HOST_RESCUED,
    HOST_RIVAL_OF_LATER_ERA, /* this node has missed a rescue */
    HOST_RIVAL_THAT_SERVED,  /* it alone is proven, or an admin has chosen it */
};

struct host_hooks {
    /* An answer to a host_call. May call host_call. */
    void (*answer)(void *user, const struct owner_answer *answer);
    /* The state was read from its snapshot and the log behind it. The events that led there, as far
     * as they are kept, were told before. */
    void (*restored)(void *user, const struct slice_state *state);
    /* An applied event, in order, and as retain.h keeps it; of those before this start the last
     * ones that are kept. */
    void (*event)(void *user, const struct event *event, struct fly_bytes body);
    /* The slice leads: calls are decided from now on. Again after every recovery. */
    void (*ready)(void *user);
    /* Only with etcd: it does not any more, and another may. */
    void (*lost)(void *user);
    /* The log cannot be read or understood. The host answers nothing any more. */
    void (*fatal)(void *user, const struct fly_error *error);
};

struct host_config {
    const char *dir; /* the slice's folder, must exist; copied by the journal. "": a standby */
    uv_loop_t *loop;
    uint32_t tag;
    uint32_t root_tag;
    uint64_t memory_max; /* of the slice's VMs and keys */
    struct etcd *etcd;   /* NULL: the log is in `dir` */
    bool stays; /* where it is, until host_share; else it belongs into etcd, if there is one */
    const char *etcd_servers;
    const char *cluster;
    struct host_hooks hooks;
    void *user;
};

struct host_stats {
    struct journal_stats journal;
    struct owner_counters owner;
    uint64_t recoveries; /* journals opened again after a failure */
    uint64_t failures;   /* failed() and failed opens */
    bool ready;
};

/* Both clocks, as they stand. */
struct owner_now host_now(void);

/* Opens the slice; answers wait for ready(). Errors as journal_open. */
enum fly_status host_open(struct host **out, const struct host_config *config,
                          struct fly_error *error);
/* Answers everything that waits, closes the journal, frees the host, then calls closed(). */
void host_close(struct host *h, void (*closed)(void *user));
/* False: its journal is stuck, host_close will never call closed(). */
bool host_closes(const struct host *h);

/* Whether a standby is to lead. Who leads goes on until another node takes it. */
void host_want(struct host *h, bool wanted);
/* Who leads has come to this event. */
void host_follow_to(struct host *h, uint64_t seq);

/* Where the log belongs: in etcd, or in the folder. It moves there when it is read again, which is
 * at once: calls under way are UNKNOWN, and the next ones wait for that. */
void host_share(struct host *h, bool together);
/* Whether such a move began so recently that it explains why the slice is not ready. */
bool host_is_moving(const struct host *h);
/* The log is read again, from another store. What this node has led in a rival's absence either
 * continues, or is set aside below the directory `state`, which is borrowed for the host's life. */
void host_read_again(struct host *h, enum host_successor why, const char *state);
/* It is in etcd, so that others can lead it. */
bool host_shares(const struct host *h);

/* While the store `exists`, asks it once whether it has a log of this slice beside the folder's.
 * The host then continues with the later of the two. */
void host_ask_store(struct host *h, bool exists);
/* Whether the two logs are being compared, or the question is open and younger than the limit. */
bool host_awaits_store(const struct host *h, int64_t patience_ms, int64_t now_ms);
/* True once after the log in etcd has replaced the folder's. */
bool host_take_adoption(struct host *h);

/* One call to the owner; its answer comes through hooks.answer during host_tick, later or now. */
void host_call(struct host *h, const struct owner_call *call, struct owner_now now);
/* Expiries; hands out answers until none is left; appends what waits. Once or more per tick. */
void host_tick(struct host *h, struct owner_now now);
/* Boot ms of the next thing to do; INT64_MAX: none. */
int64_t host_deadline(const struct host *h);
/* The node has served, or has founded the slice, so the log may take this release's formats. Until
 * then it gets no snapshot. Call it in every tick: it also lets the owner bound its memory. */
void host_allow_formats(struct host *h);
/* The cluster has CHANGE_STEADY_STAMPS. */
void host_allow_stamps(struct host *h);
/* Replaces `root_tag`, as owner_set_key_home does. */
void host_set_key_home(struct host *h, uint32_t tag);
/* The slice was founded by this process: it had no log before. */
bool host_founded(const struct host *h);
/* Leads, and its disk answers: what health says. */
bool host_serving(const struct host *h);
/* For reads; NULL while the slice is not ready, or may have another leader since a while. */
struct owner *host_owner(struct host *h);
/* The same, however long its last entry took: for what that entry has brought. */
struct owner *host_ready_owner(struct host *h);
/* In its hooks, where a slow log may have made host_owner NULL already. */
const struct slice_state *host_state(const struct host *h);
void host_stats(const struct host *h, struct host_stats *out);

#endif
