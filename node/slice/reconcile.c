#include "node/slice/reconcile.h"

#include <stdio.h>
#include <string.h>

#include "node/inventory/assign.h"
#include "node/ledger/core/cordons.h"
#include "node/slice/cookie.h"
#include "node/slice/credit.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/machine_labels.h"
#include "proto/model/teams.h"

_Static_assert((int)INVENTORY_MACHINES_MAX <= (int)COOKIE_PLACES_MAX &&
                   (int)SLICE_MACHINES_MAX <= (int)COOKIE_PLACES_MAX,
               "a machine's place fits its cookie");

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

    if (r->inventory->state[0] == '\0' ||
        (r->inventory->untold && r->inventory->machine_count == 0)) {
        return;
    }
    FLY_CHECK(inventory_match_keep(r->match, &r->known, &now));
    r->access.keep_known(r->access.user, r->inventory->state, &now);
    inventory_known_fini(&now);
}

static bool is_outdated(const struct reconcile *r, const struct inventory_machine *row)
{
    return row->source == INVENTORY_CLUSTER && !r->terms.current;
}

/* Whether this leader lacks what it needs to judge the machine. `row` may be NULL. */
static bool must_leave_alone(struct reconcile *r, const char *name,
                             const struct inventory_machine *row)
{
    const struct ledger_entry *e = ledger_find(r->terms.ledger, LEDGER_MACHINE, r->slice, name);
    const bool of_cluster = e != NULL && (e->flags & LEDGER_OF_CLUSTER) != 0;

    /* A removed peer's own row no longer hides the row that the cluster's file has for a machine.
     */
    const bool is_inherited = r->terms.retired && row != NULL && row->source == INVENTORY_CLUSTER &&
                              (e == NULL || (e->flags & LEDGER_HOST) == 0);

    if (r->terms.stands_in && !of_cluster && !is_inherited) {
        return true;
    }
    /* Without its entry, a machine may be of a file whose copy was lost too. */
    const bool may_be_listed = of_cluster || r->terms.has_file || e == NULL;
    const bool waits = row != NULL ? is_outdated(r, row) : !r->terms.current && may_be_listed;
    r->undecided |= waits;
    /* A machine of a file that no peer has any more was not deleted from that file. */
    return waits || (row == NULL && of_cluster && !r->terms.has_file);
}

static enum reconcile_mark judge_unlisted(struct reconcile *r, uint32_t slot, const char *name)
{
    const uint32_t successor = inventory_match_successor(r->match, slot);

    if (must_leave_alone(r, name,
                         successor != SLICE_NONE ? &r->inventory->machines[successor] : NULL)) {
        return RECONCILE_UNMARKED;
    }
    if ((ledger_flags(r->terms.ledger, r->slice, name) & LEDGER_OF_CLUSTER) != 0) {
        return RECONCILE_DELETED;
    }
    return r->inventory->untold && successor == SLICE_NONE ? RECONCILE_KEPT : RECONCILE_DELETED;
}

/* Before the first call, because the match has relied on which machines have VMs. */
static void mark_unlisted(struct reconcile *r, const struct slice_state *s)
{
    for (uint32_t slot = 0; slot < r->slots; slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        if (!inventory_match_gone(r->match, slot)) {
            continue;
        }
        r->marks[slot] = judge_unlisted(r, slot, m->name);
        if (r->marks[slot] < RECONCILE_DELETED || machine_is_unused(m)) {
            continue;
        }
        r->refused++;
        if (!r->terms.repeats) {
            fly_log_warn("inventory.refused", F_STR("change", "remove"), F_STR("machine", m->name),
                         F_STR("reason", "the machine has VMs, and is removed when it has none"));
        }
    }
}

void reconcile_begin(struct reconcile *r, const struct inventory *inventory,
                     struct inventory_known known, struct slice_access access,
                     struct reconcile_terms terms)
{
    const struct slice_state *s = access.state(access.user);

