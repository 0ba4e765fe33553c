#include "proto/model/machine_filter.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/machine_labels.h"

_Static_assert(FLY_WHERE_SIZE + 2 + DEVICE_COUNTS_SIZE <= ROOMS_FILTER_SIZE, "a filter fits");
_Static_assert((int)DEVICES_MAX < (int)ROOMS_UNLIMITED, "devices are a limit");

const char *machine_filter_format(const char *where, const struct vm_terms *terms,
                                  char out[static ROOMS_FILTER_SIZE])
{
    char devices[DEVICE_COUNTS_SIZE];

    if (terms == NULL || !vm_terms_select(terms)) {
        (void)fly_copy_string(out, ROOMS_FILTER_SIZE, where);
    } else {
        (void)snprintf(out, ROOMS_FILTER_SIZE, "%.*s %c%s", FLY_WHERE_SIZE - 1, where,
                       terms->whole ? '*' : '+', devices_format(&terms->devices, devices));
    }
    return out;
}

uint8_t machine_filter_limit(const char *filter, const struct filtered_machine *machine)
{
    const char *terms = strchr(filter, ' ');
    char where[FLY_WHERE_SIZE] = "";
    struct fly_error error;
    struct devices wish;

    if (terms == NULL) {
        return where_matches(filter, machine->labels, machine->name) ? ROOMS_UNLIMITED : 0;
    }
    const bool whole = terms[1] == '*';
    memcpy(where, filter, (size_t)(terms - filter));
    if ((whole && !machine->empty) || (terms[2] != '\0' && !devices_given(machine->devices)) ||
        !where_matches(where, machine->labels, machine->name)) {
        return 0;
    }
    FLY_CHECK(devices_parse(terms + 2, &wish, &error) == FLY_OK);
    const uint32_t fits = devices_fits(machine->devices, &wish);
    return whole ? fits > 0 : (uint8_t)fits;
}
