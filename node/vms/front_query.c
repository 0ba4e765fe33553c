/*
 * front_query - lists and look-ups: what several slices' owners must be asked.
 *
 * Slices are asked one after the other in the order of their tags, so that a page ends where the
 * next one begins: a place is a tag and a creation number. An owner that does not answer is named
 * in the answer; its VMs are missing there, and nothing says that they do not exist.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/admin/row_status.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "node/server/version_gate.h"
#include "node/vms/feature_state.h"
#include "node/vms/replacement.h"
#include "node/vms/vm.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/machine.h"

enum {
    AMBIGUOUS_MAX = 4,
    PLACE_BITS = 40,
    QUERY_CALL_MS = 1500,
    QUERY_LEFT_MS = 100, /* of the caller's time, to tell what there is */
};

struct query {
    uint64_t id;
    struct rpc_call *call;
    front_vm_found *found; /* NULL: a list */
    struct vm_query what;
    char region[FLY_REGION_SIZE];
    char machine[FLY_NAME_SIZE];
    char name_prefix[FLY_NAME_SIZE];
    char subject[FLY_SUBJECT_SIZE];
    char label[FLY_LABELS_SIZE];
    char text[VMID_TEXT_SIZE]; /* of one VM: the prefix as it was given */
    uint32_t limit;
    uint32_t tags[STREAMS_MAX]; /* to be asked, ascending */
    uint32_t tag_count;
    uint32_t next_tag;
    struct vm *vms; /* limit of them */
    uint32_t count;
    size_t bytes;  /* of their messages */
    uint64_t next; /* where the next page begins; 0: not in a slice that was asked */
    uint32_t unreachable[STREAMS_MAX];
    uint32_t unreachable_count;
    struct rpc_reply first; /* EXEC: what the caller has said */
    struct fly_list link;
};

static void query_free(struct front *f, struct query *q)
{
    fly_list_drop(&q->link);
    vms_state(f)->query_count--;
    rpc_reply_fini(&q->first);
    free(q->vms);
    free(q);
}

/* --- answers --- */

static void reply_list(const struct front *f, struct query *q)
{
    Fly__V1__ListReply reply = FLY__V1__LIST_REPLY__INIT;
    struct vm_message *vms = calloc(q->count + 1, sizeof *vms);
    Fly__V1__Vm **pointers = calloc(q->count + 1, sizeof *pointers);
    char *missing[STREAMS_MAX];
    struct absent_peers absent;

    absent.count = 0;
    FLY_CHECK(vms != NULL && pointers != NULL);
    for (uint32_t i = 0; i < q->count; i++) {
        front_vm_fill(f, &vms[i], &q->vms[i]);
        pointers[i] = &vms[i].pb;
    }
    for (uint32_t i = 0; i < q->unreachable_count; i++) {
        absent_peers_add(&absent, f, q->unreachable[i]);
        missing[i] = absent.rows[i].slice;
    }
    reply.n_vms = q->count;
    reply.vms = pointers;
    reply.n_unreachable = q->unreachable_count;
    reply.unreachable = missing;
    reply.n_absent = absent.count;
    reply.absent = absent.pointers;
    reply.next = q->next != 0                 ? q->next
                 : q->next_tag < q->tag_count ? (uint64_t)q->tags[q->next_tag] << PLACE_BITS
                                              : 0;
    rpc_call_reply(q->call, &reply.base);
    free(pointers);
    free(vms);
}

static void refuse_vm(struct front *f, const struct query *q)
{
    char id[VMID_TEXT_SIZE];
    char hint[REFUSAL_TEXT_SIZE];
    struct refusal r;

    if (q->count == 1) { /* of those that answered */
        vmid_format(q->vms[0].id, id);
        absence_refusal(f, q->unreachable[0], &r, "id prefix '%s' may match other VMs too",
                        q->text);
        (void)snprintf(r.hint, sizeof r.hint, "use the full id: %s", id);
    } else if (q->count > 0) {
        size_t at = 0;

        fly_text_append(hint, sizeof hint, &at, "matches include:");
        for (uint32_t i = 0; i < q->count; i++) {
            vmid_format(q->vms[i].id, id);
            fly_text_append(hint, sizeof hint, &at, " %s", id);
        }
        refusal_set(&r, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NOT_FOUND, false, hint,
                    "id prefix '%s' matches several VMs", q->text);
    } else if (q->unreachable_count > 0) {
        absence_refusal(f, q->unreachable[0], &r, "cannot look up VM '%s'", q->text);
    } else {
        refusal_set(&r, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                    "list VMs with `flyrpc list`, and bookings with `flyrpc list --booked`",
                    "no VM id starts with '%s'", q->text);
        if (q->what.prefix_digits == VMID_DIGITS) {
            replacement_refuse(f, q->call, &r, q->what.prefix, NULL);
            return;
        }
    }
    refusal_turn_away(q->call, &r);
}

