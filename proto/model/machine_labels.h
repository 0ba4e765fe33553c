/*
 * machine_labels - the labels of a machine, and the conditions that select machines by them.
 *
 * A label is KEY or KEY=VALUE, and a key may occur with several values. A condition is KEY,
 * KEY=VALUE or KEY!=VALUE. The last form also holds for a machine without that key. Both kinds of
 * list have commas between their items. A machine without a label `name` has its own name as the
 * value of that key. Clients, edges and owners share these rules. Pure.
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
/* Whether a machine with these labels and this name meets every condition. */
bool where_matches(const char *where, const char *labels, const char *name);
/* The same by labels alone, which is how a slice's log judges its entries. */
bool where_matches_labels(const char *where, const char *labels);
/* For such an entry: `where` without the conditions that only the machine's name meets. */
void where_for_log(const char *where, const char *labels, char out[static FLY_WHERE_SIZE]);

/* Whether any machine has a label with this key. */
typedef bool where_key_test(const void *user, const char *key);
/* The keys of `where` that no machine has, each once, with commas between them. Returns `out`. */
const char *where_unknown_keys(const char *where, where_key_test *is_known, const void *user,
                               char out[static FLY_WHERE_SIZE]);

bool vm_conditions_ok(const struct vm_conditions *conditions);

static inline bool vm_conditions_given(const struct vm_conditions *conditions)
{
    return conditions->where[0] != '\0' || conditions->not_with[0] != '\0';
}

#endif
