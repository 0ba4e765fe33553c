/* cpus - the CPU settings of [[vm]] and [processes.NAME]. */
#include <stdlib.h>
#include <string.h>

#include "client/app/app_parts.h"
#include "proto/base/reservation.h"

enum { CORES_MAX = 1024 };

uint32_t app_take_millicores(json_t *table, const char *key)
{
    char text[32];
    uint64_t millicores = 0;

    return app_take_text(table, key, text, sizeof text) && millicores_parse(text, &millicores) &&
                   millicores <= (uint64_t)CORES_MAX * MILLICORES
               ? (uint32_t)millicores
               : 0;
}

/* "shared-cpu-2x" and "performance-2x" have two cores. 0: the name has no such number. */
static uint32_t millicores_of_preset(const char *size)
{
    const char *last = strrchr(size, '-');
    char *end = NULL;
    const unsigned long cores = strtoul(last != NULL ? last + 1 : "", &end, 10);

    return *end == 'x' && cores <= CORES_MAX ? (uint32_t)cores * MILLICORES : 0;
}

void app_take_cpus(struct app *app, json_t *vm)
{
    static const char shared[] = "shared";
    char size[64];
    char kind[32];
    uint32_t millicores = app_take_millicores(vm, "cpus");

    (void)app_take_text(vm, "size", size, sizeof size);
    (void)app_take_text(vm, "cpu_kind", kind, sizeof kind);
    const bool shares = strncmp(kind[0] != '\0' ? kind : size, shared, strlen(shared)) == 0;
    millicores = millicores != 0 ? millicores : millicores_of_preset(size);
    millicores = millicores == 0 && kind[0] != '\0' ? MILLICORES : millicores;
    if (app->cores == 0) { /* else [processes.NAME] has set it */
        app->cores = (uint32_t)cores_rounded_up(millicores);
        app->millicores = shares ? 0 : millicores;
    }
}
