/*
 * front_machines - Edge.Machines: the machines of all slices as this edge's catalog has them, page
 * by page.
 *
 * A page ends at a machine: its slice, its place, its name, and the version of the catalog then.
 * While the catalog has that version the next page begins right behind the place. Else the machine
 * is looked for by its name in its slice; is it gone, or is the place another edge's, the slice is
 * told from its start. So a machine that is there all the time is never left out; while machines
 * come and go it may be told twice, which does no harm: values are absolute.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "fly/v1/edge.rpc.h"
#include "node/admin/cordon_change.h"
#include "node/admin/feature_state.h"
#include "node/admin/front_teams.h"
#include "node/admin/row_status.h"
#include "node/cluster/core/catalog/lookup.h"
#include "node/ledger/core/cordons.h"
#include "node/ledger/ledger_sync.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "node/server/machine_details.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/events/cursors.h"
#include "proto/model/booking.h"
#include "proto/model/machine.h"
#include "proto/model/vmid.h"

enum {
    MACHINES_MAX = 4000,
    MACHINES_DEFAULT = 500,
    MACHINES_FRAME = 1 << 20,
    /* Of one on the wire: tags, lengths, four texts without their NUL, two u32 as varints, the
       fraction of a core, two u64, two bools. */
    STATE_SIZE = sizeof "unreachable",
    MACHINE_BYTES_MAX = 3 + (1 + EVENT_NAME_SIZE) + (1 + EVENT_REGION_SIZE) +
                        (1 + SLICE_TEXT_SIZE) + 2 * 6 + 5 + 2 * 11 + 2 * 2 + (1 + STATE_SIZE),
    /* Labels, addresses and notes come on top, so a page with long ones ends before its limit. */
    DETAILS_BYTES_MAX =
        4 * 5 + sizeof(struct machine_details) + CORDON_AUTHOR_SIZE + CORDON_REASON_SIZE,
    PAGE_BYTES = MACHINES_MAX * (MACHINE_BYTES_MAX - 8),
};

_Static_assert(PAGE_BYTES + MACHINE_BYTES_MAX + DETAILS_BYTES_MAX +
                       HOST_FACTS_MAX * (8 + HOST_BYTES_MAX + ADDRESS_TEXT_SIZE) +
                       CURSORS_TEXT_SIZE + 4096 <
                   MACHINES_FRAME,
               "a page fits a frame");

struct place {
    uint32_t slice;
    uint64_t after; /* catalog_machine_next's, behind the last machine told */
    uint64_t version;
    uint64_t edge; /* front.machines_nonce of who said it */
    char name[EVENT_NAME_SIZE];
};

struct page {
    const struct catalog *catalog;
    const struct ledger *ledger;
    const char *region; /* NULL: all */
    const char *prefix;
    size_t prefix_size;
    char where[FLY_WHERE_SIZE];
    size_t bytes; /* on the wire, at most */
    uint32_t limit;
    struct catalog_machine *machines; /* limit of them */
    uint32_t *slices;                 /* of each */
    uint32_t count;
};

/* --- places --- */

static void place_format(const struct place *p, char *out, size_t max)
{
    (void)snprintf(out, max, "%06x.%" PRIx64 ".%" PRIx64 ".%016" PRIx64 ".%s", p->slice, p->after,
                   p->version, p->edge, p->name);
}

/* A hexadecimal number of at most 16 digits and the dot behind it. */
static bool take_number(const char **text, uint64_t *out)
{
    const char *at = *text;
    int digits = 0;

    *out = 0;
    for (; digits < 16 && strchr("0123456789abcdef", *at) != NULL && *at != '\0'; digits++, at++) {
        *out = *out << 4 | (uint64_t)(*at <= '9' ? *at - '0' : *at - 'a' + 10);
    }
    *text = at + 1;
    return digits > 0 && *at == '.';
}

static bool place_parse(const char *text, struct place *out)
{
    uint64_t slice = 0;
    bool good = take_number(&text, &slice) && take_number(&text, &out->after) &&
                take_number(&text, &out->version) && take_number(&text, &out->edge) &&
                slice <= 0xffffff && fly_copy_string(out->name, sizeof out->name, text);

    out->slice = (uint32_t)slice;
    return good;
}

