/* quota - what a user may have, and whether a request fits beside what the user has. Pure. */
#ifndef FLY_PROTO_MODEL_QUOTA_QUOTA_H
#define FLY_PROTO_MODEL_QUOTA_QUOTA_H

#include "proto/model/placement.h"

enum {
    QUOTA_DEVICES_MAX = 99999, /* of one kind */
    QUOTA_DEVICES_TEXT_SIZE = FLY_DEVICE_KINDS_MAX * (FLY_DEVICE_KIND_SIZE + 11),
    QUOTA_TEXT_SIZE = 96 + QUOTA_DEVICES_TEXT_SIZE,
};

/* Limits, or an amount that counts against them. An amount has the kinds of its limits. */
struct quota_use {
    uint64_t vms;
    uint64_t millicores;
    uint64_t memory_bytes;
    struct device_counts devices;
};

struct quota {
    struct quota_use max; /* 0 means any, except for a kind of device */
    uint32_t ttl_s;       /* the longest life of an allocation; 0: any */
    bool inherited;       /* it is the default quota */
};

enum quota_verdict {
    QUOTA_FITS,
    QUOTA_LATER, /* once VMs of the user have ended */
    QUOTA_NEVER,
};

/* --- devices --- */

/* NULL: `counts` has no such kind. */
const struct device_count *device_counts_find(const struct device_counts *counts, const char *kind);
/* Sets a kind's count, and keeps the kinds sorted. False: the name is invalid, or no room. */
bool device_counts_put(struct device_counts *counts, const char *kind, uint32_t count);
void device_counts_drop(struct device_counts *counts, const char *kind);
/* Applies "gpu=2,fpga=0" to `counts`. "gpu=any" drops the kind. A failure changes nothing. */
enum fly_status device_counts_read(struct device_counts *counts, const char *text,
                                   struct fly_error *error);
/* Returns `out`. */
const char *device_counts_format(const struct device_counts *counts,
                                 char out[static QUOTA_DEVICES_TEXT_SIZE]);
/* Adds `times` as many devices, of the kinds that `counts` has. */
void device_counts_add(struct device_counts *counts, const struct devices *devices, uint32_t times);

/* --- amounts --- */

/* Nothing of each kind that the quota limits. Every amount begins so. */
struct quota_use quota_nothing(const struct quota *quota);
/* Adds `count` VMs of this size. `devices` may be NULL. */
void quota_add_vms(struct quota_use *sum, uint32_t count, uint64_t millicores,
                   uint64_t memory_bytes, const struct devices *devices);
/* False: `more` lacks a kind of `sum`, which has not changed. */
bool quota_add(struct quota_use *sum, const struct quota_use *more);
void quota_subtract(struct quota_use *sum, const struct quota_use *less);
/* Raises each member of `most` to that of `other`. */
void quota_raise(struct quota_use *most, const struct quota_use *other);
/* Lowers each member of `least` to that of `other`. */
void quota_lower(struct quota_use *least, const struct quota_use *other);

/* --- decisions --- */

/* How many times `each` fits beside `used`; at most `count`. */
uint32_t quota_fitting(const struct quota *quota, const struct quota_use *used,
                       const struct quota_use *each, uint32_t count);
enum quota_verdict quota_judge(const struct quota *quota, const struct quota_use *used,
                               const struct quota_use *wanted);
/* Whether `other` has some of a resource of which `wanted` does not fit beside `used`. */
bool quota_lacks_some_of(const struct quota *quota, const struct quota_use *used,
                         const struct quota_use *wanted, const struct quota_use *other);
/* Of an allocation. A reservation without a time gets the longest one. Any other allocation
 * without a time is meant to last for good. */
bool quota_is_too_long(const struct quota *quota, uint32_t ttl_s, const struct vm_terms *terms);
/* Whether the size of a whole machine matters. */
bool quota_limits_sizes(const struct quota *quota);

/* The largest whole machine that fits beside `used`. */
struct size_limit quota_largest(const struct quota *quota, const struct quota_use *used);
/* Leaves what remains of the limit after such a machine. */
void size_limit_spend(struct size_limit *limit, uint32_t cores, uint64_t memory_bytes,
                      const struct devices *devices);

/* "3 VMs, 8 cores, gpu=2", of what the quota limits. Returns `out`. */
const char *quota_format(const struct quota *quota, const struct quota_use *use,
                         char out[static QUOTA_TEXT_SIZE]);

#endif
