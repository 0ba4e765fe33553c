/*
 * restore_holdings - closes, cordons and books the machines that a restore adds.
 *
 * The closures precede the machines file, so no such machine is ever open. A machine that is free
 * but booked is closed too, until it has its bookings. Whatever is still closed counts as added, so
 * a repeated restore finishes an interrupted one.
 */
#include <stdlib.h>
#include <string.h>

#include "client/backup/restore.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/machines_file.rpc.h"
#include "proto/model/cordon_note.h"
#include "proto/model/word_list.h"

enum { PER_CALL = 1000, NOTES_MAX = 100 };

#define BEFORE_BOOKINGS "restored, and about to get its bookings"

struct restored_machine {
    Fly__V1__MachineClosure closure;
    const Fly__V1__SavedMachine *saved; /* may be NULL */
    const char *why;                    /* it stays closed; NULL: it does not */
    bool is_new;                        /* and not from an interrupted restore */
};

static bool is_due(const struct restoring *r, const Fly__V1__Vm *booking)
{
    return booking->ends_at_ms / 1000 > session_wall_ms(&r->job->command->session) / 1000 + 1;
}

/* NULL: nobody can be using the machine, and it needs no cleaning. */
static const char *find_doubt(struct restoring *r, const Fly__V1__MachineRow *row,
                              const Fly__V1__SavedMachine *saved)
{
    char text[HOLDING_TEXT_SIZE];

    if (saved != NULL && saved->holder[0] != '\0') {
        return backup_text(r->job, "it had %s", saved->holder);
    }
    for (size_t i = 0; saved != NULL && i < saved->n_bookings; i++) {
        if (saved->bookings[i]->starts_at_ms <= session_wall_ms(&r->job->command->session)) {
            return backup_text(r->job, "it had %s", holding_text_utc(saved->bookings[i], text));
        }
    }
    if (r->manifest->holdings == NULL || r->manifest->holdings->outdated) {
        return "the backup does not say who had it";
    }
    return row->clean_s != 0 ? "it may have been used since the backup" : NULL;
}

/* Cut between characters, for the ledger. */
static char *reason_of(struct restoring *r, const char *why)
{
    char *reason = backup_alloc(r->job, CORDON_REASON_SIZE);

    text_clean(backup_text(r->job, "restored: %s", why), reason, CORDON_REASON_SIZE);
    return cordon_reason_ok(reason) ? reason : backup_text(r->job, "restored");
}

/* A busy machine keeps its name when its row gets another. `places` has indices by address. */
static const Fly__V1__SavedMachine *find_saved(const struct restoring *r, const json_t *places,
                                               const Fly__V1__MachineRow *row)
{
    const Fly__V1__SavedMachine *saved = backup_find_machine(r->manifest->holdings, row->name);
    const json_t *index = json_object_get(places, row->address);

    return saved == NULL && index != NULL
               ? r->manifest->holdings->machines[json_integer_value(index)]
               : saved;
}

static void plan_machine(struct restoring *r, const Fly__V1__MachineRow *row,
                         const Fly__V1__SavedMachine *saved, bool is_new)
{
    const char *why = find_doubt(r, row, saved);

    if (why == NULL && !is_new) {
        why = "an earlier restore has closed it";
    }
    if (saved == NULL && why == NULL) {
        return;
    }
    struct restored_machine *m = backup_alloc(r->job, sizeof *m);
    *m = (struct restored_machine){FLY__V1__MACHINE_CLOSURE__INIT, saved, why, is_new};
    m->closure.name = row->name;
    m->closure.region = row->region;
    m->closure.address = row->address;
    if (why != NULL || saved->n_bookings > 0) {
        m->closure.closed_reason =
            why != NULL ? reason_of(r, why) : backup_text(r->job, BEFORE_BOOKINGS);
    }
    if (saved != NULL) {
        m->closure.cordoned = saved->cordoned;
        m->closure.cordoned_by = saved->cordoned_by;
        m->closure.cordon_reason = saved->cordon_reason;
    }
    BACKUP_APPEND(r->job, r, machines, m);
}

static char *place_of(struct restoring *r, const char *region, const char *address)
{
    return backup_text(r->job, "%s %s", region, address);
}

