#include "node/line/demand_wire.h"

#include <string.h>

#include "node/admin/front_settings.h"
#include "node/admin/front_teams.h"
#include "node/admin/row_status.h"
#include "node/line/core/ticket.h"
#include "node/placement/core/together.h"
#include "node/placement/front_line.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_named.h"
#include "node/placement/front_size.h"
#include "node/placement/front_terms.h"
#include "node/placement/front_times.h"
#include "node/placement/launch.h"
#include "node/server/machine_details.h"
#include "proto/base/id.h"
#include "proto/model/booking.h"

enum { DETACHMENT_BYTES_MAX = FLY_KEY_TEXT_MAX + 2 * FLY_NAME_SIZE };

static bool refuse(struct rpc_call *call, const char *message)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                 "%s", message);
    return false;
}

static bool read_regions(struct front *f, const struct front_request *in, const char *list,
                         struct line_demand *d)
{
    char word[REGION_WORD_SIZE];

    for (const char *at = list[0] != '\0' ? list : "any"; word_list_next(&at, word);) {
        if (d->region_count == REGION_LIST_MAX || d->any_region) {
            return refuse(in->call, "list at most 8 regions, and `any` only as the last one");
        }
        if (region_is_any(word) && catalog_region_find(f->config.catalog, word) == NULL) {
            d->any_region = true;
            continue;
        }
        const struct catalog_region *region = row_status_region(f, in->call, word);
        if (region == NULL || !front_may_be_in(in->call, in->user, region->code)) {
            return false;
        }
        (void)fly_copy_string(d->regions[d->region_count++], FLY_REGION_SIZE, region->code);
    }
    if (d->any_region && in->user->region[0] != '\0') {
        (void)fly_copy_string(d->regions[d->region_count++], FLY_REGION_SIZE, in->user->region);
        d->any_region = false;
    }
    return true;
}

/* A renamed row's machine may take the VM under either name, depending on when it empties. */
static void add_former_names(const struct front *f, struct line_demand *d)
{
    for (size_t i = 0, named = d->candidate_count; i < named; i++) {
        const char *machine = row_status_machine_name(f, d->candidates[i]);
        if (machine != d->candidates[i]) {
            const size_t at = d->candidate_count < REGION_LIST_MAX ? d->candidate_count++ : i;
            (void)fly_copy_string(d->candidates[at], FLY_NAME_SIZE, machine);
        }
    }
}

static bool read_candidates(const struct front *f, struct rpc_call *call,
                            const Fly__V1__LaunchRequest *q, struct line_demand *d)
{
    if (q->n_candidates > REGION_LIST_MAX) {
        return refuse(call, "a launch can name at most 8 candidates");
    }
    for (size_t i = 0; i < q->n_candidates; i++) {
        if (q->candidates[i][0] == '\0' || !fly_copy_string(d->candidates[d->candidate_count++],
                                                            FLY_NAME_SIZE, q->candidates[i])) {
            return refuse(call, "a candidate must be a machine name of 1 to 63 characters");
        }
    }
    add_former_names(f, d);
    return true;
}

static bool check_texts(struct rpc_call *call, const Fly__V1__LaunchRequest *q)
{
    if (q->name[0] != '\0' && !fly_name_ok(q->name)) {
        return refuse(call, "a name must be 1 to 63 of a-z, 0-9 and -");
    }
    if (q->arch[0] != '\0' && (strlen(q->arch) >= FLY_ARCH_SIZE || !labels_ok(q->arch))) {
        return refuse(call, "an architecture is a name such as arm64");
    }
    return ((q->labels[0] == '\0' || labels_ok(q->labels)) &&
            (q->not_with[0] == '\0' || labels_ok(q->not_with))) ||
           refuse(call, "labels must be unique, comma-separated, made of letters, digits and "
                        "._=/:-, and at most 63 characters in total");
}

