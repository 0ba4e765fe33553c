#include "client/workload/image_merge.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/workload/vm_stop.h"
#include "proto/base/check.h"
#include "proto/model/env.h"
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

static char *hold_text(const char *text)
{
    const size_t size = strlen(text) + 1;

    return memcpy((void *)allocate_words(size / sizeof(char *) + 1), text, size);
}

/* `name` is "Entrypoint", "Cmd" or "Env". Reading the image has verified that they list texts. */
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

static void merge_variable(const struct image_merge *merge, const char *text)
{
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    struct fly_error error = {0};

    variable.name = hold_text(text);
    char *end = variable.name + strcspn(variable.name, "=");
    const bool has_value = *end == '=';
    variable.value = has_value ? end + 1 : end;
    *end = '\0';
    if (json_object_get(merge->decided, variable.name) != NULL ||
        (merge->is_service ? !has_value : strcmp(variable.name, "PORT") == 0)) {
        return;
    }
    if (strncmp(variable.name, "FLY_", strlen("FLY_")) == 0) {
        merge->ignore(merge->user, variable.name, NULL);
    } else if (env_check_syntax(variable.name, &error) != FLY_OK) {
        merge->ignore(merge->user, variable.name, error.text);
    } else if (merge->is_service) {
        variables_replace(merge->variables, &variable);
    } else {
        variables_take_over(merge->variables, &variable);
    }
}

void image_merge_variables(const struct image_merge *merge)
{
    const struct merge_words texts = words_of(merge->config, "Env");

    for (size_t i = 0; i < texts.count && texts.list[i] != NULL; i++) {
        merge_variable(merge, texts.list[i]);
    }
}

const char *image_merge_stop_signal(const struct image_merge *merge)
{
    const char *name =
        json_string_value(json_object_get(json_object_get(merge->config, "config"), "StopSignal"));
    uint32_t number = 0;
    char text[32];

    if (name == NULL || name[0] == '\0') {
        return NULL;
    }
    if (!vm_stop_parse_signal(name, &number)) {
        return name;
    }
    if (merge->is_service && merge->workload->stop_signal == 0) {
        merge->workload->stop_signal = number;
    } else if (!merge->is_service && number != SIGTERM) { /* flyinit reads the variable */
        (void)snprintf(text, sizeof text, "FLYLIGHT_STOP_SIGNAL=%u", number);
        merge_variable(merge, text);
    }
    return NULL;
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