bool restore_plan_holdings(struct restoring *r, Fly__V1__MachineRow *const *rows, size_t count)
{
    const Fly__V1__ListMachinesReply *now = backup_list_machines(r->job);
    json_t *present = json_object(); /* by name and by place: whether a restore has closed it */
    const Fly__V1__SavedHoldings *saved = r->manifest->holdings;
    json_t *places = json_object();

    for (size_t i = 0; saved != NULL && i < saved->n_machines; i++) {
        if (saved->machines[i]->address[0] != '\0') {
            (void)json_object_set_new(places, saved->machines[i]->address,
                                      json_integer((json_int_t)i));
        }
    }
    for (size_t i = 0; now != NULL && i < now->n_machines; i++) {
        const Fly__V1__Machine *m = now->machines[i];
        (void)json_object_set_new(present, m->name, json_boolean(m->closed_by_restore));
        if (m->address[0] != '\0' && m->host == NULL) {
            (void)json_object_set_new(present, place_of(r, m->region, m->address), json_false());
        }
    }
    for (size_t i = 0; now != NULL && i < count; i++) {
        const json_t *by_name = json_object_get(present, rows[i]->name);
        if (json_is_true(by_name) ||
            (by_name == NULL &&
             json_object_get(present, place_of(r, rows[i]->region, rows[i]->address)) == NULL)) {
            plan_machine(r, rows[i], find_saved(r, places, rows[i]), by_name == NULL);
        }
    }
    json_decref(present);
    json_decref(places);
    r->has_planned_machines = now != NULL;
    return now != NULL;
}

void restore_drop_new_machines(struct restoring *r)
{
    const size_t count = r->n_machines;

    r->n_machines = 0;
    for (size_t i = 0; i < count; i++) {
        if (!r->machines[i]->is_new) {
            r->machines[r->n_machines++] = r->machines[i];
        }
    }
}

void restore_note_holdings(struct restoring *r)
{
    size_t closed = 0;

    for (size_t i = 0; i < r->n_machines; i++) {
        const struct restored_machine *m = r->machines[i];
        const bool had_holder = m->saved != NULL && m->saved->holder[0] != '\0';
        if (m->why != NULL && (closed++ < NOTES_MAX || had_holder)) {
            restore_note(r, backup_text(r->job, "machine %s stays closed, because %s",
                                        m->closure.name, m->why));
        }
        if (m->is_new && m->closure.cordoned) {
            restore_note(r, backup_text(r->job, "machine %s is cordoned, as in the backup%s%s",
                                        m->closure.name,
                                        m->closure.cordon_reason[0] != '\0' ? ": " : "",
                                        m->closure.cordon_reason));
        }
    }
    if (closed > 0) {
        restore_note(r, backup_text(r->job,
                                    "%zu machine%s closed: when nobody works there any more, run "
                                    "`flyrpc machines uncordon --restored`. A machine with `clean` "
                                    "is then cleaned first",
                                    closed, closed == 1 ? " stays" : "s stay"));
    }
}

bool restore_close_machines(struct restoring *r)
{
    Fly__V1__MachineClosure *batch[PER_CALL];
    Fly__V1__CloseRestoredRequest request = FLY__V1__CLOSE_RESTORED_REQUEST__INIT;

    request.machines = batch;
    for (size_t i = 0; i < r->n_machines; i++) {
        if (r->machines[i]->is_new) {
            batch[request.n_machines++] = &r->machines[i]->closure;
        }
        if (request.n_machines == PER_CALL || (request.n_machines > 0 && i + 1 == r->n_machines)) {
            if (backup_call(r->job, &rpc_machines_file_close_restored, &request.base) == NULL) {
                return false;
            }
            request.n_machines = 0;
        }
    }
    return true;
}

static bool was_removed(const struct restoring *r, const Fly__V1__TokensReply *book,
                        const char *user)
{
    for (size_t i = 0; i < book->n_tokens; i++) {
        const Fly__V1__TokenNote *note = book->tokens[i];
        if (note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT &&
            strcmp(note->value, user) == 0 && note->revoked_at_ms >= r->manifest->time_ms) {
            return true;
        }
    }
    return false;
}

