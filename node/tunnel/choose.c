#include "node/tunnel/choose.h"

#include <string.h>

static bool is_older(const struct named_vm *a, const struct named_vm *b)
{
    return a->created_ms != b->created_ms ? a->created_ms < b->created_ms : a->id < b->id;
}

/* One of the VMs that are meant; NULL: there is none. */
static const struct named_vm *find_first(const struct names *names, const char *subject,
                                         const char *name)
{
    struct index_cursor cursor = names_find(names, name);
    const struct named_vm *oldest = NULL;
    const struct named_vm *vm = NULL;

    while ((vm = names_next(names, name, &cursor)) != NULL) {
        if (strcmp(vm->subject, subject) == 0) {
            return vm;
        }
        oldest = oldest == NULL || is_older(vm, oldest) ? vm : oldest;
    }
    const struct named_vm *holder = names_holder(names, name);
    return holder != NULL ? holder : oldest; /* nobody has the name of VMs without ports */
}

/* The `skip`th copy that answers; NULL: there are only *count. */
static const struct named_vm *find_well(const struct names *names, const struct named_vm *like,
                                        uint32_t skip, uint32_t *count)
{
    struct index_cursor cursor = names_find(names, like->name);
    const struct named_vm *vm = NULL;

    *count = 0;
    while ((vm = names_next(names, like->name, &cursor)) != NULL) {
        if (vm->healthy && vm->state != VM_STOPPING && strcmp(vm->subject, like->subject) == 0 &&
            (*count)++ == skip) {
            return vm;
        }
    }
    return NULL;
}

const struct named_vm *tunnel_choose(const struct names *names, const char *subject,
                                     const char *name, uint32_t chance, struct fly_error *error)
{
    const struct named_vm *first = find_first(names, subject, name);
    uint32_t count = 0;

    if (first == NULL) {
        (void)fly_error_set(error, FLY_NOT_FOUND, "no VM has this name");
        return NULL;
    }
    (void)find_well(names, first, UINT32_MAX, &count);
    if (count == 0) {
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION,
                            "the VM is not running or is not healthy");
        return NULL;
    }
    return find_well(names, first, chance % count, &count);
}
