/*
 * front_hosts - which nodes run programs in VMs: whom a Run asks, and why nobody took it.
 */
#include <stdio.h>
#include <string.h>

#include "node/cluster/peers/refusal_cause.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "node/server/machine_details.h"
#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/cause.h"
#include "proto/model/container/host_access.h"
#include "proto/model/machine.h"

/* The slice that the i-th member runs programs for; 0: none. */
static uint32_t tag_of(const struct front *f, uint32_t i)
{
    const struct gossip_member *m = &f->config.directory->members[i];

    return m->meta.runs && m->state != GOSSIP_LEFT && m->meta.slice_count > 0
               ? m->credential.slice_tag
               : 0;
}

static const struct host_facts *facts_of(const struct front *f, uint32_t tag)
{
    uint32_t count = 0;
    const struct host_facts *all = hosts_all(f->config.hosts, &count);

    for (uint32_t i = 0; i < count; i++) {
        if (all[i].slice == tag) {
            return &all[i];
        }
    }
    return NULL;
}

/* What is known of the host speaks for it. */
static bool suits(const struct host_facts *facts, const char *arch, const char *program)
{
    return (arch[0] == '\0' || strcmp(facts->arch, arch) == 0) &&
           (program == NULL || host_facts_runtime(facts, program) != NULL);
}

/* How likely it is that the slice takes it, then what the packing prefers, then its key's home. Its
 * owner knows better: what is known here may be old, is of few programs, and other machines of the
 * slice count too. */
static int64_t rank(const struct front *f, const struct catalog_candidate *slices, uint32_t count,
                    uint32_t tag, const struct launch_spec *spec, const char *program)
{
    const struct host_facts *facts = facts_of(f, tag);
    bool fits = facts != NULL && facts->memory_free_bytes >= launch_memory(spec) &&
                suits(facts, spec->arch, NULL);
    bool has = fits && suits(facts, spec->arch, program);
    struct catalog_machine machine;

    if (spec->where[0] != '\0' && facts != NULL &&
        catalog_machine_lookup(f->config.catalog, facts->machine, &machine) == tag &&
        !where_matches(spec->where, machine.labels, machine.name)) {
        return -1;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (slices[i].slice == tag) {
            int64_t most = slices[i].cores_free_max;
            int64_t order = spec->packing == PACKING_SPREAD    ? most
                            : spec->packing == PACKING_BINPACK ? UINT32_MAX - most
                                                               : 0;
            bool home = launch_preferred_slice(spec, router_key_home(f->config.router)) == tag;
            return most >= launch_cores(spec) ? (int64_t)(1 + fits + has) << 34 | order << 1 | home
                                              : 0;
        }
    }
    return 0;
}

static void choose(struct front *f, const struct launch_spec *spec, const char *program,
                   struct launch_region *region)
{
    const struct directory *d = f->config.directory;
    struct catalog_candidate slices[CATALOG_CANDIDATES_MAX];
    uint32_t count =
        catalog_slices(f->config.catalog, region->code, slices, CATALOG_CANDIDATES_MAX);
    uint32_t first = d->member_count > 0 ? (uint32_t)fly_rng_below(&f->rng, d->member_count) : 0;
    int64_t ranks[DIRECTORY_MEMBERS_MAX]; /* -1: it has no host there, or was taken */

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        uint32_t tag = tag_of(f, i);
        bool there =
            tag != 0 && directory_takes_replicas(m) && strcmp(m->meta.region, region->code) == 0;
        ranks[i] = there ? rank(f, slices, count, tag, spec, program) : -1;
    }
    while (d->member_count > 0 && region->candidate_count < LAUNCH_CANDIDATES_MAX) {
        uint32_t best = first;
        for (uint32_t i = 1; i < d->member_count; i++) {
            uint32_t at = (first + i) % d->member_count;
            best = ranks[at] > ranks[best] ? at : best;
        }
        if (ranks[best] < 0) {
            return;
        }
        region->candidates[region->candidate_count++] = tag_of(f, best);
        ranks[best] = -1;
    }
}

void front_hosts_choose(struct front *f, struct launch_spec *spec, const char *program)
{
    for (uint32_t i = 0; i < spec->region_count && !launch_named(spec); i++) {
        choose(f, spec, program, &spec->regions[i]);
    }
}

