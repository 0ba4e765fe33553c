#include "node/line/core/room.h"

#include <string.h>

#include "node/line/core/decision.h"

#define NO_MACHINE UINT32_MAX
#define NO_VM UINT32_MAX

/* Up to so many machines are quicker to examine than to look up. */
enum { EXAMINED_MAX = 256 };

struct matching {
    const struct line_view *view;
    const struct line_place *place;
    const struct outlook *outlook;
    bool chooses; /* the best machines, and not just any */
    uint32_t count;
    uint32_t parts[FLY_PARTS_VMS_MAX];
    uint32_t machines[FLY_PARTS_VMS_MAX];
};

static struct line_machine foresee(const struct line_view *view, const struct outlook *outlook,
                                   size_t index)
{
    struct line_machine m = view_read(view, index);

    if (outlook->foresee != NULL) {
        outlook->foresee(outlook->user, index, &m);
    }
    return m;
}

static uint64_t fits_on(const struct line_view *view, const struct outlook *outlook,
                        const struct line_demand *part, size_t index)
{
    const struct line_machine m = foresee(view, outlook, index);

    return demand_fits(part, &m, outlook->wall_ms);
}

static bool fits_alone(const struct line_view *view, const struct line_place *p, uint32_t part,
                       const struct outlook *outlook)
{
    uint64_t sum = 0;

    EACH_IN(i, p, part_set(view, p, part), outlook->except)
    {
        sum += fits_on(view, outlook, line_part(p, part), i);
        if (sum >= demand_needs(line_part(p, part))) {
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

    if (!line_set_has(part_set(mt->view, mt->place, mt->parts[vm]), machine)) {
        return false;
    }
    struct line_machine m = foresee(mt->view, mt->outlook, machine);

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
    return demand_fits(part, &m, mt->outlook->wall_ms) > 0;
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

    EACH_IN(i, mt->place, part_set(mt->view, mt->place, mt->parts[vm]), mt->outlook->except)
    {
        if (is_on_path(mt, pushed_by, vm, (uint32_t)i) || !takes(mt, (uint32_t)i, vm, NO_VM)) {
            continue;
        }
        if (!mt->chooses) {
            return (uint32_t)i;
        }
        const struct line_machine m = foresee(mt->view, mt->outlook, i);
        const uint64_t preference = demand_preference(part, &m);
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
        if (!fits_alone(view, p, part, outlook)) {
            return 1 + part;
        }
    }
    if (p->more_count == 0) {
        return 0;
    }
    struct matching mt = {.view = view, .place = p, .outlook = outlook};

    return match(&mt);
}

uint32_t room_choose(const struct line_view *view, const struct line_place *p, uint32_t part,
                     const struct outlook *outlook, uint32_t out[static REGION_LIST_MAX])
{
    uint64_t preferences[REGION_LIST_MAX] = {0};
    uint32_t count = 0;

    EACH_IN(i, p, part_set(view, p, part), outlook->except)
    {
        const struct line_machine m = foresee(view, outlook, i);
        if (demand_fits(line_part(p, part), &m, outlook->wall_ms) == 0) {
            continue;
        }
        const uint64_t preference = demand_preference(line_part(p, part), &m);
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

/* The matching is not exact for shares, so the best machines may fail where the first ones do. */
static struct matching match_best(const struct line_view *view, const struct line_place *p,
                                  const struct outlook *outlook)
{
    struct matching mt = {.view = view, .place = p, .outlook = outlook, .chooses = true};

    if (match(&mt) != 0) {
        mt = (struct matching){.view = view, .place = p, .outlook = outlook};
        (void)match(&mt);
    }
    return mt;
}

/* Returns how many of the `left` VMs remain. */
static uint64_t fill_machine(const struct line_view *view, const struct line_place *p,
                             const struct outlook *outlook, size_t machine, uint64_t left,
                             room_taker *take)
{
    const uint64_t fits = left > 0 ? fits_on(view, outlook, &p->demand, machine) : 0;
    const uint64_t count = fits < left ? fits : left;

    if (count > 0) {
        take(outlook->user, machine, &p->demand, count);
    }
    return left - count;
}

void room_fill(const struct line_view *view, const struct line_place *p,
               const struct outlook *outlook, room_taker *take)
{
    if (p->more_count > 0) {
        const struct matching mt = match_best(view, p, outlook);
        for (uint32_t vm = 0; vm < mt.count; vm++) {
            take(outlook->user, mt.machines[vm], line_part(p, mt.parts[vm]), 1);
        }
        return;
    }
    uint32_t best[REGION_LIST_MAX];
    const uint32_t count = room_choose(view, p, 0, outlook, best);
    uint64_t left = demand_needs(&p->demand);

    for (uint32_t k = 0; k < count; k++) {
        left = fill_machine(view, p, outlook, best[k], left, take);
    }
    for (size_t i = 0; left > 0 && (i = next_in(p, p->wanted, outlook->except, i)) != SIZE_MAX;
         i++) {
        bool is_filled = false;
        for (uint32_t k = 0; k < count; k++) {
            is_filled = is_filled || best[k] == i;
        }
        left = is_filled ? left : fill_machine(view, p, outlook, i, left, take);
    }
}

void room_assign(const struct line_view *view, const struct line_place *p,
                 const struct outlook *outlook, struct line_assignment *out)
{
    const struct matching mt = match_best(view, p, outlook);
    uint64_t *used = set_of(view, SET_NARROWED);
    const struct outlook others = {.except = used, .wall_ms = outlook->wall_ms};

    /* A claimed machine was judged only for the VMs that it gets now. */
    EACH_WORD(w, p)
    {
        used[w] = outlook->except[w] | set_of(view, SET_CLAIMED)[w];
    }
    for (uint32_t vm = 0; vm < mt.count; vm++) {
        out->machines[vm] = mt.machines[vm];
        line_set_add(used, mt.machines[vm]);
    }
    for (uint32_t part = 0; part <= p->more_count; part++) {
        out->spare_counts[part] = room_choose(view, p, part, &others, out->spares[part]);
    }
}

struct outlook room_narrow(const struct line_view *view, const struct line_place *p,
                           struct outlook outlook)
{
    uint64_t *set = set_of(view, SET_NARROWED);
    const struct outlook narrowed = {.except = set, .wall_ms = outlook.wall_ms};
    uint32_t count = 2 * REGION_LIST_MAX;

    if (p->wanted_count <= EXAMINED_MAX || view->source->find_best == NULL ||
        wants_only(p, outlook.except)) {
        return outlook;
    }
    memset(set, 0, line_set_words(view->count) * sizeof *set);
    for (uint32_t part = 0; part <= p->more_count; part++) {
        count += line_part(p, part)->count;
    }
    for (uint32_t part = 0; part <= p->more_count; part++) {
        view->source->find_best(view, line_part(p, part), count, set);
    }
    EACH_WORD(w, p)
    {
        set[w] = ~set[w] | outlook.except[w];
    }
    return room_lacks(view, p, &narrowed) == 0 ? narrowed : outlook;
}
