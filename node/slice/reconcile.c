#include "node/slice/reconcile.h"

#include <stdio.h>
#include <string.h>

#include "node/slice/ticket.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/machine_labels.h"

_Static_assert((int)INVENTORY_MACHINES_MAX <= (int)TICKET_PLACES_MAX &&
                   (int)SLICE_MACHINES_MAX <= (int)TICKET_PLACES_MAX,
               "a machine's place fits its ticket");

void reconcile_end(struct reconcile *r)
{
    inventory_match_destroy(r->match);
    inventory_known_fini(&r->known);
    r->match = NULL;
}

/* Written before any change: a name that the slice does not have yet does no harm. */
static void keep_known(const struct reconcile *r)
{
    struct inventory_known now = {0};
    struct fly_error error;

    FLY_CHECK(inventory_match_keep(r->match, &r->known, &now));
    if (r->inventory->state[0] != '\0' &&
        inventory_known_write(r->inventory->state, &r->known, &now, &error) != FLY_OK) {
        fly_log_warn("inventory.not_kept", F_STR("error", error.text),
                     F_STR("effect", "a renamed machine will be treated as a new machine"));
    }
    inventory_known_fini(&now);
}

/* Before the first call, because the match has relied on which machines have VMs. */
static void mark_dropped(struct reconcile *r, const struct slice_state *s)
{
    for (uint32_t slot = 0; slot < r->slots; slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        if (inventory_match_gone(r->match, slot) && m->vm_count > 0) {
            r->marks[slot] = RECONCILE_DROPPED;
            r->refused++;
            fly_log_warn("inventory.refused", F_STR("change", "remove"), F_STR("machine", m->name),
                         F_STR("reason", "the machine has VMs, and is removed when it has none"));
        }
    }
}

void reconcile_begin(struct reconcile *r, const struct inventory *inventory, struct host *host,
                     bool alone)
{
    const struct slice_state *s = host_state(host);
    struct fly_error error;

    reconcile_end(r);
    *r = (struct reconcile){.inventory = inventory, .host = host, .alone = alone};
    r->slots = slice_machine_slots(s);
    if (inventory->untold) {
        memset(r->marks, RECONCILE_OPEN, r->slots);
        return;
    }
    if (inventory_known_read(inventory->state, &r->known, &error) != FLY_OK) {
        fly_log_warn("inventory.not_kept", F_STR("error", error.text));
    }
    r->match = inventory_match_create(inventory, s, &r->known);
    FLY_CHECK(r->match != NULL);
    if (inventory->host != 0 && inventory_match_listed(r->match) == NULL) {
        struct inventory_machine m;
        inventory_match_wanted(r->match, inventory->host - 1, &m);
        (void)fly_copy_string(r->host_name, sizeof r->host_name, m.name);
    }
    keep_known(r);
    mark_dropped(r, s);
}

static const struct slice_state *state_of(const struct reconcile *r)
{
    return r->host != NULL && host_owner(r->host) != NULL ? host_state(r->host) : NULL;
}

static void mark_listed(struct reconcile *r, const struct inventory_machine *m)
{
    const struct slice_state *s = state_of(r);
    uint32_t slot = s != NULL ? slice_machine_find(s, m->name) : SLICE_NONE;

    if (slot != SLICE_NONE) {
        r->marks[slot] = m->cordoned ? RECONCILE_UNAVAILABLE : RECONCILE_OPEN;
    }
}

static void refuse(struct reconcile *r, const struct inventory_machine *m, const char *reason)
{
    r->refused++;
    if (m->line != 0 && r->refusal[0] == '\0') {
        (void)snprintf(r->refusal, sizeof r->refusal, "%u: %.100s", m->line, reason);
    }
}

static struct machine_details details_of(const struct reconcile *r,
                                         const struct inventory_machine *m)
{
    struct machine_details details = {.labels = ""};

    (void)fly_copy_string(details.labels, sizeof details.labels, m->labels);
    if (strcmp(m->name, r->host_name) != 0) { /* gossip has a host's current address */
        (void)fly_copy_string(details.address, sizeof details.address, m->address);
    }
    return details;
}

/* Whether the log lacks the row's labels or address, and can take them now. */
static bool review_details(struct reconcile *r, const struct inventory_machine *m, uint32_t slot)
{
    const struct machine_details details = details_of(r, m);
    struct owner *owner = host_owner(r->host);

    if (machine_details_equal(&details, slice_machine_details(owner_state(owner), slot))) {
        return false;
    }
    if (!owner_stores_conditions(owner)) {
        r->details_due = true;
        owner_await_labels(owner, true);
    }
    return owner_stores_conditions(owner);
}

bool reconcile_details_due(const struct reconcile *r)
{
    return r->details_due && state_of(r) != NULL && owner_stores_conditions(host_owner(r->host));
}