bool front_slice_runs(const struct front *f, uint32_t slice)
{
    const struct directory *d = f->config.directory;

    for (uint32_t i = 0; i < d->member_count; i++) {
        if (tag_of(f, i) == slice) {
            return true;
        }
    }
    return d->member_count == 0 && f->config.region != NULL; /* `dev`, without gossip */
}

bool front_has_host(const struct front *f, const char *region)
{
    const struct directory *d = f->config.directory;

    for (uint32_t i = 0; i < d->member_count; i++) {
        if (tag_of(f, i) != 0 && strcmp(d->members[i].meta.region, region) == 0) {
            return true;
        }
    }
    /* `dev`, without gossip */
    return d->member_count == 0 && f->config.region != NULL &&
           strcmp(f->config.region, region) == 0;
}

/* Only a peer's own machine runs programs, so its other machines say nothing about capacity. If
 * this edge does not know that machine, `is_silent` decides. */
static bool is_absent_host(const struct front *f, uint32_t slice, const char *region,
                           const struct launch_spec *spec, bool is_silent)
{
    const struct gossip_member *m = directory_host(f->config.directory, slice);
    const struct host_facts *facts = facts_of(f, slice);
    struct catalog_machine own;

    if (m != NULL && (!m->meta.runs || strcmp(m->meta.region, region) != 0)) {
        return false;
    }
    if (facts == NULL || catalog_machine_lookup(f->config.catalog, facts->machine, &own) != slice) {
        return is_silent;
    }
    return (own.withheld || !catalog_slice_reachable(f->config.catalog, slice)) && !own.cordoned &&
           strcmp(own.region, region) == 0 && suits(facts, spec->arch, NULL) &&
           own.cores >= launch_cores(spec) && own.memory_bytes >= launch_memory(spec);
}

uint32_t front_absent_host(const struct front *f, const char *region,
                           const struct launch_spec *spec)
{
    const uint32_t silent =
        catalog_region_sizes(f->config.catalog, region, launch_cores(spec), launch_memory(spec))
            .silent;
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);

    for (uint32_t i = 0; i < count; i++) {
        if ((spec->only == 0 || spec->only == slices[i]) &&
            is_absent_host(f, slices[i], region, spec, slices[i] == silent)) {
            return slices[i];
        }
    }
    return 0;
}

/* What to do: "other regions with one: NRT, FRA". `has`: `region` has one too. */
static void find_hint(const struct front *f, const char *region, bool has, char *out, size_t max)
{
    static const char begin[] = "other regions with a host:";
    const struct directory *d = f->config.directory;
    const bool dev = d->member_count == 0 && f->config.region != NULL; /* without gossip */
    size_t size = sizeof begin - 1;

    (void)fly_copy_string(out, max, begin);
    for (uint32_t i = 0; i < d->member_count + dev; i++) {
        const char *at = dev ? f->config.region : d->members[i].meta.region;
        char word[GOSSIP_REGION_SIZE + 2];
        bool here = strcmp(at, region) == 0;
        if (!dev && tag_of(f, i) == 0) {
            continue;
        }
        (void)snprintf(word, sizeof word, " %s", at);
        if (!here && strstr(out + sizeof begin - 1, word) == NULL &&
            size + strlen(word) + 1 < max) {
            fly_text_append(out, max, &size, "%s%s", size > sizeof begin - 1 ? "," : "", word);
        }
    }
    if (size == sizeof begin - 1) {
        (void)fly_copy_string(out, max,
                              has ? "request a smaller VM, or destroy a VM on the region's host"
                                  : "`flyrpc doctor` says what the cluster needs to run programs");
    }
}

/* What Debian calls the package of a program. */
static const char *package_of(const char *program)
{
    static const struct {
        const char *program;
        const char *package;
    } packages[] = {{"node", "nodejs"},
                    {"npm", "npm"},
                    {"python3", "python3"},
                    {"python", "python-is-python3"},
                    {"ruby", "ruby"},
                    {"php", "php-cli"},
                    {"java", "default-jre-headless"},
                    {"go", "golang-go"}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(packages); i++) {
        if (strcmp(packages[i].program, program) == 0) {
            return packages[i].package;
        }
    }
    return NULL;
}

/* Another region with a host that suits; "": none is known. */
static const char *region_with(const struct front *f, const char *tried, const char *arch,
                               const char *program)
{
    uint32_t count = 0;
    const struct host_facts *all = hosts_all(f->config.hosts, &count);

    for (uint32_t i = 0; i < count; i++) {
        const struct gossip_member *m =
            all[i].slice != 0 ? directory_host(f->config.directory, all[i].slice) : NULL;
        if (m != NULL && m->meta.runs && directory_serves(m) &&
            strcmp(m->meta.region, tried) != 0 && suits(&all[i], arch, program)) {
            return m->meta.region;
        }
    }
    return "";
}

