#include "proto/model/quota/quota.h"

#include <string.h>

#include "proto/base/append.h"
#include "proto/base/id.h"
#include "proto/base/time.h"
#include "proto/model/devices.h"

/* --- devices --- */

static uint32_t place_of(const struct device_counts *counts, const char *kind)
{
    uint32_t at = 0;

    while (at < counts->kind_count && strcmp(counts->kinds[at].name, kind) < 0) {
        at++;
    }
    return at;
}

const struct device_count *device_counts_find(const struct device_counts *counts, const char *kind)
{
    const uint32_t at = place_of(counts, kind);

    return at < counts->kind_count && strcmp(counts->kinds[at].name, kind) == 0 ? &counts->kinds[at]
                                                                                : NULL;
}

bool device_counts_put(struct device_counts *counts, const char *kind, uint32_t count)
{
    const uint32_t at = place_of(counts, kind);

    if (device_counts_find(counts, kind) == NULL) {
        if (!device_kind_ok(kind, strlen(kind)) || counts->kind_count == FLY_DEVICE_KINDS_MAX) {
            return false;
        }
        memmove(counts->kinds + at + 1, counts->kinds + at,
                (counts->kind_count++ - at) * sizeof counts->kinds[0]);
        (void)fly_copy_string(counts->kinds[at].name, FLY_DEVICE_KIND_SIZE, kind);
    }
    counts->kinds[at].count = count;
    return true;
}

void device_counts_drop(struct device_counts *counts, const char *kind)
{
    const uint32_t at = place_of(counts, kind);

    if (device_counts_find(counts, kind) != NULL) {
        memmove(counts->kinds + at, counts->kinds + at + 1,
                (--counts->kind_count - at) * sizeof counts->kinds[0]);
    }
}

/* Stops above QUOTA_DEVICES_MAX, so that no number overflows. */
static uint32_t read_count(const char *digits, size_t size)
{
    uint32_t count = 0;

    for (size_t i = 0; i < size && count <= QUOTA_DEVICES_MAX; i++) {
        count = count * 10 + (uint32_t)(digits[i] - '0');
    }
    return count;
}

static enum fly_status read_item(struct device_counts *counts, const char *item, size_t size,
                                 struct fly_error *error)
{
    const size_t name_size = strcspn(item, "= ,;");
    const char *value = item + name_size + (name_size < size);
    const size_t value_size = size - (size_t)(value - item);
    const bool lifts = value_size == strlen("any") && strncmp(value, "any", value_size) == 0;
    const bool is_number = value_size > 0 && strspn(value, "0123456789") == value_size;
    const uint32_t count = is_number ? read_count(value, value_size) : 0;
    char kind[FLY_DEVICE_KIND_SIZE] = "";

    if (!device_kind_ok(item, name_size) || !(lifts || is_number) || count > QUOTA_DEVICES_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a limit on devices is a kind in lower case and a count from 0 to %d, "
                             "such as gpu=2",
                             QUOTA_DEVICES_MAX);
    }
    memcpy(kind, item, name_size);
    if (lifts) {
        device_counts_drop(counts, kind);
    } else if (!device_counts_put(counts, kind, (uint32_t)count)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a quota can limit at most %d kinds of device", FLY_DEVICE_KINDS_MAX);
    }
    return FLY_OK;
}

enum fly_status device_counts_read(struct device_counts *counts, const char *text,
                                   struct fly_error *error)
{
    static const char separators[] = " ,;";
    struct device_counts next = *counts;

    for (text += strspn(text, separators); *text != '\0'; text += strspn(text, separators)) {
        const size_t size = strcspn(text, separators);
        const enum fly_status status = read_item(&next, text, size, error);
        if (status != FLY_OK) {
            return status;
        }
        text += size;
    }
    *counts = next;
    return FLY_OK;
}

const char *device_counts_format(const struct device_counts *counts,
                                 char out[static QUOTA_DEVICES_TEXT_SIZE])
{
    size_t size = 0;

    out[0] = '\0';
    for (uint32_t i = 0; i < counts->kind_count; i++) {
        fly_text_append(out, QUOTA_DEVICES_TEXT_SIZE, &size, "%s%s=%u", i > 0 ? "," : "",
                        counts->kinds[i].name, counts->kinds[i].count);
    }
    return out;
}

