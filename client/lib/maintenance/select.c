/* select - whether a maintenance is well-formed and permitted, and which machines it means. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/lib/maintenance/parts.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/booking.h"
#include "proto/model/cordon_note.h"

enum {
    MACHINES_PER_PAGE = 4000,
    SCOPES = TOKEN_SCOPE_ADMIN | TOKEN_SCOPE_READ | TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_DESTROY,
};

#define REASON(name) FLY__V1__REASON__REASON_##name
#define INVALID(failure, ...)                                                                      \
    maintenance_fail(failure, FLY_INVALID_ARGUMENT, REASON(INVALID_SPEC), "", __VA_ARGS__)

static enum fly_status check_request(const struct maintenance *m, int64_t now_ms,
                                     struct failure *failure)
{
    const uint32_t ahead_s = booking_limits_of(CALENDAR_MAINTENANCE).ahead_s;

    if (m->name_count == 0 && m->where[0] == '\0') {
        return INVALID(failure, "a maintenance needs the names of machines, or conditions");
    }
    if (m->reason[0] == '\0' || strlen(m->reason) > MAINTENANCE_REASON_MAX ||
        !cordon_reason_ok(m->reason)) {
        return INVALID(failure, "a maintenance needs a reason: one line of at most %d bytes",
                       MAINTENANCE_REASON_MAX);
    }
    if (m->given_name[0] != '\0' && !fly_name_ok(m->given_name)) {
        return INVALID(failure, "a name must be 1 to 63 of a-z, 0-9 and -");
    }
    if (m->starts_ms < now_ms - booking_ms(BOOKING_PAST_MAX_S)) {
        return INVALID(failure, "the start of the maintenance is in the past");
    }
    if (m->ends_ms <= m->starts_ms || m->ends_ms <= now_ms) {
        return INVALID(failure, "a maintenance must end after its start, and in the future");
    }
    return m->ends_ms > now_ms + booking_ms(ahead_s)
               ? INVALID(failure, "a maintenance must end within %u days", ahead_s / (24 * 3600))
               : FLY_OK;
}

static int by_name(const void *a, const void *b)
{
    return strcasecmp(((const struct maintained_machine *)a)->machine->name,
                      ((const struct maintained_machine *)b)->machine->name);
}

struct maintained_machine *maintenance_find(const struct maintenance *m, const char *machine)
{
    const Fly__V1__Machine wanted = {.name = (char *)(uintptr_t)machine};

    return m->count > 0 ? bsearch(&(struct maintained_machine){.machine = &wanted}, m->machines,
                                  m->count, sizeof *m->machines, by_name)
                        : NULL;
}

/* Fills `machines` with all that match. */
static enum fly_status list_machines(struct maintenance *m, struct session *session,
                                     struct failure *failure)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;

    request.limit = MACHINES_PER_PAGE;
    request.where = (char *)(uintptr_t)m->where;
    do {
        m->pages = reallocarray(m->pages, m->page_count + 1, sizeof *m->pages);
        FLY_CHECK(m->pages != NULL);
        struct rpc_reply *reply = &m->pages[m->page_count++];
        *reply = (struct rpc_reply){0};
        if (session_call_again(session, &rpc_edge_machines, &request.base, m->timeout_ms, reply,
                               failure) != FLY_OK) {
            return failure->status;
        }
        const Fly__V1__ListMachinesReply *page = (const void *)reply->message;
        m->machines =
            reallocarray(m->machines, m->count + page->n_machines + 1, sizeof *m->machines);
        FLY_CHECK(m->machines != NULL);
        for (size_t i = 0; i < page->n_machines; i++) {
            m->machines[m->count++] = (struct maintained_machine){.machine = page->machines[i]};
        }
        request.after = page->next;
    } while (request.after[0] != '\0');
    qsort(m->machines, m->count, sizeof *m->machines, by_name);
    return FLY_OK;
}

static bool is_host(const Fly__V1__Machine *machine)
{
    return machine->host != NULL || machine->programs;
}

