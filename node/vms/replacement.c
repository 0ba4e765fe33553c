#include "node/vms/replacement.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/model/drain_key.h"

enum {
    ROUNDS_MAX = 16, /* drains that have moved one allocation, one after the other */
    CALL_MS = 1500,
};

/* One allocation, followed from drain to drain. */
struct trail {
    Fly__V1__Vm *vm;           /* in the reply; NULL for a refusal */
    struct fly_key key;        /* of the next replacement */
    bool is_open;              /* this round looks for `key` */
    bool goes_on;              /* the next round does */
    char last[VMID_TEXT_SIZE]; /* empty: no replacement was found */
};

struct search {
    struct front *front;
    uint64_t cookie;
    int64_t deadline_ms; /* of the caller; 0: none */
    struct fanout fan;
    unsigned round;
    char subject[FLY_SUBJECT_SIZE];
    ProtobufCMessage *reply; /* NULL: `refusal` is the answer */
    struct refusal refusal;
    size_t count;
    struct trail trails[];
};

/* --- the answer --- */

static void answer(struct search *s, struct rpc_call *call)
{
    const char *last = s->trails[0].last;

    if (s->reply == NULL) {
        if (last[0] != '\0') {
            memcpy(s->refusal.replaced_by, last, VMID_TEXT_SIZE);
            (void)snprintf(s->refusal.hint, sizeof s->refusal.hint,
                           "a drain has replaced this VM with %s: use that id", last);
        }
        refusal_turn_away(call, &s->refusal);
        return;
    }
    for (struct trail *t = s->trails; t < s->trails + s->count; t++) {
        t->vm->replaced_by = t->last;
    }
    rpc_call_reply(call, s->reply);
    for (struct trail *t = s->trails; t < s->trails + s->count; t++) {
        t->vm->replaced_by = NULL; /* the message does not own the text */
    }
}

static void finish(struct search *s, struct rpc_call *call)
{
    if (call != NULL) {
        answer(s, call);
    }
    if (s->reply != NULL) {
        protobuf_c_message_free_unpacked(s->reply, NULL);
    }
    free(s);
}

/* --- asking --- */

static void follow(struct trail *t, uint64_t vm, bool has_ended)
{
    vmid_format(vm, t->last);
    t->key = drain_key(vm);
    t->is_open = false;
    t->goes_on = has_ended;
}

static void look_here(struct search *s, const struct slice_state *state)
{
    for (struct trail *t = s->trails; t < s->trails + s->count; t++) {
        const uint32_t slot =
            t->is_open ? slice_record_find(state, s->subject, &t->key) : SLICE_NONE;
        const struct slice_record *r = slice_record_at(state, slot);
        if (slot != SLICE_NONE && r->kind == RECORD_VM) {
            follow(t, r->vm, r->state == VM_DESTROYED);
        }
    }
}

static void on_reply(struct fanout *fan, uint64_t context, const struct rpc_reply *reply)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);
    const Fly__V1__SliceListReply *list = (const Fly__V1__SliceListReply *)reply->message;

    (void)context;
    for (size_t i = 0; reply->status == FLY_OK && i < list->n_vms; i++) {
        const Fly__V1__Vm *vm = list->vms[i];
        uint64_t id = 0;
        if (vm->key.len != FLY_KEY_SIZE || !vmid_parse(vm->id, &id)) {
            continue;
        }
        for (struct trail *t = s->trails; t < s->trails + s->count; t++) {
            if (t->is_open && memcmp(t->key.bytes, vm->key.data, FLY_KEY_SIZE) == 0) {
                follow(t, id, vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED);
            }
        }
    }
}

/* Leaves the caller enough of its time for the answer to arrive. */
static int64_t time_for_round(const struct search *s)
{
    const int64_t half_ms = (s->deadline_ms - host_now().boot_ms) / 2;

    return s->deadline_ms != 0 && half_ms < CALL_MS ? half_ms : CALL_MS;
}

/* Asks for the keys of the open trails. The fan-out keeps its first hold. */
static void ask_slices(struct search *s)
{
    Fly__V1__SliceListRequest request = FLY__V1__SLICE_LIST_REQUEST__INIT;
    struct front *f = s->front;
    uint8_t *keys = calloc(s->count, FLY_KEY_SIZE);
    uint32_t tags[STREAMS_MAX];
    const uint32_t tag_count = front_slices_from(f, 0, tags);

    FLY_CHECK(keys != NULL);
    request.subject = s->subject;
    request.any_state = true;
    request.keys.data = keys;
    for (const struct trail *t = s->trails; t < s->trails + s->count; t++) {
        if (t->is_open) {
            memcpy(keys + request.keys.len, t->key.bytes, FLY_KEY_SIZE);
            request.keys.len += FLY_KEY_SIZE;
        }
    }
    for (uint32_t i = 0; i < tag_count; i++) {
        struct owner *owner = router_owner(f->config.router, tags[i]);
        const struct remote_call remote = {.to = directory_owner(f->config.directory, tags[i]),
                                           .method = &rpc_slice_list,
                                           .request = &request.base,
                                           .timeout_ms = time_for_round(s)};
        request.slice = tags[i];
        if (owner != NULL) {
            look_here(s, owner_state(owner));
        } else if (remote.timeout_ms > 0) {
            (void)fanout_send(&s->fan, &remote, 0);
        }
    }
    free(keys);
}

