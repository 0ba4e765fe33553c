#include "node/platform/net/proxy/names.h"

#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"
#include "proto/model/ports/process_key.h"
#include "proto/model/vmid.h"

struct names {
    uint64_t seed;
    uint64_t version;
    uint32_t listing; /* slice; 0: none */
    uint32_t count;
    struct index by_id;
    struct index by_name;
    struct named_vm vms[NAMES_VMS_MAX];
};

static size_t head_size(void)
{
    return (sizeof(struct names) + 15) / 16 * 16;
}

size_t names_size(void)
{
    return head_size() + 2 * index_size(NAMES_VMS_MAX);
}

struct names *names_init(void *memory, uint64_t seed)
{
    struct names *n = memory;
    uint8_t *places = (uint8_t *)memory + head_size();

    n->seed = seed;
    index_init(&n->by_id, places, NAMES_VMS_MAX);
    index_init(&n->by_name, places + index_size(NAMES_VMS_MAX), NAMES_VMS_MAX);
    return n;
}

static uint32_t hash(const struct names *n, const void *data, size_t size)
{
    const uint64_t h = fly_fnv64(FLY_FNV64_BASIS ^ n->seed, data, size);

    return (uint32_t)(h ^ h >> 32);
}

static uint32_t hash_id(const struct names *n, uint64_t id)
{
    return hash(n, &id, sizeof id);
}

static uint32_t hash_name(const struct names *n, const char *name)
{
    return hash(n, name, strlen(name));
}

static uint32_t slot_of(const struct names *n, uint64_t id)
{
    struct index_cursor at = index_search(&n->by_id, hash_id(n, id));
    uint32_t slot = 0;

    while ((slot = index_next(&n->by_id, &at)) != UINT32_MAX) {
        if (n->vms[slot].id == id) {
            break;
        }
    }
    return slot;
}

static struct named_vm *find(struct names *n, uint64_t id)
{
    const uint32_t slot = slot_of(n, id);

    return slot != UINT32_MAX ? &n->vms[slot] : NULL;
}

static struct named_vm *add(struct names *n, uint64_t id, const char *name)
{
    if (n->count == NAMES_VMS_MAX) {
        return NULL;
    }
    struct named_vm *vm = &n->vms[n->count];
    *vm = (struct named_vm){.id = id};
    (void)fly_copy_string(vm->name, sizeof vm->name, name);
    index_add(&n->by_id, hash_id(n, id), n->count);
    index_add(&n->by_name, hash_name(n, vm->name), n->count);
    n->count++;
    return vm;
}

static void unindex(struct names *n, uint32_t slot)
{
    index_drop(&n->by_id, hash_id(n, n->vms[slot].id), slot);
    index_drop(&n->by_name, hash_name(n, n->vms[slot].name), slot);
}

/* The last one takes its place. */
static void drop(struct names *n, uint32_t slot)
{
    uint32_t last = n->count - 1;

    unindex(n, slot);
    if (slot != last) {
        unindex(n, last);
        n->vms[slot] = n->vms[last];
        index_add(&n->by_id, hash_id(n, n->vms[slot].id), slot);
        index_add(&n->by_name, hash_name(n, n->vms[slot].name), slot);
    }
    n->count--;
    n->version++;
}

/* On its way to another state a VM is told without the port that it keeps. */
static void see(struct named_vm *vm, enum vm_state state, uint32_t turn, const struct vm_seen *seen,
                uint64_t seq)
{
    bool moving = state == VM_CREATING || state == VM_STOPPING;
    const bool first = state == VM_CREATING && turn <= 1 && seen->restarts == 0;

    vm->new = first || (moving && vm->new);
    vm->state = state;
    vm->healthy = seen->healthy;
    vm->port = seen->port != 0 || !moving ? seen->port : vm->port;
    vm->seq = seq;
}

static void take_destroyed(struct names *n, const struct event *event)
{
    struct named_vm *vm = find(n, event->vm);

    if (vm != NULL && vmid_tag(event->vm) != n->listing) {
        drop(n, (uint32_t)(vm - n->vms));
    } else if (vm != NULL || (vm = add(n, event->vm, event->name)) != NULL) {
        vm->state = VM_DESTROYED; /* a page of before may still have it */
        vm->seq = event->seq;
        n->version++;
    }
}

bool names_event(struct names *n, const struct event *event)
{
    if (event->vm == 0 || event->want == 0) {
        return true;
    }
    struct named_vm *vm = find(n, event->vm);
    if (vm != NULL && event->seq <= vm->seq) {
        return true;
    }
    if (event->type == EVENT_VM_DESTROYED) {
        if (vm != NULL || vmid_tag(event->vm) == n->listing) {
            take_destroyed(n, event);
        }
        return true;
    }
    if (vm == NULL && (vm = add(n, event->vm, event->name)) == NULL) {
        return false;
    }
    if (event->type == EVENT_VM_STARTED) {
        (void)fly_copy_string(vm->subject, sizeof vm->subject, event->by);
        vm->created_ms = event->time_ms;
        vm->process = event->process;
    }
    see(vm, (enum vm_state)event->state, event->turn, &event->seen, event->seq);
    vm->listed = true;
    n->version++;
    return true;
}