/* Where to go on in the slice of a place. */
static uint64_t go_on(const struct front *f, const struct catalog *c, const struct place *p)
{
    struct catalog_machine m;
    uint64_t at = 0;

    if (p->edge != admin_state(f)->machines_nonce) {
        return 0; /* another edge's order is another */
    }
    if (p->version == catalog_version(c)) {
        return p->after;
    }
    while (catalog_machine_next(c, p->slice, &at, &m)) {
        if (strcmp(m.name, p->name) == 0) {
            return at;
        }
    }
    return 0;
}

/* --- one page --- */

static bool matches(const struct page *page, const struct catalog_machine *m)
{
    return (page->region == NULL || strcmp(page->region, m->region) == 0) &&
           strncasecmp(m->name, page->prefix, page->prefix_size) == 0 &&
           where_matches(page->where, m->labels, m->name);
}

static struct cordon_note note_of(const struct page *page, uint32_t slice,
                                  const struct catalog_machine *m)
{
    return m->cordoned ? cordons_note(page->ledger, slice, m->name) : (struct cordon_note){"", ""};
}

enum { CARE_BYTES = 34 }; /* `clean_s`, `check_stamp`, `booked_at_ms` and the kinds of cordon */

/* From `at` on, until the page is full (then true: *at is behind the last one) or the slice ends.
 */
static bool read_slice(struct page *page, uint32_t tag, uint64_t *at)
{
    struct catalog_machine m;

    if (!catalog_may_match(page->catalog, tag, page->where)) {
        return false;
    }
    while (page->count < page->limit && page->bytes < PAGE_BYTES) {
        if (!catalog_machine_next(page->catalog, tag, at, &m)) {
            return false;
        }
        if (matches(page, &m)) {
            page->slices[page->count] = tag;
            page->machines[page->count++] = m;
            const size_t details = strlen(m.labels) + strlen(m.address);
            const struct cordon_note note = note_of(page, tag, &m);
            const size_t noted = strlen(note.author) + strlen(note.reason);
            page->bytes += MACHINE_BYTES_MAX - sizeof m.name + strlen(m.name) + 1 +
                           (details > 0 ? 2 * 5 + details : 0) + (noted > 0 ? 2 * 5 + noted : 0) +
                           CARE_BYTES + (m.care->state != CARE_NONE ? sizeof *m.care : 0) +
                           (devices_given(&m.devices) ? 2 * (5 + DEVICE_COUNTS_SIZE) : 0);
        }
    }
    return true;
}

/* Fills the page; `from` is where it begins, and where the next one does if there is more. */
static bool read_page(struct front *f, struct page *page, struct place *from)
{
    uint32_t tags[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, from->slice, tags);

    for (uint32_t i = 0; i < count; i++) {
        uint64_t at = tags[i] == from->slice ? go_on(f, page->catalog, from) : 0;
        if (read_slice(page, tags[i], &at)) {
            from->slice = tags[i];
            from->after = at;
            from->version = catalog_version(page->catalog);
            from->edge = admin_state(f)->machines_nonce;
            memcpy(from->name, page->machines[page->count - 1].name, sizeof from->name);
            return true;
        }
    }
    return false;
}

/* Where a watch that begins now would stand; "" when it cannot be said. */
static void cursor_now(struct front *f, char out[static CURSORS_TEXT_SIZE])
{
    struct cursors now = {.count = 0};

    out[0] = '\0';
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        uint64_t first = 0;
        uint64_t last = 0;
        if (st->forgotten || !stream_told(st)) {
            continue; /* no page has its machines: a watch is told of it from its start */
        }
        stream_range(st, &first, &last);
        if (now.count == CURSORS_MAX ||
            !cursors_put(
                &now,
                (struct cursor){.slice = st->tag, .incarnation = st->incarnation, .seq = last})) {
            return;
        }
    }
    (void)cursors_format(&now, out);
}

