/*
 * machine_table - the tables of `machines`, `candidates` and `why`.
 *
 * A pipe gets every column of a table, so a new column goes to the end. The caller prints and
 * destroys each table.
 */
#ifndef FLY_CLIENT_CLI_MACHINE_TABLE_H
#define FLY_CLIENT_CLI_MACHINE_TABLE_H

#include "client/cli/machine_list.h"
#include "client/lib/holders.h"
#include "client/lib/output/text.h"
#include "proto/model/placing_wire.h"

/* Sorts the list. */
struct table *machine_table(const struct machine_list *list, const struct holders *holders);
struct table *machine_table_of_candidates(const Fly__V1__CandidatesReply *reply);
/* What each machine lacks for the launch, or for `vm`, which may be NULL. Sorts the list. */
struct table *machine_table_of_lacks(const struct machine_list *list,
                                     const struct placing_spec *spec, const Fly__V1__Vm *vm);

/* `vm` may be NULL. */
bool machine_has_vm(const Fly__V1__Machine *m, const Fly__V1__Vm *vm);
/* The cell WHY NOT. */
void machine_why_words(uint32_t lacks, uint64_t fits, char out[static PLACING_WORDS_SIZE]);
/* The latest end that a booking leaves to the VM; 0: none follows, or no end would do. */
int64_t machine_free_until_ms(const struct placing_verdict *verdict);

#endif
