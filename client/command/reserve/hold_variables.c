#include "client/command/reserve/hold_variables.h"

#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/command/reserve/guard.h"
#include "proto/base/check.h"
#include "proto/model/placement.h"

#define DEVICES_PREFIX "FLY_DEVICES_"
#define LABEL_PREFIX "FLY_LABEL_"

enum { NAME_SIZE = sizeof LABEL_PREFIX + FLY_MACHINE_LABELS_SIZE };

static const char *const plain_names[] = {"FLY_VM",     "FLY_MACHINE",        "FLY_MACHINE_ADDRESS",
                                          "FLY_REGION", "FLY_MACHINE_LABELS", "FLY_SHARE"};

static bool has_prefix(const char *name)
{
    return strncmp(name, DEVICES_PREFIX, strlen(DEVICES_PREFIX)) == 0 ||
           strncmp(name, LABEL_PREFIX, strlen(LABEL_PREFIX)) == 0;
}

void hold_variables_clear(void)
{
    for (char **at = environ; *at != NULL;) {
        char name[NAME_SIZE];
        const size_t size = strcspn(*at, "=");
        if (!has_prefix(*at) || size >= sizeof name || (*at)[size] != '=') {
            at++;
            continue;
        }
        (void)snprintf(name, sizeof name, "%.*s", (int)size, *at);
        FLY_CHECK(unsetenv(name) == 0);
        at = environ;
    }
}

/* Adds a variable for each KEY=VALUE of the list. Commas join the values of one variable. */
static void add_pairs(json_t *variables, const char *prefix, const char *list, const char *gaps)
{
    for (const char *at = list; *at != '\0'; at += strspn(at, gaps)) {
        const char *word = at;
        const size_t key_size = strcspn(word, "=");
        char name[NAME_SIZE];

        at += strcspn(at, gaps);
        if (word + key_size >= at) {
            continue;
        }
        (void)snprintf(name, sizeof name, "%s%.*s", prefix, (int)key_size, word);
        for (char *c = name; *c != '\0'; c++) {
            *c = (char)(isalnum((unsigned char)*c) != 0 ? toupper((unsigned char)*c) : '_');
        }
        const char *value = word + key_size + 1;
        const char *earlier = json_string_value(json_object_get(variables, name));
        (void)json_object_set_new(variables, name,
                                  json_sprintf("%s%s%.*s", earlier != NULL ? earlier : "",
                                               earlier != NULL ? "," : "", (int)(at - value),
                                               value));
    }
}

static json_t *variables_of(const Fly__V1__Vm *vm)
{
    const bool is_share = vm->id[0] != '\0' && !vm->whole_machine;
    const char *const values[FLY_ARRAY_COUNT(plain_names)] = {
        vm->id,     vm->machine,        vm->machine_address,
        vm->region, vm->machine_labels, is_share ? "1" : ""};
    json_t *variables = json_object();

    FLY_CHECK(variables != NULL);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(plain_names); i++) {
        FLY_CHECK(json_object_set_new(variables, plain_names[i], json_string_nocheck(values[i])) ==
                  0);
    }
    add_pairs(variables, DEVICES_PREFIX, vm->devices, " ");
    add_pairs(variables, LABEL_PREFIX, vm->machine_labels, ",");
    return variables;
}

static void set_variable(const json_t *of_each, const char *name)
{
    const size_t count = json_array_size(of_each);
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    for (size_t i = 0; i < count; i++) {
        const json_t *value = json_object_get(json_array_get(of_each, i), name);
        (void)fprintf(out, "%s%s", i > 0 ? " " : "",
                      json_string_length(value) > 0 ? json_string_value(value)
                      : count > 1                   ? "-"
                                                    : "");
    }
    FLY_CHECK(fclose(out) == 0);
    hold_guard_set_variable(name, text);
    free(text);
}

void hold_variables_set(const struct leases *leases)
{
    json_t *of_each = json_array();
    json_t *all = json_object();

    for (size_t i = 0; i < leases->count; i++) {
        json_t *variables = variables_of(leases->all[i].vm);
        FLY_CHECK(json_object_update(all, variables) == 0 &&
                  json_array_append_new(of_each, variables) == 0);
    }
    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        set_variable(of_each, json_object_iter_key(at));
    }
    json_decref(all);
    json_decref(of_each);
}

void hold_variables_of_vm(const Fly__V1__Vm *vm, void (*put)(const char *name, const char *value))
{
    json_t *all = variables_of(vm);

    hold_variables_clear();
    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        put(json_object_iter_key(at), json_string_value(json_object_iter_value(at)));
    }
    json_decref(all);
}

bool hold_variables_include(const char *name)
{
    const size_t size = strcspn(name, "=");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(plain_names); i++) {
        if (strlen(plain_names[i]) == size && memcmp(plain_names[i], name, size) == 0) {
            return true;
        }
    }
    return has_prefix(name);
}