static const char *others_of(const struct host_lack *lack)
{
    return lack->others ? ", and no other machine in the region is suitable" : "";
}

static void say_arch(const struct front *f, const struct host_lack *lack, const char *tried,
                     const char *arch, struct refusal *r)
{
    const char *region = region_with(f, tried, arch, NULL);
    char hint[REFUSAL_TEXT_SIZE] = "`flyrpc machines` shows each host's architecture";

    if (region[0] != '\0') {
        (void)snprintf(hint, sizeof hint, "region %s has a host with that architecture", region);
    }
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_REGION_FULL, false, hint,
                "machine %s is %s, not %s%s", lack->machine, lack->what, arch, others_of(lack));
}

static void say_program(const struct front *f, const struct host_lack *lack, const char *tried,
                        const char *arch, struct refusal *r)
{
    const char *slash = strrchr(lack->what, '/');
    const char *program = slash != NULL ? slash + 1 : lack->what;
    const char *package = package_of(program);
    const char *region = region_with(f, tried, arch, program);
    char hint[REFUSAL_TEXT_SIZE];

    int used = package != NULL
                   ? snprintf(hint, sizeof hint, "run `apt install %s` on that machine", package)
                   : snprintf(hint, sizeof hint, "install the program on that machine");
    if (region[0] != '\0') {
        (void)snprintf(hint + used, sizeof hint - (size_t)used,
                       ", or launch in region %s, which has the program", region);
    }
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_REGION_FULL, false, hint,
                "machine %s lacks the program '%s'%s", lack->machine, lack->what, others_of(lack));
}

static void say_volume(const struct host_lack *lack, struct refusal *r)
{
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_REGION_FULL, false,
                "destroy that VM, or use another volume; see `flyrpc volume list`",
                "VM %s is using the volume on machine %s: a volume attaches to one VM at a time",
                lack->what, lack->machine);
}

void front_hosts_say_lack(const struct front *f, const struct host_lack *lack, const char *region,
                          const char *arch, struct refusal *r)
{
    if (lack->kind == HOST_LACKS_VOLUME) {
        say_volume(lack, r);
    } else if (lack->kind == HOST_LACKS_PROGRAM) {
        say_program(f, lack, region, arch, r);
    } else {
        say_arch(f, lack, region, arch, r);
    }
}

static void say_memory(const struct launch_spec *spec, const struct host_lack *lack,
                       const char *hint, struct refusal *r)
{
    char asked[FLY_TIME_TEXT_SIZE];
    char all[FLY_TIME_TEXT_SIZE];
    char left[FLY_TIME_TEXT_SIZE];

    fly_size_format(launch_memory(spec), asked);
    fly_size_format(lack->memory_bytes, all);
    fly_size_format(lack->memory_free_bytes, left);
    refusal_set(
        r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true, hint,
        "machine %s cannot allocate %s: only %s of its %s are free; other programs use the rest",
        lack->machine, asked, left, all);
}

static void say_full(const struct owner_room *room, const char *region, const char *asked,
                     const char *hint, struct refusal *r)
{
    char cores[CORES_TEXT_SIZE];
    char most[FLY_TIME_TEXT_SIZE];

    fly_size_format(room->memory_free_max_bytes, most);
    (void)millicores_format(machine_millicores(room->cores_free_max, room->extra_millicores_free),
                            cores);
    refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true, hint,
                "no host in %s has %s free; the most available is %s cores and %s", region, asked,
                cores, most);
}