/* What the page's machines are, for those that tell it; to be freed. */
static struct host_message *fill_hosts(const struct front *f, const struct page *page,
                                       Fly__V1__Machine *machines)
{
    uint32_t count = 0;
    const struct host_facts *all = hosts_all(f->config.hosts, &count);
    struct host_message *hosts = calloc(count, sizeof *hosts);

    FLY_CHECK(hosts != NULL);
    for (uint32_t i = 0; i < page->count; i++) {
        const struct host_facts *facts =
            host_facts_find(all, count, page->slices[i], page->machines[i].name);
        if (facts != NULL) {
            host_facts_fill(&hosts[facts - all], facts);
            machines[i].host = &hosts[facts - all].pb;
            machines[i].programs = front_slice_runs(f, page->slices[i]);
        }
    }
    return hosts;
}

/* After fill_hosts. Returns what to free. */
static struct care_message *fill_cares(const struct front *f, const struct page *page,
                                       Fly__V1__Machine *machines)
{
    struct care_message *cares = calloc(page->count + 1, sizeof *cares);

    FLY_CHECK(cares != NULL);
    for (uint32_t i = 0; i < page->count; i++) {
        const struct catalog_machine *m = &page->machines[i];
        machines[i].clean_s = m->care->clean_s;
        machines[i].booked_at_ms = booking_ms(m->booked_s);
        machines[i].care = care_message_fill(&cares[i], m->care);
        if (machines[i].host == NULL && !m->withheld &&
            (m->memory_free_bytes == m->memory_bytes || m->care->state == CARE_DOWN) &&
            catalog_slice_reachable(f->config.catalog, page->slices[i])) {
            machines[i].check_stamp = m->seq;
        }
    }
    return cares;
}

static void fill_cordon(const struct front *f, const struct page *page, uint32_t index,
                        Fly__V1__Machine *out)
{
    const struct catalog_machine *m = &page->machines[index];
    const uint32_t slice = page->slices[index];
    const struct cordon_note note = note_of(page, slice, m);

    out->own_cordon = m->cordoned && cordons_cover_own(page->ledger, slice, m->name);
    out->closed_by_restore = m->cordoned && cordons_await_opening(page->ledger, slice, m->name);
    if (m->cordoned) {
        out->cordon_keeper = front_cordon_keeper(f, slice, m->name);
    }
    out->cordoned_by = (char *)note.author;
    out->cordon_reason = (char *)note.reason;
}

