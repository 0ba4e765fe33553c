#include "node/runtime/keeper/oci/stop_signal.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static long of_image(const char *env_file)
{
    static const char name[] = "FLYLIGHT_STOP_SIGNAL=";
    FILE *file = env_file != NULL ? fopen(env_file, "re") : NULL;
    char *variable = NULL;
    size_t size = 0;
    long number = 0;

    if (file == NULL) {
        return 0;
    }
    while (getdelim(&variable, &size, '\0', file) > 0) {
        if (strncmp(variable, name, strlen(name)) == 0) {
            number = strtol(variable + strlen(name), NULL, 10);
        }
    }
    free(variable);
    (void)fclose(file);
    return number;
}

int stop_signal_of(const struct vm *vm)
{
    const char *chosen = json_string_value(json_object_get(vm->env, "FLY_STOP_SIGNAL"));
    const long number = chosen != NULL ? strtol(chosen, NULL, 10) : of_image(vm->env_file);

    return number > 0 && number < NSIG ? (int)number : SIGTERM;
}
