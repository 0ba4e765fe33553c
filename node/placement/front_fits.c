/*
 * front_fits - estimates how many VMs of a launch fit, before the launch uses its key.
 *
 * The catalog does not know the labels of existing VMs, so the estimate may be too high for a
 * launch with `not_with`.
 */
#include <string.h>

#include "node/placement/front_judge.h"
#include "node/placement/launch.h"
#include "proto/model/machine_labels.h"

bool front_launch_avoids_itself(const char *labels, const char *not_with)
{
    char label[WORD_LIST_WORD_SIZE];
    char avoided[WORD_LIST_WORD_SIZE];

    for (const char *own = labels; word_list_next(&own, label);) {
        for (const char *at = not_with; word_list_next(&at, avoided);) {
            if (label[0] != '\0' && strcmp(label, avoided) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Whether the launch tries the machine's region, or names the machine. */
static bool is_tried(const struct launch_spec *spec, const struct catalog_machine *m)
{
    for (uint32_t i = 0; i < spec->region_count && !spec->offline; i++) {
        const struct launch_region *r = &spec->regions[i];
        if (strcmp(r->code, m->region) == 0 &&
            (!launch_named(spec) || strcmp(r->machine, m->name) == 0)) {
            return true;
        }
    }
    return false;
}

struct launch_fits front_launch_fits(const struct front *f, const struct launch_spec *spec)
{
    const bool one_each = front_launch_avoids_itself(spec->labels, spec->not_with);
    struct placing_spec judged = front_judge_spec(f, spec);
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);
    struct catalog_machine m;
    struct launch_fits sum = {0};

    judged.largest = NULL; /* the quota gives its own refusal */
    for (uint32_t i = 0; i < count; i++) {
        const struct judged_slice slice = front_judge_slice(f, slices[i]);
        for (uint64_t at = 0; slice.reachable && sum.count < spec->together &&
                              catalog_machine_next(f->config.catalog, slices[i], &at, &m);) {
            if (!is_tried(spec, &m)) {
                continue;
            }
            const struct placing_machine machine = front_judge_machine(&slice, &m);
            const struct placing_verdict v = placing_judge(&machine, &judged);
            sum.count += one_each && v.fits > 1 ? 1 : v.fits;
            sum.cleaned = sum.cleaned || (v.fits > 0 && machine.clean_s != 0);
            sum.booked = sum.booked || ((v.lacks & PLACING_BIT(PLACING_BOOKED)) != 0 &&
                                        (v.lacks & (PLACING_UNSUITED | PLACING_CLOSED)) == 0);
        }
    }
    return sum;
}
