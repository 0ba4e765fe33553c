#include "client/lib/holdings.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_devices.h"
#include "client/lib/output/shape_line.h"
#include "client/lib/ssh_keys.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/line.rpc.h"
#include "fly/v1/ssh_keys.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/model/machine.h"

enum { VMS_PER_PAGE = 1000, MACHINES_PER_PAGE = 4000 };

static const char *const words[] = {
#define ROW(name, word) [name] = (word),
    HOLDING_KINDS(ROW)
#undef ROW
};

struct search {
    struct holdings *out;
    struct session *session;
    const struct holdings_query *query;
    const char *slice; /* of the query's node; "": it has none */
};

/* Doubles the array whenever `count` reaches a power of two. */
static void *make_room(void *array, size_t count, size_t size)
{
    if ((count & (count - 1)) == 0) {
        array = reallocarray(array, count > 0 ? 2 * count : 1, size);
        FLY_CHECK(array != NULL);
    }
    return array;
}

/* NULL: the call has failed, so these kinds are incomplete. */
static const void *ask(const struct search *s, uint32_t kinds, const struct rpc_method *method,
                       const ProtobufCMessage *request)
{
    struct holdings *out = s->out;
    struct failure failure = {0};

    out->replies = make_room(out->replies, out->reply_count, sizeof *out->replies);
    struct rpc_reply *reply = &out->replies[out->reply_count++];
    *reply = (struct rpc_reply){0};
    if ((method == &rpc_ssh_keys_list ? ssh_keys_ask : session_call_again)(
            s->session, method, request, s->query->timeout_ms, reply, &failure) == FLY_OK) {
        return reply->message;
    }
    /* A cluster with an edge of the previous release has no teams. */
    if (method == &rpc_edge_teams && failure.status == FLY_UNIMPLEMENTED) {
        failure_fini(&failure);
        return NULL;
    }
    out->incomplete |= kinds & s->query->kinds;
    if (out->failure.status == FLY_OK) {
        out->failure = failure;
    } else {
        failure_fini(&failure);
    }
    return NULL;
}