static bool open_trails(struct search *s)
{
    bool any = false;

    for (struct trail *t = s->trails; t < s->trails + s->count; t++) {
        t->is_open = t->goes_on;
        t->goes_on = false;
        any = any || t->is_open;
    }
    return any;
}

/* Runs rounds until one has to wait for another node, whose reply then leads here again. */
static void run_rounds(struct fanout *fan)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);

    while (s->round++ < ROUNDS_MAX && open_trails(s)) {
        s->fan = fanout_begin(s->front, on_reply, run_rounds);
        ask_slices(s);
        if (s->fan.pending > 1) {
            fanout_release(&s->fan);
            return;
        }
    }
    finish(s, front_slot_give(&s->front->served, s->cookie));
}

static struct search *search_create(struct front *f, const char *subject, size_t room)
{
    struct search *s = calloc(1, sizeof *s + room * sizeof s->trails[0]);

    FLY_CHECK(s != NULL);
    s->front = f;
    (void)fly_copy_string(s->subject, sizeof s->subject, subject);
    return s;
}

static void search_begin(struct search *s, struct rpc_call *call)
{
    s->deadline_ms = rpc_call_deadline_ms(call);
    s->cookie = front_slot_take(&s->front->served, call);
    if (s->cookie == 0) {
        finish(s, call);
    } else {
        run_rounds(&s->fan);
    }
}

/* --- the VMs of a reply --- */

/* The VMs in the message's own fields, by their index. NULL follows the last one. */
static Fly__V1__Vm *vm_at(const ProtobufCMessage *message, size_t index)
{
    const char *base = (const char *)message;

    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        if (field->descriptor != &fly__v1__vm__descriptor) {
            continue;
        }
        const void *value = base + field->offset;
        const bool repeats = field->label == PROTOBUF_C_LABEL_REPEATED;
        Fly__V1__Vm *const *vms = repeats ? *(Fly__V1__Vm * *const *)value : value;
        const size_t count = repeats
                                 ? *(const size_t *)(const void *)(base + field->quantifier_offset)
                                 : vms[0] != NULL;
        if (index < count) {
            return vms[index];
        }
        index -= count;
    }
    return NULL;
}

bool replacement_may_be_underway(const struct front *f, const Fly__V1__Vm *vm)
{
    struct catalog_machine machine;

    return vm->workload.len == 0 &&
           catalog_machine_lookup(f->config.catalog, vm->machine, &machine) != 0 &&
           machine.cordoned;
}

/* The state is NONE while the VM's slice does not answer, or after the slice was lost. */
static bool may_have_one(const struct front *f, const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED ||
                   vm->state == FLY__V1__VM_STATE__VM_STATE_NONE
               ? vm->workload.len == 0
               : replacement_may_be_underway(f, vm);
}

static ProtobufCMessage *copy_of(const ProtobufCMessage *message)
{
    uint8_t *bytes = malloc(protobuf_c_message_get_packed_size(message) + 1);

    FLY_CHECK(bytes != NULL);
    const size_t size = protobuf_c_message_pack(message, bytes);
    ProtobufCMessage *copy = protobuf_c_message_unpack(message->descriptor, NULL, size, bytes);
    FLY_CHECK(copy != NULL);
    free(bytes);
    return copy;
}

void replacement_reply(struct front *f, struct rpc_call *call, const ProtobufCMessage *reply)
{
    Fly__V1__Vm *vm = NULL;
    size_t count = 0;

    for (size_t i = 0; (vm = vm_at(reply, i)) != NULL; i++) {
        count += may_have_one(f, vm);
    }
    if (count == 0) {
        rpc_call_reply(call, reply);
        return;
    }
    /* The VMs of one reply come from one launch, and so have one owner. */
    struct search *s = search_create(f, vm_at(reply, 0)->subject, count);
    s->reply = copy_of(reply);
    for (size_t i = 0; (vm = vm_at(s->reply, i)) != NULL; i++) {
        uint64_t id = 0;
        if (may_have_one(f, vm) && vmid_parse(vm->id, &id)) {
            s->trails[s->count++] = (struct trail){.vm = vm, .key = drain_key(id), .goes_on = true};
        }
    }
    search_begin(s, call);
}

void replacement_refuse(struct front *f, struct rpc_call *call, const struct refusal *refusal,
                        uint64_t vm, const char *owner)
{
    struct search *s = search_create(f, owner != NULL ? owner : front_user(call)->subject, 1);

    s->refusal = *refusal;
    s->trails[s->count++] = (struct trail){.key = drain_key(vm), .goes_on = true};
    search_begin(s, call);
}
