#include "node/platform/runtime/agent/agent_core.h"

#include <string.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

#define LEASE_ENDED FLY__V1__VM_REASON__VM_REASON_LEASE_ENDED

/* The latest run of a VM that ended with a lease. */
struct lost_lease {
    uint32_t turn; /* 0: there was none, or the VM has started again */
    uint32_t restarts;
    bool is_logged;
};

struct slot {
    uint64_t id;
    bool logged; /* `vm` is its record */
    bool gone;   /* the log said so itself */
    int64_t born_ms;
    int64_t over_ms; /* since when the log has its end */
    struct agent_vm vm;
    struct agent_folder folder;
    bool unclean;   /* what ran there had no keeper at its end */
    uint32_t tries; /* to run it, in a row, without success */
    int64_t act_ms; /* no further step before */
    uint32_t told;  /* reports that the log did not take yet */
    int64_t tell_ms;
    int64_t lease_ms; /* that its keeper was told */
    bool waits;       /* for a volume */
    struct lost_lease lost_lease;
};

struct agent_core {
    bool settled;
    uint32_t count;
    uint32_t at; /* where to look first, so that each gets its turn */
    struct slot slots[AGENT_VMS_MAX];
};

size_t agent_core_size(void)
{
    return sizeof(struct agent_core);
}

struct agent_core *agent_core_init(void *memory)
{
    return memory;
}

static struct slot *find(struct agent_core *c, uint64_t id)
{
    for (uint32_t i = 0; i < c->count; i++) {
        if (c->slots[i].id == id) {
            return &c->slots[i];
        }
    }
    return NULL;
}

static struct slot *find_or_make(struct agent_core *c, uint64_t id)
{
    struct slot *slot = find(c, id);

    if (slot == NULL && c->count < AGENT_VMS_MAX) {
        slot = &c->slots[c->count++];
        *slot = (struct slot){.id = id};
    }
    return slot;
}

static void drop(struct agent_core *c, struct slot *slot)
{
    *slot = c->slots[--c->count];
}

static int64_t pause_after(uint32_t tries)
{
    int64_t pause = AGENT_PAUSE_MIN_MS;

    for (uint32_t i = 1; i < tries && pause < AGENT_PAUSE_MAX_MS; i++) {
        pause *= 2;
    }
    return pause < AGENT_PAUSE_MAX_MS ? pause : AGENT_PAUSE_MAX_MS;
}

static bool is_over(enum vm_state state)
{
    return state == VM_STOPPED || state == VM_FAILED;
}

/* Its keeper is to end: the VM was destroyed, or restarts under the keeper of this version. */
static bool is_retiring(const struct slot *slot)
{
    const struct agent_folder *folder = &slot->folder;

    return folder->held && (!slot->logged || (folder->outdated && slot->vm.want == VM_WANT_RUN &&
                                              folder->turn < slot->vm.turn));
}

/* --- what is told --- */

/* When something else may be done with a VM than was wanted until now. */
static int64_t turn_ms(const struct slot *slot, int64_t now_ms)
{
    const struct agent_folder *folder = &slot->folder;
    const bool serves = folder->held && folder->seen.port != 0 && !is_over(folder->state);

    return now_ms + (serves ? AGENT_DRAIN_MS : 0);
}