bool holdings_lack(const struct holdings *holdings, const char *name)
{
    for (size_t i = 0; i < holdings->silent_count; i++) {
        if (strcmp(holdings->silent[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* `wanted` NULL: any. */
static bool is_wanted(const char *wanted, const char *name)
{
    return wanted == NULL || strcmp(wanted, name) == 0;
}

static void note_silence(const struct search *s, uint32_t kinds, const char *wanted,
                         const char *name)
{
    struct holdings *out = s->out;

    if (!is_wanted(wanted, name)) {
        return;
    }
    out->incomplete |= kinds & s->query->kinds;
    if (!holdings_lack(out, name)) {
        out->silent = make_room((void *)out->silent, out->silent_count, sizeof *out->silent);
        out->silent[out->silent_count++] = name;
    }
}

static bool is_asked_about(const struct holdings_query *query, const char *machine)
{
    for (size_t i = 0; i < query->machine_count; i++) {
        if (strcmp(query->machines[i], machine) == 0) {
            return true;
        }
    }
    return query->machines == NULL;
}

static void add(const struct search *s, struct holding holding)
{
    struct holdings *out = s->out;

    if ((s->query->kinds & HOLDINGS_OF(holding.kind)) != 0 &&
        is_wanted(s->query->user, holding.owner) && is_asked_about(s->query, holding.machine)) {
        out->items = make_room(out->items, out->count, sizeof *out->items);
        out->items[out->count++] = holding;
    }
}

/* --- the slices --- */

/* False: the node's slice is not known. */
static bool find_slice(struct search *s)
{
    const Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    const Fly__V1__SlicesReply *all =
        ask(s,
            HOLDINGS_ALL &
                ~(HOLDINGS_WAITING | HOLDINGS_OF(HOLDING_SSH_KEY) | HOLDINGS_OF(HOLDING_TEAM)),
            &rpc_admin_slices, &request.base);

    s->slice = "";
    for (size_t i = 0; all != NULL && i < all->n_slices; i++) {
        const Fly__V1__SliceInfo *slice = all->slices[i];
        if (strcmp(slice->node, s->query->node) == 0 && !slice->retired &&
            strcmp(slice->state, "forgotten") != 0) {
            s->slice = slice->slice;
        }
    }
    return all != NULL;
}

static enum holding_kind kind_of_vm(const Fly__V1__Vm *vm)
{
    if (vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED) {
        return vm->missed ? HOLDING_MISSED_BOOKING : HOLDING_BOOKING;
    }
    return vm->reserved ? HOLDING_RESERVATION : HOLDING_VM;
}

static void list_pages(const struct search *s, uint32_t kinds, Fly__V1__ListRequest request,
                       void (*take)(const struct search *s, const Fly__V1__Vm *vm))
{
    request.limit = VMS_PER_PAGE;
    if (s->query->machine_count <= FLY_LIST_MACHINES_MAX) {
        request.machines = (char **)(uintptr_t)s->query->machines;
        request.n_machines = s->query->machine_count;
    }
    do {
        const Fly__V1__ListReply *page = ask(s, kinds, &rpc_edge_list, &request.base);
        for (size_t i = 0; page != NULL && i < page->n_vms; i++) {
            if (is_wanted(s->slice, page->vms[i]->slice)) {
                take(s, page->vms[i]);
            }
        }
        for (size_t i = 0; page != NULL && i < page->n_unreachable; i++) {
            note_silence(s, kinds, s->slice, page->unreachable[i]);
        }
        request.after = page != NULL ? page->next : 0;
    } while (request.after != 0);
}

static void add_vm(const struct search *s, const Fly__V1__Vm *vm)
{
    add(s, (struct holding){kind_of_vm(vm), vm->subject, vm->machine, .vm = vm});
}

static void list_vms(const struct search *s)
{
    const uint32_t kinds = HOLDINGS_STARTED | HOLDINGS_BOOKED;
    const struct holdings_query *q = s->query;
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.subject = q->user != NULL ? (char *)(uintptr_t)q->user : request.subject;
    request.reserved = (q->kinds & HOLDINGS_OF(HOLDING_VM)) == 0;
    if ((q->kinds & HOLDINGS_STARTED) == 0) {
        request.state = FLY__V1__VM_STATE__VM_STATE_BOOKED;
    } else {
        request.with_booked = (q->kinds & HOLDINGS_BOOKED) != 0;
    }
    list_pages(s, kinds, request, add_vm);
}

static char *copy_text(struct holdings *out, const char *text)
{
    char *copy = strdup(text);

    FLY_CHECK(copy != NULL);
    out->texts = make_room((void *)out->texts, out->text_count, sizeof *out->texts);
    out->texts[out->text_count++] = copy;
    return copy;
}

static void add_shares(const struct search *s, const Fly__V1__Vm *vm)
{
    for (char *rest = vm->guests[0] != '\0' ? copy_text(s->out, vm->guests) : NULL; rest != NULL;) {
        add(s, (struct holding){HOLDING_GUEST, strsep(&rest, ","), vm->machine, .vm = vm});
    }
    if (vm->offered_to[0] != '\0') {
        add(s, (struct holding){HOLDING_OFFER, vm->offered_to, vm->machine, .vm = vm});
    }
}

static void list_shares(const struct search *s)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct failure failure = {0};

    (void)session_requires(s->session, CHANGE_GUESTS, s->query->timeout_ms, &failure);
    if (failure.reason != FLY__V1__REASON__REASON_OLDER_NODE) {
        request.reserved = request.with_booked = true;
        request.shared_with = (char *)(uintptr_t)(s->query->user != NULL ? s->query->user : "");
        list_pages(s, HOLDINGS_SHARED, request, add_shares);
    }
    failure_fini(&failure);
}

static void add_closures(const struct search *s, const Fly__V1__Machine *m)
{
    if (m->care != NULL && m->care->state != FLY__V1__CARE_STATE__CARE_DOWN) {
        add(s, (struct holding){HOLDING_CLEANING, m->care->last_owner, m->name, .closed = m});
    }
    if (m->cordoned) {
        add(s, (struct holding){HOLDING_CORDON, m->cordoned_by, m->name, .closed = m});
    }
}

static void list_machines(const struct search *s)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;

    request.limit = MACHINES_PER_PAGE;
    if (s->query->machine_count == 1) {
        request.name_prefix = (char *)(uintptr_t)s->query->machines[0];
    }
    for (bool more = true; more;) {
        const Fly__V1__ListMachinesReply *page =
            ask(s, HOLDINGS_CLOSING, &rpc_edge_machines, &request.base);
        if (page == NULL) {
            return;
        }
        for (size_t i = 0; i < page->n_machines; i++) {
            if (is_wanted(s->slice, page->machines[i]->slice)) {
                add_closures(s, page->machines[i]);
            }
        }
        for (size_t i = 0; i < page->n_unheard; i++) {
            note_silence(s, HOLDINGS_CLOSING, s->slice, page->unheard[i]);
        }
        request.after = page->next;
        more = page->next[0] != '\0';
    }
}

/* --- the line and the edges --- */

/* The first machine that the launch names and the query asks about; or "". */
static const char *named_machine(const struct search *s, const Fly__V1__LaunchRequest *launch)
{
    for (size_t i = 0; launch != NULL && i < launch->n_candidates; i++) {
        if (is_asked_about(s->query, launch->candidates[i])) {
            return launch->candidates[i];
        }
    }
    return "";
}

static void add_waiter(const struct search *s, const char *owner, const Fly__V1__Demand *demand)
{
    const bool is_detached = demand->detached != NULL;
    const char *machine = named_machine(s, demand->launch);

    for (size_t i = 0; machine[0] == '\0' && i < demand->n_more_parts; i++) {
        machine = named_machine(s, demand->more_parts[i]->launch);
    }
    /* Any other waiter goes to the next edge by itself. */
    if (s->query->node == NULL ||
        (is_detached && strcmp(demand->detached->node, s->query->node) == 0)) {
        add(s, (struct holding){is_detached ? HOLDING_DETACHED_WAITER : HOLDING_WAITER, owner,
                                machine, .demand = demand});
    }
}

static void list_line(const struct search *s, uint32_t kinds)
{
    Fly__V1__ListWaitersRequest request = FLY__V1__LIST_WAITERS_REQUEST__INIT;

    do {
        const Fly__V1__ListWaitersReply *page = ask(s, kinds, &rpc_line_list, &request.base);
        for (size_t i = 0; page != NULL && i < page->n_waiters; i++) {
            const Fly__V1__Waiter *w = page->waiters[i];
            if (waiter_is_complete(w) && (w->demand->detached == NULL ||
                                          (kinds & HOLDINGS_OF(HOLDING_DETACHED_WAITER)) != 0)) {
                add_waiter(s, w->subject, w->demand);
            }
        }
        s->out->incomplete |= page != NULL && page->incomplete ? kinds : 0;
        request.after = page != NULL ? page->next : 0;
    } while (request.after != 0);
}

/* The line lacks a detached waiter while its edge is down. */
static void list_detached(const struct search *s)
{
    const uint32_t kind = HOLDINGS_OF(HOLDING_DETACHED_WAITER);
    Fly__V1__ListDetachedRequest request = FLY__V1__LIST_DETACHED_REQUEST__INIT;

    request.all = true;
    const Fly__V1__ListDetachedReply *list = ask(s, kind, &rpc_line_list_detached, &request.base);
    for (size_t i = 0; list != NULL && i < list->n_waiters; i++) {
        const Fly__V1__DetachedWaiter *w = list->waiters[i];
        if (detached_is_complete(w) &&
            w->state == FLY__V1__DETACHED_STATE__DETACHED_STATE_WAITING) {
            add_waiter(s, w->subject, w->demand);
        }
    }
    for (size_t i = 0; list != NULL && i < list->n_unreachable; i++) {
        note_silence(s, kind, s->query->node, list->unreachable[i]);
    }
}

static void list_waiters(const struct search *s)
{
    const uint32_t detached = s->query->kinds & HOLDINGS_OF(HOLDING_DETACHED_WAITER);
    uint32_t of_line = s->query->kinds & HOLDINGS_WAITING;
    struct failure failure = {0};

    if (detached != 0 && session_requires(s->session, CHANGE_WAITERS_OF_EDGES, s->query->timeout_ms,
                                          &failure) == FLY_OK) {
        list_detached(s);
        of_line &= ~detached;
    }
    failure_fini(&failure);
    if (of_line != 0) {
        list_line(s, of_line);
    }
}

/* --- the key holders --- */

static void list_keys(const struct search *s)
{
    Fly__V1__ListSshKeysRequest request = FLY__V1__LIST_SSH_KEYS_REQUEST__INIT;

    request.users = (char **)(uintptr_t)&s->query->user;
    request.n_users = s->query->user != NULL;
    request.all = s->query->user == NULL;
    const Fly__V1__ListSshKeysReply *list =
        ask(s, HOLDINGS_OF(HOLDING_SSH_KEY), &rpc_ssh_keys_list, &request.base);
    for (size_t i = 0; list != NULL && i < list->n_keys; i++) {
        add(s, (struct holding){HOLDING_SSH_KEY, list->keys[i]->user, "", .key = list->keys[i]});
    }
}

/* --- the edge --- */

static void list_teams(const struct search *s)
{
    const Fly__V1__TeamsRequest request = FLY__V1__TEAMS_REQUEST__INIT;
    const Fly__V1__TeamsReply *all =
        ask(s, HOLDINGS_OF(HOLDING_TEAM), &rpc_edge_teams, &request.base);

    for (size_t i = 0; all != NULL && i < all->n_memberships; i++) {
        const Fly__V1__TeamChange *m = all->memberships[i];
        if (!m->removed) {
            add(s, (struct holding){HOLDING_TEAM, m->user, "", .membership = m});
        }
    }
}

enum fly_status holdings_fetch(struct holdings *out, struct session *session,
                               const struct holdings_query *query)
{
    struct search s = {.out = out, .session = session, .query = query};

    holdings_fini(out);
    const bool has_slices = query->node == NULL || ((query->kinds & ~HOLDINGS_WAITING) != 0 &&
                                                    find_slice(&s) && s.slice[0] != '\0');
    if (has_slices && (query->kinds & (HOLDINGS_STARTED | HOLDINGS_BOOKED)) != 0) {
        list_vms(&s);
    }
    if (has_slices && (query->kinds & HOLDINGS_SHARED) != 0) {
        list_shares(&s);
    }
    list_waiters(&s);
    if (has_slices && (query->kinds & HOLDINGS_CLOSING) != 0) {
        list_machines(&s);
    }
    if ((query->kinds & HOLDINGS_OF(HOLDING_SSH_KEY)) != 0 && query->node == NULL &&
        query->machines == NULL) {
        list_keys(&s);
    }
    if ((query->kinds & HOLDINGS_OF(HOLDING_TEAM)) != 0 && query->node == NULL &&
        query->machines == NULL) {
        list_teams(&s);
    }
    return out->failure.status;
}

void holdings_fini(struct holdings *holdings)
{
    for (size_t i = 0; i < holdings->reply_count; i++) {
        rpc_reply_fini(&holdings->replies[i]);
    }
    for (size_t i = 0; i < holdings->text_count; i++) {
        free(holdings->texts[i]);
    }
    free((void *)holdings->texts);
    free(holdings->replies);
    free(holdings->items);
    free((void *)holdings->silent);
    failure_fini(&holdings->failure);
    *holdings = (struct holdings){.count = 0};
}

/* --- words and JSON --- */

const char *holding_describe(const struct holding *h, char out[static HOLDING_TEXT_SIZE])
{
    const char *before_owner = h->kind == HOLDING_CLEANING ? " after " : " by ";
    size_t used = 0;

    if ((HOLDINGS_OF(h->kind) & HOLDINGS_SHARED) != 0) {
        char text[HOLDING_TEXT_SIZE];
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "%s's %s %s", h->owner,
                        h->kind == HOLDING_GUEST ? "access as a guest to" : "offer to take over",
                        holding_text(h->vm, text));
        return out;
    }
    if (h->vm != NULL) {
        return holding_text(h->vm, out);
    }
    if (h->key != NULL) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "%s's SSH key %s", h->owner,
                        h->key->fingerprint);
        if (h->key->title[0] != '\0') {
            fly_text_append(out, HOLDING_TEXT_SIZE, &used, " (%s)", h->key->title);
        }
        return out;
    }
    if (h->membership != NULL) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "%s's membership of %s", h->owner,
                        h->membership->team);
        return out;
    }
    if (h->closed != NULL) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "the %s of %s%s%s", words[h->kind],
                        h->machine, h->owner[0] != '\0' ? before_owner : "", h->owner);
        if (h->kind == HOLDING_CORDON && h->closed->cordon_reason[0] != '\0') {
            fly_text_append(out, HOLDING_TEXT_SIZE, &used, " (%s)", h->closed->cordon_reason);
        }
        return out;
    }
    const Fly__V1__Detachment *detached = h->demand->detached;
    const char *name = h->demand->launch->name;

    fly_text_append(out, HOLDING_TEXT_SIZE, &used, "%s's %swaiter%s%s%s%s", h->owner,
                    detached != NULL ? "detached " : "", name[0] != '\0' ? " " : "", name,
                    h->machine[0] != '\0' ? " for " : "", h->machine);
    if (detached != NULL) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, " at %s, with the key %.100s",
                        detached->node, detached->key);
    }
    return out;
}

