#include "node/platform/net/private/owners.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/vmid.h"

static int by_address(const void *left, const void *right)
{
    const struct address_owner *a = left;
    const struct address_owner *b = right;

    return (a->address > b->address) - (a->address < b->address);
}

/* Lower is better. A VM whose process is unknown may be a relayed one, which has no address. */
static int claim_of(const struct address_owner *owner)
{
    return owner->gone_ms != 0 ? 2 : owner->process[0] == '\0';
}

/* The owner of an address sorts first. */
static int by_claim(const void *left, const void *right)
{
    const struct address_owner *a = left;
    const struct address_owner *b = right;

    if (a->address != b->address) {
        return by_address(a, b);
    }
    if (claim_of(a) != claim_of(b)) {
        return claim_of(a) - claim_of(b);
    }
    return names_is_older(&b->vm, &a->vm) - names_is_older(&a->vm, &b->vm);
}

const struct address_owner *owners_find(const struct owners *owners, uint32_t address)
{
    const struct address_owner key = {.address = address};

    return owners->count > 0 ? bsearch(&key, owners->list, owners->count, sizeof key, by_address)
                             : NULL;
}

/* False: the VM is known to have no address. */
static bool describe(const struct owners *before, const struct tunnel_view *view,
                     const struct named_vm *vm, struct address_owner *out)
{
    if (vm->process == 0 || vm->subject[0] == '\0' || vm->state == VM_DESTROYED) {
        return false;
    }
    bool is_main = false;
    const Fly__V1__AppProcess *p =
        tunnel_process(view->app(view->user, vm->subject, vm->name), vm->process, &is_main);
    const struct address_owner *known = owners_find(before, private_address(vm->id));

    *out = known != NULL && known->vm.id == vm->id
               ? *known
               : (struct address_owner){.address = private_address(vm->id)};
    out->vm = *vm;
    out->gone_ms = 0;
    if (p != NULL) {
        (void)fly_copy_string(out->process, sizeof out->process, p->name);
        out->service = p->service != NULL;
    }
    return p == NULL || p->subnet != 0;
}

bool owners_update(struct owners *owners, const struct tunnel_view *view, uint32_t tag,
                   int64_t now_ms)
{
    struct address_owner *list = calloc(names_count(view->names) + owners->count + 1, sizeof *list);
    bool outranked = false;
    size_t count = 0;
    size_t kept = 0;

    FLY_CHECK(list != NULL);
    for (uint32_t i = 0; i < names_count(view->names); i++) {
        count += describe(owners, view, names_at(view->names, i), &list[count]);
    }
    for (size_t i = 0; i < owners->count; i++) {
        const struct address_owner *old = &owners->list[i];
        const int64_t gone_ms = old->gone_ms != 0 ? old->gone_ms : now_ms;
        if (old->process[0] != '\0' && names_by_id(view->names, old->vm.id) == NULL &&
            now_ms - gone_ms < OWNERS_LINGER_MS) {
            list[count] = *old;
            list[count++].gone_ms = gone_ms;
        }
    }
    qsort(list, count, sizeof *list, by_claim);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || list[kept - 1].address != list[i].address) {
            list[kept++] = list[i];
        } else {
            outranked = outranked || (claim_of(&list[i]) == 0 && vmid_tag(list[i].vm.id) == tag);
        }
    }
    free(owners->list);
    *owners = (struct owners){list, kept};
    return outranked;
}

bool owners_outrank(const struct owners *owners, const struct names *names, uint64_t vm)
{
    const struct address_owner *owner = owners_find(owners, private_address(vm));
    const struct named_vm *own = names_by_id(names, vm);

    return owner != NULL && claim_of(owner) == 0 && own != NULL &&
           names_by_id(names, owner->vm.id) != NULL && names_is_older(&owner->vm, own);
}

void owners_fini(struct owners *owners)
{
    free(owners->list);
    *owners = (struct owners){.count = 0};
}
