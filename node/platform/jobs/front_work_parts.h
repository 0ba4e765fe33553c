/*
 * front_work_parts - the insides of the service Work: front_work.c (whose queue it is, and the way
 * there), front_work_slots.c (calls that wait), front_work_desk.c (calls at the owner here),
 * front_work_reply.c (jobs and queues as messages), front_work_workers.c (who asked for work), and
 * front_work_cron.c (jobs of apps' [cron], which nodes do themselves), and for data that is too
 * large for the log front_work_big.c, _copies.c and _sweep.c.
 */
#ifndef FLY_NODE_JOBS_FRONT_WORK_PARTS_H
#define FLY_NODE_JOBS_FRONT_WORK_PARTS_H

#include "fly/v1/work.pb-c.h"
#include "node/platform/apps/host/schedules.h"
#include "node/platform/jobs/front_work.h"
#include "node/platform/jobs/work_store.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/forward.h"
#include "node/slice/core/queue/home.h"
#include "proto/model/local_cron.h"

enum {
    WORK_CALLS_MAX = 8192,
    WORK_DESKS_MAX = 8, /* slices that are led here */
    WORK_WORKERS_MAX = 1024,
    WORK_LIST_MAX = 1000,
    WORK_LIST_DEFAULT = 100,
    WORK_WAIT_MAX_MS = 60000,
    WORK_ANSWER_MS = 5000, /* for another node, in addition to the request's wait */
    WORK_ROUTES_MAX = 4096,
    WORK_UNUSED_S = 3600, /* how old a file is that may go: its job may be on its way */
};

/* A call that waits for the log, for a job, or for another node. */
struct work_slot {
    struct rpc_call *call; /* NULL: free */
    uint32_t generation;
    uint32_t next_free; /* + 1 */
    uint32_t slice;     /* 0: it is another node's to answer */
    Fly__V1__WorkKind kind;
    uint64_t lease;             /* that was answered */
    bool next;                  /* once that is taken, the next job is the answer */
    char who[WORK_NAME_SIZE];   /* PLAN: the schedule's owner */
    struct work_worker *worker; /* that waits with this call; may be NULL */
};

/* Where this edge last found a queue. The slice checks every request, so a stale route is safe. */
struct work_route {
    char queue[WORK_NAME_SIZE];
    uint32_t slice; /* 0: free */
    uint32_t parts; /* more than 1: the queue is split, and every request needs a search */
    int64_t until_ms;
};

/* A slice here whose desk was asked: what it forgot is known by its turn. */
struct work_desk {
    uint32_t slice; /* 0: free */
    uint64_t boot;
    uint64_t turn;
    uint32_t waiting; /* calls */
};

struct work_worker {
    char name[WORK_NAME_SIZE]; /* "": free */
    char queue[WORK_NAME_SIZE];
    char user[WORK_NAME_SIZE];
    int64_t since_ms; /* wall clock */
    int64_t asked_ms;
    int64_t seen_ms; /* when it last had a call open */
    uint64_t job;    /* id; 0: it waits */
    uint64_t lease;
    int64_t job_since_ms;
    uint64_t done;
};

/* Data that lies in a file which this node lacks, or the one that should have the copy. */
struct work_lack {
    uint32_t slice;
    uint8_t ref[WORK_REF_SIZE];
};

/* How far the jobs were looked through for such data (front_work_sweep.c). */
struct work_sweep {
    int64_t due_ms;
    bool again;       /* soon: not all was told, or done */
    uint32_t serving; /* a hash of the members that served last time */
    uint32_t at;      /* of work_slices */
    uint32_t slice;
    uint32_t slot;
    bool looked; /* at all jobs of the slice; `used` is what they have */
    uint8_t (*used)[WORK_REF_SIZE];
    size_t used_count;
    size_t used_room;
    size_t told;
    struct work_lack *lacks;
    size_t lack_count;
    size_t lack_room;
    bool mending;
    uint32_t missing; /* that no node has which can be asked */
};

