/*
 * front_candidates - Edge.Candidates: machines that probably have capacity for a VM.
 *
 * The edge answers from its catalog with the rules of proto/model/placing.h, and
 * reserves nothing. The catalog offers the best machines of each slice and region
 * (node/cluster/core/catalog/lookup.h), and this file merges them. For a booking,
 * the owners offer them instead (front_bookable.h).
 */
#include <stdlib.h>
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/admin/front_teams.h"
#include "node/admin/row_status.h"
#include "node/cluster/core/catalog/lookup.h"
#include "node/placement/front_barred.h"
#include "node/placement/front_bookable.h"
#include "node/placement/front_judge.h"
#include "node/placement/front_quota.h"
#include "node/placement/front_terms.h"
#include "node/placement/front_times.h"
#include "node/placement/front_where.h"
#include "node/placement/launch.h"
#include "node/server/absence.h"
#include "node/server/machine_details.h"
#include "node/server/version_gate.h"
#include "node/slice/host.h"
#include "proto/base/check.h"

struct match {
    uint32_t region_order; /* position in the request's list; `any` is last */
    bool doubtful;         /* the slice's owner is suspected to be down */
    uint64_t rank;
    uint64_t fits;
    uint64_t age_ms;
    int64_t free_until_ms; /* 0: no booking follows */
    uint32_t slice;
    struct catalog_machine machine;
};

struct lookup {
    const struct catalog *catalog;
    struct catalog_lookup search;
    struct vm_terms terms;
    char teams[FLY_TEAMS_SIZE];
    struct match next; /* has the slice and the region that are being searched */
    const char *regions[REGION_LIST_MAX];
    uint32_t region_count;
    bool any;
    struct match *matches; /* 2 * limit */
    size_t count;
    const struct bookable_slice *answers; /* of a booking: one for each slice */
    size_t answer_count;
    bool trimmed; /* the first `limit` matches are sorted, and worse machines can be skipped */
};

static bool refuse(struct rpc_call *call, const char *message)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                 "%s", message);
    return false;
}

/* False: refused here. */
static bool read_regions(struct front *f, struct rpc_call *call, const char *list,
                         struct lookup *lookup)
{
    char word[REGION_WORD_SIZE];
    uint32_t words = 0;

    for (const char *at = list[0] != '\0' ? list : "any"; word_list_next(&at, word); words++) {
        if (words == REGION_LIST_MAX || lookup->any) {
            return refuse(call, "list at most 8 regions, and `any` only as the last one");
        }
        if (region_is_any(word) && catalog_region_find(f->config.catalog, word) == NULL) {
            lookup->any = true;
            continue;
        }
        const struct catalog_region *region = row_status_region(f, call, word);
        if (region == NULL || !front_may_be_in(call, front_user(call), region->code)) {
            return false;
        }
        lookup->regions[lookup->region_count++] = region->code;
    }
    if (lookup->any && front_user(call)->region[0] != '\0') {
        lookup->regions[lookup->region_count++] = front_user(call)->region;
        lookup->any = false;
    }
    return true;
}

/* The times are checked as those of the launch would be. False: refused here. */
static bool read_times(const struct front *f, struct rpc_call *call,
                       const Fly__V1__CandidatesRequest *q, struct lookup *lookup)
{
    Fly__V1__LaunchRequest launch = FLY__V1__LAUNCH_REQUEST__INIT;
    struct placing_spec *spec = &lookup->search.spec;
    uint32_t ttl_s = 0;
    struct quota quota;

    if (q->starts_at_ms == 0 && q->ends_at_ms == 0) {
        return true;
    }
    if (q->starts_at_ms != 0 && !q->whole_machine) {
        return refuse(call, "only a whole machine can be booked");
    }
    launch.whole_machine = true;
    launch.n_candidates = 1;
    launch.starts_at_ms = q->starts_at_ms;
    launch.ends_at_ms = q->ends_at_ms;
    if (!front_requires(f, call, CHANGE_TIMED_CANDIDATES) ||
        !front_times_read(f, call, &launch, &lookup->terms, &ttl_s)) {
        return false;
    }
    if (q->starts_at_ms != 0 && front_quota_of(f, front_user(call)->subject, &quota) &&
        quota_is_too_long(&quota, ttl_s, &lookup->terms)) {
        struct refusal r;
        front_quota_say_too_long(front_user(call)->subject, quota.ttl_s, &r);
        refusal_send(call, &r);
        return false;
    }
    spec->now_ms = front_wall_ms(f, host_now());
    spec->starts_ms = booking_ms(lookup->terms.starts_s);
    spec->until_ms = booking_ms(lookup->terms.until_s);
    return true;
}