/* Marks the named machines in `is_named`. */
static enum fly_status find_named(const struct maintenance *m, bool *is_named,
                                  struct failure *failure)
{
    for (size_t i = 0; i < m->name_count; i++) {
        const struct maintained_machine *found = maintenance_find(m, m->names[i]);
        if (found == NULL) {
            return maintenance_fail(failure, FLY_NOT_FOUND, REASON(NOT_FOUND),
                                    "`flyrpc machines` lists the machines",
                                    "there is no machine '%.63s'%s%s", m->names[i],
                                    m->where[0] != '\0' ? " that matches " : "", m->where);
        }
        if (is_host(found->machine)) {
            return maintenance_fail(failure, FLY_FAILED_PRECONDITION, REASON(NO_MATCH),
                                    "`flyrpc machines drain` empties a host",
                                    "%s is a host, and a maintenance takes only listed machines",
                                    found->machine->name);
        }
        is_named[found - m->machines] = true;
    }
    return FLY_OK;
}

static enum fly_status narrow(struct maintenance *m, struct failure *failure)
{
    bool *is_named = calloc(m->count + 1, sizeof *is_named);
    const size_t count = m->count;

    FLY_CHECK(is_named != NULL);
    const enum fly_status status = find_named(m, is_named, failure);
    m->count = 0;
    for (size_t i = 0; i < count; i++) {
        const struct maintained_machine *one = &m->machines[i];
        const bool repeats = m->count > 0 && by_name(one, &m->machines[m->count - 1]) == 0;
        if (!repeats && (m->name_count > 0 ? is_named[i] : !is_host(one->machine))) {
            m->machines[m->count++] = *one;
        }
    }
    free(is_named);
    return status;
}

/* A misspelt key with != would select every machine. */
static enum fly_status check_listing(const struct maintenance *m, struct failure *failure)
{
    const Fly__V1__ListMachinesReply *page = (const void *)m->pages[0].message;
    bool may_lack = m->name_count == 0;

    for (size_t i = 0; i < m->name_count; i++) {
        may_lack = may_lack || maintenance_find(m, m->names[i]) == NULL;
    }
    if (page->n_unheard > 0 && may_lack) {
        return maintenance_fail(failure, FLY_UNAVAILABLE, REASON(OWNER_UNREACHABLE),
                                "`flyrpc members` shows which nodes are down",
                                "the machines of slice %s are not known, as its peer is silent",
                                page->unheard[0]);
    }
    return page->unknown_keys[0] != '\0'
               ? maintenance_fail(failure, FLY_FAILED_PRECONDITION, REASON(NO_MATCH),
                                  "`flyrpc machines` shows the labels",
                                  "no machine has the label %s", page->unknown_keys)
               : FLY_OK;
}

/* `own` is the token's region, or "". */
static enum fly_status check_regions(const struct maintenance *m, const char *own,
                                     struct failure *failure)
{
    for (size_t i = 0; own[0] != '\0' && i < m->count; i++) {
        const Fly__V1__Machine *machine = m->machines[i].machine;
        if (strcmp(own, machine->region) != 0) {
            return maintenance_fail(failure, FLY_PERMISSION_DENIED, REASON(SCOPE_MISSING), "",
                                    "the token is only for %s, and %s is in %s", own, machine->name,
                                    machine->region);
        }
    }
    return FLY_OK;
}

/* The nodes check each call. The token is read here so that no refusal comes half-way. */
enum fly_status maintenance_select(struct maintenance *m, struct session *session,
                                   struct failure *failure)
{
    struct token_chain token;

    m->starts_ms -= m->starts_ms % 1000;
    m->ends_ms -= m->ends_ms % 1000;
    if (session_requires(session, CHANGE_MAINTENANCES, m->timeout_ms, failure) != FLY_OK) {
        return failure->status;
    }
    if (token_chain_peek(session->token, strlen(session->token), &token, NULL) != FLY_OK ||
        (token.claims.scopes & SCOPES) != SCOPES) {
        return maintenance_fail(failure, FLY_PERMISSION_DENIED, REASON(SCOPE_MISSING), "",
                                "a maintenance needs the scopes admin, read, launch and destroy");
    }
    (void)fly_copy_string(m->subject, sizeof m->subject, token.claims.subject);
    if (check_request(m, session_wall_ms(session), failure) != FLY_OK ||
        list_machines(m, session, failure) != FLY_OK || check_listing(m, failure) != FLY_OK ||
        narrow(m, failure) != FLY_OK) {
        return failure->status;
    }
    if (m->count == 0) {
        return maintenance_fail(failure, FLY_FAILED_PRECONDITION, REASON(NO_MATCH),
                                "`flyrpc machines` shows the labels",
                                "no listed machine matches %s", m->where);
    }
    return check_regions(m, token.region, failure);
}
