#include "node/line/core/room.h"

#include "node/line/core/sets.h"

#define NO_MACHINE UINT32_MAX
#define NO_VM UINT32_MAX

struct matching {
    const struct line_view *view;
    const struct line_place *place;
    const struct outlook *outlook;
    uint32_t count;
    uint32_t parts[FLY_PARTS_VMS_MAX];
    uint32_t machines[FLY_PARTS_VMS_MAX];
};

/* The set `wanted` is the union of all parts. */
static bool part_wants(const struct line_place *p, const struct line_demand *part,
                       const struct line_machine *m)
{
    return p->more_count == 0 || demand_suits(part, m);
}

static struct line_machine foresee(const struct outlook *outlook, struct line_machine m)
{
    if (outlook->stays != NULL) {
        line_machine_keep(&m, outlook->stays, outlook->user);
    }
    return m;
}

static uint64_t fits_in(const struct outlook *outlook, const struct line_demand *part,
                        const struct line_machine *foreseen)
{
    if (outlook->stays == NULL) {
        return demand_fits(part, foreseen);
    }
    return foreseen->closed && !outlook->with_closed ? 0 : demand_would_fit(part, foreseen);
}

static bool fits_alone(const struct line_view *view, const struct line_place *p,
                       const struct line_demand *part, const struct outlook *outlook)
{
    uint64_t sum = 0;

    EACH_WANTED(i, p, outlook->except)
    {
        if (!part_wants(p, part, &view->machines[i])) {
            continue;
        }
        const struct line_machine m = foresee(outlook, view->machines[i]);
        sum += fits_in(outlook, part, &m);
        if (sum >= demand_needs(part)) {
            return true;
        }
    }
    return false;
}

/* --- several parts --- */

/* Whether the machine takes the VM beside its other VMs, of which `leaving` does not count. */
static bool takes(const struct matching *mt, uint32_t machine, uint32_t vm, uint32_t leaving)
{
    const struct line_demand *part = line_part(mt->place, mt->parts[vm]);

    if (!demand_suits(part, &mt->view->machines[machine])) {
        return false;
    }
    struct line_machine m = foresee(mt->outlook, mt->view->machines[machine]);

    for (uint32_t other = 0; other < mt->count; other++) {
        if (mt->machines[other] != machine || other == leaving) {
            continue;
        }
        if (part->one_each && mt->parts[other] == mt->parts[vm]) {
            return false;
        }
        const struct line_share share = demand_share(line_part(mt->place, mt->parts[other]));
        line_machine_take(&m, &share);
    }
    return fits_in(mt->outlook, part, &m) > 0;
}

/* Whether the path from `vm` back to the new VM leads over the machine. */
static bool is_on_path(const struct matching *mt, const uint32_t *pushed_by, uint32_t vm,
                       uint32_t machine)
{
    for (; vm != NO_VM; vm = pushed_by[vm]) {
        if (mt->machines[vm] == machine) {
            return true;
        }
    }
    return false;
}

static uint32_t find_machine(const struct matching *mt, const uint32_t *pushed_by, uint32_t vm)
{
    const struct line_demand *part = line_part(mt->place, mt->parts[vm]);
    uint32_t best = NO_MACHINE;
    uint64_t best_preference = 0;

    EACH_WANTED(i, mt->place, mt->outlook->except)
    {
        if (is_on_path(mt, pushed_by, vm, (uint32_t)i) || !takes(mt, (uint32_t)i, vm, NO_VM)) {
            continue;
        }
        if (mt->outlook->stays != NULL) {
            return (uint32_t)i; /* nothing is launched there */
        }
        const uint64_t preference = demand_preference(part, &mt->view->machines[i]);
        if (best == NO_MACHINE || preference > best_preference) {
            best = (uint32_t)i;
            best_preference = preference;
        }
    }
    return best;
}