/* False: refused here. */
static bool read_request(struct front *f, struct rpc_call *call, struct lookup *lookup)
{
    const Fly__V1__CandidatesRequest *q =
        (const Fly__V1__CandidatesRequest *)rpc_call_request(call);

    if (q->whole_machine && (q->cores != 0 || q->memory_bytes != 0)) {
        return refuse(call, "a whole machine has no size");
    }
    if ((q->whole_machine || q->devices[0] != '\0') && (q->program || q->arch[0] != '\0')) {
        return refuse(call, "a program gets neither a whole machine nor devices");
    }
    if (!q->whole_machine && (q->cores == 0 || q->memory_bytes == 0)) {
        return refuse(call, "cores and memory are required");
    }
    if (!reservation_ok(q->cores, q->memory_bytes, RESERVATION_OF(q))) {
        return refuse(call, "the reservation does not match the size");
    }
    if (q->count > CANDIDATES_MAX) {
        return refuse(call, "count is limited to 1000");
    }
    if ((uint32_t)q->packing > FLY__V1__PACKING__PACKING_BINPACK) {
        return refuse(call, "unknown placement strategy");
    }
    if (!front_terms_take(call, q->whole_machine, q->devices, &lookup->terms)) {
        return false;
    }
    lookup->search.spec = (struct placing_spec){.whole = lookup->terms.whole,
                                                .devices = lookup->terms.devices,
                                                .cores = q->cores,
                                                .memory_bytes = q->memory_bytes,
                                                .reservation = RESERVATION_OF(q),
                                                .runs = q->program || q->arch[0] != '\0',
                                                .arch = q->arch[0] != '\0' ? q->arch : NULL,
                                                .packing = (enum vm_packing)q->packing};
    lookup->search.spec.teams = front_teams_of(f, front_user(call)->subject, lookup->teams);
    lookup->search.limit = q->count != 0 ? q->count : REGION_LIST_MAX;
    return read_times(f, call, q, lookup) &&
           front_take_where(call, q->where, lookup->search.where) &&
           read_regions(f, call, q->region, lookup);
}

/* The best match sorts first. */
static int compare_matches(const void *left, const void *right)
{
    const struct match *a = left;
    const struct match *b = right;

    if (a->doubtful != b->doubtful) {
        return a->doubtful ? 1 : -1;
    }
    if (a->region_order != b->region_order) {
        return a->region_order < b->region_order ? -1 : 1;
    }
    if (a->rank != b->rank) {
        return a->rank > b->rank ? -1 : 1;
    }
    return strcmp(a->machine.name, b->machine.name);
}

static void trim(struct lookup *lookup)
{
    qsort(lookup->matches, lookup->count, sizeof *lookup->matches, compare_matches);
    lookup->trimmed = lookup->count >= lookup->search.limit;
    lookup->count = lookup->trimmed ? lookup->search.limit : lookup->count;
}

static void add(struct lookup *lookup, const struct catalog_machine *machine, uint64_t rank,
                uint64_t fits)
{
    struct match *match = &lookup->next;

    match->machine = *machine;
    match->rank = rank;
    match->fits = fits;
    if (lookup->trimmed &&
        compare_matches(match, &lookup->matches[lookup->search.limit - 1]) >= 0) {
        return;
    }
    lookup->matches[lookup->count++] = *match;
    if (lookup->count == 2 * (size_t)lookup->search.limit) {
        trim(lookup);
    }
}

static void offer(void *user, const struct catalog_machine *machine, uint64_t rank, uint64_t fits)
{
    struct lookup *lookup = user;

    lookup->next.free_until_ms =
        machine->booked_s != 0 ? booking_boundary_ms(machine->booked_s, machine->care->clean_s) : 0;
    add(lookup, machine, rank, fits);
}

/* UINT32_MAX: the request excludes the region. */
static uint32_t region_order(const struct catalog *catalog, const struct lookup *lookup,
                             const char *code)
{
    for (uint32_t i = 0; i < lookup->region_count; i++) {
        if (strcmp(lookup->regions[i], code) == 0) {
            const bool is_closed = !lookup->search.spec.runs &&
                                   catalog_region_offline(catalog_region_find(catalog, code));
            return is_closed ? UINT32_MAX : i;
        }
    }
    return lookup->any && catalog_region_open(catalog_region_find(catalog, code))
               ? lookup->region_count
               : UINT32_MAX;
}