static uint32_t count_of(const struct devices *devices, const char *kind)
{
    const struct device_kind *found = devices != NULL ? devices_find(devices, kind) : NULL;

    return found != NULL ? found->count : 0;
}

static uint32_t counted(const struct device_counts *counts, const char *kind)
{
    const struct device_count *found = device_counts_find(counts, kind);

    return found != NULL ? found->count : 0;
}

/* A count stops at the highest limit, so that its text can be read again. */
static void raise_count(struct device_count *kind, uint64_t more)
{
    const uint64_t sum = kind->count + more;

    kind->count = sum < QUOTA_DEVICES_MAX ? (uint32_t)sum : QUOTA_DEVICES_MAX;
}

void device_counts_add(struct device_counts *counts, const struct devices *devices, uint32_t times)
{
    for (uint32_t i = 0; i < counts->kind_count; i++) {
        raise_count(&counts->kinds[i], (uint64_t)times * count_of(devices, counts->kinds[i].name));
    }
}

/* --- amounts --- */

struct quota_use quota_nothing(const struct quota *quota)
{
    struct quota_use use = {.devices = quota->max.devices};

    for (uint32_t i = 0; i < use.devices.kind_count; i++) {
        use.devices.kinds[i].count = 0;
    }
    return use;
}

void quota_add_vms(struct quota_use *sum, uint32_t count, uint64_t millicores,
                   uint64_t memory_bytes, const struct devices *devices)
{
    sum->vms += count;
    sum->millicores += count * millicores;
    sum->memory_bytes += count * memory_bytes;
    device_counts_add(&sum->devices, devices, count);
}

bool quota_add(struct quota_use *sum, const struct quota_use *more)
{
    for (uint32_t i = 0; i < sum->devices.kind_count; i++) {
        if (device_counts_find(&more->devices, sum->devices.kinds[i].name) == NULL) {
            return false;
        }
    }
    sum->vms += more->vms;
    sum->millicores += more->millicores;
    sum->memory_bytes += more->memory_bytes;
    for (uint32_t i = 0; i < sum->devices.kind_count; i++) {
        raise_count(&sum->devices.kinds[i], counted(&more->devices, sum->devices.kinds[i].name));
    }
    return true;
}

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void quota_lower(struct quota_use *least, const struct quota_use *other)
{
    least->vms = lesser(least->vms, other->vms);
    least->millicores = lesser(least->millicores, other->millicores);
    least->memory_bytes = lesser(least->memory_bytes, other->memory_bytes);
    for (uint32_t i = 0; i < least->devices.kind_count; i++) {
        struct device_count *kind = &least->devices.kinds[i];
        kind->count = (uint32_t)lesser(kind->count, counted(&other->devices, kind->name));
    }
}

static uint64_t left_of(uint64_t max, uint64_t used)
{
    return max > used ? max - used : 0;
}

void quota_subtract(struct quota_use *sum, const struct quota_use *less)
{
    sum->vms = left_of(sum->vms, less->vms);
    sum->millicores = left_of(sum->millicores, less->millicores);
    sum->memory_bytes = left_of(sum->memory_bytes, less->memory_bytes);
    for (uint32_t i = 0; i < sum->devices.kind_count; i++) {
        struct device_count *kind = &sum->devices.kinds[i];
        kind->count = (uint32_t)left_of(kind->count, counted(&less->devices, kind->name));
    }
}

void quota_raise(struct quota_use *most, const struct quota_use *other)
{
    struct quota_use excess = *other;

    quota_subtract(&excess, most);
    (void)quota_add(most, &excess);
}

/* --- decisions --- */

static uint32_t fitting(uint32_t count, uint64_t size, uint64_t used, uint64_t max)
{
    return size == 0 ? count : (uint32_t)lesser(count, left_of(max, used) / size);
}

uint32_t quota_fitting(const struct quota *quota, const struct quota_use *used,
                       const struct quota_use *each, uint32_t count)
{
    const struct quota_use *max = &quota->max;

    if (max->vms != 0) {
        count = fitting(count, each->vms, used->vms, max->vms);
    }
    if (max->millicores != 0) {
        count = fitting(count, each->millicores, used->millicores, max->millicores);
    }
    if (max->memory_bytes != 0) {
        count = fitting(count, each->memory_bytes, used->memory_bytes, max->memory_bytes);
    }
    for (uint32_t i = 0; i < max->devices.kind_count; i++) {
        const struct device_count *kind = &max->devices.kinds[i];
        count = fitting(count, counted(&each->devices, kind->name),
                        counted(&used->devices, kind->name), kind->count);
    }
    return count;
}

