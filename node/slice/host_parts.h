/*
 * host_parts - the insides of a host: host.c (its log, opened and opened again, and its ticks),
 * host_move.c (where the log is, and how it moves), host_adopt.c (a log in both places),
 * host_rival.c (a log in two stores) and host_owner.c (its owner, and what the log tells it).
 */
#ifndef FLY_NODE_SLICE_HOST_PARTS_H
#define FLY_NODE_SLICE_HOST_PARTS_H

#include "node/slice/downtime.h"
#include "node/slice/event_expiry.h"
#include "node/slice/gather.h"
#include "node/slice/host.h"
#include "node/slice/host_log.h"
#include "node/slice/moved.h"
#include "node/slice/picture.h"
#include "proto/base/list.h"

struct host_adoption {
    int64_t asked_ms;           /* when the open question went to etcd; 0: none is open */
    bool knows;                 /* whether etcd has a log of the slice */
    bool is_due;                /* etcd has one, and the comparison has not begun */
    bool founds;                /* the open log in etcd is to begin with the folder's state */
    bool compares;              /* the log in etcd is open only for the comparison */
    bool is_news;               /* for host_take_adoption */
    bool was_together;          /* before the comparison */
    struct slice_totals folder; /* when the folder's log was last closed */
    uint64_t folder_jobs;       /* the numbers that it had given to jobs */
    uint64_t stored_seq;
};

/* The live VMs of a state. */
struct host_vms {
    struct host_vm {
        uint64_t id;
        uint64_t number;
    } * all;
    size_t count;
    char *text; /* for HOST_VMS_FILE; NULL: no list was made */
    size_t size;
};

struct host_rival {
    const char *state;
    bool saves;    /* the open log is of the store that was given up */
    bool contends; /* the folder's log has not been compared with the remaining store's yet */
    bool yields;   /* any log in the remaining store is later than the folder's */
    bool served;
    struct host_vms folder;
    struct host_vms stored;
    bool has_led;
    uint64_t first_number; /* VMs up to this one are older than this process's first lead */
    uint64_t seq;          /* of a log that was set aside: its numbers are used up; 0: none */
};

struct host {
    struct host_config config;
    struct host_log log;
    bool log_closing;
    struct owner *owner; /* NULL between a failure and the reopening */
    size_t owner_bytes;
    uint64_t memory_max; /* that the owner has room for: the log may say more than the settings */
    struct picture picture;
    struct event_expiry expiry;
    struct downtime *downtime;
    bool together;          /* the log belongs in etcd */
    bool switches;          /* it is closed to move */
    int64_t move_began_ms;  /* of the last move that host_share has begun; 0: there was none */
    bool moves;             /* to etcd, since this process led it in the folder */
    struct moved moved;     /* to etcd */
    uint64_t moving_term;   /* of the log that moves now; 0: none does */
    struct fly_bytes state; /* … its state */
    uv_work_t write;        /* of it, into the folder */
    bool writes;
    bool waits; /* the log was closed meanwhile */
    struct fly_error write_error;
    int64_t home_ms; /* not tried before */
    struct host_adoption adoption;
    struct host_rival rival;
    bool is_rescued; /* the log was last led in an earlier store, which may have had more of it */
    uint64_t rescued_term; /* then: the log's term in that store */
    struct fly_list unproved;
    struct gather gather;
    uint64_t told; /* seq of the last event handed out */
    uv_timer_t reopen;
    int64_t reopen_ms; /* pause before the next opening; 0 once the slice is ready */
    bool reopening;    /* after a failure */
    bool allows_formats;
    bool allows_stamps;
    bool standby;
    bool wanted;  /* to lead */
    bool reading; /* the log: nobody is told of it before all is read */
    bool founded; /* the log was empty when this process opened it */
    uint64_t recoveries;
    uint64_t failures;
    int64_t look_ms; /* when to look at the disk's silence again; INT64_MAX: nothing is under way */
    bool silent;     /* the disk owes an answer for long */
    unsigned looks;  /* how often it was found silent in a row */
    bool dead;       /* fatal() was called */
    bool closing;
    void (*closed)(void *user);
    uint8_t batch[SLICE_BATCH_BYTES_MAX];
};

/* The hooks of a log that tell its owner; lead and failed are host.c's. */
extern const struct journal_hooks host_owner_hooks;
void host_on_proved(void *user, uint64_t mark);
enum fly_status host_owner_make(struct host *h, struct fly_error *error);
void host_owner_tick(struct host *h, struct owner_now now);
/* A log that could not be read for want of memory may take more the next time. */
void host_owner_unmake(struct host *h);
/* host_move.c. Where the log is. */
enum fly_status host_find_log(struct host *h, struct fly_error *error);
enum host_way {
    HOST_STAYS,   /* the log is where it belongs */
    HOST_GOES,    /* to the other place, with its state */
    HOST_IS_BACK, /* etcd has nothing of it: the folder counts */
};
/* What who leads does before it says anything. */
enum host_way host_way(struct host *h);
/* Notes that the log is in etcd from now on, or soon. False: the disk did not take that. */
bool host_note(struct host *h, bool under_way);
/* Etcd has the log no more. False: host_die was called. */
bool host_came_home(struct host *h);
/* Writes the state of a closed log that a rival has replaced into the folder, or beside it. */
void host_save(struct host *h);
/* False: the state cannot be pictured yet. */
bool host_take_state(struct host *h);
void host_drop_state(struct host *h);
/* In the pool: the state into the folder. */
void host_write_home(uv_work_t *work);
/* host_adopt.c. The next log to open is that in etcd, which is then compared with the folder's. */
void host_adopt_begin(struct host *h);
/* This node leads the log in etcd. False: the folder's log is the later one. */
bool host_adopts(struct host *h);
/* In the thread pool: writes the state that etcd had beside the folder. */
enum fly_status host_keep_stored(const struct host *h, struct fly_error *error);
/* host_rival.c. The store was replaced by a rival. */
void host_meet_rival(struct host *h, const char *state);
/* Creates the directory `DIR.superseded-TIME`. */
enum fly_status host_make_aside(const char *dir, char path[static JOURNAL_DIR_MAX],
                                struct fly_error *error);
/* Writes a stand-in's `state` there. */
enum fly_status host_set_aside(struct host *h, uint64_t term, struct fly_error *error);
/* The log has closed, and its state is still there. */
void host_rival_closed(struct host *h);
/* This node leads the remaining store's log. Whether the folder's log is to replace it. */
bool host_rival_keeps_own(struct host *h);
/* Any thread. Does nothing without a list. */
enum fly_status host_write_vms(const struct host_vms *vms, const char *dir,
                               struct fly_error *error);
/* Only one log is left. */
void host_rival_end(struct host *h);
/* All that was in the log is known, and is told. */
void host_was_read(struct host *h);
void host_hand_out(struct host *h);
/* The next leader skips numbers. `term`: the log's last one; UINT64_MAX: it has not been read. */
void host_owe_skip(struct host *h, uint64_t term);
/* The owner says nothing more. */
void host_owner_stop(struct host *h, enum fly_status status, const char *text);
/* There is no going on. */
void host_die(struct host *h, const struct fly_error *error);
/* Not 0. */
uint64_t host_random(void);

#endif
