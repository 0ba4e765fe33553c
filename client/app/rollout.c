#include "client/app/rollout.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int release_compare(const struct release *a, const struct release *b)
{
    return a->number != b->number ? (a->number < b->number ? -1 : 1) : strcmp(a->digest, b->digest);
}

void release_label(const struct release *release, char out[static RELEASE_LABEL_SIZE])
{
    (void)snprintf(out, RELEASE_LABEL_SIZE, RELEASE_LABEL "%u-%s", release->number,
                   release->digest);
}

bool release_of(const char *labels, struct release *out)
{
    const size_t begin = sizeof RELEASE_LABEL - 1;
    char *end = NULL;

    while (labels != NULL && strncmp(labels, RELEASE_LABEL, begin) != 0) {
        labels = strchr(labels, ',');
        labels += labels != NULL;
    }
    if (labels == NULL) {
        return false;
    }
    const unsigned long number = strtoul(labels + begin, &end, 10);
    const size_t size = strcspn(end, ",");
    if (number == 0 || number >= UINT32_MAX || *end != '-' || size > sizeof out->digest) {
        return false;
    }
    out->number = (uint32_t)number;
    (void)snprintf(out->digest, sizeof out->digest, "%.*s", (int)size - 1, end + 1);
    return true;
}

struct release rollout_release(const struct rollout_copy *copies, size_t count, const char *digest,
                               uint32_t used)
{
    struct release latest = {.number = 0};

    for (size_t i = 0; i < count; i++) {
        latest = release_compare(&copies[i].release, &latest) > 0 ? copies[i].release : latest;
    }
    if (strcmp(latest.digest, digest) != 0) {
        latest.number = (latest.number > used ? latest.number : used) + 1;
        (void)snprintf(latest.digest, sizeof latest.digest, "%s", digest);
    }
    return latest;
}

static size_t count_well(const struct rollout_copy *copies, size_t count,
                         const struct release *release)
{
    size_t well = 0;

    for (size_t i = 0; i < count; i++) {
        well +=
            copies[i].state == ROLLOUT_WELL && release_compare(&copies[i].release, release) == 0;
    }
    return well;
}

size_t rollout_missing(const struct rollout_copy *copies, size_t count,
                       const struct release *release, size_t wanted)
{
    const size_t well = count_well(copies, count, release);

    return well < wanted ? wanted - well : 0;
}

size_t rollout_end(struct rollout_copy *copies, size_t count, const struct release *release,
                   size_t wanted)
{
    const bool enough = count_well(copies, count, release) >= wanted;
    size_t kept = 0;
    size_t ends = 0;

    for (size_t i = 0; i < count; i++) {
        struct rollout_copy *copy = &copies[i];
        const int order = release_compare(&copy->release, release);
        kept += order == 0 && copy->state == ROLLOUT_WELL;
        const bool surplus = order == 0 && copy->state == ROLLOUT_WELL && kept > wanted;
        const bool broken = copy->state == ROLLOUT_DEAD || copy->state == ROLLOUT_UNHEALTHY;
        copy->ends = enough && (order < 0 || surplus || (order == 0 && broken));
        ends += copy->ends;
    }
    return ends;
}