bool agent_core_want(struct agent_core *c, const struct agent_vm *vm, int64_t now_ms)
{
    struct slot *slot = find_or_make(c, vm->id);

    FLY_CHECK(vm->turn != 0 && (vm->want == VM_WANT_RUN || vm->want == VM_WANT_STOP));
    if (slot == NULL) {
        return false;
    }
    if (slot->logged && vm->seq < slot->vm.seq) {
        return true;
    }
    if (!slot->logged || now_ms - vm->age_ms < slot->born_ms) {
        slot->born_ms = now_ms - vm->age_ms;
    }
    if (!slot->logged || vm->turn != slot->vm.turn) {
        slot->tries = 0;
        slot->act_ms = turn_ms(slot, now_ms);
    }
    if (slot->vm.cached && !vm->cached) {
        slot->tries = 0;
    }
    if (!slot->logged || slot->vm.cached || !is_over(slot->vm.state)) {
        slot->over_ms = now_ms;
    }
    if (vm->seen.reason == LEASE_ENDED) {
        slot->lost_lease.is_logged = true;
    } else if (slot->lost_lease.is_logged && vm->state == VM_STARTED) {
        slot->lost_lease.turn = 0;
    }
    slot->logged = true;
    slot->vm = *vm;
    slot->told = 0;
    slot->tell_ms = now_ms;
    return true;
}

void agent_core_gone(struct agent_core *c, uint64_t id, int64_t now_ms)
{
    struct slot *slot = find(c, id);

    if (slot == NULL) {
        return;
    }
    slot->logged = false;
    slot->gone = true;
    slot->act_ms = turn_ms(slot, now_ms);
    if (!slot->folder.there) {
        drop(c, slot);
    }
}

void agent_core_settle(struct agent_core *c)
{
    c->settled = true;
    for (uint32_t i = c->count; i-- > 0;) {
        if (c->slots[i].logged && c->slots[i].vm.cached) {
            agent_core_gone(c, c->slots[i].id, 0);
        }
    }
}

bool agent_core_has(const struct agent_core *c, uint64_t id)
{
    for (uint32_t i = 0; i < c->count; i++) {
        if (c->slots[i].id == id) {
            return c->slots[i].logged;
        }
    }
    return false;
}

uint32_t agent_core_uses(const struct agent_core *c, const struct fly_workload *workload)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < c->count; i++) {
        const struct slot *slot = &c->slots[i];
        bool known = slot->logged || slot->gone; /* what is gone may not have ended yet */
        count += known && memcmp(&slot->vm.workload, workload, sizeof *workload) == 0;
    }
    return count;
}

/* One more attempt came to nothing. */
static void retreat(struct slot *slot, const char *text, int64_t now_ms)
{
    struct agent_folder *folder = &slot->folder;
    /* After a boot, disks and devices may take minutes to appear. */
    const uint32_t tries_max = folder->past ? 2 * AGENT_TRIES_MAX : AGENT_TRIES_MAX;

    slot->tries++;
    slot->act_ms = now_ms + pause_after(slot->tries);
    if (slot->logged && slot->vm.want == VM_WANT_RUN && !is_over(slot->vm.state) && !folder->held &&
        !slot->vm.cached && slot->tries >= tries_max) {
        folder->turn = slot->vm.turn;
        folder->state = VM_FAILED;
        folder->seen.reason = FLY__V1__VM_REASON__VM_REASON_RUNTIME;
        (void)fly_copy_string(folder->text, sizeof folder->text, text);
    }
}

bool agent_core_found(struct agent_core *c, uint64_t id, const struct agent_folder *folder,
                      int64_t now_ms)
{
    struct slot *slot = find_or_make(c, id);

    if (slot == NULL) {
        return false;
    }
    const struct agent_folder before = slot->folder;
    slot->folder = *folder;
    slot->unclean = !folder->held && folder->state != 0 && !is_over(folder->state);
    if (folder->held && !before.held) {
        slot->lease_ms = 0;
    }
    if (folder->lease_ended && !before.lease_ended && !is_over(folder->state)) {
        slot->lost_lease = (struct lost_lease){folder->turn, folder->seen.restarts,
                                               slot->vm.seen.reason == LEASE_ENDED};
    }
    const bool stopped =
        folder->state != before.state && (before.state == VM_STOPPING || is_over(folder->state));
    if ((stopped && is_retiring(slot)) || folder->held != before.held ||
        folder->turn != before.turn || !folder->there) {
        slot->act_ms = now_ms;
    }
    if (folder->state != before.state || !vm_seen_equal(&folder->seen, &before.seen)) {
        slot->told = 0;
        slot->tell_ms = now_ms;
    }
    if (folder->held && folder->state == VM_STARTED) {
        slot->tries = 0;
    } else if (before.held && !folder->held && slot->logged) {
        retreat(slot, "the VM's keeper keeps exiting", now_ms);
    }
    if (!slot->logged && !folder->there) {
        drop(c, slot);
    }
    return true;
}

