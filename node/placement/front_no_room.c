/*
 * front_no_room - why a launch got no VM, in the words of a person who looked at whole regions.
 */
#include <stdio.h>
#include <string.h>

#include "node/admin/row_status.h"
#include "node/placement/front_named.h"
#include "node/placement/front_terms.h"
#include "node/placement/front_where.h"
#include "node/placement/launch.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "node/slice/core/base/limits.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/machine.h"

enum why { OF_SILENCE, OF_NO_MACHINES, OF_VMS, OF_CORDONS, OF_SIZE };

/* A VM may have this size at all. */
static bool placeable(const struct launch_spec *spec)
{
    return spec->cores <= SLICE_CORES_MAX && spec->memory_bytes <= SLICE_VM_MEMORY_MAX;
}

/* Of the machines that admit the launch's user. */
static struct catalog_sizes sizes_for(const struct front *f, const struct launch_spec *spec,
                                      const char *region)
{
    const struct catalog_wish wish = {.where = "",
                                      .teams = spec->teams,
                                      .cores = launch_cores(spec),
                                      .memory_bytes = launch_memory(spec)};

    return catalog_wish_sizes(f->config.catalog, region, &wish);
}

/* Somebody who may have room was not heard: the region is neither full nor too small. */
static void say_silent(const struct front *f, const struct launch *l, uint32_t silent,
                       const char *hint, struct refusal *r)
{
    const struct absence peer = absence_of(f, silent);
    const struct launch_spec *spec = &l->spec;
    char asked[RESERVATION_TEXT_SIZE];

    (void)reservation_format(RESERVED(spec), asked);
    refusal_set(r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                hint != NULL ? hint : peer.hint,
                "%s, and no other node has capacity for %s in region %s", peer.text, asked,
                launch_region(l)->code);
}

/* No machine is large enough, as the catalog has them all. */
static void say_too_large(const struct launch *l, const struct catalog_sizes *sizes,
                          const char *hint, struct refusal *r)
{
    const struct launch_spec *spec = &l->spec;
    const char *region = launch_region(l)->code;
    char asked[RESERVATION_TEXT_SIZE];
    char most[FLY_TIME_TEXT_SIZE];

    fly_size_format(launch_memory(spec), asked);
    fly_size_format(sizes->memory_max_bytes, most);
    if (launch_memory(spec) > sizes->memory_max_bytes) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false, hint,
                    "no machine in %s is large enough for %s of memory: the largest has %s", region,
                    asked, most);
    } else if (!reservation_shares_cpu(spec->reservation) && spec->cores > sizes->cores_max) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false, hint,
                    "no machine in %s is large enough for %u cores: the largest has %u", region,
                    spec->cores, sizes->cores_max);
    } else if (!placeable(spec)) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false, hint,
                    "a VM can have at most %d cores and 64 TB of memory", SLICE_CORES_MAX);
    } else {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false, hint,
                    "no single machine in %s is large enough for both %u cores and %s", region,
                    spec->cores, asked);
    }
}

/* Some machine could hold it, were there room on it. */
static void say_full(const struct launch *l, const char *hint, struct refusal *r)
{
    const struct owner_room *room = &l->result.room;
    const struct launch_spec *spec = &l->spec;
    const char *region = launch_region(l)->code;
    char asked[RESERVATION_TEXT_SIZE];
    char most[FLY_TIME_TEXT_SIZE];

    (void)reservation_format(RESERVED(spec), asked);
    fly_size_format(room->memory_free_max_bytes, most);
    if (room->fits_empty) {
        char cores[CORES_TEXT_SIZE];
        refusal_set(
            r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true, hint,
            "region %s is full: no machine has %s free; the most available is "
            "%s cores and %s",
            region, asked,
            millicores_format(machine_millicores(room->cores_free_max, room->extra_millicores_free),
                              cores),
            most);
    } else {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true, hint,
                    "region %s has no capacity for %s: the %s", region, asked,
                    room->cordoned > 0 /* by their owners' word: the catalog may not have it yet */
                        ? "machines that are large enough are cordoned or full"
                        : "slices whose machines are large enough are full");
    }
}

/* `full`: what was heard of the region, if it was tried. */
static enum why why_full(const struct launch_spec *spec, const struct launch_full *full,
                         const struct catalog_sizes *sizes)
{
    if ((full->silent != 0 || sizes->silent != 0) && placeable(spec)) {
        return OF_SILENCE;
    }
    if (sizes->machines == 0) {
        return OF_NO_MACHINES;
    }
    if (placeable(spec) && (full->fits_empty || sizes->open)) {
        return OF_VMS;
    }
    return placeable(spec) && sizes->cordoned ? OF_CORDONS : OF_SIZE;
}

