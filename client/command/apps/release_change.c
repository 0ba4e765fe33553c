#include "client/command/apps/release_change.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"

bool release_change_find(const Fly__V1__App *app, uint32_t number,
                         char out[static RELEASE_CHANGE_SIZE])
{
    out[0] = '\0';
    for (size_t i = 0; app != NULL && i < app->n_history; i++) {
        const Fly__V1__AppEvent *event = app->history[i];
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED) {
            break;
        }
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED &&
            event->release == number) {
            (void)sscanf(event->text, "%*[^(](%63[^)]", out);
            return true;
        }
    }
    return false;
}

uint32_t release_change_find_undoing(const Fly__V1__App *app, uint32_t number)
{
    static const char prefix[] = "rollback to release ";
    char change[RELEASE_CHANGE_SIZE];

    for (size_t i = 0; i < app->n_history; i++) {
        const uint32_t later = app->history[i]->release;
        (void)release_change_find(app, later, change);
        if (later > number && strncmp(change, prefix, strlen(prefix)) == 0 &&
            command_number(change + strlen(prefix), 9) < number) {
            return later;
        }
    }
    return 0;
}
