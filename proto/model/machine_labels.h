/*
 * machine_labels - the labels of a machine, and the conditions that select machines by them.
 *
 * A label is KEY or KEY=VALUE, and a key may occur with several values. A condition is KEY,
 * KEY=VALUE or KEY!=VALUE. The last form also holds for a machine without that key. Both kinds of
 * list have commas between their items. Clients, edges and owners share these rules. Pure.
 */
#ifndef FLY_PROTO_MODEL_MACHINE_LABELS_H
#define FLY_PROTO_MODEL_MACHINE_LABELS_H

#include <stdbool.h>

#include "proto/base/status.h"
#include "proto/model/placement.h"

/* Reads labels as people write them, separated by spaces, commas or semicolons. It returns NULL,
 * or the reason why it has left a label out. `out` has the other labels in either case. */
const char *machine_labels_parse(const char *text, char out[static FLY_MACHINE_LABELS_SIZE]);

/* Whether both texts are printable ASCII without spaces, so that an event can carry them. */
bool machine_details_ok(const struct machine_details *details);
bool machine_details_equal(const struct machine_details *a, const struct machine_details *b);

static inline bool machine_details_given(const struct machine_details *details)
{
    return details->labels[0] != '\0' || details->address[0] != '\0';
}

/* Adds one or more conditions to `where`. It keeps them sorted and unique, so that the same
 * conditions always give a launch the same digest. */
enum fly_status where_add_conditions(char where[static FLY_WHERE_SIZE], const char *text,
                                     struct fly_error *error);
/* Reads a field of a message, which may be empty. */
enum fly_status where_parse(const char *text, char out[static FLY_WHERE_SIZE],
                            struct fly_error *error);
/* Whether a machine with these labels meets every condition. */
bool where_matches(const char *where, const char *labels);

bool vm_conditions_ok(const struct vm_conditions *conditions);

static inline bool vm_conditions_given(const struct vm_conditions *conditions)
{
    return conditions->where[0] != '\0' || conditions->not_with[0] != '\0';
}

#endif
