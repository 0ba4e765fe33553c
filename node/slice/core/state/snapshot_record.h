/*
 * snapshot_record - one record in a snapshot: as versions 1 to 3 have it, and as version 4 does,
 * which leaves out what stood in the record before. Version 5 has labels too. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_SNAPSHOT_RECORD_H
#define FLY_NODE_SLICE_CORE_STATE_SNAPSHOT_RECORD_H

#include "node/slice/core/state/finished.h"
#include "node/slice/core/state/state.h"
#include "proto/base/bytes.h"

enum {
    SNAPSHOT_ALLOCATIONS = 2,
    SNAPSHOT_RUNS = 3,
    SNAPSHOT_MEMORY = 4,
    SNAPSHOT_LABELS = 5,
    SNAPSHOT_WORK = 6, /* with queues behind the records */
    SNAPSHOT_SERIES =
        7, /* with shorter brief records, and a byte that says whether there are queues */
    SNAPSHOT_RESERVATIONS = 8, /* like 7, but a VM has a partial reservation */
    SNAPSHOT_CONDITIONS = 9,   /* with the details of machines and the conditions of VMs */
    SNAPSHOT_SHARING = 10,     /* with the devices of machines and the tenures of VMs */
    SNAPSHOT_REMARKS = 11,     /* like 10, but with the remarks of tenures, cares and bookings */
    SNAPSHOT_EXTRAS = 12,      /* like 11, but a tenure ends with a second byte of flags */
};

/* What the next record may have in common with the last one; zeroed at first. */
struct snapshot_before {
    char subject[FLY_SUBJECT_SIZE];
    struct earmark_id earmark;
    struct finished finished;
};

void snapshot_record_put(struct fly_writer *w, unsigned version, struct snapshot_before *before,
                         const struct slice_record *r);
/* Fails the reader where nothing can be made of the bytes; whether a log could have made the record
 * is another question. The name of a VM that was given none is left out from version 4 on. */
void snapshot_record_get(struct fly_reader *r, unsigned version, struct snapshot_before *before,
                         struct slice_record *out);

/* subject: NULL where its number is that of the brief record before. */
void snapshot_finished_put(struct fly_writer *w, struct snapshot_before *before,
                           const struct finished *f, const char *subject);
/* Into `before`, all but the number of its subject. True: that is another subject than before. */
bool snapshot_finished_get(struct fly_reader *r, unsigned version, struct snapshot_before *before);

#endif
