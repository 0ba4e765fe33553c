/*
 * agent_core - what the agent of a host machine does next, so that what runs there is what the
 * slice's log wants.
 *
 * It holds two pictures of each VM: its record in the log, and its folder as it was found. Every
 * call of agent_core_next compares them and names one step that is missing. So a crash, a lost
 * message or a report that the log never took needs no case of its own: what still differs is done
 * again, after a while.
 *
 *   the log wants           the folder                         step
 *   run                     no keeper, no end in this turn     START
 *   run, stop               a keeper, of another turn          RESTART, STOP
 *   run                     an outdated one, of another turn   STOP, END, then START
 *   no run                  no keeper, no end                  CLEAN
 *   nothing: no such VM     a keeper                           STOP, END, then REMOVE
 *   any                     another state than the log has     REPORT
 *   any                     it ended or is old, and so goes    DESTROY
 *
 * A turn is one want of a user: what ended in it stays ended until the next. A keeper's lock says
 * whether it lives, never a pid. A VM that lost its keeper (the lock is free, and no end was
 * stored) is started again, unless its workload says that it never is. Nothing is started whose
 * lease is over.
 *
 * A cached record (agent_core_cache.h) may be outdated, so it leads only to START and REPORT, and
 * the VM's directory overrules it. Any record of the log replaces it.
 *
 * Memory is one block that the caller gives. Pure: no clock, no heap.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_AGENT_CORE_H
#define FLY_NODE_RUNTIME_AGENT_AGENT_CORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/model/key.h"
#include "proto/model/placement.h"

enum {
    AGENT_VMS_MAX = 4096, /* including those that are being removed */
    AGENT_PROGRAMS_MAX =
        3000, /* a host with so many accepts no more; one launch adds up to 1,000 */
    AGENT_TEXT_SIZE = 200,
    AGENT_TRIES_MAX = 5,     /* starts in a row that come to nothing; then the VM has failed */
    AGENT_FAILED_MS = 60000, /* one that goes when it has ended leaves its log so long */
    AGENT_PAUSE_MIN_MS = 1000,
    AGENT_PAUSE_MAX_MS = 60000,
    AGENT_PATIENCE_MS = 30000, /* for news after a step */
    AGENT_DRAIN_MS = 300,      /* edges send no more requests to a VM before it is stopped */
};

/* A VM with a workload, as the log has it. */
struct agent_vm {
    uint64_t id;
    char name[FLY_NAME_SIZE];
    struct fly_workload workload;
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    uint64_t machine_memory_bytes; /* that all VMs may use together; 0: not known */
    enum vm_want want;             /* RUN or STOP */
    uint32_t turn;
    uint64_t seq; /* of its last change: an older record changes nothing here */
    enum vm_state state;
    struct vm_seen seen;
    int64_t age_ms;   /* since its launch, at least; the greatest age counts */
    int64_t lease_ms; /* it may run until then; 0: for ever */
    bool cached;      /* from the host's cache, not from the log; `seq` is then 0 */
    bool is_extra;    /* see proto/model/app/extra_server.h */
};

/* Its folder, as it is now. */
struct agent_folder {
    bool there;
    bool held;               /* its keeper lives */
    bool outdated;           /* that keeper is of another release */
    bool remove;             /* the VM is to go when it has ended for good … */
    uint32_t ttl_s;          /* … or is so old; 0: never */
    bool once;               /* never start it a second time */
    bool awaits_boot;        /* it depends on other services, and the host is shutting down */
    bool lease_ended;        /* the last keeper killed the program at the end of a lease */
    bool restart_ordered;    /* the last keeper was ended for the standby of a volume */
    bool past;               /* what follows was stored before the host's last start */
    uint32_t keeper_release; /* 0: it has recorded none */
    uint32_t turn;           /* 0: no want's */
    enum vm_state state;     /* 0: none is stored */
    struct vm_seen seen;
    char text[AGENT_TEXT_SIZE]; /* the reason, for people */
};

enum agent_action {
    AGENT_START, /* a keeper, with the record as it is; `seen.restarts` is its first count */
    AGENT_STOP,  /* tell its keeper, with the turn */
    AGENT_RESTART,
    AGENT_CLEAN,   /* what a killed keeper left, and its state */
    AGENT_END,     /* the keeper, once its program has stopped */
    AGENT_REMOVE,  /* the folder */
    AGENT_REPORT,  /* `state` and `seen`, with vm's turn and seq, to the log */
    AGENT_DESTROY, /* the VM, by the log */
};

struct agent_step {
    enum agent_action action;
    struct agent_vm vm; /* END, REMOVE: only the id, and the name and workload if they are known */
    enum vm_state state;
    struct vm_seen seen;
    char text[AGENT_TEXT_SIZE];
};

struct agent_core;

size_t agent_core_size(void);
/* memory: agent_core_size() bytes, zeroed, aligned to 16. */
struct agent_core *agent_core_init(void *memory);

/* The log has this record of a VM. False: the table is full. */
bool agent_core_want(struct agent_core *c, const struct agent_vm *vm, int64_t now_ms);
/* The log has it no more. */
void agent_core_gone(struct agent_core *c, uint64_t id, int64_t now_ms);
/* All VMs of the log were told: all others can go, including cached ones. */
void agent_core_settle(struct agent_core *c);

/* Whether the log has this VM. */
bool agent_core_has(const struct agent_core *c, uint64_t id);
/* How many VMs have this workload: those of the log, and those that are still ending. */
uint32_t agent_core_uses(const struct agent_core *c, const struct fly_workload *workload);

/* The folder of this VM is like this now. False: the table is full. */
bool agent_core_found(struct agent_core *c, uint64_t id, const struct agent_folder *folder,
                      int64_t now_ms);
/* A step came to nothing: it is tried again after a pause, and a START not for ever. */
void agent_core_failed(struct agent_core *c, uint64_t id, const char *text, int64_t now_ms);
/* A start was put off, for the reason in `text`. With NULL, the start is tried again at once. */
void agent_core_wait(struct agent_core *c, uint64_t id, const char *text, int64_t now_ms);

/* The next step; each is named once, and again if there was no news of it. False: none now, look
 * again at *due_ms (-1: only after news). O(VMs). */
bool agent_core_next(struct agent_core *c, int64_t now_ms, struct agent_step *out, int64_t *due_ms);

struct agent_renewal {
    uint64_t vm;
    int64_t until_ms;
};

/* The next lease that a keeper must be told. It is no step, because no step may delay it. Each is
 * named once, and again when a new keeper is found. False: there is none. O(VMs). */
bool agent_core_next_renewal(struct agent_core *c, struct agent_renewal *out);

#endif
