/*
 * handler - the state and the helpers that the method handlers of all features share.
 */
#ifndef FLY_NODE_SERVER_HANDLER_H
#define FLY_NODE_SERVER_HANDLER_H

#include "fly/v1/edge.pb-c.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/hosts.h"
#include "node/cluster/peers/peer.h"
#include "node/cluster/peers/router.h"
#include "node/cluster/peers/streams.h"
#include "node/placement/core/launch.h"
#include "node/placement/core/sweep.h"
#include "node/server/feature.h"
#include "node/server/front.h"
#include "node/server/method.h"
#include "node/slice/cookie.h"
#include "proto/base/list.h"

enum {
    FRONT_LAUNCHES_MAX = 4096,
    FRONT_DIRECTS_MAX = 4096,
    FRONT_SERVED_MAX = 8192,  /* calls of other nodes at the owner here */
    FRONT_QUERIES_MAX = 1024, /* lists and look-ups over slices */
    FRONT_WATCHERS_MAX = 1024,
    FRONT_READERS_MAX = 128, /* of logs */
    FRONT_LAUNCH_MS = 30000, /* of a launch that came without a deadline */
    FRONT_LIST_MAX = 1000,
    FRONT_LIST_DEFAULT = 500,
    FRONT_REFUSAL_LOG_MS = 1000,
    WATCH_BATCH_MAX = 256, /* events or VMs in one message */
    WATCH_PACE_MS = 10,    /* events go out at once, or once in this time */
    WATCH_PACE_MAX_MS = 10000,
};

/* A Destroy under way, or a call of another node. */
struct direct_slot {
    struct rpc_call *call;
    uint32_t generation;
    uint32_t next_free;
    uint32_t slice; /* that the call waits for, if its handler has noted that */
    int64_t due_ms; /* when the caller must learn that this slice is silent; 0: never */
};

/* All zero but for kind, slots and max: empty. A slot that was never needed is not touched, nor its
 * page. */
struct direct_table {
    enum cookie_kind kind; /* of its calls' cookies */
    struct direct_slot *slots;
    uint32_t max;
    uint32_t fresh;     /* slots from here on were never used */
    uint32_t free_slot; /* + 1, of those given back */
    uint32_t count;     /* in use */
    int64_t due_ms;     /* no slot is due earlier; 0: none ever is */
};

/* What all features share. A feature's own state is in its directory (feature.h). */
struct front {
    struct front_config config;
    const struct feature *const *features; /* ends with NULL */
    void **states;                         /* one for each feature */

    struct host *host;   /* NULL: this node owns no slice */
    const char *own_url; /* of this node's RPC server; NULL: it does not listen yet */
    bool open;           /* the cluster is known here: users are served */
    bool stopping;
    bool exports_metrics;
    struct fly_rng rng;
    struct fly_list timers; /* front_timers.c */
    struct steps *steps;

    /* Calls in progress. */
    struct direct_table directs;
    struct direct_table served;
    struct open_calls *open_calls;

    /* Who may call. */
    struct gate gate;
    struct rates reads; /* of people, by peer_tenant */
    struct rates changes;
    bool issues;
    struct token_secret_key issuer;            /* of user tokens, if `issues` */
    uint8_t issuer_proof[NODE_SIGNATURE_SIZE]; /* if `issues` */
};

struct vm_query {
    const char *region;  /* NULL, empty: all */
    enum vm_state state; /* 0: all that are neither destroyed nor booked */
    bool with_booked;    /* without a state: bookings too */
    bool any_state;      /* destroyed ones too */
    bool running;        /* only those with a workload */
    bool reserved;       /* only reservations */
    const char *machine; /* NULL, empty: any; likewise the next three */
    const char *name_prefix;
    const char *subject;
    const char *label;
    const char *shared_with; /* a guest, or who has the offer; may be NULL */
    char *const *machines;   /* on one of these, by their exact names */
    size_t machine_count;    /* 0: on any */
    size_t prefix_digits;    /* of the id, with their value */
    uint64_t prefix;
    uint64_t after; /* creation number */
};

