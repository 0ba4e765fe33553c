/*
 * apply - takes an admin's machines file through three steps.
 *
 * A thread reads the text, because a large export would stall the loop. The peers then confirm the
 * stored version, with which the new rows are compared. Finally, the rows become this peer's wish,
 * and the call waits until the peers have decided on the next version.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster_file/authors.h"
#include "node/cluster_file/calls.h"
#include "node/cluster_file/plan.h"
#include "node/cluster_file/team_rows.h"
#include "node/config/config.h"
#include "node/server/absence.h"
#include "node/server/front_timers.h"
#include "node/server/version_gate.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/model/devices.h"

enum { APPLIES_MAX = 4, DECIDE_MS = 20000, ROWS_PER_MS = 8, NAME_MAX_BYTES = 100 };
enum { ROWS_BYTES_MAX = 400 << 10 };

struct applying {
    struct front_timer timer;
    struct file_replica *replica;
    struct rpc_call *call;
    const Fly__V1__ApplyMachinesRequest *request;
    uint32_t *applies;
    char by[FLY_NAME_SIZE];
    const char *name;

    /* These belong to the thread until it sets `is_read`. */
    ProtobufCBinaryData text;
    struct inventory inventory;
    struct fly_error error;
    pthread_t thread;
    atomic_bool is_read;

    uint64_t confirmation;
    int64_t until_ms;
    Fly__V1__ApplyMachinesReply reply;
    struct pool pool;
};

static void finish(struct applying *x)
{
    (*x->applies)--;
    free(x->text.data);
    inventory_fini(&x->inventory);
    pool_free(&x->pool);
    free(x);
}

static bool may_wait(const struct applying *x)
{
    return !x->replica->f->stopping && !rpc_call_cancelled(x->call) &&
           fly_clock_boot_ms() < x->until_ms;
}

static void refuse_version(const struct applying *x)
{
    front_refuse(x->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                 "another admin may have applied a file: look at a new plan before you replace it",
                 "the cluster's machines file has version %llu, but this file is to replace "
                 "version %llu",
                 (unsigned long long)x->replica->shown.version,
                 (unsigned long long)x->request->replaces);
}

static bool is_stored(const struct file_replica *r, const struct file_digest *digest)
{
    return file_digest_equal(&r->agreement.peers[0]->votes.decided.digest, digest);
}

static void await_decision(struct front *f, struct front_timer *timer)
{
    struct applying *x = FLY_CONTAINER(timer, struct applying, timer);
    struct file_replica *r = x->replica;

    if (r->shown.version == x->request->replaces && may_wait(x)) {
        front_timer_set(f, timer, FILE_CALL_LOOK_MS, await_decision);
        return;
    }
    if (r->shown.version == x->request->replaces) {
        front_refuse(x->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OUTCOME_UNKNOWN, true,
                     "check the peers and their disks with `flyrpc doctor`, and apply it again",
                     "a majority of the peers has not stored the file yet, but may still do so");
    } else if (is_stored(r, &r->agreement.wish.digest)) {
        x->reply.version = r->shown.version;
        fly_log_info("machines_file.applied", F_U64("version", x->reply.version),
                     F_U64("added", x->reply.added), F_U64("removed", x->reply.removed),
                     F_STR("by", x->by));
        rpc_call_reply(x->call, &x->reply.base);
    } else {
        refuse_version(x);
    }
    r->agreement.wish.present = false;
    file_replica_wake(r);
    finish(x);
}

/* False: the call has been answered. A file that is already stored succeeds whichever version it
 * names, so that a caller can repeat a call whose reply was lost. */
static bool needs_decision(const struct applying *x, const struct file_content *content)
{
    const Fly__V1__ApplyMachinesReply *plan = &x->reply;
    const bool erases = plan->n_erased > 0;

    if (content->count == 0) {
        front_turn_away(x->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "%s: has no machines with a size", x->name);
    } else if (x->request->plan || (is_stored(x->replica, &content->digest) && !plan->damaged)) {
        rpc_call_reply(x->call, &plan->base);
    } else if (x->request->replaces != plan->version) {
        refuse_version(x);
    } else if (!x->request->confirmed &&
               (plan->removed > 0 || plan->damaged || erases || plan->opened > 0)) {
        front_turn_away(x->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "look at the plan, and then confirm it",
                        "this file %s, which needs a confirmation",
                        plan->opened > 0    ? "opens machines of teams to everybody"
                        : plan->damaged     ? "replaces a damaged one"
                        : plan->removed > 0 ? "removes machines"
                                            : "erases a whole column");
    } else {
        return true;
    }
    return false;
}