static bool enters(void *user, const char *code)
{
    struct lookup *lookup = user;

    lookup->next.region_order = region_order(lookup->catalog, lookup, code);
    return lookup->next.region_order != UINT32_MAX;
}

/* NULL: no host has reported for the slice. */
static const struct host_facts *host_of(const struct front *f, uint32_t slice)
{
    uint32_t count = 0;
    const struct host_facts *all = hosts_all(f->config.hosts, &count);

    for (uint32_t i = 0; i < count; i++) {
        if (all[i].slice == slice) {
            return &all[i];
        }
    }
    return NULL;
}

static void search_slice(const struct front *f, struct lookup *lookup, uint32_t slice)
{
    const struct catalog *catalog = f->config.catalog;
    const struct host_facts *facts = host_of(f, slice);
    struct catalog_slice_state state;
    struct host_message message;
    struct catalog_host host;

    if (!catalog_slice_reachable(catalog, slice) || !catalog_slice_read(catalog, slice, &state)) {
        return;
    }
    lookup->next = (struct match){
        .slice = slice, .doubtful = state.doubtful, .age_ms = (uint64_t)state.stale_ms};
    if (facts != NULL) {
        host_facts_fill(&message, facts);
        host = (struct catalog_host){facts->machine, &message.pb, front_slice_runs(f, slice)};
    }
    catalog_look_up(catalog, slice, facts != NULL ? &host : NULL, &lookup->search);
}

/* A booking gets the machine empty, so that is how it is ranked and shown. */
static void take_bookable(struct lookup *lookup, const struct bookable_slice *answer)
{
    struct catalog_machine m;

    lookup->search.machines += answer->total;
    lookup->search.fits += answer->total;
    lookup->next = (struct match){.slice = answer->slice};
    for (size_t i = 0; i < answer->count; i++) {
        /* A booking goes to the slice that the catalog has for the name. */
        if (catalog_machine_lookup(lookup->catalog, answer->machines[i].name, &m) ==
                answer->slice &&
            enters(lookup, m.region)) {
            catalog_machine_vacate(&m);
            const struct placing_machine machine = catalog_machine_describe(&m, NULL);
            lookup->next.free_until_ms = answer->machines[i].free_until_ms;
            add(lookup, &m, placing_rank(&machine, &lookup->search.spec), 1);
        }
    }
}

static bool has_matching_machine(const struct front *f, const struct lookup *lookup)
{
    const struct catalog *catalog = f->config.catalog;
    const struct catalog_wish wish = {.where = lookup->search.where,
                                      .teams = lookup->teams,
                                      .terms = &lookup->terms,
                                      .host_of = front_where_host,
                                      .user = f};

    for (uint32_t i = 0; i < catalog_region_count(catalog); i++) {
        const char *code = catalog_region_at(catalog, i)->code;
        if (region_order(catalog, lookup, code) != UINT32_MAX &&
            (vm_terms_select(&lookup->terms)
                 ? catalog_wish_sizes(catalog, code, &wish).machines > 0
                 : catalog_region_match(catalog, code, &wish) != CATALOG_NO_MATCH)) {
            return true;
        }
    }
    return false;
}

/* A machine that is changing its peer is in no slice for a moment. */
static bool has_waiting_row(const struct front *f, const struct lookup *lookup)
{
    struct row_query query = {.where = lookup->search.where, .devices = &lookup->terms.devices};
    struct refusal waits;

    for (uint32_t i = 0; i < (lookup->any ? 1 : lookup->region_count); i++) {
        query.region = lookup->any ? NULL : lookup->regions[i];
        if (row_status_explain_waiting(f, query, &waits)) {
            return true;
        }
    }
    return false;
}

/* Whether a machine had room for the VM when its peer was last heard, and now waits for that peer.
 */