bool names_put(struct names *n, const struct vm *told)
{
    struct named_vm *vm = find(n, told->id);

    if (vm == NULL && (vm = add(n, told->id, told->name)) == NULL) {
        return false;
    }
    memcpy(vm->subject, told->subject, sizeof vm->subject);
    vm->created_ms = told->created_ms;
    vm->process = process_key(told->labels);
    see(vm, told->state, told->turn, &told->seen, 0);
    n->version++;
    return true;
}

/* --- lists --- */

/* What is asked for from now on is at least as new as all that was heard before; a log that was
 * founded anew counts its events from 1. */
void names_list_begin(struct names *n, uint32_t slice)
{
    n->listing = slice;
    for (uint32_t i = 0; i < n->count; i++) {
        if (vmid_tag(n->vms[i].id) == slice) {
            n->vms[i].listed = false;
            n->vms[i].seq = 0;
        }
    }
}

bool names_list_put(struct names *n, const struct vm *told)
{
    FLY_CHECK(vmid_tag(told->id) == n->listing);
    if (!workload_given(&told->workload) || told->state == VM_DESTROYED) {
        return true;
    }
    struct named_vm *vm = find(n, told->id);
    if (vm == NULL && (vm = add(n, told->id, told->name)) == NULL) {
        return false;
    }
    memcpy(vm->subject, told->subject, sizeof vm->subject);
    vm->created_ms = told->created_ms;
    vm->process = process_key(told->labels);
    vm->listed = true;
    if (told->seq > vm->seq) {
        see(vm, told->state, told->turn, &told->seen, told->seq);
    }
    n->version++;
    return true;
}

void names_list_end(struct names *n)
{
    for (uint32_t i = n->count; i-- > 0;) {
        const struct named_vm *vm = &n->vms[i];
        if (vmid_tag(vm->id) == n->listing && (!vm->listed || vm->state == VM_DESTROYED)) {
            drop(n, i);
        }
    }
    n->listing = 0;
}

void names_drop(struct names *n, uint32_t slice)
{
    for (uint32_t i = n->count; i-- > 0;) {
        if (vmid_tag(n->vms[i].id) == slice) {
            drop(n, i);
        }
    }
}

/* --- reading --- */

uint64_t names_version(const struct names *n)
{
    return n->version;
}

uint32_t names_count(const struct names *n)
{
    return n->count;
}

const struct named_vm *names_at(const struct names *n, uint32_t i)
{
    return &n->vms[i];
}

const struct named_vm *names_by_id(const struct names *n, uint64_t id)
{
    const uint32_t slot = slot_of(n, id);
    const struct named_vm *vm = slot != UINT32_MAX ? &n->vms[slot] : NULL;

    return vm != NULL && vm->subject[0] != '\0' && vm->state != VM_DESTROYED ? vm : NULL;
}

struct index_cursor names_find(const struct names *n, const char *name)
{
    return index_search(&n->by_name, hash_name(n, name));
}

const struct named_vm *names_next(const struct names *n, const char *name,
                                  struct index_cursor *cursor)
{
    uint32_t slot = 0;

    while ((slot = index_next(&n->by_name, cursor)) != UINT32_MAX) {
        const struct named_vm *vm = &n->vms[slot];
        if (vm->subject[0] != '\0' && vm->state != VM_DESTROYED && strcmp(vm->name, name) == 0) {
            return vm;
        }
    }
    return NULL;
}

const struct named_vm *names_holder(const struct names *n, const char *name)
{
    struct index_cursor cursor = names_find(n, name);
    const struct named_vm *oldest = NULL;
    const struct named_vm *vm = NULL;

    while ((vm = names_next(n, name, &cursor)) != NULL) {
        if ((vm->port != 0 || vm->new) && (oldest == NULL || names_is_older(vm, oldest))) {
            oldest = vm;
        }
    }
    return oldest;
}

bool names_other_serves(const struct names *n, uint64_t id,
                        bool (*is_reachable)(const void *user, uint64_t vm), const void *user)
{
    const struct named_vm *own = names_by_id(n, id);

    if (own == NULL) {
        return false;
    }
    struct index_cursor cursor = names_find(n, own->name);
    for (const struct named_vm *other; (other = names_next(n, own->name, &cursor)) != NULL;) {
        if (other->id != id && other->state == VM_STARTED && other->healthy &&
            other->process == own->process && strcmp(other->subject, own->subject) == 0 &&
            is_reachable(user, other->id)) {
            return true;
        }
    }
    return false;
}
