/*
 * devices - the numbered devices of a machine, and those that a launch wants or a VM holds.
 *
 * One type serves all three (placement.h). Its kinds are sorted, and unused entries come last. A
 * machine numbers the devices of each kind from 0, unless its row leaves gaps. Only its slice knows
 * those. Clients, edges and owners share these rules. Pure.
 *
 *            count            numbers
 *   machine  all of its row   the free ones
 *   wish     wanted           the lowest `count`
 *   VM       held             the held ones
 */
#ifndef FLY_PROTO_MODEL_DEVICES_H
#define FLY_PROTO_MODEL_DEVICES_H

#include "proto/model/placement.h"

enum {
    DEVICES_MAX = 64, /* of one machine, over all kinds */
    DEVICE_COUNTS_SIZE = FLY_DEVICE_KINDS_MAX * (FLY_DEVICE_KIND_SIZE + 3),
    DEVICE_SHARES_SIZE = FLY_DEVICE_KINDS_MAX * (FLY_DEVICE_KIND_SIZE + 6),
    DEVICE_NUMBERS_SIZE = FLY_DEVICE_KINDS_MAX * FLY_DEVICE_KIND_SIZE + DEVICES_MAX * 3 + 1,
    DEVICES_BYTES_MAX = 1 + FLY_DEVICE_KINDS_MAX * (FLY_DEVICE_KIND_SIZE + 9),
};

static inline bool devices_given(const struct devices *d)
{
    return d->kinds[0].count != 0;
}

/* Whether the launch asks for any of these terms. */
static inline bool vm_terms_given(const struct vm_terms *terms)
{
    return terms->whole || terms->reserved || terms->lease_s != 0 || devices_given(&terms->devices);
}

/* Whether the terms exclude machines that have enough free cores and memory. */
static inline bool vm_terms_select(const struct vm_terms *terms)
{
    return terms->whole || devices_given(&terms->devices);
}

/* Describes a VM of which only the launch is known. */
static inline void vm_tell_terms(struct vm *vm, const struct vm_terms *terms)
{
    vm->whole = terms->whole;
    vm->reserved = vm_terms_given(terms);
    vm->held = terms->lease_s != 0;
}

/* --- text --- */

/* Whether the first `size` bytes are the name of a kind. */
bool device_kind_ok(const char *name, size_t size);
/* Adds "gpu=2 fpga" to `d`. Spaces, commas and semicolons separate the items, and a kind without a
 * count means one. It changes nothing if it fails, as it does for a kind that `d` already has. */
enum fly_status devices_add_text(struct devices *d, const char *text, struct fly_error *error);
/* The same into an empty set. An empty text is valid. */
enum fly_status devices_parse(const char *text, struct devices *out, struct fly_error *error);
/* The same two for a row, in which a kind may also list its numbers: "gpu=[0 1 3]", "tty=[1-8]". */
enum fly_status devices_add_row(struct devices *d, const char *text, struct fly_error *error);
enum fly_status devices_parse_row(const char *text, struct devices *out, struct fly_error *error);
/* "fpga=1,gpu=[0 1 3]", with a list only for a kind with gaps. False: it is too long. */
bool devices_format_row(const struct devices *row, char out[static DEVICE_COUNTS_SIZE]);
/* A machine's devices from the texts of the next two functions. Their numbers are made up. */
bool devices_parse_machine(const char *counts, const char *free, struct devices *out);
/* "fpga=1,gpu=4". Each of these returns `out`. */
const char *devices_format(const struct devices *d, char out[static DEVICE_COUNTS_SIZE]);
/* "fpga=0,gpu=2" */
const char *devices_format_free(const struct devices *machine, char out[static DEVICE_COUNTS_SIZE]);
/* "fpga=0/1,gpu=2/4" for a table, from those two texts. */
const char *devices_format_shares(const char *counts, const char *free,
                                  char out[static DEVICE_SHARES_SIZE]);

/* Room for the fields `devices` and `devices_free` of a message about a machine. */
struct device_texts {
    char all[DEVICE_COUNTS_SIZE];
    char free[DEVICE_COUNTS_SIZE];
};

void device_texts_fill(struct device_texts *out, const struct devices *machine);
#define DEVICE_TEXTS_SET(pb, texts, machine)                                                       \
    (device_texts_fill(texts, machine), (pb)->devices = (texts)->all,                              \
     (pb)->devices_free = (texts)->free)

/* "fpga=0 gpu=2,3", of a VM. */
const char *devices_format_numbers(const struct devices *vm, char out[static DEVICE_NUMBERS_SIZE]);
bool devices_parse_numbers(const char *text, struct devices *out);

/* --- between nodes --- */

/* The kind's `numbers` as others learn them: as if it had no gaps. */
uint64_t device_kind_told(const struct device_kind *kind);
/* Adds a kind of a machine or a wish. False: it is invalid or one too many, and `d` is as it was.
 */
bool devices_add_kind(struct devices *d, const char *name, uint32_t count, uint64_t numbers);
size_t devices_kind_count(const struct devices *d);

/* --- logs and snapshots --- */

void devices_put(struct fly_writer *w, const struct devices *d);
/* An impossible set fails the reader. */
void devices_get(struct fly_reader *r, struct devices *out);
/* Those of a whole machine's cleaning, from which 0.20.0 left out the numbers that shares held. */
void devices_get_cleaned(struct fly_reader *r, struct devices *out);
/* A machine is stored with all its devices free. This restores its gaps from those numbers. */
void devices_find_gaps(struct devices *machine);

/* --- counting --- */

/* NULL: `d` has no such kind. */
const struct device_kind *devices_find(const struct devices *d, const char *kind);
/* Whether both have the same kinds and counts. */
bool devices_same_counts(const struct devices *a, const struct devices *b);
/* Whether they have the same gaps too. */
bool devices_same_rows(const struct devices *a, const struct devices *b);
bool devices_have_gaps(const struct devices *row);
/* Drops every number behind a gap. */
void devices_cut_at_gaps(struct devices *row);
/* How often the wish fits into the machine's free devices; UINT32_MAX for an empty wish. */
uint32_t devices_fits(const struct devices *machine, const struct devices *wish);
/* Whether the wish would fit if all devices were free. */
bool devices_suffice(const struct devices *machine, const struct devices *wish);
/* Makes all devices of a machine free, or none. */
void devices_set_free(struct devices *machine, bool free);

/* Moves the lowest free numbers from the machine to `out`. The wish must fit. */
void devices_take(struct devices *machine, const struct devices *wish, struct devices *out);
/* Takes exactly the VM's numbers. False: one is not free, and nothing has changed. */
bool devices_take_exact(struct devices *machine, const struct devices *vm);
void devices_give_back(struct devices *machine, const struct devices *vm);
/* Gives the machine its row's devices. False: a held one would go, so nothing has changed. */
bool devices_resize(struct devices *machine, const struct devices *row);

/* A tally sums wishes by kind. False: it has no room for another kind, and has not changed. */
bool devices_tally_add(struct devices *tally, const struct devices *wish);
void devices_tally_drop(struct devices *tally, const struct devices *wish);

#endif