static bool hides_room(const struct front *f, const struct lookup *lookup, uint32_t slice,
                       bool is_silent)
{
    const struct catalog *catalog = f->config.catalog;
    const struct gossip_member *host = directory_host(f->config.directory, slice);
    struct judged_slice facts = front_judge_slice(f, slice);
    struct placing_spec spec = lookup->search.spec;
    struct catalog_machine m;

    facts.reachable = facts.reachable && !is_silent;
    if ((facts.reachable && host == directory_owner(f->config.directory, slice)) ||
        (spec.runs && host != NULL && !host->meta.runs)) {
        return false;
    }
    /* An absent peer runs nothing now, and may never have said which machine is its host. */
    facts.runs = true;
    spec.runs = spec.runs && facts.host != NULL;
    spec.where = lookup->search.where;
    for (uint64_t at = 0; catalog_machine_next(catalog, slice, &at, &m);) {
        const struct placing_machine machine = front_judge_machine(&facts, &m);
        if (placing_judge(&machine, &spec).lacks == PLACING_BIT(PLACING_UNREACHABLE) &&
            region_order(catalog, lookup, m.region) != UINT32_MAX) {
            return true;
        }
    }
    return false;
}

static bool is_silent(const struct lookup *lookup, uint32_t slice)
{
    for (size_t i = 0; i < lookup->answer_count; i++) {
        if (lookup->answers[i].slice == slice) {
            return !lookup->answers[i].answered &&
                   catalog_may_match(lookup->catalog, slice, lookup->search.where);
        }
    }
    return false;
}

/* Only an empty answer says that there is no room, so only that one pays for a scan. A list for a
 * booking must be complete. */
static void find_absent(const struct front *f, const struct lookup *lookup,
                        struct absent_peers *out)
{
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);

    out->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (catalog_slice_unheard(f->config.catalog, slices[i]) ||
            ((lookup->count == 0 || lookup->answers != NULL) &&
             hides_room(f, lookup, slices[i], is_silent(lookup, slices[i])))) {
            absent_peers_add(out, f, slices[i]);
        }
    }
}

static char *find_other_teams(const struct front *f, const struct lookup *lookup,
                              char out[static FLY_TEAMS_SIZE])
{
    struct launch_spec spec = {.cores = lookup->search.spec.cores,
                               .memory_bytes = lookup->search.spec.memory_bytes,
                               .reservation = lookup->search.spec.reservation,
                               .terms = lookup->terms,
                               .any = lookup->any,
                               .region_count = lookup->region_count};

    memcpy(spec.where, lookup->search.where, sizeof spec.where);
    memcpy(spec.teams, lookup->teams, sizeof spec.teams);
    for (uint32_t i = 0; i < lookup->region_count; i++) {
        (void)fly_copy_string(spec.regions[i].code, FLY_REGION_SIZE, lookup->regions[i]);
    }
    return front_barred_teams(f, &spec, out);
}

static void reply(const struct front *f, struct rpc_call *call, struct lookup *lookup)
{
    Fly__V1__CandidatesReply message = FLY__V1__CANDIDATES_REPLY__INIT;
    struct row {
        Fly__V1__Candidate pb;
        char slice[SLICE_TEXT_SIZE];
        char address[FLY_MACHINE_ADDRESS_SIZE];
        struct device_texts devices;
    } *rows = calloc(lookup->search.limit, sizeof *rows);
    Fly__V1__Candidate *pointers[CANDIDATES_MAX];
    char devices[DEVICE_COUNTS_SIZE];
    struct slice_texts unheard;
    struct absent_peers absent;

    FLY_CHECK(rows != NULL);
    for (size_t i = 0; i < lookup->count; i++) {
        struct match *match = &lookup->matches[i];
        Fly__V1__Candidate *candidate = &rows[i].pb;
        fly__v1__candidate__init(candidate);
        slice_format(match->slice, rows[i].slice);
        candidate->machine = match->machine.name;
        candidate->region = match->machine.region;
        candidate->slice = rows[i].slice;
        candidate->cores_free = match->machine.cores_free;
        candidate->extra_millicores_free = match->machine.extra_millicores_free;
        candidate->memory_free_bytes = match->machine.memory_free_bytes;
        candidate->fits = match->fits;
        candidate->age_ms = match->age_ms;
        candidate->free_until_ms = match->free_until_ms;
        candidate->labels = (char *)labels_without_teams(match->machine.labels);
        (void)fly_copy_string(rows[i].address, sizeof rows[i].address, match->machine.address);
        front_complete_address(f, match->slice, match->machine.name, rows[i].address);
        candidate->address = rows[i].address;
        DEVICE_TEXTS_SET(candidate, &rows[i].devices, &match->machine.devices);
        pointers[i] = candidate;
    }
    front_slices_fill(f, catalog_slice_unheard, true, &unheard);
    message.candidates = pointers;
    message.n_candidates = lookup->count;
    message.machines = lookup->search.machines;
    message.fits = lookup->search.fits;
    message.unheard = unheard.pointers;
    message.n_unheard = unheard.count;
    find_absent(f, lookup, &absent);
    message.absent = absent.pointers;
    message.n_absent = absent.count;
    char unknown_keys[FLY_WHERE_SIZE];
    message.where = lookup->search.where;
    message.unknown_keys = front_unknown_keys(f, lookup->search.where, unknown_keys);
    (void)devices_format(&lookup->terms.devices, devices);
    message.devices = devices;
    message.starts_at_ms = lookup->search.spec.starts_ms;
    message.ends_at_ms = lookup->search.spec.until_ms;
    for (size_t i = 0; i < lookup->answer_count; i++) {
        message.over_quota += lookup->answers[i].over_quota;
        message.awaited += lookup->answers[i].awaited;
    }
    message.no_match = (lookup->search.where[0] != '\0' || vm_terms_select(&lookup->terms)) &&
                       lookup->count == 0 && unheard.count == 0 &&
                       !has_matching_machine(f, lookup) && !has_waiting_row(f, lookup);
    char other_teams[FLY_TEAMS_SIZE];
    if (lookup->count == 0 && !lookup->search.spec.runs) {
        message.other_teams = find_other_teams(f, lookup, other_teams);
    }
    rpc_call_reply(call, &message.base);
    free(rows);
}