static void refuse_file(struct applying *x)
{
    struct inventory *inventory = &x->inventory;
    Fly__V1__Refusal refusal = FLY__V1__REFUSAL__INIT;
    char hint[REFUSAL_TEXT_SIZE] = "";
    size_t used = 0;

    for (size_t i = 1; i < inventory->bad_line_count && i < INVENTORY_BAD_LINES_MAX; i++) {
        fly_text_append(hint, sizeof hint, &used, "%s%u", i == 1 ? "other bad lines: " : ", ",
                        inventory->bad_lines[i]);
    }
    if (inventory->bad_line_count > INVENTORY_BAD_LINES_MAX) {
        fly_text_append(hint, sizeof hint, &used, " and more");
    }
    refusal.message = x->error.text;
    refusal.hint = hint;
    refusal.bad_rows = inventory->bad_rows;
    refusal.n_bad_rows = inventory->bad_line_count < INVENTORY_BAD_LINES_MAX
                             ? inventory->bad_line_count
                             : INVENTORY_BAD_LINES_MAX;
    uint8_t *detail = pool_take(&x->pool, fly__v1__refusal__get_packed_size(&refusal) + 1, 1);
    rpc_call_turn_away(x->call, FLY_INVALID_ARGUMENT, x->error.text,
                       (struct fly_bytes){detail, fly__v1__refusal__pack(&refusal, detail)});
}

/* A restore closes machines before their rows exist, and only this reader knows the rows. */
static void list_rows(struct applying *x)
{
    const size_t count = x->inventory.machine_count;
    size_t bytes = 0;

    x->reply.rows = (Fly__V1__MachineRow **)pool_take(&x->pool, count + 1, sizeof(void *));
    for (size_t i = x->request->rows_from; i < count && bytes < ROWS_BYTES_MAX; i++) {
        const struct inventory_machine *row = &x->inventory.machines[i];
        Fly__V1__MachineRow *m = pool_message(&x->pool, &fly__v1__machine_row__descriptor);
        m->name = pool_text(&x->pool, row->name);
        m->region = pool_text(&x->pool, row->region);
        m->address = pool_text(&x->pool, row->address);
        m->clean_s = row->clean_s;
        bytes += fly__v1__machine_row__get_packed_size(m) + 3;
        x->reply.rows[x->reply.n_rows++] = m;
    }
}

/* False: refused here. */
static bool check_device_lists(const struct applying *x)
{
    struct devices devices;

    for (size_t i = 0; i < x->inventory.machine_count; i++) {
        if (devices_parse_row(x->inventory.machines[i].devices, &devices, NULL) == FLY_OK &&
            devices_have_gaps(&devices)) {
            return front_requires(x->replica->f, x->call, CHANGE_DEVICE_LISTS);
        }
    }
    return true;
}

/* False: refused here. A default must not replace the values of a machine that a silent peer has.
 */
static bool check_defaults(const struct applying *x)
{
    const uint32_t unheard = absence_unheard(x->replica->f);
    struct refusal r;

    if (x->inventory.default_count == 0 || unheard == 0) {
        return true;
    }
    absence_refusal(x->replica->f, unheard, &r,
                    "%s lacks regions or sizes, and its new rows may be existing machines",
                    x->name);
    refusal_turn_away(x->call, &r);
    return false;
}

static void compare(struct applying *x, bool damaged)
{
    struct file_replica *r = x->replica;

    fly__v1__apply_machines_reply__init(&x->reply);
    x->reply.version = r->shown.version;
    x->reply.damaged = damaged;
    if (file_plan(&r->shown, r->f->config.catalog, &x->inventory, &x->reply, &x->pool, &x->error) !=
        FLY_OK) {
        refuse_file(x);
        finish(x);
        return;
    }
    if (!team_rows_check(r->f, x->call, &x->inventory) || !check_device_lists(x) ||
        !check_defaults(x)) {
        finish(x);
        return;
    }
    if (x->request->restores && x->request->plan) {
        list_rows(x);
    }
    struct file_content *content =
        file_content_pack(&x->inventory, file_authors_derive(&r->shown, &x->inventory, x->by));
    if (!needs_decision(x, content)) {
        file_content_free(content);
        finish(x);
        return;
    }
    r->agreement.wish = (struct file_wish){.present = true,
                                           .despite_damage = damaged,
                                           .replaces = x->request->replaces,
                                           .digest = content->digest};
    file_copy_add(&r->copy, content);
    file_replica_wake(r);
    x->until_ms = file_call_limit(x->call, fly_clock_boot_ms(), DECIDE_MS);
    front_timer_set(r->f, &x->timer, FILE_CALL_LOOK_MS, await_decision);
}

static void refuse_unconfirmed(const struct applying *x)
{
    const struct file_replica *r = x->replica;
    char silent[160] = "";
    size_t used = 0;

    for (uint32_t i = 1; i < r->agreement.peer_count; i++) {
        const struct file_contact *c = file_contact_at(r, i);
        const struct gossip_member *m = directory_member(r->f->config.directory, &c->peer.id);
        if (m != NULL && (!c->peer.answers || c->answered <= x->confirmation)) {
            fly_text_append(silent, sizeof silent, &used, "%s%s",
                            used == 0 ? ": no answer from " : ", ", m->credential.name);
        }
    }
    if (used == 0 && agreement_can_decide(&r->agreement)) {
        front_turn_away(x->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true,
                        "try again in a moment",
                        "the peers are still storing another version of the machines file");
    } else {
        front_turn_away(
            x->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
            "start the nodes that are down, or remove them with `flyrpc machines remove`",
            "too few peers are reachable to store the machines file%s", silent);
    }
}

