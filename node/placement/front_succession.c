#include "node/placement/front_succession.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/server/absence.h"
#include "node/server/version_gate.h"
#include "node/slice/host.h"
#include "proto/base/check.h"

/* What is wrong with the request; NULL: nothing. */
static const char *judge(const struct rpc_call *call, const Fly__V1__LaunchRequest *q, uint64_t *id)
{
    if (rpc_call_method(call) != &rpc_edge_launch || !q->whole_machine || q->n_candidates != 1 ||
        q->lease_s != 0 || q->maintenance) {
        return "a hand-over or a move is for one whole machine, which it names, and has no lease";
    }
    if (q->take) {
        if (q->starts_at_ms != 0 || q->moves[0] != '\0') {
            return "a hand-over begins at once, so it cannot be a booking";
        }
        return q->owner[0] != '\0' ? "only its recipient can accept an offer" : NULL;
    }
    if (q->starts_at_ms == 0 || !vmid_parse(q->moves, id) || *id == 0) {
        return "a move needs the whole id of a booking, and the new start";
    }
    return q->name[0] != '\0' || q->labels[0] != '\0' ? "a moved booking keeps its name and labels"
                                                      : NULL;
}

bool front_succession_read(const struct front *f, struct rpc_call *call,
                           const Fly__V1__LaunchRequest *q, struct launch_spec *spec)
{
    if (!front_succession_given(q)) {
        return true;
    }
    const char *fault = judge(call, q, &spec->terms.predecessor);

    if (fault != NULL) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "%s", fault);
        return false;
    }
    spec->succession.is_asked = true;
    return front_requires(f, call, q->take ? CHANGE_GUESTS : CHANGE_MOVED_BOOKINGS);
}

/* --- the predecessor --- */

struct search {
    struct line_question *question;
    front_line_ask *next;
};

static enum succession_lack find_offer(const struct machine_vms *vms, const char *subject,
                                       struct launch_spec *spec)
{
    const struct vm *vm = &vms->vms[0];

    if (vms->count == 0) {
        return vms->incomplete ? SUCCESSION_UNKNOWN : SUCCESSION_NO_HOLDER;
    }
    if (strcmp(vm->access.offered_to, subject) != 0) {
        return vm->whole && strcmp(vm->subject, subject) == 0 ? SUCCESSION_OWN
                                                              : SUCCESSION_NO_OFFER;
    }
    spec->terms.predecessor = vm->id;
    spec->succession.end_ms = vm->ends_ms;
    return SUCCESSION_FOUND;
}

static size_t find_index(const struct machine_vms *vms, uint64_t booking)
{
    char id[VMID_TEXT_SIZE];
    size_t i = 0;

    vmid_format(booking, id);
    while (i < vms->booking_count && strcmp(vms->bookings[i].id, id) != 0) {
        i++;
    }
    return i;
}

static enum succession_lack find_booking(const struct machine_vms *vms, const char *subject,
                                         struct launch_spec *spec)
{
    const size_t index = find_index(vms, spec->terms.predecessor);

    if (vms->count > 0 && vms->vms[0].id == spec->terms.predecessor) {
        return SUCCESSION_STARTED;
    }
    if (index == vms->booking_count) {
        /* Many shares can make the list incomplete too. The slice then decides. */
        return !vms->incomplete ? SUCCESSION_NO_BOOKING
               : vms->count > 0 ? SUCCESSION_FOUND
                                : SUCCESSION_UNKNOWN;
    }
    const struct machine_booking *b = &vms->bookings[index];

    if (b->maintenance) {
        return SUCCESSION_MAINTENANCE;
    }
    spec->succession.is_within = !b->missed && booking_ms(spec->terms.starts_s) >= b->starts_ms &&
                                 booking_ms(spec->terms.until_s) <= b->ends_ms;
    return strcmp(b->subject, subject) == 0 ? SUCCESSION_FOUND : SUCCESSION_NO_BOOKING;
}

