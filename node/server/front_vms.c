/*
 * front_vms - the VMs of the slice that is hosted here, page by page in the order of their
 * creation.
 *
 * A page begins with the ids that come next: where few VMs are gone and most are wanted it is full
 * at once. Else the rest is looked for among all records, of which the first ones are kept in a
 * heap.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/model/guests.h"
#include "proto/model/word_list.h"

enum { WALK_FACTOR = 4 }; /* ids that are tried for each VM of the page */

/* Whether the VM's id begins with the prefix of so many base32 digits. */
static bool id_starts_with(uint64_t id, size_t digits, uint64_t value)
{
    return digits == 0 || id >> 5 * (VMID_DIGITS - digits) == value;
}

static bool is_any(const char *wanted)
{
    return wanted == NULL || wanted[0] == '\0';
}

static bool has_label(const char *labels, const char *wanted)
{
    char word[WORD_LIST_WORD_SIZE];

    for (const char *at = labels; word_list_next(&at, word);) {
        if (strcmp(word, wanted) == 0) {
            return true;
        }
    }
    return false;
}

bool front_vm_named(const struct vm_query *q, const char *region, const char *machine,
                    const char *name, const char *subject, const char *labels)
{
    return (is_any(q->region) || strcmp(q->region, region) == 0) &&
           (is_any(q->machine) || strcasecmp(q->machine, machine) == 0) &&
           (is_any(q->name_prefix) ||
            strncasecmp(q->name_prefix, name, strlen(q->name_prefix)) == 0) &&
           (is_any(q->subject) || strcmp(q->subject, subject) == 0) &&
           (is_any(q->label) || has_label(labels, q->label));
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* front_find_vms has sorted the names. */
static bool is_on_wanted_machine(const struct vm_query *q, const char *machine)
{
    return q->machine_count == 0 || bsearch((const void *)&machine, (const void *)q->machines,
                                            q->machine_count, sizeof *q->machines, by_name) != NULL;
}

/* A booking that has never started is no VM for those who do not ask for bookings. */
static bool has_wanted_state(const struct vm_query *q, const struct slice_record *r)
{
    if (q->any_state || r->state == VM_BOOKED) {
        return q->any_state || q->state == VM_BOOKED || (q->state == 0 && q->with_booked);
    }
    return r->tenure.until_s == 0 &&
           (q->state != 0 ? r->state == q->state : r->state != VM_DESTROYED);
}

static bool is_shared_as_wanted(const struct vm_query *q, const struct vm_access *access)
{
    return is_any(q->shared_with) || guests_have(access->guests, q->shared_with) ||
           strcmp(access->offered_to, q->shared_with) == 0;
}

static bool vm_matches(const struct vm_query *q, const struct slice_record *r)
{
    return r->kind == RECORD_VM && r->number > q->after && has_wanted_state(q, r) &&
           (!q->reserved || r->tenure.reserved) && (!q->running || workload_given(&r->workload)) &&
           id_starts_with(r->vm, q->prefix_digits, q->prefix) &&
           front_vm_named(q, r->region, r->machine_name, r->name, r->subject, r->labels) &&
           is_on_wanted_machine(q, r->machine_name) && is_shared_as_wanted(q, &r->tenure.access);
}

static bool wants_ended(const struct vm_query *q)
{
    return q->any_state || q->state == VM_DESTROYED;
}

/* Machines' names are in lower case. */
static uint32_t find_machine(const struct slice_state *s, const char *wanted)
{
    char name[FLY_NAME_SIZE] = "";

    for (size_t i = 0; i + 1 < sizeof name && wanted[i] != '\0'; i++) {
        name[i] = (char)tolower((unsigned char)wanted[i]);
    }
    return slice_machine_find(s, name);
}

/* By slot, whether the query names a machine. The caller frees it. NULL: it has no such list. */
static bool *mark_machines(const struct slice_state *s, const struct vm_query *q)
{
    if (q->machine_count == 0) {
        return NULL;
    }
    bool *named = calloc(slice_machine_slots(s) + 1, sizeof *named);
    FLY_CHECK(named != NULL);
    for (size_t i = 0; i < q->machine_count; i++) {
        const uint32_t machine = slice_machine_find(s, q->machines[i]);
        if (machine != SLICE_NONE) {
            named[machine] = true;
        }
    }
    return named;
}

/* Spares opening the record of a VM on another machine. */
static bool is_elsewhere(const struct slice_state *s, const struct vm_query *q, const bool *named,
                         uint32_t only, uint32_t slot)
{
    if (q->machine_count == 0 && is_any(q->machine)) {
        return false;
    }
    const uint32_t machine = slice_vm_machine(s, slot);
    if (machine == SLICE_NONE) {
        return !wants_ended(q);
    }
    return (named != NULL && !named[machine]) || (!is_any(q->machine) && machine != only);
}

static int by_number(const void *a, const void *b)
{
    const struct found_vm *x = a;
    const struct found_vm *y = b;
    return x->number < y->number ? -1 : x->number > y->number;
}

/* Of a heap whose first has the highest number, the last place of the page. */
static void sink(struct found_vm *heap, size_t at, size_t count)
{
    for (size_t below = 2 * at + 1; below < count; below = 2 * at + 1) {
        below += below + 1 < count && heap[below + 1].number > heap[below].number;
        if (heap[at].number >= heap[below].number) {
            return;
        }
        const struct found_vm moved = heap[at];
        heap[at] = heap[below];
        heap[below] = moved;
        at = below;
    }
}

/* The first `max` among all records, in no order. */
static size_t scan(const struct slice_state *s, const struct vm_query *q, size_t max,
                   struct found_vm *out)
{
    const uint32_t only = is_any(q->machine) ? SLICE_NONE : find_machine(s, q->machine);
    const bool has_none = !is_any(q->machine) && only == SLICE_NONE && !wants_ended(q);
    const uint32_t slots = max == 0 || has_none ? 0 : slice_record_slots(s);
    bool *named = mark_machines(s, q);
    size_t count = 0;

    for (uint32_t slot = 0; slot < slots; slot++) {
        if (is_elsewhere(s, q, named, only, slot)) {
            continue;
        }
        const struct slice_record *r = slice_record_at(s, slot);
        if ((count == max && r->number > out[0].number) || !vm_matches(q, r)) {
            continue;
        }
        const bool full = count == max;
        out[full ? 0 : count++] = (struct found_vm){.number = r->number, .slot = slot};
        for (size_t i = full ? 1 : count == max ? max / 2 + 1 : 0; i-- > 0;) {
            sink(out, i, count);
        }
    }
    free(named);
    return count;
}

/* The same by trying one id after the other; q->after is then behind the last one tried. */
static size_t walk(const struct slice_state *s, struct vm_query *q, size_t max,
                   struct found_vm *out)
{
    const struct slice_totals *sum = slice_totals(s);
    size_t count = 0;

    for (size_t left = WALK_FACTOR * max; left > 0 && count < max && q->after < sum->vms_created;
         left--) {
        const uint64_t number = q->after + 1;
        uint32_t slot = slice_vm_find(s, vmid_make(sum->tag, number));
        if (slot != SLICE_NONE && vm_matches(q, slice_record_at(s, slot))) {
            out[count++] = (struct found_vm){.number = number, .slot = slot};
        }
        q->after = number;
    }
    return count;
}

static size_t find(const struct slice_state *s, const struct vm_query *query, size_t max,
                   struct found_vm **out)
{
    const size_t slots = slice_record_slots(s);
    struct vm_query q = *query;
    size_t count = 0;

    max = max < slots ? max : slots;
    *out = calloc(max + 1, sizeof **out);
    FLY_CHECK(*out != NULL);
    if (q.prefix_digits == VMID_DIGITS) {
        uint32_t slot = slice_vm_find(s, q.prefix);
        if (slot == SLICE_NONE || !vm_matches(&q, slice_record_at(s, slot))) {
            return 0;
        }
        **out = (struct found_vm){.number = slice_record_at(s, slot)->number, .slot = slot};
        return 1;
    }
    if (WALK_FACTOR * max < slots && q.machine_count == 0 && is_any(q.machine)) {
        count = walk(s, &q, max, *out);
    }
    if (count < max && q.after < slice_totals(s)->vms_created) {
        size_t more = scan(s, &q, max - count, *out + count);
        qsort(*out + count, more, sizeof **out, by_number);
        count += more;
    }
    return count;
}

size_t front_find_vms(const struct slice_state *s, const struct vm_query *query, size_t max,
                      struct found_vm **out)
{
    if (query->machine_count == 0) {
        return find(s, query, max, out);
    }
    char **names = (char **)calloc(query->machine_count, sizeof *names);
    struct vm_query q = *query;

    FLY_CHECK(names != NULL);
    q.machines = names;
    q.machine_count = 0;
    for (size_t i = 0; i < query->machine_count; i++) {
        if (wants_ended(query) || slice_machine_find(s, query->machines[i]) != SLICE_NONE) {
            names[q.machine_count++] = query->machines[i];
        }
    }
    qsort((void *)names, q.machine_count, sizeof *names, by_name);
    const size_t count = q.machine_count > 0 ? find(s, &q, max, out) : 0;
    if (q.machine_count == 0) {
        *out = NULL;
    }
    free((void *)names);
    return count;
}

/* As front_find_vms, for the user's VMs with these keys. */
static size_t find_by_keys(const struct slice_state *s, const char *subject,
                           ProtobufCBinaryData keys, size_t max, struct found_vm **out)
{
    size_t count = 0;

    *out = calloc(max + 1, sizeof **out);
    FLY_CHECK(*out != NULL);
    for (size_t at = 0; at + FLY_KEY_SIZE <= keys.len && count < max; at += FLY_KEY_SIZE) {
        struct fly_key key;
        memcpy(key.bytes, keys.data + at, FLY_KEY_SIZE);
        const uint32_t slot = slice_record_find(s, subject, &key);
        if (slot != SLICE_NONE && slice_record_at(s, slot)->kind == RECORD_VM) {
            (*out)[count++] =
                (struct found_vm){.number = slice_record_at(s, slot)->number, .slot = slot};
        }
    }
    return count;
}

void front_tell_vms(struct rpc_call *call, struct owner *owner, const Fly__V1__SliceListRequest *q)
{
    const struct slice_state *state = owner_state(owner);
    Fly__V1__SliceListReply reply = FLY__V1__SLICE_LIST_REPLY__INIT;
    const struct vm_query query = {.region = q->region,
                                   .state = (enum vm_state)q->state,
                                   .any_state = q->any_state,
                                   .with_booked = q->with_booked,
                                   .running = q->running,
                                   .reserved = q->reserved,
                                   .prefix_digits = q->prefix_digits,
                                   .prefix = q->prefix,
                                   .after = q->after,
                                   .machine = q->machine,
                                   .machines = q->machines,
                                   .machine_count = q->n_machines,
                                   .name_prefix = q->name_prefix,
                                   .subject = q->subject,
                                   .label = q->label,
                                   .shared_with = q->shared_with};
    uint32_t limit = q->limit == 0 || q->limit > FRONT_LIST_MAX ? FRONT_LIST_MAX : q->limit;
    if (q->prefix_digits > VMID_DIGITS) {
        rpc_call_fail(call, FLY_INVALID_ARGUMENT, "an id prefix must have at most 12 digits",
                      (struct fly_bytes){.size = 0});
        return;
    }
    struct found_vm *found = NULL;
    size_t count = q->keys.len > 0 && strlen(q->subject) < FLY_SUBJECT_SIZE
                       ? find_by_keys(state, q->subject, q->keys, limit, &found)
                       : front_find_vms(state, &query, (size_t)limit + 1, &found);
    size_t shown = count < limit ? count : limit;
    struct vm_message *vms = calloc(shown + 1, sizeof *vms);
    Fly__V1__Vm **pointers = calloc(shown + 1, sizeof(Fly__V1__Vm *));
    FLY_CHECK(vms != NULL && pointers != NULL);
    for (size_t i = 0, bytes = 0; i < shown; i++) {
        struct vm vm;
        FLY_CHECK(owner_vm_at(owner, found[i].slot, &vm));
        vm_message_fill(&vms[i], &vm);
        pointers[i] = &vms[i].pb;
        bytes += fly__v1__vm__get_packed_size(pointers[i]);
        if (bytes > VM_PAGE_BYTES && q->keys.len == 0) { /* a list by keys has no next page */
            shown = i;
        }
    }
    reply.incarnation = slice_totals(state)->incarnation;
    reply.seq = slice_totals(state)->seq;
    reply.n_vms = shown;
    reply.vms = pointers;
    reply.next = count > shown ? found[shown - 1].number : 0;
    rpc_call_reply(call, &reply.base);
    free(pointers);
    free(vms);
    free(found);
}