static void await_confirmation(struct front *f, struct front_timer *timer)
{
    struct applying *x = FLY_CONTAINER(timer, struct applying, timer);
    const struct agreement *a = &x->replica->agreement;
    const enum file_standing standing = file_replica_standing(x->replica, x->confirmation);
    /* A peer that has just started or joined reports its machines in a moment. */
    const bool awaits_machines =
        inventory_is_short(&x->inventory) && absence_unheard(f) != 0 && may_wait(x);

    if (standing != FILE_UNCONFIRMED && !awaits_machines && !f->stopping &&
        !rpc_call_cancelled(x->call) &&
        (x->request->plan || (!a->wish.present && agreement_can_decide(a)))) {
        compare(x, standing == FILE_DAMAGED);
    } else if (may_wait(x)) {
        front_timer_set(f, timer, FILE_CALL_LOOK_MS, await_confirmation);
    } else {
        refuse_unconfirmed(x);
        finish(x);
    }
}

static void await_reader(struct front *f, struct front_timer *timer)
{
    struct applying *x = FLY_CONTAINER(timer, struct applying, timer);

    if (!atomic_load(&x->is_read) && !f->stopping) {
        front_timer_set(f, timer, FILE_CALL_LOOK_MS, await_reader);
        return;
    }
    FLY_CHECK(pthread_join(x->thread, NULL) == 0);
    if (x->error.status != FLY_OK) {
        refuse_file(x);
        finish(x);
        return;
    }
    x->confirmation = file_replica_confirm(x->replica);
    /* The peers of a large file are busy for longer, and a refusal costs another upload. */
    x->until_ms =
        file_call_limit(x->call, fly_clock_boot_ms(),
                        FILE_CONFIRM_MS + directory_peer_allowance_ms(f->config.directory) +
                            (int64_t)(x->inventory.machine_count / ROWS_PER_MS));
    front_timer_set(f, timer, FILE_CALL_LOOK_MS, await_confirmation);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct inventory_machine *)a)->name,
                  ((const struct inventory_machine *)b)->name);
}

static void *read_text(void *user)
{
    struct applying *x = user;
    struct inventory *inventory = &x->inventory;

    x->error.status = inventory_parse_machines(
        inventory, x->name, (struct fly_bytes){x->text.data, x->text.len}, &x->error);
    free(x->text.data);
    x->text.data = NULL;
    if (x->error.status == FLY_OK) {
        qsort(inventory->machines, inventory->machine_count, sizeof inventory->machines[0],
              compare_names);
    }
    atomic_store(&x->is_read, true);
    return NULL;
}

/* The reader warns of unknown regions, and of a city in place of its code. */
static void copy_regions(const struct catalog *catalog, struct inventory *inventory)
{
    inventory->region_count = catalog_region_count(catalog);
    inventory->regions = calloc(inventory->region_count + 1, sizeof inventory->regions[0]);
    FLY_CHECK(inventory->regions != NULL);
    for (uint32_t i = 0; i < inventory->region_count; i++) {
        struct inventory_region *to = &inventory->regions[i];
        (void)fly_copy_string(to->code, sizeof to->code, catalog_region_at(catalog, i)->code);
        (void)fly_copy_string(to->city, sizeof to->city, catalog_region_at(catalog, i)->city);
    }
}

void file_serve_apply(struct file_replica *r, const struct front_request *in,
                      ProtobufCBinaryData text, uint32_t *applies)
{
    const Fly__V1__ApplyMachinesRequest *q = in->message;
    struct applying *x = calloc(1, sizeof *x);

    FLY_CHECK(x != NULL);
    x->replica = r;
    x->call = in->call;
    x->request = q;
    x->applies = applies;
    x->text = text;
    x->name = q->name[0] != '\0' && strlen(q->name) <= NAME_MAX_BYTES ? q->name : "file";
    x->inventory.for_cluster = true;
    x->inventory.of_backup = q->restores;
    (void)fly_copy_string(x->by, sizeof x->by, in->user->subject);
    copy_regions(r->f->config.catalog, &x->inventory);
    (*applies)++;
    if (q->region[0] != '\0' &&
        (!config_take_code(q->region, x->inventory.default_region) || region_is_any(q->region))) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "a region code must be 2 to 8 letters and digits, and cannot be ANY");
    } else if (*applies > APPLIES_MAX || pthread_create(&x->thread, NULL, read_text, x) != 0) {
        front_refuse_overloaded(in->call, "machines files");
    } else {
        front_timer_set(r->f, &x->timer, FILE_CALL_LOOK_MS, await_reader);
        return;
    }
    finish(x);
}