static void merge(struct front *f, struct rpc_call *call, struct lookup *lookup)
{
    uint32_t slices[STREAMS_MAX];

    lookup->matches = calloc(2 * (size_t)lookup->search.limit, sizeof *lookup->matches);
    FLY_CHECK(lookup->matches != NULL);
    for (size_t i = 0; i < lookup->answer_count; i++) {
        take_bookable(lookup, &lookup->answers[i]);
    }
    const uint32_t count = lookup->answers == NULL ? front_slices_from(f, 0, slices) : 0;
    for (uint32_t i = 0; i < count; i++) {
        search_slice(f, lookup, slices[i]);
    }
    trim(lookup);
    reply(f, call, lookup);
    free(lookup->matches);
}

/* The first lookup has borrowed from a catalog that may have changed since. */
static void on_bookable(struct front *f, struct rpc_call *call,
                        const struct bookable_slice *answers, size_t count)
{
    struct lookup lookup = {
        .catalog = f->config.catalog, .answers = answers, .answer_count = count};

    if (read_request(f, call, &lookup)) {
        merge(f, call, &lookup);
    }
}

static void ask_owners(struct front *f, struct rpc_call *call, struct lookup *lookup)
{
    const uint32_t known = catalog_region_count(lookup->catalog);
    const char **regions = (const char **)calloc(REGION_LIST_MAX + known, sizeof *regions);
    Fly__V1__BookableRequest request = FLY__V1__BOOKABLE_REQUEST__INIT;
    char devices[DEVICE_COUNTS_SIZE];

    FLY_CHECK(regions != NULL);
    for (uint32_t i = 0; i < lookup->region_count; i++) {
        if (region_order(lookup->catalog, lookup, lookup->regions[i]) == i) {
            regions[request.n_regions++] = lookup->regions[i];
        }
    }
    request.ordered_regions = (uint32_t)request.n_regions;
    for (uint32_t i = 0; lookup->any && i < known; i++) {
        const struct catalog_region *region = catalog_region_at(lookup->catalog, i);
        if (region->machines > 0 &&
            region_order(lookup->catalog, lookup, region->code) == lookup->region_count) {
            regions[request.n_regions++] = region->code;
        }
    }
    (void)devices_format(&lookup->terms.devices, devices);
    request.regions = (char **)(uintptr_t)regions;
    request.starts_s = lookup->terms.starts_s;
    request.until_s = lookup->terms.until_s;
    request.where = lookup->search.where;
    request.teams = lookup->teams;
    request.devices = devices;
    request.largest_first = !packing_takes_least(lookup->search.spec.packing, true);
    request.limit = lookup->search.limit;
    front_bookable_fetch(f, call, request, on_bookable);
    free((void *)regions);
}

void front_candidates(struct front *f, const struct front_request *in)
{
    struct lookup lookup = {.catalog = f->config.catalog,
                            .search = {.user = &lookup, .enters = enters, .offer = offer}};

    if (read_request(f, in->call, &lookup)) {
        (lookup.terms.starts_s != 0 ? ask_owners : merge)(f, in->call, &lookup);
    }
}