static void on_listed(struct front *f, struct rpc_call *call, const struct machine_vms *vms,
                      void *user)
{
    const struct search search = *(struct search *)user;
    struct launch_spec *spec = &search.question->spec;

    free(user);
    if (call == NULL) {
        search.question->call = NULL;
        search.next(f, search.question, host_now());
        return;
    }
    const char *subject = spec->by[0] != '\0' ? spec->subject : front_user(call)->subject;

    spec->succession.lack =
        (spec->terms.starts_s != 0 ? find_booking : find_offer)(vms, subject, spec);
    spec->only_existing = spec->only_existing || spec->succession.lack != SUCCESSION_FOUND;
    search.next(f, search.question, host_now());
}

void front_succession_find(struct front *f, struct line_question *question, front_line_ask *next)
{
    const struct launch_region *entry = &question->spec.regions[0];

    if (entry->candidate_count == 0) { /* the launch says that the machine is unknown */
        next(f, question, host_now());
        return;
    }
    struct search *search = malloc(sizeof *search);

    FLY_CHECK(search != NULL);
    *search = (struct search){question, next};
    machine_vms_fetch(f, question->call, (const char *[]){entry->machine}, 1, on_listed, search);
}

/* --- refusals --- */

static void say_not_offered(const struct launch_spec *spec, struct refusal *r)
{
    const char *machine = spec->regions[0].machine;
    const Fly__V1__Reason reason = FLY__V1__REASON__REASON_NOT_OFFERED;

    if (spec->succession.lack == SUCCESSION_NO_HOLDER) {
        refusal_set(r, FLY_FAILED_PRECONDITION, reason, false, "reserve it in the usual way",
                    "%s has no reservation to take over", machine);
    } else if (spec->succession.lack == SUCCESSION_OWN) {
        refusal_set(r, FLY_FAILED_PRECONDITION, reason, false, NULL, "%s already holds %s",
                    spec->subject, machine);
    } else {
        refusal_set(r, FLY_FAILED_PRECONDITION, reason, false,
                    "its holder can offer it with `flyrpc give`", "%s is not offered to %s",
                    machine, spec->subject);
    }
}

void front_succession_say(const struct front *f, const struct launch_spec *spec, struct refusal *r)
{
    const struct launch_region *entry = &spec->regions[0];
    char id[VMID_TEXT_SIZE];

    vmid_format(spec->terms.predecessor, id);
    if (spec->succession.lack == SUCCESSION_UNKNOWN) {
        absence_refusal(f, entry->candidates[0], r, "cannot look up who has %s", entry->machine);
    } else if (spec->succession.lack == SUCCESSION_STARTED) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NOT_MOVABLE, false,
                    "`flyrpc extend` changes its end", "the booking %s has already started", id);
    } else if (spec->succession.lack == SUCCESSION_MAINTENANCE) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NOT_MOVABLE, false,
                    "destroy it, and plan another", "%s is a maintenance, which cannot be moved",
                    id);
    } else if (spec->succession.lack == SUCCESSION_NO_BOOKING) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NOT_MOVABLE, false,
                    "`flyrpc list --booked` shows the bookings", "%s has no booking %s of %s",
                    spec->subject, id, entry->machine);
    } else {
        say_not_offered(spec, r);
    }
}

struct machine_vms *front_succession_omit(const struct machine_vms *vms,
                                          const struct launch_spec *spec)
{
    if (vms == NULL || spec->terms.predecessor == 0) {
        return NULL;
    }
    const size_t index = find_index(vms, spec->terms.predecessor);

    if (index == vms->booking_count) {
        return NULL;
    }
    struct machine_vms *rest = malloc(sizeof *rest);

    FLY_CHECK(rest != NULL);
    *rest = *vms;
    rest->booking_count--;
    memmove(rest->bookings + index, rest->bookings + index + 1,
            (rest->booking_count - index) * sizeof rest->bookings[0]);
    return rest;
}
