#include "client/workload/image_merge.h"

#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/model/workload.h"

enum { NS_PER_MS = 1000000 };

/* Workloads borrow these lists, which stay reachable. */
static char **allocate_words(size_t count)
{
    static char **last;
    char **block = (char **)calloc(count + 1, sizeof *block);

    FLY_CHECK(block != NULL);
    block[0] = (char *)last;
    last = block;
    return block + 1;
}

/* `name` is "Entrypoint" or "Cmd". Reading the image has verified that both are lists of texts. */
static struct merge_words words_of(const json_t *config, const char *name)
{
    const json_t *array = json_object_get(json_object_get(config, "config"), name);
    char **list = allocate_words(json_array_size(array));

    for (size_t i = 0; i < json_array_size(array); i++) {
        list[i] = (char *)(uintptr_t)json_string_value(json_array_get(array, i));
    }
    return (struct merge_words){list, json_array_size(array)};
}

void image_merge_command(Fly__V1__Workload *workload, const json_t *config,
                         const struct merge_words *entrypoint, struct merge_words arguments)
{
    struct merge_words first = {.count = 0};

    if (entrypoint != NULL) {
        first = *entrypoint;
    } else {
        first = words_of(config, "Entrypoint");
        arguments = arguments.count > 0 ? arguments : words_of(config, "Cmd");
    }
    if (first.count == 1 && first.list[0][0] == '\0') { /* which means no entry point */
        first.count = 0;
    }
    workload->n_command = first.count + arguments.count;
    workload->command = allocate_words(workload->n_command + WORKLOAD_WORDS_MAX);
    for (size_t i = 0; i < workload->n_command; i++) {
        workload->command[i] = i < first.count ? first.list[i] : arguments.list[i - first.count];
    }
}

struct image_check image_merge_check(const json_t *config)
{
    const json_t *check = json_object_get(json_object_get(config, "config"), "Healthcheck");

    return (struct image_check){
        .test = json_object_get(check, "Test"),
        .interval_ms = json_integer_value(json_object_get(check, "Interval")) / NS_PER_MS,
        .timeout_ms = json_integer_value(json_object_get(check, "Timeout")) / NS_PER_MS,
        .start_period_ms = json_integer_value(json_object_get(check, "StartPeriod")) / NS_PER_MS,
        .retries = json_integer_value(json_object_get(check, "Retries"))};
}
