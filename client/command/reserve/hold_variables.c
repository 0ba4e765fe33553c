#include "client/command/reserve/hold_variables.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/command/reserve/guard.h"
#include "proto/base/check.h"

#define DEVICES_PREFIX "FLY_DEVICES_"

enum { NAME_SIZE = 96, KINDS_MAX = 64 };

#define PLAIN_NAMES "FLY_VM", "FLY_MACHINE", "FLY_MACHINE_ADDRESS", "FLY_REGION"
static const char *const plain_names[] = {PLAIN_NAMES};

void hold_variables_clear(void)
{
    for (char **at = environ; *at != NULL;) {
        char name[NAME_SIZE];
        const size_t size = strcspn(*at, "=");
        if (strncmp(*at, DEVICES_PREFIX, strlen(DEVICES_PREFIX)) != 0 || size >= sizeof name ||
            (*at)[size] != '=') {
            at++;
            continue;
        }
        (void)snprintf(name, sizeof name, "%.*s", (int)size, *at);
        FLY_CHECK(unsetenv(name) == 0);
        at = environ;
    }
}

/* Reads the next word of "fpga=0 gpu=2,3" as the name and the value of a variable. */
static bool next_kind(const char **at, char name[static NAME_SIZE], struct fly_bytes *numbers)
{
    const char *word = *at + strspn(*at, " ");
    const size_t kind_size = strcspn(word, "= ");

    if (word[kind_size] != '=') {
        return false;
    }
    (void)snprintf(name, NAME_SIZE, DEVICES_PREFIX "%.*s", (int)kind_size, word);
    for (char *c = name; *c != '\0'; c++) {
        *c = (char)toupper((unsigned char)*c);
    }
    const char *value = word + kind_size + 1;
    *numbers = (struct fly_bytes){(const uint8_t *)value, strcspn(value, " ")};
    *at = value + numbers->size;
    return true;
}

static struct fly_bytes value_of(const Fly__V1__Vm *vm, const char *name)
{
    const char *text = strcmp(name, "FLY_VM") == 0                ? vm->id
                       : strcmp(name, "FLY_MACHINE") == 0         ? vm->machine
                       : strcmp(name, "FLY_MACHINE_ADDRESS") == 0 ? vm->machine_address
                       : strcmp(name, "FLY_REGION") == 0          ? vm->region
                                                                  : "";
    struct fly_bytes numbers;
    char its[NAME_SIZE];

    for (const char *at = vm->devices; next_kind(&at, its, &numbers);) {
        if (strcmp(its, name) == 0) {
            return numbers;
        }
    }
    return (struct fly_bytes){(const uint8_t *)text, strlen(text)};
}

static void set_variable(const struct leases *leases, const char *name)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    for (size_t i = 0; i < leases->count; i++) {
        const struct fly_bytes value = value_of(leases->all[i].vm, name);
        (void)fprintf(out, "%s%.*s%s", i > 0 ? " " : "", (int)value.size, (const char *)value.data,
                      value.size == 0 && leases->count > 1 ? "-" : "");
    }
    FLY_CHECK(fclose(out) == 0);
    hold_guard_set_variable(name, text);
    free(text);
}

void hold_variables_set(const struct leases *leases)
{
    char names[KINDS_MAX][NAME_SIZE] = {PLAIN_NAMES};
    size_t count = FLY_ARRAY_COUNT(plain_names);

    for (size_t i = 0; i < leases->count; i++) {
        const char *at = leases->all[i].vm->devices;
        struct fly_bytes numbers;
        while (count < KINDS_MAX && next_kind(&at, names[count], &numbers)) {
            size_t first = 0;
            while (strcmp(names[first], names[count]) != 0) {
                first++;
            }
            count += first == count;
        }
    }
    for (size_t i = 0; i < count; i++) {
        set_variable(leases, names[i]);
    }
}

void hold_variables_of_vm(const Fly__V1__Vm *vm, void (*put)(const char *name, const char *value))
{
    struct fly_bytes numbers;
    char name[NAME_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(plain_names); i++) {
        put(plain_names[i], (const char *)value_of(vm, plain_names[i]).data);
    }
    for (const char *at = vm->devices; next_kind(&at, name, &numbers);) {
        char *value = strndup((const char *)numbers.data, numbers.size);
        FLY_CHECK(value != NULL);
        put(name, value);
        free(value);
    }
}

bool hold_variables_include(const char *name)
{
    const size_t size = strcspn(name, "=");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(plain_names); i++) {
        if (strlen(plain_names[i]) == size && memcmp(plain_names[i], name, size) == 0) {
            return true;
        }
    }
    return strncmp(name, DEVICES_PREFIX, strlen(DEVICES_PREFIX)) == 0;
}