struct found_vm {
    uint64_t number;
    uint32_t slot;
};

/* front_vms.c: the first `max` VMs that match, in the order of creation; *out is the caller's to
 * free. O(max) where most VMs match and live, else O(records). */
size_t front_find_vms(const struct slice_state *s, const struct vm_query *q, size_t max,
                      struct found_vm **out);
/* Answers another node's call with a page of them. */
void front_tell_vms(struct rpc_call *call, struct owner *owner, const Fly__V1__SliceListRequest *q);
/* Whether region, machine, name, subject and labels are as wanted. */
bool front_vm_named(const struct vm_query *q, const char *region, const char *machine,
                    const char *name, const char *subject, const char *labels);

/* The region's entry, or the call is refused with the nearest one as a hint. */
const struct catalog_region *front_region(struct front *f, struct rpc_call *call, const char *code);

/* front_call.c. Who the call's connection speaks for: the user; never NULL. */
const struct gate_peer *front_user(const struct rpc_call *call);
/* Its token, to be shown to owners; NULL: none. */
const char *front_token(const struct rpc_call *call);
struct direct_table front_slots_make(enum cookie_kind kind, uint32_t max);
/* A cookie for the call; 0: all slots are taken. */
uint64_t front_slot_take(struct direct_table *t, struct rpc_call *call);
/* The cookie of slot i as it is used now. */
uint64_t front_slot_cookie(const struct direct_table *t, uint32_t i);
/* The call of a cookie, whose slot is free from now on; NULL: it was answered before. */
struct rpc_call *front_slot_give(struct direct_table *t, uint64_t cookie);
/* The same, but the call keeps its slot. */
struct rpc_call *front_slot_peek(const struct direct_table *t, uint64_t cookie);
/* Notes that the call waits for a slice, and makes it due shortly before its deadline. */
void front_slot_await(struct direct_table *t, uint64_t cookie, uint32_t slice, int64_t now_ms);
/* The slot's `slice`, which stays until the slot is taken again. */
uint32_t front_slot_slice(const struct direct_table *t, uint64_t cookie);
/* Whether the slice here has the VM. */
bool front_is_here(const struct front *f, uint64_t vm);
/* `owner` (may be NULL), if it is another node and was shown the caller's token; else NULL. */
const struct gossip_member *front_show_token(struct front *f, const struct rpc_call *call,
                                             const struct gossip_member *owner,
                                             uint8_t hash[static TOKEN_HASH_SIZE]);
/* Who else has a slice, and was shown the caller's token; NULL: nobody can be asked now. */
const struct gossip_member *front_owner_away(struct front *f, const struct rpc_call *call,
                                             uint32_t slice, uint8_t hash[static TOKEN_HASH_SIZE]);
/* End the call as refusal_send and refusal_turn_away do, with what refusal_set takes. */
__attribute__((format(printf, 6, 7))) void front_refuse(struct rpc_call *call,
                                                        enum fly_status status,
                                                        Fly__V1__Reason reason, bool retryable,
                                                        const char *hint, const char *format, ...);
__attribute__((format(printf, 6, 7))) void
front_turn_away(struct rpc_call *call, enum fly_status status, Fly__V1__Reason reason,
                bool retryable, const char *hint, const char *format, ...);
void front_refuse_away(struct rpc_call *call);
/* "too many WHAT are under way at this edge" */
void front_refuse_overloaded(struct rpc_call *call, const char *what);

/* Fills in a VM as it is known at the edge. */
void front_vm_fill(const struct front *f, struct vm_message *m, const struct vm *vm);
/* The same with its place, whose texts the message borrows. */
void front_vm_fill_place(const struct front *f, struct vm_message *m, const struct vm *vm,
                         struct vm_place *place);