/* The slice forgets a destroyed VM long before its host deletes the log. */
static bool may_be_forgotten(struct front *f, const struct query *q)
{
    return q->found != NULL && q->count == 0 && q->unreachable_count == 0 && q->tag_count == 1 &&
           q->what.prefix_digits == VMID_DIGITS && front_method_of(f, q->call)->destroyed_too &&
           directory_host(f->config.directory, q->tags[0]) != NULL;
}

static void query_finish(struct front *f, struct query *q, struct owner_now now)
{
    if (may_be_forgotten(f, q)) {
        q->vms[q->count++] = (struct vm){.id = q->what.prefix, .state = VM_DESTROYED};
    }
    /* a prefix means one VM only if every slice said so */
    bool one = q->count == 1 && (q->unreachable_count == 0 || q->what.prefix_digits == VMID_DIGITS);

    for (uint32_t i = 0; i < q->unreachable_count && (q->found == NULL || !one); i++) {
        if (f->config.defer(f->config.agent_user, q->call, q->unreachable[i])) {
            query_free(f, q);
            return;
        }
    }
    if (q->found == NULL) {
        reply_list(f, q);
    } else if (!one) {
        refuse_vm(f, q);
    } else {
        struct front_request in = front_request_of(q->call, now);
        in.vm = q->vms[0].id;
        in.first = &q->first;
        q->found(f, &in, &q->vms[0]);
    }
    query_free(f, q);
}

/* --- asking --- */

static uint64_t place(uint32_t tag, uint64_t number)
{
    return (uint64_t)tag << PLACE_BITS | number;
}

static void ask_here(struct query *q, struct owner *owner)
{
    struct found_vm *found = NULL;
    size_t left = q->limit - q->count;
    size_t count = front_find_vms(owner_state(owner), &q->what, left + 1, &found);

    for (size_t i = 0; i < count && i < left; i++) {
        struct vm_message message;
        FLY_CHECK(owner_vm_at(owner, found[i].slot, &q->vms[q->count]));
        vm_message_fill(&message, &q->vms[q->count++]);
        q->bytes += fly__v1__vm__get_packed_size(&message.pb);
        if (q->bytes > VM_PAGE_BYTES) {
            left = i + 1;
        }
    }
    if (count > left) {
        q->next = place(q->tags[q->next_tag - 1], found[left - 1].number);
    }
    free(found);
}

static void missing(struct query *q, uint32_t tag)
{
    q->unreachable[q->unreachable_count++] = tag;
}

static void query_run(struct front *f, struct query *q, struct owner_now now);

static struct query *query_find(struct front *f, uint64_t id)
{
    for (struct fly_list *at = vms_state(f)->queries.next; at != &vms_state(f)->queries;
         at = at->next) {
        struct query *q = FLY_CONTAINER(at, struct query, link);
        if (q->id == id) {
            return q;
        }
    }
    return NULL;
}

static void asked(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct front *f = user;
    struct query *q = query_find(f, context);
    const struct owner_now now = host_now();

    if (q != NULL) { /* else it was abandoned */
        uint32_t tag = q->tags[q->next_tag - 1];
        const Fly__V1__SliceListReply *r = (const Fly__V1__SliceListReply *)reply->message;
        struct fly_error error;
        if (reply->status != FLY_OK) {
            missing(q, tag);
        } else {
            q->bytes += protobuf_c_message_get_packed_size(reply->message);
        }
        /* An owner's page can only be taken whole, so the next page asks for it again. */
        const bool fits = q->count == 0 || q->bytes <= VM_PAGE_BYTES;
        for (size_t i = 0; fits && reply->status == FLY_OK && i < r->n_vms && q->count < q->limit;
             i++) {
            const struct vm *vm = &q->vms[q->count];
            if (vm_read(r->vms[i], &q->vms[q->count], &error) != FLY_OK ||
                vmid_tag(vm->id) != tag) {
                call_log(FLY_LOG_WARN, "list.refused", &F_U64("slice_tag", tag), 1, q->call);
            } else {
                q->count++;
            }
        }
        /* a page that goes back would make the list endless */
        if (reply->status == FLY_OK && !fits) {
            q->next = place(tag, 0);
        } else if (reply->status == FLY_OK && r->next > q->what.after &&
                   r->next <= VMID_NUMBER_MAX) {
            q->next = place(tag, r->next);
        }
        query_run(f, q, now);
    }
    rpc_reply_fini(reply);
}