struct front_work {
    struct front *front;
    struct work_slot *slots;
    uint32_t fresh;
    uint32_t free; /* + 1 */
    uint32_t count;
    struct work_desk desks[WORK_DESKS_MAX];
    struct work_worker *workers;
    uint32_t workers_used;
    struct fly_rng rng;
    struct work_store *store; /* of large data; NULL: there was none yet */
    uint32_t copying;         /* calls to other nodes about it */
    struct fly_list copies;   /* that wait for a link to open */
    int64_t copies_ms;        /* when they try again */
    struct work_sweep sweep;
    struct home_claims *claims;
    struct work_route *routes;
    struct fly_list searches; /* paused until `searches_ms` */
    int64_t searches_ms;
    struct fly_list crons; /* jobs of apps that run now */
    uint32_t cron_count;
    struct work_schedules *schedules;
    int64_t cron_ms; /* when their queues are looked at again */
};

/* Takes a reply, which is gone afterwards. */
typedef void work_tell(void *user, const ProtobufCMessage *reply);

/* front_work_slots.c. A ticket for the call; 0: refused, too many wait. */
uint64_t work_slot_take(struct front_work *w, struct rpc_call *call, uint32_t slice,
                        Fly__V1__WorkKind kind);
/* NULL: it was answered. Then the slot is free. */
struct rpc_call *work_slot_give(struct front_work *w, uint64_t ticket, struct work_slot *was);
/* NULL: the call was answered. */
struct rpc_call *work_slot_call(const struct front_work *w, uint64_t ticket);

/* What waits for the store. `then` gets the task, whose memory it may take, and ends what this
 * begins. */
struct work_wait {
    void (*then)(struct front_work *w, struct work_wait *wait, struct store_task *task);
};
/* False: too many wait there; the task is gone, and `wait` the caller's. */
bool work_store_ask(struct front_work *w, struct store_task *task, struct work_wait *wait);
struct store_task *work_store_task(enum store_what what, uint32_t slice);
void work_store_turn(struct front_work *w);

/* front_work_where.c. All slices that there are, but those that were declared lost. */
uint32_t work_slices(const struct front_work *w, uint32_t out[static HOME_SLICES_MAX]);
/* The same plus the slices that only gossip has announced so far. */
uint32_t work_known_slices(const struct front_work *w, uint32_t out[static HOME_SLICES_MAX]);
bool work_slice_forgotten(const struct front_work *w, uint32_t slice);
/* The slice's leader, if that is this node and the log accepts commands; else NULL. */
struct owner *work_writable(const struct front_work *w, uint32_t slice);
/* Whether the slice has a leader that has neither died nor left. */
bool work_slice_live(const struct front_work *w, uint32_t slice);
/* The next other node that may keep data of the slice, the best first; NULL: there is none.
 * `weight` is that of the last one, at first UINT64_MAX. */
const struct gossip_member *work_keeper(const struct front_work *w, uint32_t slice,
                                        uint64_t *weight);

/* front_work_search.c. Finds or assigns the home of the call's queue. `done` may run at once. */
typedef void work_located(struct front_work *w, struct rpc_call *call, enum home_outcome outcome,
                          const struct home_search *search);
void work_search(struct front_work *w, struct rpc_call *call, work_located *done);
void work_searches_turn(struct front_work *w, struct owner_now now);
/* NULL: no route is cached. */
struct work_route *work_route_find(const struct front_work *w, const char *queue);

/* front_work_probe.c. The keys of all schedules have this user, so users share their names. */
#define WORK_PLAN_USER "\1"
/* Hashes the user, queue and key, followed by a hash of the data. */
void work_make_key(const char *user, const Fly__V1__WorkRequest *q, uint8_t out[WORK_KEY_SIZE]);
/* The slot of the job with the request's key or schedule name; UINT32_MAX: none. */
uint32_t work_find_keyed(const struct work *work, const char *user, const Fly__V1__WorkRequest *q);
bool work_routed_by_name(const Fly__V1__WorkRequest *q);
/* Whether the slice stores the request's queue or may create it. */
bool work_holds(struct front_work *w, struct owner *owner, const Fly__V1__WorkRequest *q,
                struct owner_now now);