static void say_region(const struct front *f, const struct launch *l, struct refusal *r)
{
    const struct launch_spec *spec = &l->spec;
    const char *region = launch_region(l)->code;
    const uint32_t silent = l->result.full[l->result.region].silent;
    const struct catalog_sizes sizes = sizes_for(f, spec, region);
    const struct catalog_region *near =
        catalog_nearest_fit(f->config.catalog, region, launch_cores(spec), launch_memory(spec));
    const enum why why = why_full(spec, &l->result.full[l->result.region], &sizes);
    const char *hint =
        why == OF_SILENCE ? NULL : "request a smaller VM: no region has that much capacity";
    char place[REFUSAL_TEXT_SIZE];

    if (near != NULL) {
        (void)snprintf(place, sizeof place, "the nearest region with capacity is %s (%s)",
                       near->code, near->city[0] != '\0' ? near->city : near->code);
        hint = place;
    }
    switch (why) {
    case OF_SILENCE:
        say_silent(f, l, silent != 0 ? silent : sizes.silent, hint, r);
        return;
    case OF_NO_MACHINES:
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, false, hint,
                    "region %s has no machines", region);
        return;
    case OF_VMS:
        say_full(l, hint, r);
        return;
    case OF_CORDONS:
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_CORDONED, true, hint,
                    "the machines in %s that are large enough are cordoned and accept no new VMs",
                    region);
        return;
    case OF_SIZE:
        say_too_large(l, &sizes, hint, r);
        return;
    }
}

/* --- of several regions --- */

/* Behind the region's code; `why` is put in too. */
static const char *host_words(const struct front *f, const struct launch *l, uint32_t region,
                              enum why *why)
{
    const struct launch_full *full = &l->result.full[region];
    const bool has = front_has_host(f, l->spec.regions[region].code);

    *why = OF_VMS;
    if (has && (full->silent != 0 || full->machines == 0)) {
        *why = OF_SILENCE;
        return "is unreachable";
    }
    if (full->disk_short) {
        return "has too little free disk";
    }
    if (full->lack == HOST_LACKS_MEMORY || (full->lack == HOST_LACKS_NOTHING && full->fits_empty)) {
        return "is full";
    }
    if (full->lack == HOST_LACKS_VOLUME) {
        return "has the volume in use";
    }
    *why = OF_SIZE;
    return !has                               ? "runs no programs"
           : full->lack == HOST_LACKS_ARCH    ? "has another architecture"
           : full->lack == HOST_LACKS_ACCESS  ? "does not allow the host access"
           : full->lack == HOST_LACKS_PROGRAM ? "lacks the program"
                                              : "has no machine large enough";
}

static const char *room_words(const struct front *f, const struct launch *l, uint32_t region,
                              enum why *why)
{
    static const char *const words[] = {
        [OF_SILENCE] = "is unreachable",
        [OF_NO_MACHINES] = "has no machines",
        [OF_VMS] = "is full",
        [OF_CORDONS] = "is cordoned",
        [OF_SIZE] = "has no machine large enough",
    };
    const struct catalog_sizes sizes = sizes_for(f, &l->spec, l->spec.regions[region].code);

    *why = why_full(&l->spec, &l->result.full[region], &sizes);
    return words[*why];
}

/* Of every region, for a launch that would take any. */
static void meet_all(const struct front *f, const struct launch_spec *spec, bool *met)
{
    const struct catalog *c = f->config.catalog;
    const struct launch_full unheard = {.silent = 0};

    for (uint32_t i = 0; i < catalog_region_count(c); i++) {
        const struct catalog_sizes sizes = sizes_for(f, spec, catalog_region_at(c, i)->code);
        met[why_full(spec, &unheard, &sizes)] = true;
    }
}

/* A slice that did not say whether it has room in one of the launch's regions; 0: none. */
static uint32_t find_silent(const struct front *f, const struct launch *l)
{
    const struct catalog *c = f->config.catalog;
    const struct launch_spec *spec = &l->spec;
    const uint32_t count = spec->any ? catalog_region_count(c) : l->result.region + 1;
    uint32_t silent = 0;

    for (uint32_t i = 0; i <= l->result.region && silent == 0; i++) {
        silent = l->result.full[i].silent;
    }
    for (uint32_t i = 0; i < count && silent == 0; i++) {
        const char *code = spec->any ? catalog_region_at(c, i)->code : spec->regions[i].code;
        silent = workload_given(&spec->workload) ? front_absent_host(f, code, spec)
                                                 : sizes_for(f, spec, code).silent;
    }
    return placeable(spec) ? silent : 0;
}