void agent_core_failed(struct agent_core *c, uint64_t id, const char *text, int64_t now_ms)
{
    struct slot *slot = find(c, id);

    if (slot != NULL) {
        retreat(slot, text, now_ms);
    }
}

void agent_core_wait(struct agent_core *c, uint64_t id, const char *text, int64_t now_ms)
{
    struct slot *slot = find(c, id);

    if (slot != NULL) {
        slot->waits = text != NULL;
        slot->tries = 0;
        slot->act_ms = text != NULL ? slot->act_ms : now_ms;
        slot->tell_ms = now_ms;
        (void)fly_copy_string(slot->folder.text, sizeof slot->folder.text,
                              text != NULL ? text : "");
    }
}

/* --- what follows --- */

/* The keeper of this turn is gone, and left no word about the VM's end. */
static bool is_lost(const struct slot *slot)
{
    const struct agent_folder *folder = &slot->folder;

    return !folder->held && folder->turn == slot->vm.turn && !is_over(folder->state);
}

/* Its last keeper was killed and nobody tidied up, or it obeyed a log that has lost its end: a turn
 * of that may come again. */
static bool is_stale(const struct slot *slot)
{
    return slot->unclean || (!slot->folder.held && slot->folder.turn > slot->vm.turn);
}

/* Whether a cached record is enough to start the VM. A missing directory, a later turn or a stored
 * end each show that the host learned more after it wrote the cache. A missing state does not: a
 * power cut can lose that of a running VM. */
static bool may_resume(const struct slot *slot, int64_t now_ms)
{
    const struct agent_folder *folder = &slot->folder;
    const struct agent_vm *vm = &slot->vm;
    const bool expired =
        folder->ttl_s != 0 && now_ms >= slot->born_ms + (int64_t)folder->ttl_s * 1000;

    if (vm->want != VM_WANT_RUN || is_over(vm->state) || vm->lease_ms != 0 || expired) {
        return false;
    }
    return folder->there && !folder->held && !folder->once &&
           (folder->turn < vm->turn || is_lost(slot));
}

/* The step that is missing, if one is. */
static bool find_action(const struct agent_core *c, const struct slot *slot, int64_t now_ms,
                        struct agent_step *out)
{
    const struct agent_folder *folder = &slot->folder;
    const struct agent_vm *vm = &slot->vm;
    bool current = folder->turn == vm->turn;

    *out = (struct agent_step){.vm.id = slot->id, .vm.workload = vm->workload};
    memcpy(out->vm.name, vm->name, sizeof out->vm.name);
    if (slot->logged && vm->cached && !may_resume(slot, now_ms)) {
        return false;
    }
    if (is_retiring(slot)) {
        out->action = is_over(folder->state) ? AGENT_END : AGENT_STOP;
        out->vm.turn = folder->turn;
        return folder->state != VM_STOPPING && (slot->logged || c->settled || slot->gone);
    }
    if (!slot->logged) {
        out->action = AGENT_REMOVE;
        return c->settled || slot->gone;
    }
    out->vm = *vm;
    if (folder->held) {
        out->action = vm->want == VM_WANT_STOP ? AGENT_STOP : AGENT_RESTART;
        return !current;
    }
    if (is_lost(slot)) {
        const bool has_failed = !folder->past && (folder->lease_ended || !folder->restart_ordered);
        out->seen.restarts = folder->seen.restarts + (has_failed ? 1 : 0);
    }
    if (vm->want == VM_WANT_STOP || is_over(vm->state)) {
        out->action = AGENT_CLEAN;
        return is_stale(slot);
    }
    out->action = AGENT_START;
    return (!current || (is_lost(slot) && !folder->once)) &&
           (vm->lease_ms == 0 || vm->lease_ms > now_ms);
}

