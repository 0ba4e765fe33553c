#include "client/deploy/builder/data_note.h"

#include <string.h>

#include "client/source/detect/local_data.h"
#include "client/source/detect/sources.h"

static bool names_server(const char *name, const char *value)
{
    return sources_contain(name,
                           "DATABASE_UR|DATABASE_HOST|DB_URL|DB_HOST|POSTGRES|PGHOST|MYSQL") &&
           (value == NULL || strncmp(value, "sqlite", strlen("sqlite")) != 0);
}

static bool has_server(const struct variables *variables)
{
    for (size_t i = 0; i < variables->count; i++) {
        if (names_server(variables->list[i]->name, variables->list[i]->value)) {
            return true;
        }
    }
    return false;
}

void data_note_add(struct app *app, const char *folder, const struct launch_input *input,
                   const struct program *previous)
{
    const struct vm_volumes *volumes = &input->program.volumes;
    const char *paths[WORKLOAD_VOLUMES_MAX] = {NULL};
    struct local_data given = {.name = input->name,
                               .volumes = paths,
                               .volume_count = volumes->count,
                               .has_database_url =
                                   has_server(&input->program.variables) ||
                                   (previous != NULL && has_server(&previous->variables)),
                               .first = previous == NULL};
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(app->env, name, value)
    {
        given.has_database_url |= names_server(name, json_string_value(value));
    }
    for (size_t i = 0; i < volumes->count; i++) {
        paths[i] = volumes->list[i]->path;
    }
    /* The volumes of a base image are known only from the previous release. */
    if (volumes->count > 0 || previous == NULL || previous->workload.n_volumes == 0) {
        local_data_note(app, folder, &given);
    }
}