    reconcile_end(r);
    *r = (struct reconcile){
        .inventory = inventory, .access = access, .known = known, .terms = terms};
    r->slice = slice_totals(s)->tag;
    r->slots = slice_machine_slots(s);
    r->match = inventory_match_create(inventory, s, &r->known);
    FLY_CHECK(r->match != NULL);
    if (inventory->host != 0 && inventory_match_listed(r->match) == NULL) {
        struct inventory_machine m;
        inventory_match_wanted(r->match, inventory->host - 1, &m);
        (void)fly_copy_string(r->host_name, sizeof r->host_name, m.name);
    }
    keep_known(r);
    mark_unlisted(r, s);
    if (!terms.repeats && !terms.has_file && memchr(r->marks, RECONCILE_KEPT, r->slots) != NULL) {
        fly_log_warn(
            "inventory.warning",
            F_STR("text",
                  "neither --machines nor --host is set: the slice keeps its current machines"));
    }
}

static struct owner *owner_of(const struct reconcile *r)
{
    return r->access.user != NULL ? r->access.owner(r->access.user) : NULL;
}

static const struct slice_state *state_of(const struct reconcile *r)
{
    return owner_of(r) != NULL ? reconcile_state(r) : NULL;
}

static void mark_listed(struct reconcile *r, size_t place, const struct inventory_machine *m,
                        bool exceeded)
{
    const struct slice_state *s = state_of(r);
    uint32_t slot = s != NULL ? slice_machine_find(s, m->name) : SLICE_NONE;

    if (slot != SLICE_NONE) {
        r->places[slot] = (uint32_t)place + 1;
        r->marks[slot] = exceeded      ? RECONCILE_EXCEEDED
                         : m->cordoned ? RECONCILE_UNAVAILABLE
                                       : RECONCILE_OPEN;
    }
}

const struct inventory_machine *reconcile_row(const struct reconcile *r, uint32_t slot)
{
    return r->places[slot] != 0 ? &r->inventory->machines[r->places[slot] - 1] : NULL;
}

bool reconcile_lacks(const struct reconcile *r, size_t place)
{
    const struct inventory_machine *row = &r->inventory->machines[place];

    return place + 1 != r->inventory->host && !r->barred[place] && !row->elsewhere &&
           !row->unsized && !is_outdated(r, row) &&
           slice_machine_find(reconcile_state(r), row->name) == SLICE_NONE;
}

static void refuse(struct reconcile *r, const struct inventory_machine *m, const char *reason)
{
    r->refused++;
    if (m->line != 0 && m->source == INVENTORY_OWN && r->refusal[0] == '\0') {
        (void)snprintf(r->refusal, sizeof r->refusal, "%.100s", reason);
        r->refused_line = m->line;
    }
}

/* Only the cluster's current file opens a machine, also one that a peer's own row governs. */
static const char *teams_of(const struct reconcile *r, const struct inventory_machine *m,
                            char memory[static FLY_TEAMS_SIZE])
{
    const struct slice_state *s = state_of(r);

    if (s == NULL || (r->terms.current && r->terms.has_file)) {
        return m->teams;
    }
    const uint32_t slot = slice_machine_find(s, m->name);
    const char *logged = slot != SLICE_NONE ? slice_machine_details(s, slot)->labels : "";

    return labels_have_teams(logged) ? teams_of_labels(logged, memory) : m->teams;
}

static struct machine_details details_of(const struct reconcile *r,
                                         const struct inventory_machine *m)
{
    struct machine_details details = {.labels = ""};
    char teams[FLY_TEAMS_SIZE];

    (void)labels_with_teams(teams_of(r, m, teams), m->labels, details.labels);
    if (strcmp(m->name, r->host_name) != 0) { /* gossip has a host's current address */
        (void)fly_copy_string(details.address, sizeof details.address, m->address);
    }
    return details;
}

/* Whether the log lacks the row's labels or address, and can take them now. */
static bool review_details(struct reconcile *r, const struct inventory_machine *m, uint32_t slot)
{
    const struct machine_details details = details_of(r, m);
    struct owner *owner = owner_of(r);

    if (machine_details_equal(&details, slice_machine_details(owner_state(owner), slot))) {
        return false;
    }
    if (!owner_stores_conditions(owner)) {
        r->details_due = true;
        owner_await_labels(owner, true);
    }
    return owner_stores_conditions(owner);
}