/* `kind` says whether `place` is one of the inventory or a slot of the slice. */
static void change(struct reconcile *r, struct owner_now now, enum owner_machine_change what,
                   enum ticket_kind kind, size_t place, const struct inventory_machine *m)
{
    const struct ticket ticket = {.kind = kind, .place = (uint32_t)place, .step = what};
    const struct machine_details details = details_of(r, m);
    struct owner_call call = {.kind = OWNER_MACHINE,
                              .details = &details,
                              .ticket = ticket_encode(ticket),
                              .machine_change = what,
                              .cores = m->cores,
                              .memory_bytes = m->memory_bytes};

    (void)fly_copy_string(call.name, sizeof call.name, m->name);
    (void)fly_copy_string(call.region, sizeof call.region, m->region);
    r->waiting++;
    host_call(r->host, &call, now);
}

/* A row whose machine has VMs under another name: it is not brought a second time. */
static void tell_other_name(struct reconcile *r, size_t place, const char *name)
{
    const struct inventory_machine *m = &r->inventory->machines[place];
    char reason[1024];

    (void)snprintf(reason, sizeof reason,
                   "%s:%u: %s is already machine %s, which has VMs and cannot be renamed: name it "
                   "%s in the file, or destroy its VMs and reload",
                   r->inventory->file, m->line, m->address, name, name);
    fly_log_warn("inventory.refused", F_STR("change", "rename"), F_STR("machine", m->name),
                 F_STR("reason", reason));
    r->barred[place] = true;
    refuse(r, m, "a machine with VMs cannot be renamed");
}

static void tell_listed(struct reconcile *r, const struct inventory_machine *m)
{
    char reason[1024];

    (void)snprintf(reason, sizeof reason,
                   "%s:%u: machine %s is this host, which --host also adds: remove the row, or "
                   "start without --host",
                   r->inventory->file, m->line, m->name);
    fly_log_warn("inventory.refused", F_STR("change", "add"), F_STR("machine", m->name),
                 F_STR("reason", reason));
    refuse(r, m, "the row is this host, which --host also adds");
}

static void compare_machine(struct reconcile *r, struct owner_now now, size_t place)
{
    const struct slice_state *s = host_state(r->host);
    const struct inventory_machine *listed = inventory_match_listed(r->match);
    uint32_t slot = inventory_match_slot(r->match, place);
    struct inventory_machine m;

    if (place + 1 == r->inventory->host && listed != NULL) {
        tell_listed(r, listed);
        return;
    }
    inventory_match_wanted(r->match, place, &m);
    if (review_details(r, &m, slot) && slot != SLICE_NONE) {
        change(r, now, OWNER_MACHINE_DESCRIBE, TICKET_LISTED, place, &m);
    }
    if (slot == SLICE_NONE) {
        if (r->alone || place + 1 == r->inventory->host) { /* a host's name is unique */
            change(r, now, m.cordoned ? OWNER_MACHINE_ADD_CORDONED : OWNER_MACHINE_ADD,
                   TICKET_LISTED, place, &m);
        }
        return;
    }
    const struct slice_machine *there = slice_machine_at(s, slot);
    if (m.line != 0 && strcmp(m.name, r->inventory->machines[place].name) != 0) {
        tell_other_name(r, place, m.name);
    }
    mark_listed(r, &m);
    if (m.cordoned && !there->cordoned) {
        change(r, now, OWNER_MACHINE_CORDON, TICKET_LISTED, place, &m);
    }
    if (strcmp(there->region, m.region) != 0) {
        fly_log_warn("inventory.moved", F_STR("machine", m.name), F_STR("from", there->region),
                     F_STR("to", m.region),
                     F_STR("hint", "remove the machine, reload the node, then add the machine "
                                   "in the other region"));
        refuse(r, &m, "a machine cannot change its region");
    } else if (there->cores != m.cores || there->memory_bytes != m.memory_bytes) {
        change(r, now, OWNER_MACHINE_RESIZE, TICKET_LISTED, place, &m);
    }
}

/* A machine of the slice that the inventory does not have, or has under another name as well. */
static void compare_slot(struct reconcile *r, struct owner_now now, uint32_t slot)
{
    const struct slice_machine *there = slice_machine_at(host_state(r->host), slot);
    uint32_t place = inventory_match_doubled(r->match, slot);
    struct inventory_machine m = {.cores = there->cores_used,
                                  .memory_bytes = there->memory_used_bytes};

    (void)fly_copy_string(m.name, sizeof m.name, there->name);
    if (inventory_match_gone(r->match, slot) && r->marks[slot] != RECONCILE_DROPPED) {
        change(r, now, OWNER_MACHINE_REMOVE, TICKET_MACHINE, slot, &m);
        return;
    }
    if (place == SLICE_NONE) {
        return;
    }
    struct inventory_machine same;
    inventory_match_wanted(r->match, place, &same);
    fly_log_warn(
        "machine.doubled", F_STR("machine", m.name), F_STR("same_as", same.name),
        F_STR("effect", "cordoned; the machine is removed at the next reload once it has no VMs"));
    if (!there->cordoned) {
        change(r, now, OWNER_MACHINE_CORDON, TICKET_MACHINE, slot, &m);
    }
    if (there->cores != m.cores || there->memory_bytes != m.memory_bytes) {
        change(r, now, OWNER_MACHINE_RESIZE, TICKET_MACHINE, slot, &m);
    }
}

