#include "client/machines/old_programs.h"

#include <stdio.h>

#include "client/lib/output/shape.h"
#include "proto/model/cluster_version.h"

enum { TEXT_SIZE = 400 };

static void explain(const Fly__V1__OldProcess *p, char summary[static TEXT_SIZE],
                    char command[static TEXT_SIZE])
{
    char previous[SOFTWARE_TEXT_SIZE];

    (void)software_format(SOFTWARE_PREVIOUS, previous);
    if (p->volume[0] != '\0') {
        (void)snprintf(summary, TEXT_SIZE,
                       "a process from before Flylight %s copies the volume %.63s of %.63s's app "
                       "%.63s on %.63s",
                       previous, p->volume, p->owner, p->app, p->machine);
        (void)snprintf(command, TEXT_SIZE, "flyrpc volume move %.63s --subject %.63s", p->volume,
                       p->owner);
    } else if (p->app[0] != '\0') {
        (void)snprintf(summary, TEXT_SIZE,
                       "%.63s's app %.63s has a keeper from before Flylight %s on %.63s", p->owner,
                       p->app, previous, p->machine);
        (void)snprintf(command, TEXT_SIZE, "flyrpc restart %.63s", p->app);
    } else {
        (void)snprintf(summary, TEXT_SIZE, "VM %.63s has a keeper from before Flylight %s on %.63s",
                       p->vm, previous, p->machine);
        (void)snprintf(command, TEXT_SIZE, "flyrpc restart %.63s", p->vm);
    }
}

json_t *old_programs_describe(const Fly__V1__OldProcessesReply *reply)
{
    json_t *all = json_array();
    json_t *seen = json_object();
    char summary[TEXT_SIZE];
    char command[TEXT_SIZE];
    char key[2 * TEXT_SIZE];

    for (size_t i = 0; i < reply->n_processes; i++) {
        const Fly__V1__OldProcess *p = reply->processes[i];
        explain(p, summary, command);
        (void)snprintf(key, sizeof key, "%.63s %s", p->owner, command);
        if (json_object_get(seen, key) == NULL) {
            (void)json_object_set_new(seen, key, json_true());
            (void)json_array_append_new(
                all, json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "app", shape_text_or_null(p->app),
                               "owner", shape_text_or_null(p->owner), "vm",
                               shape_text_or_null(p->vm), "volume", shape_text_or_null(p->volume),
                               "machine", shape_text(p->machine), "summary", shape_text(summary),
                               "command", shape_text(command)));
        }
    }
    json_decref(seen);
    return all;
}