void front_hosts_say(const struct front *f, const struct launch *l, struct refusal *r)
{
    const struct owner_room *room = &l->result.room;
    const struct launch_spec *spec = &l->spec;
    const char *region = launch_region(l)->code;
    const bool has = front_has_host(f, region);
    /* A peer that was not heard yet may run programs anywhere. */
    const uint32_t silent = has ? l->result.full[l->result.region].silent
                                : catalog_region_sizes(f->config.catalog, "", 0, 0).silent;
    const uint32_t absent = silent != 0 ? silent : front_absent_host(f, region, spec);
    char hint[REFUSAL_TEXT_SIZE];
    char asked[RESERVATION_TEXT_SIZE];
    char most[FLY_TIME_TEXT_SIZE];

    (void)reservation_format(RESERVED(spec), asked);
    if (room->folder_missing != 0) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_FOLDER_MISSING, false,
                    spec->image ? "upload the image with `flyrpc launch --image`"
                                : "upload the directory with `flyrpc launch --dir`",
                    spec->image ? "the image, or one of its layers, is not on the host"
                                : "the program's directory is not on the host: it was not uploaded "
                                  "with your token");
        r->slice = room->folder_missing;
        return;
    }
    if (room->disk_short) {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
                    "request less with --disk, or free disk space on a host",
                    "the hosts in %s have too little free disk space", region);
        r->advice =
            (struct setting_advice){"free disk space on a host, or request less with", "disk", ""};
        return;
    }
    if (room->lack.kind == HOST_LACKS_VOLUME) {
        say_volume(&room->lack, r);
        return;
    }
    find_hint(f, region, has, hint, sizeof hint);
    if (absent != 0 && (silent != 0 || room->lack.kind == HOST_LACKS_NOTHING)) {
        absence_refusal(f, absent, r, "no reachable host in region %s has capacity", region);
    } else if (!has) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_REGION_FULL, false, hint,
                    "no machine in region %s runs programs", region);
    } else if (room->machines == 0) {
        refusal_set(r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                    "try again; `flyrpc members` shows why", "a host in region %s is unreachable",
                    region);
    } else if (room->lack.kind == HOST_LACKS_MEMORY) {
        say_memory(spec, &room->lack, hint, r);
    } else if (room->lack.kind == HOST_LACKS_PROGRAM) {
        say_program(f, &room->lack, region, spec->arch, r);
    } else if (room->lack.kind == HOST_LACKS_ACCESS) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_HOST_ACCESS, false,
                    HOST_ACCESS_HINT, "machine %s does not allow the host access: %s",
                    room->lack.machine, room->lack.what);
    } else if (room->lack.kind == HOST_LACKS_ARCH) {
        say_arch(f, &room->lack, region, spec->arch, r);
    } else if (room->fits_empty) {
        say_full(room, region, asked, hint, r);
    } else {
        fly_size_format(room->memory_max_bytes, most);
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false, hint,
                    "no host in %s is large enough for %s: the largest has %u cores and %s", region,
                    asked, room->cores_max, most);
    }
}

bool front_host_is_gone(const struct front *f, const struct gossip_member *m)
{
    bool lost = m->state == GOSSIP_DEAD && m->meta.slice_count > 0;

    for (uint32_t i = 0; i < m->meta.slice_count; i++) {
        bool forgotten = false;
        lost = lost && seen_find(f->config.seen, m->meta.slices[i].tag, NULL, NULL, &forgotten) &&
               forgotten;
    }
    return m->state == GOSSIP_LEFT || lost;
}

const char *front_host_name(const struct front *f, uint32_t slice, char out[static FLY_NAME_SIZE])
{
    const struct gossip_member *m = directory_host(f->config.directory, slice);
    struct catalog_machine machine;
    uint64_t cursor = 0;

    if (m != NULL || slice == f->config.tag) {
        (void)fly_copy_string(out, FLY_NAME_SIZE,
                              m != NULL ? m->credential.name : f->config.node_name);
    } else if (catalog_machine_next(f->config.catalog, slice, &cursor, &machine)) {
        /* Gossip never lists a host that has been off since before every other node started. */
        (void)fly_copy_string(out, FLY_NAME_SIZE, machine.name);
    } else {
        (void)snprintf(out, FLY_NAME_SIZE, "of slice %06x", slice);
    }
    return out;
}

bool front_take_where(struct rpc_call *call, const char *text, char out[static FLY_WHERE_SIZE])
{
    struct fly_error error;

    if (where_parse(text, out, &error) != FLY_OK) {
        front_refuse(call, error.status, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     "for example, gpu=a100,rack!=3", "%s", error.text);
        return false;
    }
    return true;
}

static bool is_known_key(const void *catalog, const char *key)
{
    return catalog_has_label_key(catalog, key);
}

char *front_unknown_keys(const struct front *f, const char *where, char out[static FLY_WHERE_SIZE])
{
    if (where_unknown_keys(where, is_known_key, f->config.catalog, out)[0] != '\0' &&
        absence_unheard(f) != 0) {
        out[0] = '\0';
    }
    return out;
}
