/*
 * placing - which machines would take a VM now, and why the others would not, as a person is told.
 *
 * By what the edge tells of its machines; the owner decides when a launch comes (DESIGN 3.1). Pure.
 */
#ifndef FLY_PROTO_MODEL_PLACING_H
#define FLY_PROTO_MODEL_PLACING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/edge.pb-c.h"
#include "proto/model/placement.h"

struct placing_spec {
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    bool runs;        /* a program is to run in it */
    const char *arch; /* of its host; NULL: any */
    enum vm_packing packing;
    bool whole; /* a listed machine for itself; it then has no size */
    struct devices devices;
    int64_t until_ms; /* wall: it needs the machine no longer; 0: it has no end */
};

/* A bit for each reason why a machine does not take it. */
enum placing_lack {
    PLACING_UNREACHABLE,
    PLACING_CORDONED,
    PLACING_CORES,      /* it never has so many */
    PLACING_CORES_FREE, /* … not now */
    PLACING_MEMORY,     /* likewise */
    PLACING_MEMORY_FREE,
    PLACING_NO_PROGRAMS, /* it runs none */
    PLACING_ARCH,
    PLACING_HOST_MEMORY, /* other programs of the host use it */
    PLACING_HOST,        /* no VM gets a host whole */
    PLACING_IN_USE,      /* it has a VM, so it cannot be had whole */
    PLACING_DEVICES,     /* it never has so many */
    PLACING_DEVICES_FREE,
    PLACING_CLEANING, /* these two stand for all that it lacks only now */
    PLACING_DOWN,
    PLACING_BOOKED, /* before the VM would end */
    PLACING_LACKS,
};
uint32_t placing_lacks(const Fly__V1__Machine *machine, const struct placing_spec *spec);
/* So many of these VMs fit on the machine now; 0: it lacks something. */
uint64_t placing_fits(const Fly__V1__Machine *machine, const struct placing_spec *spec);

/* A slice's owner prefers the machine with the highest rank; 0: the machine lacks something. */
uint64_t placing_rank(const Fly__V1__Machine *machine, const struct placing_spec *spec);

/* "cores_free": for programs. */
const char *placing_code(enum placing_lack lack);
/* "cordoned, too few cores free"; "" without lacks. */
enum { PLACING_WORDS_SIZE = 336 };
void placing_words(uint32_t lacks, char out[static PLACING_WORDS_SIZE]);

/* Leaves those of which a launch takes one, by chance, and returns how many they are: of each
 * slice, or of the one that the packing prefers, those with the most free cores, or the least for
 * BINPACK. An allocation leaves hosts alone if it can. The machines of a slice must stand together.
 * A whole machine or devices go by preference.h instead.
 */
size_t placing_next(const Fly__V1__Machine **machines, size_t count,
                    const struct placing_spec *spec);

#endif