enum quota_verdict quota_judge(const struct quota *quota, const struct quota_use *used,
                               const struct quota_use *wanted)
{
    const struct quota_use nothing = quota_nothing(quota);

    if (quota_fitting(quota, &nothing, wanted, 1) == 0) {
        return QUOTA_NEVER;
    }
    return quota_fitting(quota, used, wanted, 1) == 0 ? QUOTA_LATER : QUOTA_FITS;
}

bool quota_lacks_some_of(const struct quota *quota, const struct quota_use *used,
                         const struct quota_use *wanted, const struct quota_use *other)
{
    struct quota_use contested = *wanted;

    for (uint32_t i = 0; i < contested.devices.kind_count; i++) {
        struct device_count *kind = &contested.devices.kinds[i];
        kind->count = counted(&other->devices, kind->name) != 0 ? kind->count : 0;
    }
    contested.millicores = other->millicores != 0 ? wanted->millicores : 0;
    contested.memory_bytes = other->memory_bytes != 0 ? wanted->memory_bytes : 0;
    return quota_fitting(quota, used, &contested, 1) == 0;
}

bool quota_is_too_long(const struct quota *quota, uint32_t ttl_s, const struct vm_terms *terms)
{
    return quota->ttl_s != 0 && (ttl_s != 0 ? ttl_s > quota->ttl_s : !vm_terms_given(terms));
}

bool quota_limits_sizes(const struct quota *quota)
{
    return quota->max.millicores != 0 || quota->max.memory_bytes != 0 ||
           quota->max.devices.kind_count > 0;
}

/* A spent limit becomes 1, which no machine meets, because 0 means that there is none. */
static uint64_t limit_after(uint64_t limit, uint64_t used)
{
    return limit == 0 ? 0 : limit > used ? limit - used : 1;
}

struct size_limit quota_largest(const struct quota *quota, const struct quota_use *used)
{
    struct size_limit limit = {limit_after(quota->max.millicores, used->millicores),
                               limit_after(quota->max.memory_bytes, used->memory_bytes),
                               quota->max.devices};

    for (uint32_t i = 0; i < limit.devices.kind_count; i++) {
        struct device_count *kind = &limit.devices.kinds[i];
        kind->count = (uint32_t)left_of(kind->count, counted(&used->devices, kind->name));
    }
    return limit;
}

void size_limit_spend(struct size_limit *limit, uint32_t cores, uint64_t memory_bytes,
                      const struct devices *devices)
{
    limit->millicores = limit_after(limit->millicores, (uint64_t)cores * MILLICORES);
    limit->memory_bytes = limit_after(limit->memory_bytes, memory_bytes);
    for (uint32_t i = 0; i < limit->devices.kind_count; i++) {
        struct device_count *kind = &limit->devices.kinds[i];
        kind->count = (uint32_t)left_of(kind->count, count_of(devices, kind->name));
    }
}

const char *quota_format(const struct quota *quota, const struct quota_use *use,
                         char out[static QUOTA_TEXT_SIZE])
{
    char memory[FLY_TIME_TEXT_SIZE];
    char cores[CORES_TEXT_SIZE];
    size_t size = 0;

    out[0] = '\0';
    if (quota->max.vms != 0) {
        fly_text_append(out, QUOTA_TEXT_SIZE, &size, "%llu VM%s", (unsigned long long)use->vms,
                        use->vms == 1 ? "" : "s");
    }
    if (quota->max.millicores != 0) {
        fly_text_append(out, QUOTA_TEXT_SIZE, &size, "%s%s core%s", size > 0 ? ", " : "",
                        millicores_format(use->millicores, cores),
                        use->millicores == MILLICORES ? "" : "s");
    }
    if (quota->max.memory_bytes != 0) {
        fly_size_format(use->memory_bytes, memory);
        fly_text_append(out, QUOTA_TEXT_SIZE, &size, "%s%s", size > 0 ? ", " : "", memory);
    }
    for (uint32_t i = 0; i < quota->max.devices.kind_count; i++) {
        const char *kind = quota->max.devices.kinds[i].name;
        fly_text_append(out, QUOTA_TEXT_SIZE, &size, "%s%s=%u", size > 0 ? ", " : "", kind,
                        counted(&use->devices, kind));
    }
    return out;
}