static bool read_vms(struct rpc_call *call, const Fly__V1__Demand *message,
                     const Fly__V1__LaunchPart *part, struct line_demand *d)
{
    const Fly__V1__LaunchRequest *q = part->launch;
    struct launch_spec size = {.cancel = false};

    if (part->count > TOGETHER_MAX) {
        return refuse(call, "count is limited to 1000");
    }
    if ((uint32_t)q->packing > FLY__V1__PACKING__PACKING_BINPACK) {
        return refuse(call, "unknown placement strategy");
    }
    if (!front_launch_size(call, q, &size) ||
        !front_terms_take(call, q->whole_machine, q->devices, &size.terms)) {
        return false;
    }
    if (message->program && vm_terms_select(&size.terms)) {
        return refuse(call, "only an allocation can have devices or a whole machine");
    }
    d->spec.whole = size.terms.whole;
    d->spec.devices = size.terms.devices;
    d->spec.cores = size.cores;
    d->spec.memory_bytes = size.memory_bytes;
    d->spec.reservation.millicores = size.reservation.millicores;
    d->spec.reservation.memory_bytes = size.reservation.memory_bytes;
    d->spec.runs = message->program;
    d->spec.packing = (enum vm_packing)q->packing;
    (void)fly_copy_string(d->arch, sizeof d->arch, q->arch);
    d->count = part->count > 0 ? part->count : 1;
    d->reserves = front_line_applies(message);
    d->partial = message->partial;
    d->one_each = front_launch_avoids_itself(q->labels, q->not_with);
    return true;
}

/* The key and the lifetime stay out, because other users may see the result. */
static void show(const Fly__V1__LaunchRequest *q, struct line_demand *d,
                 Fly__V1__LaunchRequest *out)
{
    fly__v1__launch_request__init(out);
    out->region = q->region;
    out->cores = q->cores;
    out->memory_bytes = q->memory_bytes;
    RESERVATION_SET(out, RESERVATION_OF(q));
    out->whole_machine = q->whole_machine;
    out->devices = q->devices;
    out->arch = q->arch;
    out->packing = q->packing;
    out->not_with = q->not_with;
    out->candidates = q->candidates;
    out->n_candidates = q->n_candidates;
    out->where = d->where;
    out->urgent = q->urgent;
}

static Fly__V1__LaunchPart part_of(const Fly__V1__Demand *message, uint32_t index)
{
    Fly__V1__LaunchPart first = FLY__V1__LAUNCH_PART__INIT;

    first.launch = message->launch;
    first.count = message->count;
    return index == 0 ? first : *message->more_parts[index - 1];
}

static bool pack(const struct front *f, struct rpc_call *call, const Fly__V1__Demand *message,
                 struct read_demand *out)
{
    Fly__V1__LaunchRequest launches[FLY_PARTS_MAX];
    Fly__V1__LaunchPart parts[FLY_PARTS_MAX];
    Fly__V1__LaunchPart *pointers[FLY_PARTS_MAX];
    Fly__V1__Demand demand = FLY__V1__DEMAND__INIT;

    for (uint32_t i = 0; i < out->part_count; i++) {
        show(part_of(message, i).launch, &out->parts[i], &launches[i]);
        fly__v1__launch_part__init(&parts[i]);
        parts[i].launch = &launches[i];
        parts[i].count = out->parts[i].count;
        pointers[i] = &parts[i];
    }
    demand.launch = &launches[0];
    demand.count = out->parts[0].count;
    demand.partial = message->partial && demand.count > 1; /* Edge.Launch has no such field */
    demand.program = message->program;
    demand.more_parts = pointers + 1;
    demand.n_more_parts = out->part_count - 1;
    if (fly__v1__demand__get_packed_size(&demand) +
            2 * (size_t)(FLY_NAME_SIZE + FLY_LABELS_SIZE) * out->part_count >
        sizeof out->packed / FLY_PARTS_MAX * out->part_count) {
        return refuse(call, "the demand is too long");
    }
    out->digest = line_ticket_digest(
        f->config.keys->env_key,
        (struct fly_bytes){out->packed, fly__v1__demand__pack(&demand, out->packed)});
    for (uint32_t i = 0; i < out->part_count; i++) {
        launches[i].name = part_of(message, i).launch->name;
        launches[i].labels = part_of(message, i).launch->labels;
    }
    demand.detached = message->detached;
    if (fly__v1__demand__get_packed_size(&demand) > sizeof out->packed) {
        return refuse(call, "the demand is too long");
    }
    out->packed_size = fly__v1__demand__pack(&demand, out->packed);
    return true;
}