/* False: the slice cannot answer now. */
bool work_probe(struct front_work *w, struct owner *owner, const char *user,
                const Fly__V1__WorkProbe *probe, struct home_report *report);
void work_probe_serve(struct front_work *w, struct rpc_call *call, struct owner *owner,
                      const char *user, const Fly__V1__WorkProbe *probe);

/* front_work_access.c. False: the queue belongs to no app, and `owner` is unchanged. */
bool work_app_owner(const char *queue, char owner[static WORK_NAME_SIZE]);
/* False: refused here. */
bool work_may_use_queue(const struct front_work *w, struct rpc_call *call,
                        const struct gate_peer *user, const char *queue);
/* False: refused here. Sets `c->who` of a schedule, which keeps its owner if an admin edits it. */
bool work_authorize(const struct front_work *w, struct rpc_call *call, const struct work *work,
                    const struct gate_peer *user, struct work_command *c);

/* front_work_lists.c. Answers LIST, QUEUES or WORKERS with the merged replies of these slices. */
void work_list_slices(struct front_work *w, struct rpc_call *call, const uint32_t *slices,
                      uint32_t count);

/* front_work_desk.c. Serves the request of this user at the slice here, which the node leads. */
/* `ref` NULL: its data is in the request; else that lies in a file. */
void work_serve(struct front_work *w, struct rpc_call *call, uint32_t slice,
                const struct gate_peer *user, const Fly__V1__WorkRequest *q, const uint8_t *ref,
                struct owner_now now);

/* LIST, QUEUES and WORKERS of the slice here. */
void work_look(struct front_work *w, uint32_t slice, struct owner *owner,
               const Fly__V1__WorkRequest *q, struct owner_now now, work_tell *tell, void *user);

/* front_work_reply.c. Messages point into the struct that holds them. */
struct work_job_message {
    Fly__V1__WorkJob pb;
    char id[VMID_TEXT_SIZE];
    char queue[WORK_NAME_SIZE];
    char user[WORK_NAME_SIZE];
    char worker[WORK_NAME_SIZE];
    char utc_offset[LOCAL_CRON_OFFSET_SIZE];
    uint8_t *data; /* owned */
    uint8_t *result;
    bool data_away; /* `data` is the ref of its file */
    bool result_away;
};
/* `whole`: with its data and result. Free it with work_job_free. */
void work_job_fill(struct work_job_message *m, struct owner *owner, uint32_t slot,
                   struct owner_now now, bool whole);
void work_job_free(struct work_job_message *m);
void work_tell_list(struct owner *owner, const Fly__V1__WorkRequest *q, struct owner_now now,
                    work_tell *tell, void *user);
void work_tell_queues(const struct front_work *w, uint32_t slice, struct owner *owner,
                      struct owner_now now, work_tell *tell, void *user);
void work_refuse(struct rpc_call *call, enum work_code code, uint64_t job);

/* front_work_big.c. Stores the request's data, and goes on with `serve`, which is work_serve. */
typedef void work_serve_it(struct front_work *w, struct rpc_call *call, uint32_t slice,
                           const struct gate_peer *user, const Fly__V1__WorkRequest *q,
                           const uint8_t *ref, struct owner_now now);
void work_big_take(struct front_work *w, struct rpc_call *call, uint32_t slice,
                   const struct gate_peer *user, const Fly__V1__WorkRequest *q,
                   work_serve_it *serve);
/* Answers with the job, once its data was read. */
void work_big_tell(struct front_work *w, struct rpc_call *call, struct owner *owner,
                   const struct desk_answer *a, struct owner_now now);