/* How long an owner may take; ≤ 0: nobody waits for its answer, or not long enough. */
static int64_t time_left(const struct query *q, struct owner_now now)
{
    int64_t deadline_ms = rpc_call_deadline_ms(q->call);
    int64_t left_ms = deadline_ms != 0 ? deadline_ms - now.boot_ms - QUERY_LEFT_MS : QUERY_CALL_MS;

    if (rpc_call_cancelled(q->call)) {
        return 0;
    }
    return left_ms < QUERY_CALL_MS ? left_ms : QUERY_CALL_MS;
}

/* True: an answer will come. */
static bool ask_away(struct front *f, struct query *q, uint32_t tag, struct owner_now now)
{
    const struct gossip_member *owner = directory_owner(f->config.directory, tag);
    Fly__V1__SliceListRequest request = FLY__V1__SLICE_LIST_REQUEST__INIT;
    const struct remote_call remote = {.to = owner,
                                       .method = &rpc_slice_list,
                                       .request = &request.base,
                                       .parent = q->call,
                                       .timeout_ms = time_left(q, now)};

    if (remote.timeout_ms <= 0) {
        return false;
    }
    request.slice = tag;
    request.region = q->region;
    request.state = (Fly__V1__VmState)q->what.state;
    request.prefix = q->what.prefix;
    request.prefix_digits = (uint32_t)q->what.prefix_digits;
    request.after = q->what.after;
    request.limit = q->limit - q->count;
    request.any_state = q->what.any_state;
    request.with_booked = q->what.with_booked;
    request.reserved = q->what.reserved;
    request.machine = q->machine;
    request.machines = (char **)(uintptr_t)q->what.machines;
    request.n_machines = q->what.machine_count;
    request.name_prefix = q->name_prefix;
    request.subject = q->subject;
    request.label = q->label;
    if (q->what.shared_with != NULL) {
        request.shared_with = (char *)(uintptr_t)q->what.shared_with;
    }
    return front_send(f, &remote, asked, f, q->id);
}

static void query_run(struct front *f, struct query *q, struct owner_now now)
{
    while (q->next_tag < q->tag_count && q->count < q->limit && q->next == 0) {
        uint32_t tag = q->tags[q->next_tag++];
        struct owner *owner = router_owner(f->config.router, tag);
        if (q->next_tag > 1) {
            q->what.after = 0; /* the place of a page is in its first slice */
        }
        if (owner != NULL) {
            ask_here(q, owner);
        } else if (ask_away(f, q, tag, now)) {
            return;
        } else {
            missing(q, tag);
        }
    }
    query_finish(f, q, now);
}

/* NULL: refused here. */
static struct query *query_make(struct front *f, struct rpc_call *call, front_vm_found *found,
                                uint32_t limit)
{
    if (vms_state(f)->query_count == FRONT_QUERIES_MAX) {
        front_refuse_overloaded(call, "lists");
        return NULL;
    }
    struct query *q = calloc(1, sizeof *q);
    FLY_CHECK(q != NULL);
    q->id = ++vms_state(f)->query_next_id;
    q->call = call;
    q->found = found;
    q->limit = limit;
    q->what.region = q->region;
    q->what.machine = q->machine;
    q->what.name_prefix = q->name_prefix;
    q->what.subject = q->subject;
    q->what.label = q->label;
    q->vms = calloc(limit, sizeof *q->vms);
    FLY_CHECK(q->vms != NULL);
    fly_list_append(&vms_state(f)->queries, &q->link);
    vms_state(f)->query_count++;
    return q;
}

static bool parse_prefix(const char *text, size_t *digits, uint64_t *value)
{
    *digits = strlen(text);
    *value = 0;
    return *digits == 0 || (*digits <= VMID_DIGITS && fly_crockford_decode(text, *digits, value));
}

