/*
 * cordons - what the ledger says about an admin's cordon of a machine.
 *
 * A cordon names a machine and its address, so it survives a new name, a new address and a move to
 * another slice (row_identity.h). A machine is closed if the latest decision about its name, or
 * that about its address, is a cordon: after an exchange, nobody can tell which of the two has
 * stayed with the hardware. A host heeds only the cordons of its own slice, since its replacement
 * may have the same name. This module does no I/O.
 */
#ifndef FLY_NODE_LEDGER_CORE_CORDONS_H
#define FLY_NODE_LEDGER_CORE_CORDONS_H

#include "node/ledger/core/ledger.h"

enum { CORDON_INHERITED = 1 << 0 }; /* the only flag of a cordon's entry, which is stored */

/* A restore closes a machine with a fence that only an admin ends. No slice has this number, so the
 * fence is the same entry on every peer, and no lease's fence replaces it. */
enum { CORDONS_RESTORE_SLICE = 1 << 24 };

static inline bool cordons_is_of_restore(const struct ledger_entry *e)
{
    return e->kind == LEDGER_FENCE && e->slice == CORDONS_RESTORE_SLICE && !e->ended;
}

/* False: the ledger is full. */
bool cordons_begin_restored(struct ledger *l, struct ledger_machine machine, const char *reason,
                            int64_t wall_ms);
/* `name` is the one that the restore has given. */
void cordons_end_restored(struct ledger *l, const char *name, int64_t wall_ms);
/* Whether a restore has closed the machine. */
bool cordons_await_opening(const struct ledger *l, uint32_t slice, const char *name);
/* Whether the machine has a cordon apart from its peer's and from any fence. */
bool cordons_cover_own(const struct ledger *l, uint32_t slice, const char *name);

/* A fence (fences.h) that closes the machine; NULL: there is none. */
const struct ledger_entry *cordons_fence(const struct ledger *l, uint32_t slice,
                                         struct ledger_machine machine);
/* Whether a cordon or a fence closes it. */
bool cordons_cover(const struct ledger *l, uint32_t slice, struct ledger_machine machine);
/* The note of the machine's own cordon, or else that of its peer's or its fence. The texts are
 * borrowed until the ledger changes. */
struct cordon_note cordons_note(const struct ledger *l, uint32_t slice, const char *name);
/* In these two, a cordon that exists keeps its note unless `note` has a reason. The first returns
 * false if the ledger is full. */
bool cordons_begin(struct ledger *l, uint32_t slice, struct ledger_machine machine,
                   struct cordon_note note, int64_t wall_ms);
void cordons_begin_peer(struct ledger *l, uint32_t slice, struct cordon_note note, int64_t wall_ms);
/* Cordons one machine as a part of its peer. False: the ledger is full. */
bool cordons_begin_with_peer(struct ledger *l, uint32_t slice, const char *name, int64_t wall_ms);
/* Takes a name from a peer's list of cordons. Earlier releases kept the names of machines that had
 * left and were open elsewhere, so it holds only in this slice until cordons_follow finds it. */
void cordons_inherit(struct ledger *l, uint32_t slice, const char *name, int64_t wall_ms);
/* Ends both kinds, and the machine's fences. */
void cordons_end(struct ledger *l, uint32_t slice, const char *name, const char *by,
                 int64_t wall_ms);
/* Ends the machine's part of its peer's cordon. That includes an inherited cordon, because earlier
 * releases did not record whether an admin had named the peer or the machine. */
void cordons_end_with_peer(struct ledger *l, uint32_t slice, const char *name, const char *by,
                           int64_t wall_ms);
/* The admin who has ended the machine's cordon since this time; "": none. Borrowed as a note is. */
const char *cordons_ended_by(const struct ledger *l, uint32_t slice, const char *name,
                             int64_t since_ms);
/* Ends what remains of a peer's cordon, also for machines that have left the slice. */
void cordons_end_peer(struct ledger *l, uint32_t slice, int64_t wall_ms);
/* Repeats a cordon under the machine's present name and address, either of which may change next.
 * The copy keeps its stamp, so it cannot overrule a later decision. */
void cordons_follow(struct ledger *l, uint32_t slice, const char *name);
/* Changes whenever an admin's decision or a fence does. */
uint64_t cordons_version(const struct ledger *l);

#endif