/* Slices as a reply names them. */
struct slice_texts {
    char texts[STREAMS_MAX][SLICE_TEXT_SIZE];
    char *pointers[STREAMS_MAX];
    size_t count;
};
typedef bool slice_is(const struct catalog *c, uint32_t slice);
/* All that are not forgotten and of which `is` says what is wanted. */
void front_slices_fill(const struct front *f, slice_is *is, bool wanted, struct slice_texts *out);
/* The tags of those from `from` on that are not forgotten, ascending; how many. */
uint32_t front_slices_from(const struct front *f, uint32_t from, uint32_t out[static STREAMS_MAX]);

/* front_hosts.c: nodes that run programs. Fills in the candidates, for a command that begins with
 * `program` (may be NULL). */
void front_hosts_choose(struct front *f, struct launch_spec *spec, const char *program);
/* Whether a node of the region runs programs. */
bool front_has_host(const struct front *f, const char *region);
/* The slice of an unavailable host that is, or may be, in the region and large enough; 0: none. */
uint32_t front_absent_host(const struct front *f, const char *region,
                           const struct launch_spec *spec);
/* Whether the node of a slice runs programs. */
bool front_slice_runs(const struct front *f, uint32_t slice);
/* Why none of the region that was tried last took it. */
void front_hosts_say(const struct front *f, const struct launch *l, struct refusal *r);
/* Why a host of `region` lacks a program, a volume or the architecture `arch`. */
void front_hosts_say_lack(const struct front *f, const struct host_lack *lack, const char *region,
                          const char *arch, struct refusal *r);
/* It said good-bye, or what it owned was declared lost. */
bool front_host_is_gone(const struct front *f, const struct gossip_member *m);
/* The name of the slice's host, for a message. Returns `out`. */
const char *front_host_name(const struct front *f, uint32_t slice, char out[static FLY_NAME_SIZE]);

/* The cluster's time, by which tokens are judged: this node's clock may be wrong, or be set. */
static inline int64_t front_wall_ms(const struct front *f, struct owner_now now)
{
    return now.boot_ms + f->config.directory->clock_ms;
}

/* front_user.c */
/* Whether the user has one of these scopes; else refused here. */
bool front_scope(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                 uint32_t scope, struct owner_now now);
/* What runs in a VM of `subject` is this user's business. False: refused here. */
bool front_may_run(struct rpc_call *call, const struct gate_peer *user, const char *subject);
/* The user may have or touch a VM in that region; "": in all of them. False: refused here. */
bool front_may_be_in(struct rpc_call *call, const struct gate_peer *user, const char *region);
/* Whose things of that name a user means: others' only with the scope admin; "": everybody's. */
char *front_whose(const struct gate_peer *user, const char *name, char *subject);
/* The owner of a slice that another node asks for; NULL: refused here. */
struct owner *front_leader(struct front *f, struct rpc_call *call, uint32_t tag);
/* The user for whom that node asks, if his token has one of the scopes; NULL: refused here. */
const struct gate_peer *front_presented(struct front *f, struct rpc_call *call, uint32_t scope,
                                        ProtobufCBinaryData hash, struct owner_now now);
/* Both in one. */
const struct gate_peer *front_user_here(struct front *f, struct rpc_call *call, uint32_t slice,
                                        uint32_t scope, ProtobufCBinaryData hash,
                                        struct owner_now now);

/* Whether the user may control the program in this VM of the owner's slice. False: refused here. */
bool front_owns_vm(struct rpc_call *call, struct owner *owner, const struct gate_peer *user,
                   uint64_t vm);
/* front_may_be_in and front_may_run for a VM that was looked up. */
bool front_may_use(const struct front_request *in, const struct vm *vm);
/* Like front_may_use and front_owns_vm, but the collaborators of the VM's app pass too. */
bool front_may_operate(const struct front *f, const struct front_request *in, const struct vm *vm);
bool front_may_operate_here(const struct front *f, struct rpc_call *call, struct owner *owner,
                            const struct gate_peer *user, uint64_t vm);

struct front_request front_request_of(struct rpc_call *call, struct owner_now now);
/* Never NULL for a call that was admitted. */
const struct front_method *front_method_of(const struct front *f, const struct rpc_call *call);

#endif
