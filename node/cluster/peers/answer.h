/*
 * answer - how the edge says things: VMs, events and regions as messages, refusals with their
 * reason, their words and what to do.
 *
 * A message struct here carries the texts that its protobuf form points to: it must outlive the
 * reply. Shell (it answers rpc calls).
 */
#ifndef FLY_NODE_CLUSTER_PEERS_ANSWER_H
#define FLY_NODE_CLUSTER_PEERS_ANSWER_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "node/cluster/core/catalog/catalog.h"
#include "node/cluster/peers/directory.h"
#include "proto/base/log.h"
#include "proto/events/event.h"
#include "proto/model/care_wire.h"
#include "proto/model/devices.h"
#include "proto/model/placement.h"
#include "proto/model/setting_advice.h"
#include "proto/model/vmid.h"
#include "proto/rpc/server.h"

enum { SLICE_TEXT_SIZE = 7, ADDRESS_TEXT_SIZE = 48 };
/* Of the VMs in one page of a list. The rest of a frame is for what the edge adds. */
enum { VM_PAGE_BYTES = 768 << 10 };

struct vm_message {
    Fly__V1__Vm pb;
    char id[VMID_TEXT_SIZE];
    char slice[SLICE_TEXT_SIZE];
    char node[FLY_NAME_SIZE];
    char address[ADDRESS_TEXT_SIZE];
    char devices[DEVICE_NUMBERS_SIZE];
    char continues[VMID_TEXT_SIZE];
    struct vm vm;
};

struct event_message_pb {
    Fly__V1__Event pb;
    char id[VMID_TEXT_SIZE];
    char slice[SLICE_TEXT_SIZE];
    struct device_texts devices;
    char held_devices[DEVICE_NUMBERS_SIZE];
    struct care_message care;
    char other_vm[VMID_TEXT_SIZE];
    struct event event;
};

enum { REGION_TAGS_MAX = 512, REFUSAL_TEXT_SIZE = 320 };

struct region_tags {
    Fly__V1__RegionTag pb[REGION_TAGS_MAX];
    Fly__V1__RegionTag *pointers[REGION_TAGS_MAX];
    size_t count;
};

/* Why a call is not done. */
struct refusal {
    enum fly_status status;
    Fly__V1__Reason reason;
    bool retryable;
    char message[REFUSAL_TEXT_SIZE];
    char hint[REFUSAL_TEXT_SIZE];   /* what the caller can do; may be empty */
    struct setting_advice advice;   /* what the hint recommends */
    const struct region_tags *tags; /* may be NULL */
    char leader[33];                /* NOT_LEADER: who does lead; empty: not known */
    uint32_t slice;                 /* FOLDER_MISSING */
    bool settled;                   /* of a launch: nothing will ever come of its key */
    Fly__V1__Cause cause;
    char replaced_by[VMID_TEXT_SIZE]; /* the VM that a drain has launched instead; or empty */
    struct {
        int64_t starts_ms; /* 0: there is none */
        int64_t ends_ms;
        size_t at; /* in `message`, which it ends */
    } period;
    struct {
        uint32_t count;
        int64_t from_ms;
        int64_t until_ms;
    } bookable; /* as in fly.v1.Refusal */
    /* Borrowed, and as in fly.v1.Refusal; each may be NULL. */
    const char *unknown_keys;
    const char *summary;
    Fly__V1__Obstacle **obstacles;
    size_t obstacles_shown;
    uint32_t obstacle_count;
};

/* Writes a line about a call (NULL: about none) into the log, with the trace that it belongs to, if
 * any. At most CALL_FIELDS_MAX fields. */
enum { CALL_FIELDS_MAX = 8 };
void call_log(enum fly_log_level level, const char *event, const struct fly_field *fields,
              size_t count, const struct rpc_call *call);
/* Copies *vm into the message. */
void vm_message_fill(struct vm_message *m, const struct vm *vm);
/* Says where it runs, if anything does in it: on the node that gossip names; `here`: this one, for
 * `dev`, which has no gossip. */
void vm_message_locate(struct vm_message *m, const struct directory *d, const char *here);
void event_message_fill(struct event_message_pb *m, const struct event *event);
/* Slices with machines per region: of all regions, or of one more. Texts are the catalog's. */
void region_tags_fill(struct region_tags *out, const struct catalog *c);
void region_tags_add(struct region_tags *out, const struct catalog *c, const char *region);
/* "0a1b2c": a slice as people see it. */
void slice_format(uint32_t tag, char out[static SLICE_TEXT_SIZE]);
bool slice_parse(const char *text, uint32_t *tag);
/* All of it but tags, leader and slice, which are the caller's. `hint` NULL: none. */
__attribute__((format(printf, 6, 7))) void refusal_set(struct refusal *r, enum fly_status status,
                                                       Fly__V1__Reason reason, bool retryable,
                                                       const char *hint, const char *format, ...);
/* Ends the message with " from … until …" in UTC, which a client can word again in its zone. */
void refusal_add_period(struct refusal *r, int64_t starts_ms, int64_t ends_ms);
/* Ends the call with it. */
void refusal_send(struct rpc_call *call, const struct refusal *r);
/* Ends with it a call of which nothing was done: the caller is told that too. */
void refusal_turn_away(struct rpc_call *call, const struct refusal *r);
/* Packs the Refusal message into out[max]; the packed size, 0 when it does not fit. */
size_t refusal_pack(const struct refusal *r, uint8_t *out, size_t max);

#endif