static void allow_guests(struct restoring *r, const Fly__V1__TokensReply *tokens, char *vm,
                         const char *guests)
{
    Fly__V1__ChangeAccessRequest request = FLY__V1__CHANGE_ACCESS_REQUEST__INIT;
    char guest[WORD_LIST_WORD_SIZE];

    request.vm = vm;
    request.change = FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_ALLOWED;
    request.user = guest;
    for (const char *at = guests[0] != '\0' ? guests : NULL; word_list_next(&at, guest);) {
        char *what = backup_text(r->job, "the guest %s of the booking %s", guest, vm);
        if (was_removed(r, tokens, guest)) {
            restore_note(r, backup_text(r->job, "%s does not return: that user was removed", what));
        } else if (backup_call(r->job, &rpc_edge_change_access, &request.base) == NULL) {
            (void)restore_problem(r, what, "in the backup", "");
        }
    }
}

/* NULL: the machine's bookings are not known. */
static const Fly__V1__ListReply *list_bookings(struct restoring *r, char *machine)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.machine = machine;
    request.state = FLY__V1__VM_STATE__VM_STATE_BOOKED;
    request.limit = PER_CALL;
    const Fly__V1__ListReply *page = backup_call(r->job, &rpc_edge_list, &request.base);
    return page != NULL && page->n_unreachable == 0 && page->next == 0 ? page : NULL;
}

static bool may_have(const Fly__V1__ListReply *bookings, const char *vm)
{
    for (size_t i = 0; bookings != NULL && i < bookings->n_vms; i++) {
        if (strcmp(bookings->vms[i]->id, vm) == 0) {
            return true;
        }
    }
    return bookings == NULL;
}

/* False: the cluster does not take bookings now, so the others need not wait for it too. */
static bool book(struct restoring *r, const Fly__V1__TokensReply *tokens,
                 const struct restored_machine *m, Fly__V1__Vm saved)
{
    Fly__V1__Vm *booking = &saved;
    Fly__V1__RestoreBookingRequest request = FLY__V1__RESTORE_BOOKING_REQUEST__INIT;
    char text[HOLDING_TEXT_SIZE];

    (void)holding_text_utc(booking, text);
    if (!is_due(r, booking) || was_removed(r, tokens, booking->subject)) {
        restore_note(r,
                     backup_text(r->job, "%s, does not return: %s", text,
                                 is_due(r, booking) ? "its user was removed" : "its time is over"));
        return true;
    }
    booking->machine = m->closure.name;
    request.booking = booking;
    /* The owner may have removed a guest since an earlier restore has brought the booking back. */
    const bool may_repeat = !m->is_new && booking->guests[0] != '\0';
    const Fly__V1__ListReply *earlier = may_repeat ? list_bookings(r, m->closure.name) : NULL;
    const Fly__V1__RestoreBookingReply *reply =
        backup_call(r->job, &rpc_machines_file_restore_booking, &request.base);
    if (reply == NULL) {
        (void)restore_problem(r, text, "in the backup", "");
        return r->job->error.status == FLY_ALREADY_EXISTS;
    }
    restore_done(r, text, backup_text(r->job, "as %s", reply->vm), "");
    if (may_repeat && may_have(earlier, reply->vm)) {
        restore_note(r, backup_text(r->job,
                                    "the booking %s keeps its present guests; the backup has %s",
                                    reply->vm, booking->guests));
    } else {
        allow_guests(r, tokens, reply->vm, booking->guests);
    }
    return true;
}

void restore_bookings(struct restoring *r)
{
    const Fly__V1__TokensRequest ask = FLY__V1__TOKENS_REQUEST__INIT;
    Fly__V1__OpenRestoredRequest open = FLY__V1__OPEN_RESTORED_REQUEST__INIT;
    const Fly__V1__TokensReply *tokens =
        r->n_machines > 0 ? backup_call(r->job, &rpc_edge_tokens, &ask.base) : NULL;
    bool good = tokens != NULL;

    for (size_t i = 0; good && i < r->n_machines; i++) {
        const struct restored_machine *m = r->machines[i];
        for (size_t k = 0; good && m->saved != NULL && k < m->saved->n_bookings; k++) {
            good = book(r, tokens, m, *m->saved->bookings[k]);
        }
        if (good && m->why == NULL && m->saved->n_bookings > 0) {
            BACKUP_APPEND(r->job, &open, machines, m->closure.name);
        }
    }
    for (bool more = open.n_machines > 0; more;) {
        const Fly__V1__OpenRestoredReply *reply =
            backup_call(r->job, &rpc_machines_file_open_restored, &open.base);
        good = good && reply != NULL;
        more = reply != NULL && reply->more;
    }
    if (!good && r->n_machines > 0) {
        (void)restore_problem(r, "the remaining", "bookings, which a repeated restore makes", "");
    }
}