/* The previous release would ignore the gaps of a list, and hand out a number that is left out.
 * Returns whether the row has to do without some devices for that reason. */
static bool cut_devices(const struct reconcile *r, struct devices *wanted)
{
    const bool cuts = !r->terms.lists_devices && devices_have_gaps(wanted);

    if (cuts) {
        devices_cut_at_gaps(wanted);
    }
    return cuts;
}

/* The machine's devices, and those that its row wants. The ledger has no devices, so the row of
 * another peer wants no change. */
static void read_devices(const struct reconcile *r, const struct inventory_machine *m,
                         uint32_t slot, struct devices *has, struct devices *wanted)
{
    struct fly_error error;

    slice_machine_devices(reconcile_state(r), slot, has);
    if (m->source == INVENTORY_OTHER_PEER ||
        ((m->untold & COLUMN_BIT(COLUMN_DEVICES)) != 0 && devices_given(has)) ||
        devices_parse_row(m->devices, wanted, &error) != FLY_OK) {
        *wanted = *has;
    }
}

/* Whether the log lacks the row's devices, and can take them now. */
static bool review_devices(struct reconcile *r, const struct inventory_machine *m, uint32_t slot)
{
    struct owner *owner = owner_of(r);
    struct devices has;
    struct devices wanted;

    read_devices(r, m, slot, &has, &wanted);
    if (devices_same_rows(&has, &wanted)) {
        return false;
    }
    if (cut_devices(r, &wanted) && !r->has_cut_devices) {
        r->has_cut_devices = true;
        fly_log_warn("inventory.warning", F_STR("machine", m->name),
                     F_STR("text", "a machine offers no device behind a gap in its list until "
                                   "every node runs this release"));
    }
    if (devices_same_rows(&has, &wanted)) {
        return false;
    }
    if (!owner_stores_sharing(owner)) {
        r->devices_due = true;
        owner_await_devices(owner, true);
    }
    return owner_stores_sharing(owner);
}

bool reconcile_devices_fit(const struct reconcile *r, uint32_t slot)
{
    struct devices has;
    struct devices wanted;

    read_devices(r, reconcile_row(r, slot), slot, &has, &wanted);
    (void)cut_devices(r, &wanted);
    return devices_resize(&has, &wanted);
}

/* Whether the log lacks the row's `clean`, and can take it now. The ledger has no such column. */
static bool review_clean(struct reconcile *r, const struct inventory_machine *m, uint32_t slot)
{
    const uint32_t clean_s = slice_machine_at(reconcile_state(r), slot)->clean_s;
    const bool keeps = (m->untold & COLUMN_BIT(COLUMN_CLEAN)) != 0 && clean_s != 0;

    if (keeps && !r->terms.repeats && !r->has_kept_clean) {
        r->has_kept_clean = true;
        fly_log_warn("inventory.warning", F_STR("machine", m->name),
                     F_STR("text", "a machine without a readable cell in the column 'clean' keeps "
                                   "its cleaning time: an empty cell ends the cleaning"));
    }
    return m->source != INVENTORY_OTHER_PEER && !keeps && m->clean_s != clean_s;
}

bool reconcile_details_due(const struct reconcile *r)
{
    return state_of(r) != NULL && ((r->details_due && owner_stores_conditions(owner_of(r))) ||
                                   (r->devices_due && owner_stores_sharing(owner_of(r))));
}

/* `kind` says whether `place` is one of the inventory or a slot of the slice. */
static void change(struct reconcile *r, struct owner_now now, enum owner_machine_change what,
                   enum cookie_kind kind, size_t place, const struct inventory_machine *m)
{
    const struct cookie cookie = {.kind = kind, .place = (uint32_t)place, .step = what};
    const struct machine_details details = details_of(r, m);
    const struct care_step care = {.action = CARE_SET_TIME, .seconds = m->clean_s};
    struct owner_call call = {.kind = OWNER_MACHINE,
                              .care = &care,
                              .details = &details,
                              .cookie = cookie_encode(cookie),
                              .machine_change = what,
                              .cores = m->cores,
                              .memory_bytes = m->memory_bytes};
    struct fly_error error;