/* The host goes by the name that it was first stored with. */
static void tell_hostname(const struct reconcile *r)
{
    struct inventory_machine m;

    if (r->inventory->host == 0 || inventory_match_listed(r->match) != NULL) {
        return;
    }
    const char *hostname = r->inventory->machines[r->inventory->host - 1].name;
    const char *before = inventory_match_hostname(r->match);
    if (strcmp(hostname, before) != 0) {
        inventory_match_wanted(r->match, r->inventory->host - 1, &m);
        fly_log_info("host.renamed", F_STR("machine", m.name), F_STR("from", before),
                     F_STR("to", hostname), F_STR("effect", "the machine keeps its name"));
    }
}

/* What goes is taken out first: no machine counts twice meanwhile. */
bool reconcile_step(struct reconcile *r, struct owner_now now)
{
    if (host_owner(r->host) == NULL) {
        return false;
    }
    if (r->inventory->untold) {
        return true;
    }
    for (; r->next_slot < r->slots && r->waiting < RECONCILE_WAITING_MAX; r->next_slot++) {
        compare_slot(r, now, r->next_slot);
    }
    /* A launch may prevent the removal of a renamed machine, which must not get a second name. */
    if (r->interrupted || (r->next_machine == 0 && r->waiting > 0)) {
        return false;
    }
    for (; r->next_slot == r->slots && r->next_machine < r->inventory->machine_count &&
           r->waiting < RECONCILE_WAITING_MAX;
         r->next_machine++) {
        compare_machine(r, now, r->next_machine);
    }
    if (r->waiting > 0 || r->next_machine < r->inventory->machine_count) {
        return false;
    }
    owner_await_labels(host_owner(r->host), r->details_due);
    tell_hostname(r);
    reconcile_end(r);
    return true;
}

void reconcile_claim(struct reconcile *r, size_t place, struct owner_now now)
{
    change(r, now, OWNER_MACHINE_ADD_CORDONED, TICKET_LISTED, place,
           &r->inventory->machines[place]);
}

void reconcile_change(struct reconcile *r, uint32_t slot, enum owner_machine_change what,
                      struct owner_now now)
{
    struct inventory_machine m = {.cores = 0};

    (void)fly_copy_string(m.name, sizeof m.name, slice_machine_at(host_state(r->host), slot)->name);
    change(r, now, what, TICKET_MACHINE, slot, &m);
}

static void machine_of(const struct reconcile *r, struct ticket t, struct inventory_machine *out)
{
    const struct slice_state *s = state_of(r);

    *out = (struct inventory_machine){.name = ""};
    if (t.kind == TICKET_LISTED && r->match != NULL) {
        inventory_match_wanted(r->match, t.place, out);
    } else if (t.kind == TICKET_LISTED) {
        *out = r->inventory->machines[t.place];
    } else if (t.kind == TICKET_MACHINE && s != NULL) {
        (void)fly_copy_string(out->name, sizeof out->name, slice_machine_at(s, t.place)->name);
    }
}

void reconcile_answer(struct reconcile *r, const struct owner_answer *answer)
{
    static const char *const words[] = {
        [OWNER_MACHINE_ADD] = "add",           [OWNER_MACHINE_RESIZE] = "resize",
        [OWNER_MACHINE_REMOVE] = "remove",     [OWNER_MACHINE_CORDON] = "cordon",
        [OWNER_MACHINE_UNCORDON] = "uncordon", [OWNER_MACHINE_ADD_CORDONED] = "add",
        [OWNER_MACHINE_DESCRIBE] = "label"};
    const struct ticket ticket = ticket_decode(answer->ticket);
    const enum owner_machine_change what = (enum owner_machine_change)ticket.step;
    const bool adds = what == OWNER_MACHINE_ADD || what == OWNER_MACHINE_ADD_CORDONED;
    struct inventory_machine m;

    if (r->waiting == 0) {
        return; /* of a round that was begun again */
    }
    r->waiting--;
    if (answer->code == OWNER_UNKNOWN || answer->status == FLY_UNAVAILABLE || state_of(r) == NULL) {
        r->interrupted = true;
    }
    if (r->interrupted) { /* the match may refer to the state of a former owner */
        return;
    }
    machine_of(r, ticket, &m);
    if (answer->code == OWNER_DONE_OK) {
        if (adds) {
            mark_listed(r, &m);
        }
        r->changes++;
        r->added += adds;
        r->resized += what == OWNER_MACHINE_RESIZE;
        r->removed += what == OWNER_MACHINE_REMOVE;
    } else if (what == OWNER_MACHINE_REMOVE && answer->status == FLY_FAILED_PRECONDITION) {
        r->interrupted = r->match != NULL; /* a launch came first */
    } else {
        const char *reason = answer->text != NULL ? answer->text : "no such machine";
        if (adds) {
            r->barred[ticket.place] = true;
        }
        refuse(r, &m, reason);
        fly_log_warn("inventory.refused", F_STR("change", words[what]), F_STR("machine", m.name),
                     F_STR("reason", reason));
    }
}