static void send_page(struct front *f, struct rpc_call *call, const struct page *page,
                      const char *next)
{
    Fly__V1__ListMachinesReply reply = FLY__V1__LIST_MACHINES_REPLY__INIT;
    Fly__V1__Machine *machines = calloc(page->count + 1, sizeof *machines);
    Fly__V1__Machine **pointers = calloc(page->count + 1, sizeof *pointers);
    char(*slices)[SLICE_TEXT_SIZE] = calloc(page->count + 1, sizeof *slices);
    char(*addresses)[FLY_MACHINE_ADDRESS_SIZE] = calloc(page->count + 1, sizeof *addresses);
    char(*teams)[FLY_TEAMS_SIZE] = calloc(page->count + 1, sizeof *teams);
    struct device_texts *devices = calloc(page->count + 1, sizeof *devices);
    char cursor[CURSORS_TEXT_SIZE];
    char unknown_keys[FLY_WHERE_SIZE];
    struct slice_texts unheard;
    struct absent_peers absent;

    FLY_CHECK(machines != NULL && pointers != NULL && slices != NULL && addresses != NULL &&
              teams != NULL && devices != NULL);
    for (uint32_t i = 0; i < page->count; i++) {
        struct catalog_machine *m = &page->machines[i];
        slice_format(page->slices[i], slices[i]);
        machines[i] = (Fly__V1__Machine)FLY__V1__MACHINE__INIT;
        machines[i].name = m->name;
        machines[i].region = m->region;
        machines[i].slice = slices[i];
        machines[i].cores = m->cores;
        machines[i].memory_bytes = m->memory_bytes;
        machines[i].cordoned = m->cordoned;
        machines[i].of_cluster_file =
            (ledger_flags(front_ledger(f), page->slices[i], m->name) & LEDGER_OF_CLUSTER) != 0;
        fill_cordon(f, page, i, &machines[i]);
        machines[i].labels = (char *)labels_without_teams(m->labels);
        machines[i].teams = teams_of_labels(m->labels, teams[i]);
        (void)fly_copy_string(addresses[i], sizeof addresses[i], m->address);
        front_complete_address(f, page->slices[i], m->name, addresses[i]);
        machines[i].address = addresses[i];
        const struct machine_status status = MACHINE_STATUS(
            m, !m->withheld && catalog_slice_reachable(f->config.catalog, page->slices[i]));
        machines[i].state = (char *)status.state;
        machines[i].cores_free = (uint32_t)(status.millicores_free / MILLICORES);
        machines[i].extra_millicores_free = (uint32_t)(status.millicores_free % MILLICORES);
        machines[i].memory_free_bytes = status.memory_free_bytes;
        if (status.memory_free_bytes == 0) { /* no VM can get them */
            devices_set_free(&m->devices, false);
        }
        DEVICE_TEXTS_SET(&machines[i], &devices[i], &m->devices);
        pointers[i] = &machines[i];
    }
    struct host_message *hosts = fill_hosts(f, page, machines);
    struct care_message *cares = fill_cares(f, page, machines);
    cursor_now(f, cursor);
    reply.n_machines = page->count;
    reply.machines = pointers;
    reply.next = (char *)next;
    reply.cursor = cursor;
    reply.where = (char *)page->where;
    reply.caller_teams = front_teams_of(f, front_user(call)->subject, teams[page->count]);
    reply.unknown_keys = front_unknown_keys(f, page->where, unknown_keys);
    front_slices_fill(f, catalog_slice_unheard, true, &unheard);
    reply.n_unheard = unheard.count;
    reply.unheard = unheard.pointers;
    absent_peers_fill(&absent, f);
    reply.n_absent = absent.count;
    reply.absent = absent.pointers;
    rpc_call_reply(call, &reply.base);
    free(hosts);
    free(cares);
    free(slices);
    free(addresses);
    free(teams);
    free(devices);
    free(pointers);
    free(machines);
}

static uint32_t limit_of(uint32_t limit)
{
    return limit == 0 ? MACHINES_DEFAULT : limit < MACHINES_MAX ? limit : MACHINES_MAX;
}

static void front_list_machines(struct front *f, const struct front_request *in)
{
    const Fly__V1__ListMachinesRequest *q = in->message;
    const struct catalog_region *region = NULL;
    struct place from = {.slice = 0};
    char next[EVENT_NAME_SIZE + 64] = "";

    if (q->region[0] != '\0' && (region = row_status_region(f, in->call, q->region)) == NULL) {
        return;
    }
    if (q->after[0] != '\0' && !place_parse(q->after, &from)) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     NULL, "invalid page cursor '%.64s': use `next` from the previous page",
                     q->after);
        return;
    }
    struct page page = {.catalog = f->config.catalog,
                        .ledger = front_ledger(f),
                        .region = region != NULL ? region->code : NULL,
                        .prefix = q->name_prefix,
                        .prefix_size = strlen(q->name_prefix),
                        .limit = limit_of(q->limit)};
    if (!front_take_where(in->call, q->where, page.where)) {
        return;
    }
    page.machines = calloc(page.limit, sizeof *page.machines);
    page.slices = calloc(page.limit, sizeof *page.slices);
    FLY_CHECK(page.machines != NULL && page.slices != NULL);
    if (read_page(f, &page, &from)) {
        place_format(&from, next, sizeof next);
    }
    send_page(f, in->call, &page, next);
    free(page.slices);
    free(page.machines);
}

const struct front_method machine_methods[] = {
    {&rpc_edge_machines, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_TEND | TOKEN_SCOPE_ADMIN,
     .route = ROUTE_EDGE, .handle = front_list_machines},
    {.method = NULL},
};
