/*
 * launch - launches of VMs, and the sweep that settles interrupted launches.
 */
#ifndef FLY_NODE_PLACEMENT_LAUNCH_H
#define FLY_NODE_PLACEMENT_LAUNCH_H

#include "node/server/handler.h"
#include "proto/model/env.h"

/* A Launch or Cancel under way. */
struct launch_slot {
    struct rpc_call *call;         /* NULL: free */
    struct together_run *together; /* NULL: it is the launch of one VM */
    struct front_quota *quota;     /* that let it through; NULL: its user has none */
    uint32_t generation;
    bool may_change_key;  /* the edge generated the key, and has not tried another one */
    struct fly_list link; /* in `running` or `free_launches`; never used: in none */
    struct launch launch;
};

/* What makes several VMs of one launch, one part after the other in its slot: front_together.c. */
struct launch_parts {
    void (*begin)(struct front *f, struct launch_slot *slot, struct launch_spec *spec);
    /* A part of it has ended: the next tick goes on, or the call is answered now. */
    void (*ended)(struct front *f, struct launch_slot *slot);
    void (*tick)(struct front *f, struct launch_slot *slot, struct owner_now now);
    /* The node stops. */
    void (*abandon)(struct front *f, struct launch_slot *slot);
};
extern const struct launch_parts front_together_parts;

struct front_needs {
    uint32_t scopes; /* the user must have one of them */
    /* The first word of its command, until another workload is looked at; NULL: it has none. */
    const char *program;
    bool image; /* it has one */
    /* Unpacked, until another one is looked at. */
    const Fly__V1__Workload *workload;
};

front_handler front_candidates;
front_handler front_launch;
/* What a Run has in common with it: region, size, name and key. False: refused here. */
bool front_launch_read(struct front *f, struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                       struct launch_spec *spec);
void front_launch_begin(struct front *f, struct rpc_call *call, struct launch_spec *spec,
                        struct owner_now now);
/* The slices to try for an allocation, in each of its regions. */
void front_launch_choose(struct front *f, struct launch_spec *spec);
/* Leaves it no machine, so that it only asks whether its key has a VM. */
void front_launch_nowhere(struct launch_spec *spec);
/* Answers an Edge.Launch that has its VM. */
void front_launch_reply(struct front *f, struct launch_slot *slot);
/* Goes on with another part of it. */
void front_launch_again(struct front *f, struct launch_slot *slot, struct launch_spec *spec,
                        struct owner_now now);
/* Why it got no VM: into `r`, but for the tags. */
void front_launch_say(struct front *f, const struct launch *l, struct refusal *r);
void front_launch_say_unknown(const struct front *f, const struct launch *l, struct refusal *r);
/* With what its regions have instead. */
void front_launch_refuse(struct front *f, struct launch_slot *slot, struct refusal *r);
/* Its call was answered. */
void front_launch_over(struct front *f, struct launch_slot *slot);
/* The launch of a cookie; NULL: off the path, of a launch that has ended. */
struct launch_slot *front_launch_of(struct front *f, uint64_t cookie);
front_handler front_cancel_key;
void front_launch_answer(struct front *f, const struct owner_answer *answer, struct owner_now now);
/* Launches whose time has come. */
void front_launch_tick(struct front *f, struct owner_now now);
uint32_t front_launch_count(const struct front *f);
/* Ends every launch as it stands. */
void front_launch_abandon(struct front *f, struct owner_now now);

/* LaunchMany, several VMs with one call. */
front_handler front_launch_many;
/* A VM of it was destroyed, or nobody knows. */
void front_together_undone(struct front *f, uint64_t cookie, bool sure);

void front_launch_not_sent(struct front *f, uint64_t cookie, struct owner_now now);
void front_launch_lost(struct front *f, uint64_t cookie, struct owner_now now);

/* Puts in the regions of a list such as "SIN,NRT,any". Key, size and
 * workload are there. False: refused here. */
bool front_launch_regions(struct front *f, struct rpc_call *call, const char *list,
                          struct launch_spec *spec);

/* Whether a machine takes only one VM of such a launch. */
bool front_launch_avoids_itself(const char *labels, const char *not_with);
/* As far as the catalog knows. */
struct launch_fits {
    uint64_t count; /* of this launch's VMs */
    bool cleaned;   /* one of their machines has `clean` */
    bool booked;    /* a booking keeps them off a machine */
};
struct launch_fits front_launch_fits(const struct front *f, const struct launch_spec *spec);

/* Why nobody took it. */
void front_no_room_say(const struct front *f, const struct launch *l, struct refusal *r);

/* env_take_out with the cluster's key. The results are valid until the next workload is split. */
enum fly_status front_env_split(const struct front *f, struct fly_bytes packed,
                                struct env_launch launch, struct fly_bytes *workload,
                                struct fly_bytes *env, struct fly_error *error);
/* Seals variables for the host of a slice; valid until the next call. Empty: there are none, or
 * the host has not announced its key. */
struct fly_bytes front_env_seal(const struct front *f, uint32_t slice, struct fly_bytes env);
/* The workload of a Run without its variables. False: refused here. */
bool front_env_take_out(const struct front *f, struct rpc_call *call, struct fly_bytes *workload);
/* The same for the owner of a slice, with the variables sealed if it has a host. */
void front_env_describe(const struct front *f, const struct rpc_call *call, uint32_t slice,
                        struct owner_call *c);

/* Checks a packed fly.v1.Workload, and tells what it needs. False: refused here. */
bool front_workload(struct rpc_call *call, struct fly_bytes packed, struct fly_workload *digest,
                    struct front_needs *needs);
/* All of a RunRequest. False: refused here. */
bool front_run_read(struct front *f, struct rpc_call *call, struct launch_spec *spec,
                    struct front_needs *needs, struct owner_now now);

/* front_slice.c: the calls of other nodes at the owner here. */
void front_served_answer(struct front *f, const struct owner_answer *answer);
void front_served_abandon(struct front *f);

void front_sweep_tick(struct front *f, struct owner_now now);
void front_sweep_answer(struct front *f, const struct owner_answer *answer, struct owner_now now);
void front_sweep_not_sent(struct front *f, uint64_t cookie, struct owner_now now);
void front_sweep_lost(struct front *f, uint64_t cookie, struct owner_now now);

#endif