/* Gives the VM a machine, and moves others out of its way if necessary. */
static bool place_vm(struct matching *mt, uint32_t new_vm)
{
    uint32_t queue[FLY_PARTS_VMS_MAX] = {new_vm};
    uint32_t pushed_by[FLY_PARTS_VMS_MAX] = {0};
    bool is_queued[FLY_PARTS_VMS_MAX] = {false};
    uint32_t length = 1;

    pushed_by[new_vm] = NO_VM;
    for (uint32_t at = 0; at < length; at++) {
        const uint32_t vm = queue[at];
        uint32_t machine = find_machine(mt, pushed_by, vm);
        if (machine != NO_MACHINE) {
            for (uint32_t moved = vm; moved != NO_VM; moved = pushed_by[moved]) {
                const uint32_t left = mt->machines[moved];
                mt->machines[moved] = machine;
                machine = left;
            }
            return true;
        }
        for (uint32_t other = 0; other < mt->count; other++) {
            if (!is_queued[other] && mt->machines[other] != NO_MACHINE &&
                !is_on_path(mt, pushed_by, vm, mt->machines[other]) &&
                takes(mt, mt->machines[other], vm, other)) {
                is_queued[other] = true;
                pushed_by[other] = vm;
                queue[length++] = other;
            }
        }
    }
    return false;
}

/* Returns as room_lacks does. Whole machines go first, because shares would scatter over them. */
static uint32_t match(struct matching *mt)
{
    for (uint32_t part = 0; part <= mt->place->more_count; part++) {
        for (uint32_t i = 0; i < line_part(mt->place, part)->count; i++) {
            mt->parts[mt->count] = part;
            mt->machines[mt->count++] = NO_MACHINE;
        }
    }
    for (int round = 0; round < 2; round++) {
        for (uint32_t vm = 0; vm < mt->count; vm++) {
            if (line_part(mt->place, mt->parts[vm])->spec.whole == (round == 0) &&
                !place_vm(mt, vm)) {
                return 1 + mt->parts[vm];
            }
        }
    }
    return 0;
}

uint32_t room_lacks(const struct line_view *view, const struct line_place *p,
                    const struct outlook *outlook)
{
    for (uint32_t part = 0; part <= p->more_count; part++) {
        if (!fits_alone(view, p, line_part(p, part), outlook)) {
            return 1 + part;
        }
    }
    if (p->more_count == 0) {
        return 0;
    }
    struct matching mt = {.view = view, .place = p, .outlook = outlook};

    return match(&mt);
}

uint32_t room_choose(const struct line_view *view, const struct line_place *p,
                     const struct line_demand *part, const uint64_t *except,
                     uint32_t out[static REGION_LIST_MAX])
{
    uint64_t preferences[REGION_LIST_MAX] = {0};
    uint32_t count = 0;

    EACH_WANTED(i, p, except)
    {
        const struct line_machine *m = &view->machines[i];
        if (!part_wants(p, part, m) || demand_fits(part, m) == 0) {
            continue;
        }
        const uint64_t preference = demand_preference(part, m);
        if (count == REGION_LIST_MAX && preference <= preferences[count - 1]) {
            continue;
        }
        uint32_t at = count < REGION_LIST_MAX ? count++ : count - 1;
        for (; at > 0 && preferences[at - 1] < preference; at--) {
            preferences[at] = preferences[at - 1];
            out[at] = out[at - 1];
        }
        preferences[at] = preference;
        out[at] = (uint32_t)i;
    }
    return count;
}

void room_plan(const struct line_view *view, const struct line_place *p, const uint64_t *except,
               struct line_plan *out)
{
    uint64_t *barred = set_bar(view, p, except);
    const struct outlook now = {.except = barred};
    struct matching mt = {.view = view, .place = p, .outlook = &now};

    (void)match(&mt);
    for (uint32_t vm = 0; vm < mt.count; vm++) {
        out->machines[vm] = mt.machines[vm];
        set_add(barred, mt.machines[vm]);
    }
    for (uint32_t part = 0; part <= p->more_count; part++) {
        out->spare_counts[part] =
            room_choose(view, p, line_part(p, part), barred, out->spares[part]);
    }
}