void front_list_vms(struct front *f, const struct front_request *in,
                    const Fly__V1__ListRequest *request)
{
    const struct catalog_region *region = NULL;
    size_t digits = 0;
    uint64_t prefix = 0;
    uint32_t limit = request->limit == 0               ? FRONT_LIST_DEFAULT
                     : request->limit > FRONT_LIST_MAX ? FRONT_LIST_MAX
                                                       : request->limit;

    if (request->region[0] != '\0' &&
        (region = front_region(f, in->call, request->region)) == NULL) {
        return;
    }
    if (!parse_prefix(request->id_prefix, &digits, &prefix)) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     NULL, "invalid VM id prefix '%.16s'", request->id_prefix);
        return;
    }
    if (request->n_machines > FLY_LIST_MACHINES_MAX) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     NULL, "a list can name at most %d machines", FLY_LIST_MACHINES_MAX);
        return;
    }
    if (request->shared_with[0] != '\0' && !front_requires(f, in->call, CHANGE_GUESTS)) {
        return;
    }
    struct query *q = query_make(f, in->call, NULL, limit);
    if (q == NULL) {
        return;
    }
    if (region != NULL) {
        (void)fly_copy_string(q->region, sizeof q->region, region->code);
    }
    bool possible =
        fly_copy_string(q->machine, sizeof q->machine,
                        request->machine[0] != '\0' ? row_status_machine_name(f, request->machine)
                                                    : "") &&
        fly_copy_string(q->name_prefix, sizeof q->name_prefix, request->name_prefix) &&
        fly_copy_string(q->subject, sizeof q->subject, request->subject) &&
        fly_copy_string(q->label, sizeof q->label, request->label);
    q->what.state = (enum vm_state)request->state;
    q->what.reserved = request->reserved;
    q->what.with_booked = request->with_booked;
    q->what.machines = request->machines; /* the call keeps its request */
    q->what.shared_with = request->shared_with;
    q->what.machine_count = request->n_machines;
    q->what.prefix_digits = digits;
    q->what.prefix = prefix;
    uint32_t from = (uint32_t)(request->after >> PLACE_BITS);
    if (possible) { /* else nothing has so long a name */
        q->tag_count = front_slices_from(f, from, q->tags);
    }
    if (q->tag_count > 0 && q->tags[0] == from) {
        q->what.after = request->after & ((UINT64_C(1) << PLACE_BITS) - 1);
    }
    query_run(f, q, in->now);
}

static void front_list(struct front *f, const struct front_request *in)
{
    front_list_vms(f, in, in->message);
}

bool front_vm_is_gone(const struct front *f, uint64_t vm)
{
    const struct slice_state *s = owner_state(host_owner(f->host));
    const uint32_t slot = slice_vm_find(s, vm);

    return slot == SLICE_NONE || slice_record_at(s, slot)->state == VM_DESTROYED;
}

/* One VM, by its id or a unique prefix: ids say their slice, prefixes do not. `first` is moved;
 * NULL: none. */
void front_look_up(struct front *f, struct rpc_call *call, front_vm_found *found, const char *text,
                   struct rpc_reply *first, struct owner_now now)
{
    size_t digits = 0;
    uint64_t prefix = 0;
    struct query *q = query_make(f, call, found, AMBIGUOUS_MAX);

    if (q == NULL) {
        return;
    }
    (void)fly_copy_string(q->text, sizeof q->text, text);
    if (first != NULL) {
        rpc_reply_move(&q->first, first);
    }
    bool any = parse_prefix(text, &digits, &prefix) && digits > 0;
    q->what.prefix_digits = digits;
    q->what.prefix = prefix;
    q->what.any_state = true;
    if (any && digits == VMID_DIGITS) {
        const struct stream *st = streams_find(f->config.streams, vmid_tag(prefix));
        q->tags[0] = vmid_tag(prefix);
        q->tag_count = st != NULL && !st->forgotten; /* what is lost counts as gone */
    } else if (any) {
        q->tag_count = front_slices_from(f, 0, q->tags);
    }
    query_run(f, q, now);
}

static void reply_status(struct front *f, const struct front_request *in, const struct vm *vm)
{
    Fly__V1__StatusReply reply = FLY__V1__STATUS_REPLY__INIT;
    struct vm_message message;
    struct vm_place where;

    front_vm_fill_place(f, &message, vm, &where);
    reply.vm = &message.pb;
    replacement_reply(f, in->call, &reply.base);
}

static void front_status(struct front *f, const struct front_request *in)
{
    const Fly__V1__StatusRequest *q = in->message;

    front_look_up(f, in->call, reply_status, q->vm, NULL, in->now);
}

void front_query_abandon(struct front *f)
{
    struct refusal r;

    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true, NULL,
                "the node is stopping");
    while (!fly_list_empty(&vms_state(f)->queries)) {
        struct query *q = FLY_CONTAINER(vms_state(f)->queries.next, struct query, link);
        refusal_turn_away(q->call, &r);
        query_free(f, q);
    }
}

/* Who removes a user must learn whether a booking or any access is left. */
static bool lists_for_removal(const void *message)
{
    const Fly__V1__ListRequest *request = message;

    return (request->state == FLY__V1__VM_STATE__VM_STATE_BOOKED && request->subject[0] != '\0') ||
           request->shared_with[0] != '\0';
}

const struct front_method query_methods[] = {
    {&rpc_edge_list, .scope = TOKEN_SCOPE_READ, .admin_may = lists_for_removal, .route = ROUTE_EDGE,
     .handle = front_list},
    {&rpc_edge_status, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = front_status},
    {.method = NULL},
};