static bool read_part(struct front *f, const struct front_request *in,
                      const Fly__V1__Demand *message, uint32_t index, struct read_demand *out)
{
    const Fly__V1__LaunchPart part = part_of(message, index);
    struct line_demand *d = &out->parts[index];
    char where[FLY_WHERE_SIZE];

    memset(d, 0, sizeof *d);
    if (!check_texts(in->call, part.launch) || !read_vms(in->call, message, &part, d) ||
        !front_take_where(in->call, part.launch->where, where)) {
        return false;
    }
    (void)fly_copy_string(d->where, sizeof d->where, where);
    if (!message->program) {
        front_teams_of_launch(f, in->user, part.launch, d->teams);
    }
    d->ttl_s = !message->program ? out->ttl_s : 0;
    d->until_s = out->until_s;
    if (!message->program && d->until_s == 0) {
        d->stay_s = stay_seconds(out->ttl_s == 0 && out->has_quota ? out->quota.ttl_s : out->ttl_s,
                                 message->launch->lease_s);
    }
    if (out->has_quota && d->spec.whole) {
        const struct quota_use nothing = quota_nothing(&out->quota);
        d->largest = quota_largest(&out->quota, &nothing);
    }
    return read_candidates(f, in->call, part.launch, d) &&
           read_regions(f, in, part.launch->region, d);
}

struct launch_spec demand_as_launch(const struct front *f, const struct line_demand *d)
{
    struct launch_spec spec = {.cores = d->spec.cores,
                               .memory_bytes = d->spec.memory_bytes,
                               .reservation = d->spec.reservation,
                               .any = d->any_region,
                               .region_count = d->region_count,
                               .terms = {.whole = d->spec.whole, .devices = d->spec.devices}};
    const char *names[REGION_LIST_MAX];

    memcpy(spec.where, d->where, sizeof spec.where);
    memcpy(spec.teams, d->teams, sizeof spec.teams);
    for (uint32_t i = 0; i < REGION_LIST_MAX; i++) {
        memcpy(spec.regions[i].code, d->regions[i], sizeof spec.regions[i].code);
        names[i] = d->candidates[i];
    }
    (void)front_named_confine(f, names, d->candidate_count, &spec);
    return spec;
}

bool demand_read(struct front *f, const struct front_request *in, const Fly__V1__Demand *message,
                 struct read_demand *out)
{
    if (message == NULL || message->launch == NULL) {
        return refuse(in->call, "the field `demand.launch` is missing");
    }
    const bool is_for_other =
        message->launch->owner[0] != '\0' && (in->user->scopes & TOKEN_SCOPE_ADMIN) != 0;

    if (!front_scope(f, in->call, in->user,
                     TOKEN_SCOPE_LAUNCH | (message->program ? TOKEN_SCOPE_RUN : 0), in->now) ||
        !front_line_check_urgent(f, in, message->launch) ||
        !front_multipart_check(in->call, message)) {
        return false;
    }
    struct vm_terms terms = {.until_s = 0};
    if (!front_times_read(f, in->call, message->launch, &terms, &out->ttl_s)) {
        return false;
    }
    out->until_s = terms.until_s;
    if (message->detached != NULL &&
        fly__v1__detachment__get_packed_size(message->detached) > DETACHMENT_BYTES_MAX) {
        return refuse(in->call, "the field `detached` is too long");
    }
    out->part_count = 1 + (uint32_t)message->n_more_parts;
    out->urgent = message->launch->urgent;
    out->nested = message->launch->nested;
    out->has_quota = !is_for_other && front_quota_of(f, in->user->subject, &out->quota);
    for (uint32_t i = 0; i < out->part_count; i++) {
        if (!read_part(f, in, message, i, out)) {
            return false;
        }
    }
    return pack(f, in->call, message, out);
}