static json_t *text_or_null(const char *text)
{
    return text[0] != '\0' ? shape_text(text) : json_null();
}

/* The members that only some holdings have. */
static json_t *shape_particulars(const struct holding *h)
{
    static const char *const keepers[] = {NULL, "row", "other_slice", "removed_peer"};

    if (h->vm != NULL) {
        return json_pack("{s:o*,s:o*,s:o*,s:o*}", "devices", shape_device_numbers(h->vm->devices),
                         "held", h->vm->held ? json_true() : NULL, "has_program",
                         h->vm->workload.len > 0 ? json_true() : NULL, "maintenance",
                         h->vm->maintenance ? json_true() : NULL);
    }
    if (h->kind == HOLDING_CORDON) {
        const size_t keeper = (size_t)h->closed->cordon_keeper;
        return json_pack("{s:o*,s:s*}", "closed_by_restore",
                         h->closed->closed_by_restore ? json_true() : NULL, "kept_by",
                         keeper < FLY_ARRAY_COUNT(keepers) ? keepers[keeper] : NULL);
    }
    return json_object();
}

json_t *shape_holding(const struct holding *h)
{
    const Fly__V1__Detachment *detached = h->demand != NULL ? h->demand->detached : NULL;
    const char *id = h->vm != NULL           ? h->vm->id
                     : h->key != NULL        ? h->key->fingerprint
                     : h->membership != NULL ? h->membership->team
                     : detached != NULL      ? detached->key
                                             : "";
    const char *name = h->vm != NULL       ? h->vm->name
                       : h->demand != NULL ? h->demand->launch->name
                                           : "";
    const int64_t ends_ms = h->vm != NULL      ? holding_end_ms(h->vm)
                            : detached != NULL ? detached->until_ms
                                               : 0;
    char text[HOLDING_TEXT_SIZE];

    json_t *object = json_pack(
        "{s:s,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "kind", words[h->kind], "id", text_or_null(id), "name",
        text_or_null(name), "owner", text_or_null(h->owner), "machine", text_or_null(h->machine),
        "starts_at", shape_time_or_null(h->vm != NULL ? h->vm->starts_at_ms : 0), "ends_at",
        shape_time_or_null(ends_ms), "text", shape_text(holding_describe(h, text)));

    (void)json_object_update_new(object, shape_particulars(h));
    return object;
}

json_t *shape_holdings(const struct holdings *holdings)
{
    json_t *items = json_array();
    json_t *incomplete = json_array();

    for (size_t i = 0; i < holdings->count; i++) {
        (void)json_array_append_new(items, shape_holding(&holdings->items[i]));
    }
    for (size_t kind = 0; kind < HOLDING_KIND_COUNT; kind++) {
        if ((holdings->incomplete & HOLDINGS_OF(kind)) != 0) {
            (void)json_array_append_new(incomplete, json_string(words[kind]));
        }
    }
    return json_pack("{s:o,s:o}", "holdings", items, "incomplete", incomplete);
}