    (void)devices_parse_row(m->devices, &call.terms.devices, &error);
    (void)cut_devices(r, &call.terms.devices);
    (void)fly_copy_string(call.name, sizeof call.name, m->name);
    (void)fly_copy_string(call.region, sizeof call.region, m->region);
    credit_change(r, kind == COOKIE_LISTED ? m : reconcile_row(r, (uint32_t)place), now.wall_ms,
                  &call);
    r->waiting++;
    r->access.call(r->access.user, &call, now);
}

/* A row whose machine has VMs under another name: it is not brought a second time. */
static void tell_other_name(struct reconcile *r, size_t place, const char *name)
{
    const struct inventory_machine *m = &r->inventory->machines[place];
    char reason[1024];

    r->barred[place] = true;
    if (m->source != INVENTORY_OWN) {
        return;
    }
    refuse(r, m, "a machine with VMs cannot be renamed");
    if (r->terms.repeats) {
        return;
    }
    (void)snprintf(reason, sizeof reason,
                   "%s:%u: %s is already machine %s, which has VMs and cannot be renamed: name it "
                   "%s in the file, or destroy its VMs and reload",
                   r->inventory->file, m->line, m->address, name, name);
    fly_log_warn("inventory.refused", F_STR("change", "rename"), F_STR("machine", m->name),
                 F_STR("reason", reason));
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

/* No other slice can have a host, whose name is unique, or the row of a cluster's only peer. */
static void add_without_bid(struct reconcile *r, struct owner_now now, size_t place,
                            const struct inventory_machine *m)
{
    const bool is_host = place + 1 == r->inventory->host;

    if (is_host || (r->terms.alone && reconcile_lacks(r, place))) {
        const bool cordoned = m->cordoned || (!is_host && cordons_cover(r->terms.ledger, r->slice,
                                                                        assign_identity(m)));
        change(r, now, cordoned ? OWNER_MACHINE_ADD_CORDONED : OWNER_MACHINE_ADD, COOKIE_LISTED,
               place, m);
    }
}

/* The status of a peer's own row cordons its machine once for each reading of the files. */
static bool has_applied_status(const struct reconcile *r, const struct inventory_machine *m)
{
    return r->terms.repeats && m->source == INVENTORY_OWN &&
           (ledger_flags(r->terms.ledger, r->slice, m->name) & LEDGER_UNAVAILABLE) != 0;
}

/* At a new address, the machine may be one that an admin has cordoned, or that another slice has.
 * Peers get the cluster's file at different times, so its machines bid for each new address. */
static bool must_bid_for_address(const struct reconcile *r, const struct inventory_machine *m,
                                 uint32_t slot)
{
    const struct ledger_entry *e = ledger_find(r->terms.ledger, LEDGER_MACHINE, r->slice, m->name);
    const char *logged = slice_machine_details(reconcile_state(r), slot)->address;
    const bool is_new = (logged[0] != '\0' && strcmp(logged, m->address) != 0) ||
                        (e != NULL && strcmp(e->machine.address, m->address) != 0);

    return is_new && m->address[0] != '\0' && strcmp(m->name, r->host_name) != 0 &&
           ((m->source == INVENTORY_CLUSTER && !r->terms.alone) ||
            cordons_cover(r->terms.ledger, r->slice, assign_identity(m)));
}

static void compare_machine(struct reconcile *r, struct owner_now now, size_t place)
{
    const struct slice_state *s = reconcile_state(r);
    const struct inventory_machine *listed = inventory_match_listed(r->match);
    uint32_t slot = inventory_match_slot(r->match, place);
    struct inventory_machine m;

    if (place + 1 == r->inventory->host && listed != NULL) {
        tell_listed(r, listed);
        return;
    }
    inventory_match_wanted(r->match, place, &m);
    if (slot == SLICE_NONE) {
        (void)review_details(r, &m, slot);
        (void)review_devices(r, &m, slot);
        (void)review_clean(r, &m, slot);
        add_without_bid(r, now, place, &m);
        return;
    }
    const struct slice_machine *there = slice_machine_at(s, slot);
    if (must_leave_alone(r, there->name, &m)) {
        r->barred[place] = true;
        return;
    }
    if (m.source != INVENTORY_OWN && strcmp(there->region, m.region) != 0) {
        r->marks[slot] = RECONCILE_DELETED; /* the row is added once this machine has gone */
        return;
    }
    if (place + 1 != r->inventory->host &&
        strcmp(m.name, r->inventory->machines[place].name) != 0) {
        tell_other_name(r, place, m.name);
    }
    mark_listed(r, place, &m, false);
    if (must_bid_for_address(r, &m, slot)) {
        r->has_bid = true;
        if (!there->cordoned) {
            credit_note_closure(r, slot, CLOSURE_BID);
        }
        change(r, now, OWNER_MACHINE_CORDON, COOKIE_LISTED, place, &m);
    }
    if (review_details(r, &m, slot)) {
        change(r, now, OWNER_MACHINE_DESCRIBE, COOKIE_LISTED, place, &m);
    }
    if (review_devices(r, &m, slot)) {
        change(r, now, OWNER_MACHINE_EQUIP, COOKIE_LISTED, place, &m);
    }
    if (review_clean(r, &m, slot)) {
        change(r, now, OWNER_MACHINE_CARE, COOKIE_LISTED, place, &m);
    }
    if (m.cordoned && !there->cordoned && !has_applied_status(r, &m)) {
        change(r, now, OWNER_MACHINE_CORDON, COOKIE_LISTED, place, &m);
    }
    if (strcmp(there->region, m.region) != 0) {
        fly_log_warn("inventory.moved", F_STR("machine", m.name), F_STR("from", there->region),
                     F_STR("to", m.region),
                     F_STR("hint", "remove the machine, reload the node, then add the machine "
                                   "in the other region"));
        refuse(r, &m, "a machine cannot change its region");
    } else if (there->cores != m.cores || there->memory_bytes != m.memory_bytes) {
        change(r, now, OWNER_MACHINE_RESIZE, COOKIE_LISTED, place, &m);
    }
}

/* A machine of the slice that the inventory does not have, or has under another name as well. */
static void compare_slot(struct reconcile *r, struct owner_now now, uint32_t slot)
{
    const struct slice_machine *there = slice_machine_at(reconcile_state(r), slot);
    uint32_t place = inventory_match_doubled(r->match, slot);
    struct inventory_machine m = {.cores = there->cores_used,
                                  .memory_bytes = there->memory_used_bytes};

    (void)fly_copy_string(m.name, sizeof m.name, there->name);
    if (r->marks[slot] >= RECONCILE_DELETED &&
        (machine_is_unused(there) || inventory_match_successor(r->match, slot) != SLICE_NONE)) {
        change(r, now, OWNER_MACHINE_REMOVE, COOKIE_MACHINE, slot, &m);
        return;
    }
    if (place == SLICE_NONE || must_leave_alone(r, m.name, &r->inventory->machines[place])) {
        return;
    }
    struct inventory_machine same;
    r->places[slot] = place + 1; /* so that a pass asks for a round once the machine is empty */
    inventory_match_wanted(r->match, place, &same);
    fly_log_warn("machine.doubled", F_STR("machine", m.name), F_STR("same_as", same.name),
                 F_STR("effect", "cordoned; the machine is removed once it has no VMs"));
    if (!there->cordoned) {
        change(r, now, OWNER_MACHINE_CORDON, COOKIE_MACHINE, slot, &m);
    }
    if (there->cores != m.cores || there->memory_bytes != m.memory_bytes) {
        change(r, now, OWNER_MACHINE_RESIZE, COOKIE_MACHINE, slot, &m);
    }
}

/* The host goes by the name that it was first stored with. */
static void tell_hostname(const struct reconcile *r)
{
    struct inventory_machine m;

    if (r->terms.repeats || r->inventory->host == 0 || inventory_match_listed(r->match) != NULL) {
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
    if (owner_of(r) == NULL) {
        return false;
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
    owner_await_labels(owner_of(r), r->details_due);
    owner_await_devices(owner_of(r), r->devices_due);
    tell_hostname(r);
    inventory_match_destroy(r->match);
    r->match = NULL;
    return true;
}

void reconcile_bid(struct reconcile *r, size_t place, struct owner_now now)
{
    (void)review_details(r, &r->inventory->machines[place], SLICE_NONE);
    (void)review_devices(r, &r->inventory->machines[place], SLICE_NONE);
    (void)review_clean(r, &r->inventory->machines[place], SLICE_NONE);
    change(r, now, OWNER_MACHINE_ADD_CORDONED, COOKIE_LISTED, place,
           &r->inventory->machines[place]);
}

void reconcile_change(struct reconcile *r, uint32_t slot, enum owner_machine_change what,
                      struct owner_now now)
{
    struct inventory_machine m = {.cores = 0};

    (void)fly_copy_string(m.name, sizeof m.name, slice_machine_at(reconcile_state(r), slot)->name);
    change(r, now, what, COOKIE_MACHINE, slot, &m);
}

static void machine_of(const struct reconcile *r, struct cookie t, struct inventory_machine *out)
{
    const struct slice_state *s = state_of(r);

    *out = (struct inventory_machine){.name = ""};
    if (t.kind == COOKIE_LISTED && r->match != NULL) {
        inventory_match_wanted(r->match, t.place, out);
    } else if (t.kind == COOKIE_LISTED) {
        *out = r->inventory->machines[t.place];
    } else if (t.kind == COOKIE_MACHINE && s != NULL) {
        (void)fly_copy_string(out->name, sizeof out->name, slice_machine_at(s, t.place)->name);
    }
}

void reconcile_answer(struct reconcile *r, const struct owner_answer *answer)
{
    static const char *const words[] = {
        [OWNER_MACHINE_ADD] = "add",           [OWNER_MACHINE_RESIZE] = "resize",
        [OWNER_MACHINE_REMOVE] = "remove",     [OWNER_MACHINE_CORDON] = "cordon",
        [OWNER_MACHINE_UNCORDON] = "uncordon", [OWNER_MACHINE_ADD_CORDONED] = "add",
        [OWNER_MACHINE_DESCRIBE] = "label",    [OWNER_MACHINE_EQUIP] = "devices",
        [OWNER_MACHINE_CARE] = "clean"};
    const struct cookie cookie = cookie_decode(answer->cookie);
    const enum owner_machine_change what = (enum owner_machine_change)cookie.step;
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
    machine_of(r, cookie, &m);
    if (answer->code == OWNER_DONE_OK) {
        if (adds) {
            mark_listed(r, cookie.place, &m, false);
            credit_note_closure(r, slice_machine_find(state_of(r), m.name),
                                what == OWNER_MACHINE_ADD ? CLOSURE_UNKNOWN : CLOSURE_BID);
        }
        r->changes++;
        r->counts.added += adds;
        r->counts.resized += what == OWNER_MACHINE_RESIZE;
        r->counts.removed += what == OWNER_MACHINE_REMOVE;
    } else if (what == OWNER_MACHINE_REMOVE && answer->status == FLY_FAILED_PRECONDITION) {
        r->interrupted = r->match != NULL; /* a launch came first */
    } else {
        const char *reason = answer->text != NULL ? answer->text : "no such machine";
        if (adds) {
            r->barred[cookie.place] = true;
        } else if ((what == OWNER_MACHINE_RESIZE || what == OWNER_MACHINE_EQUIP) &&
                   cookie.kind == COOKIE_LISTED && cookie.place + 1 != r->inventory->host) {
            mark_listed(r, cookie.place, &m, true);
        }
        refuse(r, &m, reason);
        fly_log_warn("inventory.refused", F_STR("change", words[what]), F_STR("machine", m.name),
                     F_STR("reason", reason));
    }
}