static void say_regions(const struct front *f, const struct launch *l, struct refusal *r)
{
    static const struct {
        enum fly_status status;
        Fly__V1__Reason reason;
        bool retryable;
        const char *hint;
    } ends[] = {
        /* the most hopeful region counts */
        [OF_SILENCE] = {FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again; `flyrpc cluster slice list` shows why"},
        [OF_NO_MACHINES] = {FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, false,
                            "choose other regions; see `flyrpc regions`"},
        [OF_VMS] = {FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
                    "request a smaller VM, or try again when capacity is free; `flyrpc why` shows "
                    "details"},
        [OF_CORDONS] = {FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_CORDONED, true,
                        "choose other regions; see `flyrpc regions`"},
        [OF_SIZE] = {FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false,
                     "request a smaller VM; `flyrpc machines` shows machine sizes"},
    };
    static const enum why hopes[] = {OF_SILENCE, OF_VMS, OF_CORDONS, OF_SIZE, OF_NO_MACHINES};
    char words[REFUSAL_TEXT_SIZE] = "";
    char asked[RESERVATION_TEXT_SIZE];
    bool met[FLY_ARRAY_COUNT(ends)] = {false};
    size_t size = 0;
    enum why end = OF_NO_MACHINES;

    for (uint32_t i = 0; i <= l->result.region; i++) {
        enum why why = OF_VMS;
        const char *said = l->result.full[i].apart
                               ? "has capacity only on machines excluded by --not-with"
                           : workload_given(&l->spec.workload) ? host_words(f, l, i, &why)
                                                               : room_words(f, l, i, &why);
        met[why] = true;
        fly_text_append(words, sizeof words, &size, "%s%s %s", i > 0 ? ", " : "",
                        l->spec.regions[i].code, said);
    }
    if (l->spec.any) {
        meet_all(f, &l->spec, met);
    }
    for (size_t i = FLY_ARRAY_COUNT(hopes); i-- > 0;) {
        end = met[hopes[i]] ? hopes[i] : end;
    }
    (void)reservation_format(RESERVED(&l->spec), asked);
    const uint32_t silent = find_silent(f, l);
    if (silent != 0) {
        absence_refusal(f, silent, r, "no reachable machine has capacity for %s (%s)", asked,
                        words);
        return;
    }
    refusal_set(r, ends[end].status, ends[end].reason, ends[end].retryable, ends[end].hint,
                "no capacity for %s: %s%s", asked, words,
                l->spec.any ? ", and no other region has capacity" : "");
}

/* Replaces the refusal if a row that waits for a peer could take the VM. */
static void say_waiting(const struct front *f, const struct launch_spec *spec, struct refusal *r)
{
    struct row_query query = {.where = spec->where,
                              .cores = launch_cores(spec),
                              .memory_bytes = launch_memory(spec),
                              .devices = &spec->terms.devices,
                              .is_temporary = r->retryable};
    bool done = r->status == FLY_UNAVAILABLE || workload_given(&spec->workload);

    for (uint32_t i = 0; !done && i < (spec->any ? 1 : spec->region_count); i++) {
        query.region = spec->any ? NULL : spec->regions[i].code;
        done = row_status_explain_waiting(f, query, r);
    }
}

void front_no_room_say(const struct front *f, const struct launch *l, struct refusal *r)
{
    if (launch_named(&l->spec) && l->result.room.folder_missing == 0) {
        front_named_explain(f, l, r);
        return;
    }
    if (vm_terms_select(&l->spec.terms)) {
        front_terms_explain(f, l, r);
        if (r->status == FLY_UNAVAILABLE && find_silent(f, l) != 0) {
            absence_refusal(f, find_silent(f, l), r,
                            "no suitable machine is both free and reachable");
        }
        /* A row whose devices this node does not know must not hide a full machine. */
        if (!devices_given(&l->spec.terms.devices) || !r->retryable) {
            say_waiting(f, &l->spec, r);
        }
        return;
    }
    if (l->spec.where[0] != '\0' && l->result.room.folder_missing == 0 &&
        front_where_explain(f, l, r)) {
        if (r->status == FLY_UNAVAILABLE && find_silent(f, l) != 0) {
            absence_refusal(f, find_silent(f, l), r,
                            "no reachable machine that matches %s has capacity", l->spec.where);
        }
        say_waiting(f, &l->spec, r);
        return;
    }
    if (l->result.room.apart && l->result.room.folder_missing == 0 && find_silent(f, l) == 0) {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
                    "launch without --not-with, or add another machine",
                    "every machine in %s with capacity has a VM labelled %s",
                    launch_region(l)->code, l->spec.not_with);
        return;
    }
    if ((l->spec.any || l->spec.region_count > 1) && l->result.room.folder_missing == 0) {
        say_regions(f, l, r);
    } else if (workload_given(&l->spec.workload)) {
        front_hosts_say(f, l, r);
    } else {
        say_region(f, l, r);
    }
    say_waiting(f, &l->spec, r);
}
