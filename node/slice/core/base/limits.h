/*
 * limits - the numbers that bound one slice, in one place (DESIGN 11). Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_BASE_LIMITS_H
#define FLY_NODE_SLICE_CORE_BASE_LIMITS_H

#include <stdint.h>

enum {
    SLICE_MACHINES_MAX = 65536,
    SLICE_CORES_MAX = 1024,          /* of one VM */
    SLICE_MACHINE_CORES_MAX = 65536, /* of one machine */
    SLICE_BATCH_COMMANDS_MAX = 256,  /* in one entry */
    SLICE_BATCH_BYTES_MAX = 128 * 1024,
    SLICE_LOST_MAX = 4,    /* other incarnations whose loss is remembered */
    SLICE_PURGE_MAX = 512, /* records forgotten by one entry */
    SLICE_SHARE_CLEANINGS_MAX = 4096,
    SLICE_WHOLE_MAX =
        131072, /* destroyed VMs of which all is remembered, at most for their key's life */

    /* Bytes that memory_max counts: for a record, for one that is brief, and for each different
     * name, subject, machine and leader in them. */
    SLICE_RECORD_BYTES = 120,
    SLICE_FINISHED_BYTES = 36,
    SLICE_STRING_BYTES = 96,

    SLICE_KEY_LIFE_MS = 15 * 60 * 1000,          /* of a minted key, after its VM */
    SLICE_HASHED_KEY_LIFE_MS = 24 * 3600 * 1000, /* of a 00 key, after its VM */
    SLICE_KEY_FUTURE_MS = 120 * 1000,            /* how far ahead a minter's clock may be */
    SLICE_EARMARK_LIFE_MS = 3000,
};

/* What an accepted loss is jumped over by, beyond what anybody is known to have seen: the least,
 * and what the leader's chance adds to it, so that two losses of which nobody saw the same do not
 * land on the same numbers. */
#define SLICE_LOSS_MARGIN (UINT64_C(1) << 20)
#define SLICE_LOSS_CHANCE (UINT64_C(1) << 24)
/* In ms since 1970, in the year 2106: brief records keep seconds in 32 bits. */
#define SLICE_TIME_MAX INT64_C(4294000000000)
#define SLICE_SEQ_MAX ((UINT64_C(1) << 48) - 1)
#define SLICE_MEMORY_MIN UINT64_C(2000) /* of all VMs and keys */
#define SLICE_MEMORY_MAX UINT64_C(4000000000)
#define SLICE_VM_MEMORY_MIN UINT64_C(1000000)        /* 1 MB */
#define SLICE_VM_MEMORY_MAX UINT64_C(64000000000000) /* 64 TB */

#endif