/* front_work_copies.c. Data on its way to another node, or from one. */
struct work_copy {
    struct front_work *work;
    uint32_t slice;
    uint8_t ref[WORK_REF_SIZE];
    struct fly_bytes data; /* to keep there; size 0: `ref` is wanted from there */
    /* `got`: what was wanted, lent. False: no other node took it, or has it. */
    void (*done)(struct work_copy *c, bool good, struct fly_bytes got);
    uint64_t asked; /* the weight of the last node that was */
    bool closed;    /* a node could not be asked yet … */
    int64_t until_ms;
    struct fly_list link; /* … and this waits for it */
};
/* `done` runs once, maybe at once. */
void work_copy_begin(struct work_copy *c);
void work_copies_turn(struct front_work *w, struct owner_now now);
/* Another node asks. */
void work_keep(struct front_work *w, struct rpc_call *call, struct owner_now now);

/* front_work_sweep.c. Files that no job has any more go, and lost copies are made again. */
void work_sweep_turn(struct front_work *w, struct owner_now now);

/* front_work_cron.c. Its leases have this ticket, which is no slot's. */
#define WORK_CRON_TICKET UINT64_MAX
/* Extends leases, and asks for more: whether it did. Once a second. */
bool work_cron_look(struct front_work *w, uint32_t slice, struct owner *owner,
                    struct owner_now now);
void work_cron_leased(struct front_work *w, uint32_t slice, struct owner *owner,
                      const struct desk_answer *a);
/* Another node asks. */
void work_cron_serve(struct front_work *w, struct rpc_call *call);

/* front_work_replica.c. Whether the app of a cron queue has a running VM that may be suitable. */
bool work_replica_expected(const struct front *f, const char *queue);
/* `found` runs once, maybe at once. `vm` 0: no suitable replica is running. */
typedef void work_replica_found(void *user, uint64_t vm);
void work_replica_find(struct front *f, const char *queue, work_replica_found *found, void *user);

/* front_work_plans.c. The record of the app whose cron queue this is; NULL: there is none. */
const Fly__V1__App *work_app_of(const struct front *f, const char *queue);
size_t work_plans_read(struct owner *owner, struct schedules_part out[static WORK_QUEUES_MAX]);
void work_plans_serve(struct front_work *w, struct rpc_call *call);
/* SCHEDULES_WRITE and SCHEDULES_DROP. Both return the number of commands that they submitted. */
uint32_t work_plans_write(struct owner *owner, const Fly__V1__App *app, const char *queue);
uint32_t work_plans_drop(struct owner *owner, const char *queue);

/* front_work_schedules.c */
struct work_schedules *work_schedules_create(struct front_work *w);
void work_schedules_destroy(struct work_schedules *s);
void work_schedules_turn(struct work_schedules *s, struct owner_now now);
int64_t work_schedules_deadline(const struct work_schedules *s);
/* Whether the slice may start a job of this cron queue now. */
bool work_schedules_permit(struct work_schedules *s, uint32_t slice, const char *queue,
                           int64_t now_ms);
/* True: the call lists plans that are about to change, and its handler will run again later. */
bool work_schedules_delay(struct work_schedules *s, struct rpc_call *call,
                          const Fly__V1__WorkRequest *q, int64_t now_ms);

/* What is asked for, by a user or through another node. */
const Fly__V1__WorkRequest *work_request_of(const struct rpc_call *call);

/* front_work_workers.c */
struct work_worker *work_worker_asks(struct front_work *w, const char *name, const char *queue,
                                     const char *user, int64_t wall_ms);
void work_worker_begins(struct front_work *w, const char *name, const char *queue, uint64_t job,
                        uint64_t lease, int64_t wall_ms);
void work_worker_ends(struct front_work *w, uint64_t lease, int64_t wall_ms);
/* Notes the workers that wait now. The two functions below rely on it. */
void work_workers_refresh(struct front_work *w, int64_t wall_ms);
uint32_t work_workers_of(const struct front_work *w, const char *queue, int64_t wall_ms);
void work_tell_workers(const struct front_work *w, struct owner_now now, work_tell *tell,
                       void *user);
/* One that asked at several slices is one worker. */
void work_join_workers(Fly__V1__WorkReply *all);

#endif