/* The coordinator answers a loss with a new turn once the VM's dependencies are healthy. A turn
 * that it grants during a shutdown would begin at boot, before those dependencies. */
static bool reports_loss(const struct slot *slot)
{
    return slot->folder.once && !slot->folder.awaits_boot;
}

/* What the VM's state is, if that can be said of its present turn. */
static bool find_state(const struct slot *slot, struct agent_step *out)
{
    const struct agent_folder *folder = &slot->folder;
    const struct agent_vm *vm = &slot->vm;

    *out = (struct agent_step){.action = AGENT_REPORT, .vm = *vm, .state = folder->state};
    out->seen = folder->seen;
    memcpy(out->text, folder->text, sizeof out->text);
    if (folder->turn == vm->turn && (folder->held || is_over(folder->state))) {
        if (folder->state == VM_STOPPING && vm->state == VM_STARTED) {
            /* The host is shutting down. Edges stop routing to a VM that is not healthy. */
            out->state = VM_STARTED;
            out->seen.healthy = false;
        }
        return true;
    }
    if (folder->held || is_over(vm->state)) {
        return false;
    }
    if (vm->want == VM_WANT_RUN && !slot->waits && is_lost(slot) && !reports_loss(slot)) {
        /* The next keeper may take minutes to start. A lease reports its own end. */
        *out = (struct agent_step){
            .action = AGENT_REPORT, .vm = *vm, .state = VM_CREATING, .seen = vm->seen};
        out->seen.healthy = false;
        return vm->seen.healthy && vm->lease_ms == 0;
    }
    out->seen.healthy = false;
    out->state = slot->waits && vm->want == VM_WANT_RUN ? VM_CREATING : VM_STOPPED;
    if (out->state == VM_CREATING) {
        out->seen.reason = FLY__V1__VM_REASON__VM_REASON_VOLUME_LEASE;
    }
    if (vm->want == VM_WANT_RUN && !slot->waits) {
        out->state = VM_FAILED;
        out->seen.reason = FLY__V1__VM_REASON__VM_REASON_LOST;
        (void)fly_copy_string(
            out->text, sizeof out->text,
            "the VM's keeper exited, and the restart policy does not allow a restart");
        return is_lost(slot);
    }
    return true;
}

/* As find_state, but the log first learns of a lost lease, even if the program runs again by the
 * time that the host reaches the log. A VM with a lease of its own may be given up instead, so that
 * report waits for its next keeper. */
static bool find_report(const struct slot *slot, struct agent_step *out)
{
    const struct agent_vm *vm = &slot->vm;
    const struct lost_lease *lost = &slot->lost_lease;
    const bool is_known = find_state(slot, out);

    if (lost->turn != vm->turn || vm->cached || vm->want != VM_WANT_RUN || is_over(vm->state)) {
        return is_known;
    }
    if (!lost->is_logged && (vm->lease_ms == 0 || slot->folder.held)) {
        out->state = VM_CREATING;
        out->seen = (struct vm_seen){
            .port = vm->seen.port, .restarts = out->seen.restarts, .reason = LEASE_ENDED};
        return true;
    }
    /* The next keeper counts a restart but knows of no exit, which would read as exit code 0. */
    if (out->state == VM_CREATING && out->seen.restarts <= lost->restarts + 1 &&
        out->seen.reason == FLY__V1__VM_REASON__VM_REASON_NONE && out->seen.exit_code == 0 &&
        out->seen.signal == 0) {
        out->seen.reason = LEASE_ENDED;
    }
    return is_known;
}

/* Whether the log should have it. On the way to another state only restarts are news, that a
 * service has begun to run, a lost lease, and the beginning and end of a wait for a volume. */
static bool is_news(const struct agent_step *report)
{
    const struct agent_vm *vm = &report->vm;

    if (!vm_state_follows(vm->want, report->state)) {
        return false;
    }
    if (report->state == VM_CREATING || report->state == VM_STOPPING) {
        const bool runs = report->seen.reason == FLY__V1__VM_REASON__VM_REASON_CHECKING ||
                          report->seen.reason == FLY__V1__VM_REASON__VM_REASON_UNHEALTHY;
        const bool waits = report->seen.reason == FLY__V1__VM_REASON__VM_REASON_VOLUME_LEASE ||
                           vm->seen.reason == FLY__V1__VM_REASON__VM_REASON_VOLUME_LEASE;
        return report->state != vm->state || report->seen.restarts != vm->seen.restarts ||
               ((runs || waits || report->seen.reason == LEASE_ENDED) &&
                report->seen.reason != vm->seen.reason);
    }
    return report->state != vm->state || !vm_seen_equal(&report->seen, &vm->seen);
}

/* When its workload says that the VM goes; -1: not yet known, or never. */
static int64_t find_end(const struct slot *slot)
{
    const struct agent_folder *folder = &slot->folder;

    if (folder->remove && is_over(slot->vm.state)) {
        return slot->over_ms + (slot->vm.state == VM_FAILED ? AGENT_FAILED_MS : 0);
    }
    return folder->ttl_s != 0 ? slot->born_ms + (int64_t)folder->ttl_s * 1000 : -1;
}

static void sooner(int64_t *due_ms, int64_t at_ms)
{
    if (*due_ms < 0 || at_ms < *due_ms) {
        *due_ms = at_ms;
    }
}

/* What the log is told is told again, ever more slowly, until it shows. */
static bool tell(struct slot *slot, int64_t from_ms, int64_t now_ms, int64_t *due_ms)
{
    int64_t at_ms = from_ms > slot->tell_ms ? from_ms : slot->tell_ms;

    if (at_ms > now_ms) {
        sooner(due_ms, at_ms);
        return false;
    }
    slot->told++;
    slot->tell_ms = now_ms + pause_after(slot->told);
    return true;
}

static bool take_step(const struct agent_core *c, struct slot *slot, int64_t now_ms,
                      struct agent_step *out, int64_t *due_ms)
{
    if (find_action(c, slot, now_ms, out)) {
        if (slot->act_ms <= now_ms) {
            slot->act_ms = now_ms + AGENT_PATIENCE_MS;
            return true;
        }
        sooner(due_ms, slot->act_ms);
    }
    if (!slot->logged) {
        return false;
    }
    int64_t end_ms = slot->vm.cached ? -1 : find_end(slot);
    if (end_ms >= 0 && tell(slot, end_ms, now_ms, due_ms)) {
        *out = (struct agent_step){.action = AGENT_DESTROY, .vm = slot->vm};
        return true;
    }
    return find_report(slot, out) && is_news(out) && tell(slot, 0, now_ms, due_ms);
}

bool agent_core_next(struct agent_core *c, int64_t now_ms, struct agent_step *out, int64_t *due_ms)
{
    *due_ms = -1;
    for (uint32_t i = 0; i < c->count; i++) {
        uint32_t at = (c->at + i) % c->count;
        if (take_step(c, &c->slots[at], now_ms, out, due_ms)) {
            c->at = at + 1;
            return true;
        }
    }
    return false;
}

/* A keeper may run although a busy agent has not found it yet. */
bool agent_core_next_renewal(struct agent_core *c, struct agent_renewal *out)
{
    for (uint32_t i = 0; i < c->count; i++) {
        struct slot *slot = &c->slots[i];
        if (slot->logged && !slot->vm.cached && slot->lease_ms != slot->vm.lease_ms) {
            slot->lease_ms = slot->vm.lease_ms;
            *out = (struct agent_renewal){slot->id, slot->lease_ms};
            return true;
        }
    }
    return false;
}
